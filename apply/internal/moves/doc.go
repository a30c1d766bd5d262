// Package moves implements the two kinds of step that copy data. reassign.go moves partitions between
// brokers, and log_dirs.go moves replicas between the log dirs of one broker. Read reassign.go first.
// reassign.go uses these files:
//
//	queue.go      holds the moves in the order in which they start
//	pause.go      holds back tasks during a pause; slow.go slows the running copies
//	              (quiet_hours.go holds back copies outside of the windows of the apply block)
//	meter.go      measures how far the copies have come; copied.go sums their bytes by broker
//	stall.go      detects moves that stand still, or that copy more slowly than producers write
//	traffic.go    measures how fast producers write to the moving partitions
//	speeds.go     measures how fast brokers copy, for -max-duration and windows
//	window.go     chooses which moves start now
//	throttles.go  requests the rate limits that package throttle computes
//	              (earlier_rates.go handles the rates of copies that an earlier run has started)
//	              (shared_rates.go handles the replicas that others have listed as throttled)
//	ceilings.go   reports the rates that somebody has lowered; redirects.go throttles the moves that somebody redirects
//	pacer.go      adapts the throttles to the write delay
//	progress.go   reports the progress of both kinds of move
//	takeover.go   replaces the moves of earlier runs; stuck.go finds other tools' moves that block a repair
//	stages.go     splits the move of a partition that refuses writes, so that the urgent copies come first
//	partial.go    ends and completes the repairs that keep a dead broker, for lack of disk space
//	outage.go     reports when such partitions accept writes again
//	writes.go     keeps the moving partitions writable; raised_min_isr.go gives up the moves for which that fails
//	space.go      keeps the copies from filling a disk
//	lag.go        tells whether a broker has learned of a move
//	batch.go      describes a batch of moves, and the checks that it has passed
//
// log_dirs.go gets its throttles from log_dir_rates.go.
//
// The files cancel*.go cancel moves, both during a run and for `ballast cancel`.
//
// These words are used throughout:
//
//   - The move [1 2 3] -> [1 2 4] has the sources 1, 2 and 3, and the receiver 4. It makes one copy per receiver.
//   - A task is the smallest unit of work in a run, such as the move of one partition.
//   - A pause is what `ballast pause` sets. It holds back copies and balancing.
//   - A gate is a check before a task starts. A closed gate returns a blocker, which says what the task waits for.
//   - A retarget submits a new replica list for a partition that is still moving, and so keeps its copies.
//   - A takeover is needed if the plan moves a partition that an earlier run is still moving. The planned move then
//     waits for the running move to finish, cancels it, or retargets it.
//   - A demotion reorders the replicas to change the leader, such as [1 2 3] -> [2 3 1]. It copies nothing.
//   - A broker is behind if its metadata does not show the latest changes yet.
//   - If disk space is scarce, moves queue for it. A disk turn is a move's position in that queue.
package moves
