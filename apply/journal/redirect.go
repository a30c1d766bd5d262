package journal

import (
	"maps"
	"slices"

	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// Redirect records that somebody has given one of ballast's moves another target. The move is then theirs, but the
// copies that ballast has started can continue, and must keep their throttle. For example, [1 2] -> [1 2 3] gets the
// target [1 3], and broker 3 keeps copying.
type Redirect struct {
	state.TopicPartition
	// Receivers lists the brokers that ballast has added.
	Receivers []state.BrokerID `json:"receivers"`
}

// StillCopying returns the receivers that are not in sync yet. Kafka no longer lists them as being added, and can
// even end the move without them. After that, a receiver that is down no longer counts: its copy may have ended.
func (r Redirect) StillCopying(live *state.Snapshot) []state.BrokerID {
	p := live.Partition(r.TopicPartition)
	if p == nil {
		return nil
	}
	return lists.Filter(state.Without(r.Receivers, p.ISR), func(id state.BrokerID) bool {
		return slices.Contains(p.Replicas, id) && (live.MovesUnknown() || isStillNewReplica(live, p, id))
	})
}

// NewRedirects returns those of ballast's moves that have another target in the cluster, and whose throttled copies
// continue. It leaves out the moves that are in s.Redirects already.
func (s *State) NewRedirects(moves []plans.Move, live *state.Snapshot) (found []Redirect) {
	for _, m := range moves {
		tp := m.Key()
		_, isKnown := s.Redirects[tp]
		list := s.Setting(temporary.TopicKey(m.Topic, state.FollowerList))
		if isKnown || list == nil || list.IsOfDeletedTopic(live.Topic(m.Topic)) {
			continue
		}
		r := Redirect{tp, state.Union(slices.Clone(s.Retargets[tp].Copies), state.Without(m.After, m.Before)...)}
		r.Receivers = r.StillCopying(live)
		if len(r.Receivers) > 0 && !s.OwnsMove(tp, live.Partition(tp).Target()) {
			found = append(found, r)
		}
	}
	return found
}

// RedirectedCopies returns the receivers that still copy, for each move that somebody has redirected. It includes the
// redirects that no run has recorded yet.
func (s *State) RedirectedCopies(live *state.Snapshot) map[state.TopicPartition][]state.BrokerID {
	copies := map[state.TopicPartition][]state.BrokerID{}
	for _, r := range append(s.SortedRedirects(), s.NewRedirects(s.SortedMoves(), live)...) {
		if receivers := r.StillCopying(live); len(receivers) > 0 {
			copies[r.TopicPartition] = receivers
		}
	}
	return copies
}

func (s *State) addRedirects(list []Redirect) {
	for _, r := range list {
		s.Redirects[r.TopicPartition] = r
	}
}

// SortedRedirects returns Redirects, sorted by topic and partition.
func (s *State) SortedRedirects() []Redirect {
	return slices.SortedFunc(maps.Values(s.Redirects), func(a, b Redirect) int { return a.Compare(b.TopicPartition) })
}
