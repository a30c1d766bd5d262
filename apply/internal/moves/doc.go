// Package moves implements the two kinds of step that copy data. reassign.go moves partitions between
// brokers, and log_dirs.go moves replicas between the log dirs of one broker. Read reassign.go first.
// Its parts are:
//
//	queue.go      holds the moves in the order in which they start
//	pause.go      holds back tasks during a pause; slow.go slows the running copies
//	meter.go      measures how far the copies have come
//	traffic.go    measures how fast producers write to the moving partitions
//	speeds.go     measures how fast brokers copy, for -max-duration
//	window.go     chooses which moves start now
//	throttles.go  requests the throttles that package throttle computes; earlier_rates.go limits them
//	pacer.go      adapts the throttles to the write delay
//	progress.go   reports the progress of both kinds of move
//	takeover.go   replaces the moves of earlier runs; stuck.go finds foreign moves that block a repair
//	stages.go     splits the move of a partition that refuses writes, so that the urgent copies come first
//	outage.go     reports when such partitions accept writes again
//	writes.go     keeps the moving partitions writable
//	space.go      keeps the copies from filling a disk
//
// The files cancel*.go cancel moves, both during a run and for `ballast cancel`.
//
// These words are used throughout:
//
//   - The move [1 2 3] -> [1 2 4] has the sources 1, 2 and 3, and the receiver 4. It makes one copy per receiver.
//   - A gate is a check before a task starts. A closed gate returns a blocker, which says what the task waits for.
//   - A retarget submits a new replica list for a partition that is still moving, and so keeps its copies.
//   - A broker is behind if its metadata does not show the latest changes yet.
//   - A disk turn is a move's place in the order in which copies get scarce disk space.
package moves
