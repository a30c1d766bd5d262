package moves

import (
	"fmt"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/step"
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
)

// backlogWatch follows whether the bytes that a move has left to copy are shrinking.
type backlogWatch struct {
	// backlog is the number of bytes left to copy, sampled once per backlogWindow.
	backlog sample
	// behindSince is when the backlog stopped shrinking. It is zero while the backlog shrinks.
	behindSince time.Time
	// backlogToBeat is the backlog at behindSince. The move counts as falling behind until its backlog is smaller.
	backlogToBeat int64
	// warned is true once the run has warned that the move falls behind.
	warned bool
}

const stallGate = "stall"

// stalled reports whether a move in flight makes no progress.
func (m *move) stalled() bool { return m.Blocker != nil && m.Blocker.Gate == stallGate }

// checkStall samples the backlog of a move in progress, and returns a blocker if the move has stalled. The run does
// not wait for such a move. A move has stalled in two cases:
//   - It has not advanced for stall_timeout.
//   - It has been falling behind its producers for at least twice as long.
func (m *meter) checkStall(mv *move, p *state.Partition) *event.Blocker {
	now := m.session.View.At
	// Rounds take longer on a large cluster, so the timeout and the backlog window each span at least a few rounds.
	timeout := max(m.job.Limits.StallTimeout.Duration(), m.session.Poll.Rounds(4))
	if mv.advanced.IsZero() {
		mv.advanced = now.Add(slowStart) // The move is new, so its timeout begins only after slowStart.
	}
	mv.noteBacklog(now, max(backlogWindow, m.session.Poll.Rounds(16)))
	standsStill := now.Sub(mv.advanced) >= timeout
	catchUpTimeout := 2 * max(timeout, 4*trafficWindow)
	neverCatchesUp := mv.fallsBehind() && now.Sub(mv.behindSince) >= catchUpTimeout
	hasStalled := standsStill || neverCatchesUp
	isCheckOff := m.job.Limits.StallTimeout == 0
	if isCheckOff || !hasStalled {
		return nil
	}
	return m.explainStall(mv, p, standsStill).LastingIf(true)
}

// explainStall returns a blocker with the most likely cause of a stall. If standsStill is false, the move advances,
// but no faster than its producers write.
func (m *meter) explainStall(mv *move, p *state.Partition, standsStill bool) *event.Blocker {
	const advice = "Check the logs of its brokers. " +
		"If producers write more than the brokers can copy, move it at a quieter time."
	blocker := event.PartitionBlocker(stallGate, mv.Partition(), event.NoBroker, advice,
		"its copy does not catch up with the leader")
	added := state.Without(p.Adding, p.Removing)
	silent := lists.Filter(added, m.isUnresponsive)
	cannotStart := lists.Filter(added, func(id state.BrokerID) bool {
		initial := m.job.Initial.Partition(mv.Partition())
		hasLocalRecords := m.sizes[mv.Partition()] != 0
		if initial == nil || hasLocalRecords {
			return false
		}
		return m.job.Initial.Topic(mv.Topic).CannotStartCopy(initial, m.job.Initial.Broker(id))
	})
	down := state.Without(added, m.session.View.Live(added))
	switch {
	case len(down) > 0:
		blocker = event.ClusterBlocker(stallGate, down[0], "Start it.",
			"broker %d is down, but should get replicas", down[0]).With(plans.ReplaceBroker(down[0]))
	case p.Leader == state.NoLeader:
		blocker = event.PartitionBlocker(stallGate, mv.Partition(), event.NoBroker, "Start a broker that has its data.",
			"it has no leader to copy from")
	case len(silent) > 0:
		blocker = event.ClusterBlocker(stallGate, silent[0], "Check that it answers, or raise stall_timeout.",
			"broker %d does not report the progress of its copies", silent[0])
	case len(cannotStart) > 0:
		id := cannotStart[0]
		blocker = event.PartitionBlocker(stallGate, mv.Partition(), id, state.StartCopyAdvice(id),
			"all of its records are in tiered storage, and broker %d waits for a local one", id)
	case standsStill:
		blocker.Why = fmt.Sprintf("its copy has made no progress for %s", phrase.Round(m.session.View.At.Sub(mv.advanced)))
	}
	return blocker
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
	isFirstSample := previous.at.IsZero()
	hasRecovered := c.fallsBehind() && backlog < c.backlogToBeat
	stopsShrinking := !c.fallsBehind() && backlog >= previous.bytes
	switch {
	case isFirstSample, backlog <= 0, hasRecovered:
		c.behindSince = time.Time{}
	case stopsShrinking:
		c.behindSince = previous.at
		c.backlogToBeat = previous.bytes
	}
	c.backlog = sample{now, backlog}
}

// fallsBehind reports whether the copies of a move are not getting closer to their leader.
func (c *copyProgress) fallsBehind() bool { return !c.behindSince.IsZero() }

// warnOfBacklogs warns of the moves that fall behind their producers, once per move.
func (m *meter) warnOfBacklogs() {
	behind := lists.Filter(m.queue.front, func(mv *move) bool {
		trailsProducers := mv.fallsBehind() && mv.writeRate > 0
		return mv.Status == step.Submitted && trailsProducers && !mv.warned
	})
	if len(behind) == 0 {
		return
	}
	var backlog, writeRate int64
	for _, mv := range behind {
		mv.warned = true
		backlog += mv.backlog.bytes
		writeRate += mv.writeRate
	}
	partitions := lists.Map(behind, func(mv *move) state.TopicPartition { return mv.Partition() })
	m.session.Warn("Copies are not catching up: %s (%s behind, while producers add %s/s). "+
		"Check the network and the disks of their brokers",
		phrase.List("%s", partitions), phrase.Bytes(backlog), phrase.Bytes(writeRate))
}
