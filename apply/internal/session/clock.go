package session

import (
	"context"
	"time"
)

// Clock is the source of time for a run: real time for a real cluster, and simulated time
// for rehearsals and tests.
type Clock interface {
	Now() time.Time
	// Sleep waits for d, or until ctx is done and then returns its error.
	Sleep(ctx context.Context, d time.Duration) error
}

// WallClock is the Clock that uses real time.
type WallClock struct{}

// IsRealTime reports whether the session uses the wall clock. A simulated clock advances only in Sleep, so
// requests take no time on it.
func (s *Session) IsRealTime() bool {
	_, isWallClock := s.Clock.(WallClock)
	return isWallClock
}

// Now is time.Now.
func (WallClock) Now() time.Time { return time.Now() }

// Sleep waits for d of real time.
func (WallClock) Sleep(ctx context.Context, d time.Duration) error {
	t := time.NewTimer(d)
	defer t.Stop()
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-t.C:
		return nil
	}
}
