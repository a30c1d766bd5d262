package apply

import (
	"cmp"
	"context"
	"time"

	"ballast/apply/internal/moves"
	"ballast/apply/internal/session"
	"ballast/apply/journal"
)

// lockAndObserve starts a session, takes the journal's lock and reads the cluster's metadata. The caller
// must call End on the session, also after an error.
func lockAndObserve(ctx context.Context, e Env) (*session.Session, error) {
	s := session.New(ctx, e)
	if err := s.Lock(); err != nil {
		return s, err
	}
	return s, s.Observe(moves.CancelTimeout)
}

// Lock takes the journal's lock, and returns what earlier runs have recorded. Call it to plan while
// holding the lock, and then pass the same journal to Run. The error is a *Refusal if another run holds
// the lock for longer than e.LockTimeout.
func Lock(ctx context.Context, e Env) (*journal.State, error) {
	s := session.New(ctx, e)
	defer s.End()
	err := s.Lock()
	return s.Recorded, err
}

// LockTimeoutWithin shortens a lock timeout so that it does not exceed the run's maximum duration. A
// maxDuration of 0 means no limit.
func LockTimeoutWithin(timeout, maxDuration time.Duration) time.Duration {
	return min(timeout, cmp.Or(maxDuration, timeout))
}
