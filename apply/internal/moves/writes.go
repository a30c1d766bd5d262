package moves

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/state"
)

// writeGuard keeps a move from stopping the producers of its partition. Kafka caps the min ISR at the
// number of replicas, and a move raises that number before the new replicas are in sync. If that would
// stop writes, the guard lowers the topic's min ISR during the copies. See plans.TemporaryMinISR.
//
// Right before a move starts, the guard also asks the leader for the min ISR that it really uses.
//
// Each round calls these methods:
//  1. [writeGuard.gate] blocks the moves that cannot start safely.
//  2. [writeGuard.prepare] notes which temporary min ISRs the chosen moves need.
//  3. [writeGuard.confirm] returns the chosen moves that can start now. Their min ISR must already be low enough.
//  4. [writeGuard.addWanted] requests the lower values. So a move that needs a new one starts in a later round.
type writeGuard struct {
	session  *session.Session
	spec     *step.Spec
	settings *settings.Settings

	// requested marks the topics whose temporary min ISR this run has requested.
	requested map[string]bool
	// overdue marks the topics with a move that has started without its temporary min ISR, which was blocked.
	overdue map[string]bool
	// unsafe has the moves whose leader has reported too high a min ISR, or has not responded.
	unsafe map[*move]*event.Blocker

	// The other fields belong to raised_min_isr.go.

	// nextCheck is when to read the min ISRs of the moving topics again.
	nextCheck time.Time
	// gaveUp marks the topics in which this run has given up moves.
	gaveUp map[string]bool
	// cancelAgainAt is set for the moves that stop writes, and whose cancel was tried.
	cancelAgainAt map[state.TopicPartition]time.Time
}

func newWriteGuard(s *session.Session, spec *step.Spec, temp *settings.Settings) *writeGuard {
	return &writeGuard{
		session:   s,
		spec:      spec,
		settings:  temp,
		requested: map[string]bool{},
		overdue:   map[string]bool{},
		unsafe:    map[*move]*event.Blocker{},

		gaveUp:        map[string]bool{},
		cancelAgainAt: map[state.TopicPartition]time.Time{},
	}
}

// needsLowering reports whether a move must wait for its topic's temporary min ISR before it starts.
func (g *writeGuard) needsLowering(m *move) bool {
	lowered := g.spec.TemporaryMinISRs[m.Topic]
	if lowered == nil || slices.Contains(g.session.Recorded.GaveUp, m.Topic) {
		return false
	}
	usualMinISR := lowered.Before
	return g.stopsWrites(m, usualMinISR) || g.loweringShortensOutage(m, usualMinISR)
}

// loweringShortensOutage reports whether a lower min ISR lets writes resume sooner on a partition that refuses them
// now. It is meant for moves for which stopsWrites is false.
//
// For example, the min ISR is 3, a partition is on [1 2], and broker 2 is down. Writes need two replicas in sync, so
// they would resume when broker 2 is back. During a move to [1 2 3] they need three, so they would also have to wait
// for the copy to broker 3. A temporary min ISR of 2 avoids that wait.
//
// The result is false while the lowering is blocked. The move has no writes to stop, so it then starts anyway.
// The min ISR is lowered as soon as possible: see awaitsLowering.
func (g *writeGuard) loweringShortensOutage(m *move, minISR int) bool {
	return raisesEffectiveMinISR(m, minISR) && g.loweringGate(m) == nil
}

// raisesEffectiveMinISR reports whether writes need more replicas in sync as soon as a move starts. For example, with a
// min ISR of 2, a partition on [1] needs one replica in sync. During its move to [1 2], it needs two.
func raisesEffectiveMinISR(m *move, minISR int) bool {
	return len(m.receivers) > 0 && len(m.sources) < minISR
}

// loweringGate returns a blocker if the min ISR of a move's topic cannot be lowered on the brokers of the old replicas.
func (g *writeGuard) loweringGate(m *move) *event.Blocker {
	return g.settings.Gate("min_isr_hold", temporary.MinISRKey(m.Topic), m.sources...)
}

// stopsWrites reports whether a partition that accepts writes with acks=all would refuse
// them during its move, or after it. It is false for a partition that already refuses such writes.
func (g *writeGuard) stopsWrites(m *move, minISR int) bool {
	p := g.session.View.Partition(m.Partition())
	if p == nil || !g.session.View.Writable(p, g.spec.MinISROn(p.Leader, m.Topic, minISR)) {
		return false
	}
	removed := state.Without(p.Replicas, m.Move.After)
	// Writable requires some leader, but not a particular one. So both imagined partitions keep the present leader.
	during := &state.Partition{Leader: p.Leader, Replicas: slices.Concat(m.sources, m.receivers), ISR: p.ISR}
	isrAfter := state.Union(state.Without(p.ISR, removed), m.receivers...)
	after := &state.Partition{Leader: p.Leader, Replicas: m.Move.After, ISR: isrAfter}
	return !g.session.View.Writable(during, minISR) || !g.session.View.Writable(after, minISR)
}

// gate returns a blocker if a move needs a temporary min ISR that is blocked, or if the move is listed in g.unsafe.
func (g *writeGuard) gate(m *move) *event.Blocker {
	if !g.needsLowering(m) {
		return g.unsafe[m]
	}
	return cmp.Or(g.loweringGate(m), g.unsafe[m])
}

// prepare marks the temporary min ISRs that the chosen moves need. [writeGuard.addWanted] then requests them.
func (g *writeGuard) prepare(moves []*move) {
	for _, m := range lists.Filter(moves, g.needsLowering) {
		g.requested[m.Topic] = true
	}
}

// confirm returns the moves that can start: their min ISR is lowered if they need that, and their leader
// reports a min ISR with which writes continue.
func (g *writeGuard) confirm(moves []*move) ([]*move, error) {
	moves = lists.Filter(moves, func(m *move) bool { return !g.needsLowering(m) || g.isLowered(m) })
	changesReplicas := func(m *move) bool { return !state.SameSet(m.sources, m.Move.After) }
	if err := g.askLeaders(lists.Filter(moves, changesReplicas)); err != nil {
		return nil, err
	}
	moves = lists.Filter(moves, func(m *move) bool { return g.unsafe[m] == nil })
	for _, m := range moves {
		if lowered := g.spec.TemporaryMinISRs[m.Topic]; lowered != nil && raisesEffectiveMinISR(m, lowered.Before) {
			g.overdue[m.Topic] = !g.isLowered(m)
		}
	}
	return moves, nil
}

// isLowered reports whether the brokers of a move's old replicas show the temporary min ISR. The topic must have one.
func (g *writeGuard) isLowered(m *move) bool {
	return g.settings.InPlace(temporary.MinISRKey(m.Topic), g.loweredValue(m.Topic), m.sources...)
}

// awaitsLowering reports whether a move in flight has started without its temporary min ISR, and should still get it.
func (g *writeGuard) awaitsLowering(m *move) bool {
	return g.overdue[m.Topic] && !slices.Contains(g.session.Recorded.GaveUp, m.Topic) &&
		raisesEffectiveMinISR(m, g.spec.TemporaryMinISRs[m.Topic].Before)
}

// refresh asks the leaders again about the pending moves that were unsafe.
func (g *writeGuard) refresh() error {
	maps.DeleteFunc(g.unsafe, func(m *move, _ *event.Blocker) bool { return m.Status != step.Pending })
	return g.askLeaders(slices.Collect(maps.Keys(g.unsafe)))
}

// askLeaders reads the min ISR from the leader of each move's partition, and updates g.unsafe.
//
// The responses for one topic are combined into one reading. If the leaders disagree on whether the topic exists, or on
// the value set on the topic itself, all given moves of that topic are unsafe. If only the brokers' defaults differ,
// the highest default counts. An error means that the run must stop; g.unsafe is updated even then.
func (g *writeGuard) askLeaders(moves []*move) error {
	leaders := map[temporary.Key][]state.BrokerID{}
	for _, m := range moves {
		key := temporary.MinISRKey(m.Topic)
		leaders[key] = state.Union(leaders[key], g.session.View.Leader(m.Partition()))
	}
	shown, err := g.session.ReadConfigs(slices.Collect(maps.Keys(leaders)), leaders)
	for _, m := range moves {
		reading := shown[temporary.MinISRKey(m.Topic)]
		hasLeaderResponded := slices.Contains(reading.Brokers, g.session.View.Leader(m.Partition()))
		minISR := reading.Number()
		isKnown := minISR != 0
		switch {
		case !isKnown, !hasLeaderResponded:
			g.unsafe[m] = health.MinISRUnknown(m.Topic)
		case g.stopsWrites(m, minISR):
			const advice = "Plan again: the cluster has changed."
			g.unsafe[m] = event.PartitionBlocker("writable", m.Partition(), event.NoBroker, advice,
				"its move would stop writes with acks=all, because min.insync.replicas is %d", minISR)
		default:
			delete(g.unsafe, m)
		}
	}
	return err
}

func (g *writeGuard) loweredValue(topic string) string {
	return strconv.Itoa(g.spec.TemporaryMinISRs[topic].Value)
}

// addWanted adds the temporary min ISRs that are needed in this round to wanted. The run restores the usual min ISR of
// every topic that wanted lacks. A topic is added in two cases:
//   - One of its moves is in flight. Any lowered value then stays, including one from an earlier run. If the
//     move has started without that value, it is requested now.
//   - Its lowering was begun by prepare or by an earlier run, and a pending move needs it; see justifiesLowering.
func (g *writeGuard) addWanted(wanted temporary.Wanted, q *queue) {
	moves := q.all()
	if len(g.spec.TemporaryMinISRs) == 0 {
		// The plan lowers no min ISR, so only the moves in flight matter. These are all in the short front part of the queue.
		moves = slices.Values(q.front)
	}
	for m := range moves {
		key := temporary.MinISRKey(m.Topic)
		var mustLower bool
		if m.inFlight(g.session.View) {
			wanted.Keep(key)
			if g.awaitsLowering(m) && g.isLowered(m) {
				delete(g.overdue, m.Topic)
			}
			mustLower = g.awaitsLowering(m)
		} else {
			hasLoweringBegun := g.requested[m.Topic] || g.session.Recorded.Setting(key) != nil
			mustLower = hasLoweringBegun && g.justifiesLowering(m) && g.needsLowering(m)
		}
		if mustLower {
			wanted[key] = temporary.Want{Value: g.loweredValue(m.Topic), Brokers: state.Union(wanted[key].Brokers, m.sources...)}
		}
	}
}

// justifiesLowering reports whether a move that has not started is a reason to keep its topic's min ISR low. That is so
// if the move is expected to start, or if the lower value may be what the move waits for.
func (g *writeGuard) justifiesLowering(m *move) bool {
	if m.Status != step.Pending || m.AwaitsTask || g.session.Stopping {
		return false
	}
	if m.Postponed {
		// A postponed move still starts if its gate opens. If the write guard blocks the move, the lower value can open that
		// gate. If only another gate blocks it, the min ISR would stay low for a move that may never start.
		isBlockedByWriteGuard := g.gate(m) != nil
		return isBlockedByWriteGuard
	}
	return true
}
