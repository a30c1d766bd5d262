package apply

import (
	"context"
	"errors"
	"time"

	"ballast/apply/internal/session"
	"ballast/apply/journal"
	"ballast/state"
)

// startSession starts the session of a command. It fails if e lacks a required field. Otherwise the caller
// must call End on the session.
func startSession(ctx context.Context, e Env) (*session.Session, error) {
	switch {
	case e.Cluster == nil:
		return nil, errors.New("apply.Env.Cluster is nil: set it to a client of the cluster")
	case e.Journal == nil:
		return nil, errors.New("apply.Env.Journal is nil: open one with journal.Open")
	}
	return session.New(ctx, e), nil
}

// errNoPlan is the error of a command that needs Options.Plan and has none.
var errNoPlan = errors.New("apply.Options.Plan is nil: set it to a plan")

// firstReadTimeout is how long lockAndObserve retries a failed read of the metadata.
const firstReadTimeout = state.LagTimeout

// lockAndObserve takes the journal's lock and reads the cluster's metadata.
func lockAndObserve(s *session.Session) error {
	if err := s.Lock(); err != nil {
		return err
	}
	return s.Observe(firstReadTimeout)
}

// Lock takes the journal's lock, and returns what earlier runs have recorded. Call it to plan while
// holding the lock, and then pass the same journal to Run. To release the lock, close the journal.
//
// The error is a refusal if another run holds the lock for longer than e.LockTimeout.
func Lock(ctx context.Context, e Env) (*journal.State, error) {
	s, err := startSession(ctx, e)
	if err != nil {
		return nil, err
	}
	defer s.End()
	err = s.Lock()
	return s.Recorded, err
}

// LockTimeoutWithin shortens a lock timeout so that it does not exceed the run's maximum duration. A
// maxDuration of 0 means no limit.
func LockTimeoutWithin(timeout, maxDuration time.Duration) time.Duration {
	if maxDuration == 0 {
		return timeout
	}
	return min(timeout, maxDuration)
}
