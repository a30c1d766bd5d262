package moves

import (
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/step"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file detects moves that stand still or fall behind their producers, and explains why.

const (
	// slowStart is the extra time that a new move gets before it can count as stalled. After a large
	// request, Kafka can take this long to start copying.
	slowStart = 20 * time.Second
	// backlogWindow is the period within which a move's backlog must shrink. Otherwise the move counts as
	// falling behind.
	backlogWindow = 40 * time.Second
	// minCatchUpTimeout is the least time that a move gets to catch up with its producers, however short stall_timeout
	// is. The value is a rough choice.
	minCatchUpTimeout = 2 * time.Minute
	// restartGrace is how long a run waits for a receiver that was already down, and may only be restarting.
	restartGrace = time.Minute
)

// A round is one pass of the run's polling loop. Rounds take longer on a large cluster, where a fixed period could end
// before the run has measured a move again. So each period also has a minimum in rounds. The values are rough choices.
const (
	// minStallRounds is the minimum for stall_timeout.
	minStallRounds = 4
	// minBacklogRounds is the minimum for backlogWindow.
	minBacklogRounds = 16
)

// backlogWatch follows whether the bytes that a move has left to copy are shrinking.
type backlogWatch struct {
	// backlog is the number of bytes left to copy, sampled once per backlogWindow.
	backlog sample
	// behindSince is when the move began to fall behind. It is zero before that, and after the move has recovered.
	behindSince time.Time
	// backlogToBeat is the backlog at behindSince. The move counts as falling behind until its backlog is smaller.
	backlogToBeat int64
	// warned is true once the run has warned that the move falls behind.
	warned bool
}

// stallGate is the value of Blocker.Gate for a move that has stalled.
const stallGate = "stall"

// stalled reports whether a move in flight makes no progress.
func (m *move) stalled() bool { return m.Blocker != nil && m.Blocker.Gate == stallGate }

// checkStall samples the backlog of a move in progress, and returns a blocker if the move has stalled. The run does
// not wait for such a move. A move has stalled if it stands still, or if it never catches up with its producers.
// The argument wasDead has the brokers that were down when the run began.
func (m *meter) checkStall(mv *move, p *state.Partition, wasDead map[state.BrokerID]bool) *event.Blocker {
	now := m.session.View.At
	if mv.advanced.IsZero() {
		mv.advanced = now.Add(slowStart) // The move is new, so its timeout begins only after slowStart.
	}
	// warnOfBacklogs needs these samples even if the stall check is turned off.
	mv.noteBacklog(now, max(backlogWindow, m.session.Poll.Rounds(minBacklogRounds)))
	if m.spec.Limits.StallTimeout == 0 {
		return nil // The stall check is turned off.
	}
	if !m.standsStill(mv) && !m.neverCatchesUp(mv) && !m.wasStalledBeforeRun(mv, p, wasDead) {
		return nil
	}
	blocker := m.explainStall(mv, p)
	blocker.Permanent = true // Waiting will not help.
	return blocker
}

func (m *meter) stallTimeout() time.Duration {
	return max(m.spec.Limits.StallTimeout.Duration(), m.session.Poll.Rounds(minStallRounds))
}

// standsStill reports whether a move has not advanced at all for the stall timeout.
func (m *meter) standsStill(mv *move) bool {
	return m.session.View.At.Sub(mv.advanced) >= m.stallTimeout()
}

// wasStalledBeforeRun reports whether a move copies only to brokers that have been down since before the run, and
// restartGrace is over. Every job would otherwise hold the lock for the stall timeout. A cancel discards work, so it
// still needs the whole timeout.
func (m *meter) wasStalledBeforeRun(mv *move, p *state.Partition, wasDead map[state.BrokerID]bool) bool {
	waited := m.session.View.At.Sub(mv.advanced) + slowStart // checkStall has set mv.advanced at its first call.
	if m.spec.Limits.OnFailedGate == config.CancelOnFailedGate || waited < restartGrace {
		return false
	}
	copying := state.Without(state.Without(p.Adding, p.Removing), p.ISR)
	isStillDown := func(id state.BrokerID) bool { return wasDead[id] && !m.session.View.Alive[id] }
	return len(copying) > 0 && lists.All(copying, isStillDown)
}

// neverCatchesUp reports whether a move has been falling behind its producers for too long. For example, its copy
// receives 10 MB/s while producers write 12 MB/s. Such a move keeps advancing, so standsStill does not detect it.
//
// The move gets twice the stall timeout to catch up: 30 minutes if stall_timeout is 15m.
func (m *meter) neverCatchesUp(mv *move) bool {
	timeout := max(2*m.stallTimeout(), minCatchUpTimeout)
	return mv.fallsBehind() && m.session.View.At.Sub(mv.behindSince) >= timeout
}

// explainStall returns a blocker with the most likely cause of a stall.
func (m *meter) explainStall(mv *move, p *state.Partition) *event.Blocker {
	tp := mv.Partition()
	// If a move in flight gets a new target, a broker that only the old target adds is in both Adding and Removing.
	// The move does not wait for that broker.
	added := state.Without(p.Adding, p.Removing)
	if down := state.Without(added, m.session.View.Live(added)); len(down) > 0 {
		return event.ClusterBlocker(stallGate, down[0], "Start it.",
			"broker %d is down, but should get replicas", down[0]).With(plans.ReplaceBroker(down[0]))
	}
	if p.Leader == state.NoLeader {
		return event.PartitionBlocker(stallGate, tp, event.NoBroker, "Start a broker that has its data.",
			"it has no leader to copy from")
	}
	if plans.AwaitsOnlyOffline(m.session.View.Snapshot, p) {
		lost := state.Without(p.Target(), p.ISR)[0]
		return event.PartitionBlocker(stallGate, tp, lost, "Bring that replica back, or rebuild it on another broker.",
			"its copies are in sync, but Kafka waits for the replica on broker %d", lost)
	}
	if silent := lists.Filter(added, m.isUnresponsive); len(silent) > 0 {
		return event.ClusterBlocker(stallGate, silent[0], "Check that it responds, or raise stall_timeout.",
			"broker %d does not report the progress of its copies", silent[0])
	}
	for _, id := range added {
		if m.waitsForLocalRecord(tp, id) {
			return event.PartitionBlocker(stallGate, tp, id, state.StartCopyAdvice(id),
				"all of its records are in tiered storage, and broker %d waits for a local one", id)
		}
	}
	const advice = "Check the logs of its brokers. " +
		"If producers write more than the brokers can copy, move it at a quieter time."
	stall := event.PartitionBlocker(stallGate, tp, event.NoBroker, advice, "its copy does not catch up with the leader")
	if m.standsStill(mv) {
		stall.Why = "its copy has made no progress for " + phrase.Round(m.session.View.At.Sub(mv.advanced)).String()
	}
	if restoresWrites(m.session, m.spec, *mv.Move) {
		return stall // No ceiling holds it back.
	}
	return withCeiling(m.session, stall, ratesOf(p)...)
}

// waitsForLocalRecord reports whether a broker cannot start to copy a partition, because all records of the partition
// are in tiered storage.
func (m *meter) waitsForLocalRecord(tp state.TopicPartition, id state.BrokerID) bool {
	leaderHasLocalRecord := m.sizes[tp] != 0 // A size that is unknown also reads as 0.
	if leaderHasLocalRecord {
		return false
	}
	// The leader's local log is empty, or its size is unknown. The run's initial snapshot decides.
	initial := m.spec.Initial
	p := initial.Partition(tp)
	return p != nil && initial.Topic(tp.Topic).CannotStartCopy(p, initial.Broker(id))
}

// noteBacklog samples the bytes that are left to copy, at the given interval, and updates behindSince.
// This detects a copy that grows, but no faster than its leader.
//
// For example, with the samples 50, 60, 55 and 40, the move falls behind at 60. It recovers only at 40, because its
// backlog must drop below the 50 that it had before.
func (c *copyProgress) noteBacklog(now time.Time, every time.Duration) {
	if now.Sub(c.backlog.at) < every {
		return
	}
	previous := c.backlog
	backlog := c.total() - c.arrived
	lacksBaseline := previous.bytes <= 0 // This is the first sample, or the size was unknown, or nothing was left.
	hasRecovered := c.fallsBehind() && backlog < c.backlogToBeat
	stopsShrinking := !c.fallsBehind() && backlog >= previous.bytes
	switch {
	case lacksBaseline, backlog <= 0, hasRecovered:
		c.behindSince = time.Time{}
	case stopsShrinking:
		c.behindSince = previous.at
		c.backlogToBeat = previous.bytes
	}
	c.backlog = sample{now, backlog}
}

// fallsBehind reports whether a move's backlog has stopped shrinking, and has not dropped below backlogToBeat since.
func (c *copyProgress) fallsBehind() bool { return !c.behindSince.IsZero() }

// warnOfBacklogs warns of the moves that fall behind their producers, once per move. The argument slowed has the
// brokers whose rate is low because of their write delay.
func (m *meter) warnOfBacklogs(slowed []state.BrokerID) {
	behind := lists.Filter(m.queue.front, func(mv *move) bool {
		trailsProducers := mv.fallsBehind() && mv.writeRate > 0
		return mv.Status == step.Submitted && trailsProducers && !mv.warned
	})
	if len(behind) == 0 {
		return
	}
	var backlog, writeRate int64
	advice := "Check the network and the disks of their brokers"
	for _, mv := range behind {
		if hasCeiling(m.session, mv) {
			advice = "Somebody lowered their throttle"
		} else if state.Overlap(mv.sources, slowed) || state.Overlap(mv.receivers, slowed) {
			advice = "ballast slows them because writes are delayed. To copy faster anyway, raise max_write_delay"
		}
		mv.warned = true
		backlog += mv.backlog.bytes
		writeRate += mv.writeRate
	}
	partitions := lists.Map(behind, func(mv *move) state.TopicPartition { return mv.Partition() })
	m.session.Warn("Copies are not catching up: %s (%s behind, while producers add %s/s). %s",
		phrase.List("%s", partitions), phrase.Bytes(backlog), phrase.Bytes(writeRate), advice)
}
