package session

import (
	"time"

	"ballast/apply/event"
	"ballast/apply/journal"
)

// Env is what every command works with.
type Env struct {
	Cluster Cluster
	Journal *journal.Journal  // not locked yet; a command that writes locks it and leaves it locked
	Clock   Clock             // nil: WallClock
	Stop    <-chan struct{}   // closed at the first signal; nil: never
	Events  func(event.Event) // nil: nobody listens. Never called concurrently
	Holder  journal.Holder    // who runs, for the lock

	LockTimeout time.Duration // how long to wait for another run's lock
}
