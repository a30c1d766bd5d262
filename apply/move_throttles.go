package apply

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"ballast/apply/temporary"
	"ballast/config"
	"ballast/state"
)

// throttles chooses the replication throttles of the copies (KIP-73). A throttle is a rate on
// a broker, and a list on a topic with the replicas that the rate applies to. Every copy gets
// one, since a partition that is empty now can fill at any time.
type throttles struct {
	*run
	rates
	moves  []*move                  // all, in the order in which they start
	listed map[*move]bool           // its replicas are in its topic's lists
	lists  map[temporary.Key]string // our entries
}

// side is the throttle of one end of a copy.
type side struct {
	list    temporary.Key
	rate    string // the name of the brokers' config
	brokers []state.BrokerID
}

// topicsAhead is how many topics get their lists in one batch. Brokers have to confirm a
// list before a copy starts, which takes as long for many topics as for one.
const topicsAhead = 200

// newThrottles takes over the throttles of the moves that earlier runs have started.
func newThrottles(r *run, w *window, moves []*move) *throttles {
	t := &throttles{run: r, rates: newRates(r, w), moves: moves, listed: map[*move]bool{}, lists: map[temporary.Key]string{}}
	topics := map[string]bool{}
	for _, m := range moves {
		if t.applies(m) && t.startedByBallast(m.task) {
			topics[m.topic] = true
		}
	}
	t.buildLists(topics, nil)
	return t
}

// applies reports whether a move needs a throttle, now or when it starts. The moves of other
// tools get none.
func (t *throttles) applies(m *move) bool {
	switch p := t.view.Partition(m.partition()); {
	case t.limit <= 0, len(m.receivers) == 0:
		return false
	case t.view.movesUnknown && t.startedByBallast(m.task):
		return true
	case isMovingTo(p, m.move.After):
		return t.startedByBallast(m.task)
	case m.status == pending:
		return !t.stopping && p != nil && !p.InFlight() // our list would slow the move that it waits for
	}
	return m.inFlight(t.view) && t.startedByBallast(m.task)
}

func (t *throttles) sides(m *move) []side {
	sides := []side{{list: temporary.TopicKey(m.topic, state.FollowerList), rate: state.FollowerRate, brokers: m.receivers}}
	if t.limits.ThrottleSide == config.BothSides {
		sides = append(sides, side{list: temporary.TopicKey(m.topic, state.LeaderList), rate: state.LeaderRate, brokers: m.sources})
	}
	return sides
}

// update adapts the rates to signals, to the health of the cluster, and to producers. It takes
// partitions out of the lists that another tool has begun to move.
func (t *throttles) update() {
	topics := map[string]bool{}
	for m, listed := range t.listed {
		if listed && m.status == pending && !t.applies(m) {
			delete(t.listed, m)
			topics[m.topic] = true
		}
	}
	t.buildLists(topics, nil)
	t.adaptLimit(t.run)
	t.addProducers(t.view, filter(t.moves, func(m *move) bool { return m.status == submitted && t.applies(m) }))
}

// prepare puts moves that are about to start into their topics' lists.
func (t *throttles) prepare(chosen []*move) {
	isNew := func(m *move) bool { return m.status == pending && t.applies(m) && !t.listed[m] }
	topics := setOf(mapSlice(filter(chosen, isNew), func(m *move) string { return m.topic }))
	if len(chosen) > 0 {
		clear(t.earlier)
	}
	if len(topics) == 0 {
		return
	}
	for _, m := range t.moves {
		if len(topics) < topicsAhead && isNew(m) {
			topics[m.topic] = true
		}
	}
	t.buildLists(topics, setOf(chosen))
}

// buildLists fills the lists of some topics with as many moves as a config value holds:
// first those in flight, then the chosen ones, then those that are next.
func (t *throttles) buildLists(topics map[string]bool, chosen map[*move]bool) {
	rank := func(m *move) int {
		switch {
		case t.startedByBallast(m.task):
			return 0
		case chosen[m]:
			return 1
		}
		return 2
	}
	moves := filter(t.moves, func(m *move) bool { return topics[m.topic] && t.applies(m) })
	slices.SortStableFunc(moves, func(a, b *move) int { return cmp.Compare(rank(a), rank(b)) })

	entries := map[temporary.Key][]string{}
	length := map[temporary.Key]int{}
	for _, m := range moves {
		t.listed[m] = true
		for _, s := range t.sides(m) {
			length[s.list] += len(listEntries(m, s)) + len(",")
			t.listed[m] = t.listed[m] && length[s.list] <= t.listCapacity(s.list)
		}
		for _, s := range t.sides(m) {
			if t.listed[m] {
				entries[s.list] = append(entries[s.list], listEntries(m, s))
			}
		}
	}
	for key, list := range entries {
		t.lists[key] = strings.Join(list, ",")
	}
}

// listEntries returns the replicas of one side in the form PARTITION:BROKER,….
func listEntries(m *move, s side) string {
	entry := func(id state.BrokerID) string { return fmt.Sprintf("%d:%d", m.move.Partition, id) }
	return strings.Join(mapSlice(s.brokers, entry), ",")
}

// listCapacity returns the bytes that a list has left beside the entries of other tools. At
// least half of it is ours.
func (t *throttles) listCapacity(key temporary.Key) int {
	used := 0
	if topic := t.initial.Topic(key.Of); topic != nil {
		if prior := t.settings.prior(key, key.OwnValue(topic.Config)); prior != nil {
			used = min(len(*prior), state.MaxConfigBytes/2)
		}
	}
	return state.MaxConfigBytes - used
}

// inPlace reports whether all live brokers of a move have confirmed its throttle.
func (t *throttles) inPlace(m *move) bool {
	if !t.applies(m) {
		return true
	}
	for _, s := range t.sides(m) {
		if !t.listed[m] || !t.settings.inPlace(s.list, t.lists[s.list], s.brokers...) {
			return false
		}
		for _, id := range s.brokers {
			if key := temporary.BrokerKey(id, s.rate); !t.settings.inPlace(key, t.rateOf(key), id) {
				return false
			}
		}
	}
	return true
}

// gate closes if the throttle of a move takes long to show.
func (t *throttles) gate(m *move) (h *Hold) {
	if !t.listed[m] {
		return nil
	}
	for _, s := range t.sides(m) {
		h = cmp.Or(h, t.settings.gate("throttle", s.list, s.brokers...))
		for _, id := range s.brokers {
			h = cmp.Or(h, t.settings.gate("throttle", temporary.BrokerKey(id, s.rate), id))
		}
	}
	return h
}

// temporary asks for the throttles of the listed moves. A broker keeps its rate until its
// last copy has ended.
func (t *throttles) temporary(wanted wantedSettings) {
	for _, m := range t.moves {
		if m.step == nil && m.inFlight(t.view) && !t.throttleGiven {
			keepThrottles(wanted, m.topic, slices.Concat(m.sources, m.receivers)) // even if this plan has no throttle
		}
		switch {
		case !t.applies(m):
		case !t.listed[m]:
			keepThrottles(wanted, m.topic, slices.Concat(m.sources, m.receivers))
		default:
			for _, s := range t.sides(m) {
				wanted[s.list] = wantedSetting{value: t.lists[s.list], brokers: union(wanted[s.list].brokers, s.brokers...)}
				for _, id := range s.brokers {
					key := temporary.BrokerKey(id, s.rate)
					wanted[key] = wantedSetting{value: t.rateOf(key)}
				}
			}
		}
	}
}

// throttleKeys returns all throttles that a copy between some brokers can depend on.
func throttleKeys(topic string, brokers []state.BrokerID) []temporary.Key {
	keys := []temporary.Key{temporary.TopicKey(topic, state.FollowerList), temporary.TopicKey(topic, state.LeaderList)}
	for _, id := range brokers {
		keys = append(keys, temporary.BrokerKey(id, state.FollowerRate), temporary.BrokerKey(id, state.LeaderRate))
	}
	return keys
}

func keepThrottles(wanted wantedSettings, topic string, brokers []state.BrokerID) {
	for _, key := range throttleKeys(topic, brokers) {
		wanted.keep(key)
	}
}
