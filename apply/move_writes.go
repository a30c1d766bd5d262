package apply

import (
	"cmp"
	"maps"
	"slices"
	"strconv"

	"ballast/apply/temporary"
	"ballast/state"
)

// writeGuard keeps a move from stopping the producers of its partition. It holds the min ISR
// of the topics for which the plan says so (see plans.MinISRHold). And right before any move,
// it asks the leader for the min ISR that it really uses.
type writeGuard struct {
	*run
	holding map[string]bool // topics whose hold has begun
	unsafe  map[*move]*Hold // moves whose leaders have answered with too high a value, or not at all
}

func newWriteGuard(r *run) *writeGuard {
	return &writeGuard{run: r, holding: map[string]bool{}, unsafe: map[*move]*Hold{}}
}

// needsMinISRHold reports whether a move would stop producers without its topic's hold.
func (g *writeGuard) needsMinISRHold(m *move) bool {
	h := g.minISRHolds[m.topic]
	return h != nil && (g.stopsWrites(m, h.Before) || g.prolongsOutage(m, h.Before))
}

// prolongsOutage reports whether a partition that refuses writes now would continue refusing them
// during its move, even if its replicas came back. Such a move is a repair, so it starts
// without the hold if that cannot be set.
func (g *writeGuard) prolongsOutage(m *move, minISR int) bool {
	// Kafka caps the min ISR at the number of replicas, and a move raises that number at once.
	losesCap := len(m.receivers) > 0 && len(m.sources) < minISR
	return losesCap && g.settings.gate("min_isr_hold", temporary.MinISRKey(m.topic), m.sources...) == nil
}

// stopsWrites reports whether a partition that accepts writes with acks=all would refuse
// them during its move, or after it.
func (g *writeGuard) stopsWrites(m *move, minISR int) bool {
	p := g.view.Partition(m.partition())
	if p == nil || !g.view.Writable(p, minISR) {
		return false
	}
	removed := state.Without(m.sources, m.move.After)
	during := &state.Partition{Replicas: slices.Concat(m.sources, m.receivers), ISR: p.ISR}
	after := &state.Partition{Replicas: m.move.After, ISR: union(state.Without(p.ISR, removed), m.receivers...)}
	return !g.view.Writable(during, minISR) || !g.view.Writable(after, minISR)
}

func (g *writeGuard) gate(m *move) *Hold {
	if !g.needsMinISRHold(m) {
		return g.unsafe[m]
	}
	return cmp.Or(g.settings.gate("min_isr_hold", temporary.MinISRKey(m.topic), m.sources...), g.unsafe[m])
}

// prepare begins the holds that some moves need.
func (g *writeGuard) prepare(moves []*move) {
	for _, m := range filter(moves, g.needsMinISRHold) {
		g.holding[m.topic] = true
	}
}

// confirm returns the moves that their leaders confirm to be safe.
func (g *writeGuard) confirm(moves []*move) ([]*move, error) {
	moves = filter(moves, func(m *move) bool {
		return !g.needsMinISRHold(m) || g.settings.inPlace(temporary.MinISRKey(m.topic), g.heldValue(m.topic), m.sources...)
	})
	changesReplicas := func(m *move) bool { return !state.SameSet(m.sources, m.move.After) }
	if err := g.askLeaders(filter(moves, changesReplicas)); err != nil {
		return nil, err
	}
	return filter(moves, func(m *move) bool { return g.unsafe[m] == nil }), nil
}

// refresh asks again about the moves that were unsafe.
func (g *writeGuard) refresh() error {
	maps.DeleteFunc(g.unsafe, func(m *move, _ *Hold) bool { return m.status != pending })
	return g.askLeaders(slices.Collect(maps.Keys(g.unsafe)))
}

func (g *writeGuard) askLeaders(moves []*move) error {
	leaders := map[temporary.Key][]state.BrokerID{}
	for _, m := range moves {
		key := temporary.MinISRKey(m.topic)
		leaders[key] = union(leaders[key], g.view.leader(m.partition()))
	}
	shown, err := g.readConfigs(slices.Collect(maps.Keys(leaders)), leaders)
	for _, m := range moves {
		minISR := shown[temporary.MinISRKey(m.topic)]
		switch {
		case minISR.number() == 0, !slices.Contains(minISR.brokers, g.view.leader(m.partition())):
			g.unsafe[m] = minISRUnknown(m.topic)
		case g.stopsWrites(m, minISR.number()):
			g.unsafe[m] = hold("writable", m.partition(), noBroker, "Plan again: the cluster has changed.",
				"its move would stop writes with acks=all, because min.insync.replicas is %d", minISR.number())
		default:
			delete(g.unsafe, m)
		}
	}
	return err
}

func (g *writeGuard) heldValue(topic string) string { return strconv.Itoa(g.minISRHolds[topic].Value) }

// temporary asks for a hold while a move that needs it is still to start. Any hold stays,
// also one of an earlier run, while the topic has a copy in flight.
func (g *writeGuard) temporary(wanted wantedSettings, moves []*move) {
	for _, m := range moves {
		key := temporary.MinISRKey(m.topic)
		held := g.journalState.Setting(key) != nil
		switch {
		case m.inFlight(g.view):
			wanted.keep(key)
		case m.status != pending, g.stopping, m.blocked:
		case m.postponed && g.gate(m) == nil: // it waits for something else, possibly for long
		case (held || g.holding[m.topic]) && g.needsMinISRHold(m):
			wanted[key] = wantedSetting{value: g.heldValue(m.topic), brokers: union(wanted[key].brokers, m.sources...)}
		}
	}
}
