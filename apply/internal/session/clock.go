package session

import (
	"context"
	"time"

	"ballast/internal/waits"
)

// Clock is the source of time for a run: real time for a real cluster, and simulated time
// for rehearsals and tests.
type Clock interface {
	Now() time.Time
	// Sleep waits for d. If ctx ends first, Sleep returns the context's error.
	Sleep(ctx context.Context, d time.Duration) error
}

// WallClock is the Clock that uses real time.
type WallClock struct{}

// Now is time.Now.
func (WallClock) Now() time.Time { return time.Now() }

// Sleep waits for d of real time.
func (WallClock) Sleep(ctx context.Context, d time.Duration) error { return waits.Sleep(ctx, d) }

// IsRealTime reports whether the session's clock is a WallClock. Any other clock counts as simulated. Ask before
// you use a timer of package time, which knows nothing of simulated time.
func (s *Session) IsRealTime() bool {
	_, isWallClock := s.Clock.(WallClock)
	return isWallClock
}
