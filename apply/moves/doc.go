// Package moves has the two kinds of step that copy data: reassign.go moves partitions between
// brokers, and log_dirs.go moves replicas inside a broker. Read reassign.go first. Its parts:
//
//	meter.go      how far the copies are
//	window.go     which moves start now
//	throttles.go  their throttles, as package throttle chooses them
//	pacer.go      lets the rates follow the write delay; traffic.go measures producers
//	progress.go   reports how far the moves of both kinds are
//	handover.go   elects the planned leader at the start of a copy
//	writes.go     keeps their partitions writable
//	space.go      keeps them from filling a disk
//
// cancel*.go cancel moves, for a run and for the command cancel.
package moves
