package session

import (
	"time"

	"ballast/apply/event"
	"ballast/apply/journal"
)

// Env has what every command of package apply needs from its caller.
//
// If you change a field, also update the comment of the alias apply.Env, which lists the fields for go doc.
type Env struct {
	// Cluster is required.
	Cluster Cluster
	// Journal is required, but does not have to be locked yet. A command that writes takes the lock, and still
	// holds the lock when it returns. The caller releases the lock with Journal.Close.
	Journal *journal.Journal
	// Clock defaults to WallClock.
	Clock Clock
	// Stop is closed to ask the command to stop, as the first Ctrl-C does. It can be nil.
	Stop <-chan struct{}
	// Events receives the command's events, and is never called concurrently. It can be nil.
	Events func(event.Event)
	// Holder identifies this run to others while it holds the lock.
	Holder journal.Holder

	// LockTimeout is how long to wait if another run holds the lock.
	LockTimeout time.Duration
}
