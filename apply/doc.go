// Package apply carries a plan out. It has no prompts and prints nothing: it reports what
// happens as events (package event).
//
// A run is one loop: observe the cluster, finish what is done, start what is ready, and wait.
// A first run, a resumed one and a run on another machine are the same loop. The journal
// (package journal) has what the cluster does not show. Read step/kind.go and loop.go first.
//
// These terms recur:
//
//	step, task  a change in the plan, and a part of it that succeeds or fails alone
//	move, copy  the reassignment of a partition, and one new replica of it
//	view        the cluster as one round has read it
//	gate, Hold  a condition for starting a task, and the reason why it is not met
//	postponed   blocked for so long that the run no longer waits for it
//	ours        started or set by ballast, according to the journal
//
// The files:
//
//	run.go        the beginning of a run; parts.go builds it from the packages below
//	preflight.go  what is refused before the first write
//	loop.go       the loop, with dependencies.go
//	result.go     how a run ended; report.go and drained.go: events
//
// cancel.go, elect.go and clear.go have the other commands.
package apply
