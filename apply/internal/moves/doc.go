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
//	takeover.go   replaces the moves of earlier runs; stuck.go finds those that it must leave alone
//	stages.go     makes the copies first that a partition needs to accept writes
//	outage.go     reports when such partitions accept writes again
//	writes.go     keeps the moving partitions writable
//	space.go      keeps the copies from filling a disk
//
// The files cancel*.go cancel moves, both during a run and for `ballast cancel`.
package moves
