// Package event has what a run reports while it works, as plain data. event.go has the events,
// and blocker.go the reason why a task waits.
package event
