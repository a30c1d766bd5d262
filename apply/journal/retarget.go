package journal

import (
	"maps"
	"slices"

	"ballast/planner/plans"
	"ballast/state"
)

// Retarget has the extra data for a move that replaces a running move without a cancel. See plans.Retarget.
//
// After a retarget, Kafka no longer lists the earlier move's new replicas in Adding, so a cancel does not remove them.
// They would stay as extra, unthrottled replicas. If one of them would fill a disk, a run can therefore only warn.
type Retarget struct {
	state.TopicPartition
	// Copies lists the new replicas of the earlier move.
	Copies []state.BrokerID `json:"copies"`
	// Earlier is the earlier move's target. It is cleared when Kafka answers the retarget. Until then, either move
	// may be running.
	Earlier []state.BrokerID `json:"earlier,omitempty"`
}

// OwnsMove reports whether a partition's move to the given replicas is one that ballast has started. It is
// false if another tool has since redirected the partition to other replicas. Their order does not
// matter, since a demotion changes it during the move.
func (s *State) OwnsMove(tp state.TopicPartition, target []state.BrokerID) bool {
	latest, isRecorded := s.Moves[tp]
	if !isRecorded {
		return false
	}
	hasTarget := func(m plans.Move) bool { return state.SameSet(m.After, target) }
	// Until Kafka has answered a retarget, the partition may still be moving to the earlier target.
	isEarlierTarget := state.SameSet(s.Retargets[tp].Earlier, target)
	return hasTarget(latest) || isEarlierTarget || slices.ContainsFunc(s.finishedMoves[tp], hasTarget)
}

// MoveOf returns a partition's entry in Moves. If a retarget got no answer, and the live partition p still has the
// earlier target, the result has the earlier target too. p can be nil.
func (s *State) MoveOf(tp state.TopicPartition, p *state.Partition) plans.Move {
	m := s.Moves[tp]
	if earlier := s.Retargets[tp].Earlier; p != nil && state.SameSet(p.Target(), earlier) {
		m.After = earlier
	}
	return m
}

// InheritedCopies returns, for each retargeted partition, the brokers that the earlier move has added and that Kafka no
// longer lists in Adding.
//
// For example, the move [1 2] -> [1 3] is retargeted to [3 4], and Adding lists only 4. The result has broker 3 while
// the partition is moving. Afterwards, it has broker 3 only as long as that replica is still catching up.
func (s *State) InheritedCopies(live *state.Snapshot) map[state.TopicPartition][]state.BrokerID {
	inherited := map[state.TopicPartition][]state.BrokerID{}
	for tp, r := range s.Retargets {
		p := live.Partition(tp)
		if p == nil || !s.OwnsMove(tp, p.Target()) {
			continue
		}
		for _, id := range state.Without(p.Replicas, p.Adding) {
			if !slices.Contains(r.Copies, id) {
				continue
			}
			if p.InFlight() || live.Broker(id).ReplicaState(p) == state.Lagging {
				inherited[tp] = append(inherited[tp], id)
			}
		}
	}
	return inherited
}

// answerMove records Kafka's answer to a reassignment. If Kafka refused a retarget, the earlier move continues.
func (s *State) answerMove(m plans.Move, outcome Outcome) {
	if outcome == Unanswered {
		return
	}
	tp := m.Key()
	retarget, isRetarget := s.Retargets[tp]
	if !isRetarget {
		if outcome == Refused {
			s.forgetMove(tp)
		}
		return
	}
	if outcome == Refused {
		m.After = retarget.Earlier
	}
	retarget.Earlier = nil // The answer has settled which of the two moves is running.
	s.Moves[tp] = m
	s.Retargets[tp] = retarget
}

func (s *State) forgetMove(tp state.TopicPartition) {
	delete(s.Moves, tp)
	delete(s.Retargets, tp)
}

func (s *State) addRetargets(list []Retarget) {
	for _, r := range list {
		s.Retargets[r.TopicPartition] = r
	}
}

func (s *State) sortedRetargets() []Retarget {
	return slices.SortedFunc(maps.Values(s.Retargets), func(a, b Retarget) int { return a.Compare(b.TopicPartition) })
}
