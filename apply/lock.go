package apply

import (
	"cmp"
	"context"
	"time"

	"ballast/apply/journal"
	"ballast/apply/moves"
	"ballast/apply/session"
)

// lockAndObserve begins a session with the journal's lock and the cluster's metadata.
func lockAndObserve(ctx context.Context, e Env) (*session.Session, error) {
	s := session.New(ctx, e)
	if err := s.Lock(); err != nil {
		return s, err
	}
	return s, s.Observe(moves.CancelTimeout)
}

// Lock takes the journal's lock, and returns what earlier runs have left. Use it to plan under
// the lock; Run then continues with the same journal. The error is a *Refusal if another run
// holds the lock for longer than LockTimeout.
func Lock(ctx context.Context, e Env) (*journal.State, error) {
	s := session.New(ctx, e)
	defer s.End()
	err := s.Lock()
	return s.Recorded, err
}

// LockTimeoutWithin returns how long a run with a maximum duration can wait for the lock. A
// maximum of 0 means no limit.
func LockTimeoutWithin(timeout, maxDuration time.Duration) time.Duration {
	return min(timeout, cmp.Or(maxDuration, timeout))
}
