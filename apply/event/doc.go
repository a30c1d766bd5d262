// Package event defines what a run reports while it works, as plain data. event.go has the events, and
// blocker.go has the reasons why a task waits.
package event
