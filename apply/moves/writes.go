package moves

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"ballast/apply/event"
	"ballast/apply/health"
	"ballast/apply/session"
	"ballast/apply/settings"
	"ballast/apply/step"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/state"
)

// writeGuard keeps a move from stopping the producers of its partition. It holds the min ISR
// of the topics for which the plan says so (see plans.TemporaryMinISR). And right before any move,
// it asks the leader for the min ISR that it really uses.
type writeGuard struct {
	session  *session.Session
	job      *step.Job
	settings *settings.Settings

	holding map[string]bool          // topics whose hold has begun
	unsafe  map[*move]*event.Blocker // moves whose leaders have answered with too high a value, or not at all
}

func newWriteGuard(s *session.Session, job *step.Job, temp *settings.Settings) *writeGuard {
	return &writeGuard{session: s, job: job, settings: temp, holding: map[string]bool{}, unsafe: map[*move]*event.Blocker{}}
}

// needsMinISRHold reports whether a move would stop producers without its topic's hold.
func (g *writeGuard) needsMinISRHold(m *move) bool {
	h := g.job.MinISRHolds[m.Topic]
	return h != nil && (g.stopsWrites(m, h.Before) || g.prolongsOutage(m, h.Before))
}

// prolongsOutage reports whether a partition that refuses writes now would continue refusing them
// during its move, even if its replicas came back. Such a move is a repair, so it starts
// without the hold if that cannot be set.
func (g *writeGuard) prolongsOutage(m *move, minISR int) bool {
	// Kafka caps the min ISR at the number of replicas, and a move raises that number at once.
	losesCap := len(m.receivers) > 0 && len(m.sources) < minISR
	return losesCap && g.settings.Gate("min_isr_hold", temporary.MinISRKey(m.Topic), m.sources...) == nil
}

// stopsWrites reports whether a partition that accepts writes with acks=all would refuse
// them during its move, or after it.
func (g *writeGuard) stopsWrites(m *move, minISR int) bool {
	p := g.session.View.Partition(m.Partition())
	if p == nil || !g.session.View.Writable(p, minISR) {
		return false
	}
	removed := state.Without(m.sources, m.Move.After)
	during := &state.Partition{Replicas: slices.Concat(m.sources, m.receivers), ISR: p.ISR}
	after := &state.Partition{Replicas: m.Move.After, ISR: state.Union(state.Without(p.ISR, removed), m.receivers...)}
	return !g.session.View.Writable(during, minISR) || !g.session.View.Writable(after, minISR)
}

func (g *writeGuard) gate(m *move) *event.Blocker {
	if !g.needsMinISRHold(m) {
		return g.unsafe[m]
	}
	return cmp.Or(g.settings.Gate("min_isr_hold", temporary.MinISRKey(m.Topic), m.sources...), g.unsafe[m])
}

// prepare begins the holds that some moves need.
func (g *writeGuard) prepare(moves []*move) {
	for _, m := range lists.Filter(moves, g.needsMinISRHold) {
		g.holding[m.Topic] = true
	}
}

// confirm returns the moves that their leaders confirm to be safe.
func (g *writeGuard) confirm(moves []*move) ([]*move, error) {
	moves = lists.Filter(moves, func(m *move) bool {
		return !g.needsMinISRHold(m) || g.settings.InPlace(temporary.MinISRKey(m.Topic), g.heldValue(m.Topic), m.sources...)
	})
	changesReplicas := func(m *move) bool { return !state.SameSet(m.sources, m.Move.After) }
	if err := g.askLeaders(lists.Filter(moves, changesReplicas)); err != nil {
		return nil, err
	}
	return lists.Filter(moves, func(m *move) bool { return g.unsafe[m] == nil }), nil
}

// refresh asks again about the moves that were unsafe.
func (g *writeGuard) refresh() error {
	maps.DeleteFunc(g.unsafe, func(m *move, _ *event.Blocker) bool { return m.Status != step.Pending })
	return g.askLeaders(slices.Collect(maps.Keys(g.unsafe)))
}

func (g *writeGuard) askLeaders(moves []*move) error {
	leaders := map[temporary.Key][]state.BrokerID{}
	for _, m := range moves {
		key := temporary.MinISRKey(m.Topic)
		leaders[key] = state.Union(leaders[key], g.session.View.Leader(m.Partition()))
	}
	shown, err := g.session.ReadConfigs(slices.Collect(maps.Keys(leaders)), leaders)
	for _, m := range moves {
		minISR := shown[temporary.MinISRKey(m.Topic)]
		switch {
		case minISR.Number() == 0, !slices.Contains(minISR.Brokers, g.session.View.Leader(m.Partition())):
			g.unsafe[m] = health.MinISRUnknown(m.Topic)
		case g.stopsWrites(m, minISR.Number()):
			g.unsafe[m] = event.PartitionBlocker("writable", m.Partition(), event.NoBroker, "Plan again: the cluster has changed.",
				"its move would stop writes with acks=all, because min.insync.replicas is %d", minISR.Number())
		default:
			delete(g.unsafe, m)
		}
	}
	return err
}

func (g *writeGuard) heldValue(topic string) string {
	return strconv.Itoa(g.job.MinISRHolds[topic].Value)
}

// temporary asks for a hold while a move that needs it is still to start. Any hold stays,
// also one of an earlier run, while the topic has a copy in flight.
func (g *writeGuard) temporary(wanted temporary.Wanted, moves []*move) {
	for _, m := range moves {
		key := temporary.MinISRKey(m.Topic)
		held := g.session.Recorded.Setting(key) != nil
		switch {
		case m.inFlight(g.session.View):
			wanted.Keep(key)
		case m.Status != step.Pending, g.session.Stopping, m.Blocked:
		case m.Postponed && g.gate(m) == nil: // it waits for something else, possibly for long
		case (held || g.holding[m.Topic]) && g.needsMinISRHold(m):
			wanted[key] = temporary.Want{Value: g.heldValue(m.Topic), Brokers: state.Union(wanted[key].Brokers, m.sources...)}
		}
	}
}
