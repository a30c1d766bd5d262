package journal

import (
	"maps"
	"slices"

	"ballast/planner/plans"
	"ballast/state"
)

// Retarget records that ballast has given a running move a new target, instead of cancelling that move first.
// State.Moves then has the new move. Retarget keeps what ballast still needs to know about the earlier move.
//
// Kafka forgets the earlier move. It treats all present replicas as old ones, including those that are still copying:
//
//	                             Replicas   Adding
//	[1 2] is moving to [1 3]     1 2 3      3
//	the target becomes [3 4]     1 2 3 4    4
//
// Broker 3 is still copying, but only the journal shows that now. Such a replica is called a carried-over copy.
type Retarget struct {
	state.TopicPartition
	// Copies lists the brokers that the earlier move was adding. In the example, it is [3].
	Copies []state.BrokerID `json:"copies"`
	// Earlier is the earlier move's target, [1 3] in the example. It is set only until Kafka answers the retarget,
	// because until then either move may be running.
	Earlier []state.BrokerID `json:"earlier,omitempty"`
}

// isTargetBeforeUnansweredRetarget reports whether ballast has asked Kafka to replace the given target, and has no
// answer. The partition may then still be moving to that target.
func (s *State) isTargetBeforeUnansweredRetarget(tp state.TopicPartition, target []state.BrokerID) bool {
	earlier := s.Retargets[tp].Earlier // Without an unanswered retarget, this is empty and matches no real target.
	return state.SameSet(earlier, target)
}

// MoveOf returns a partition's entry in Moves. If a retarget got no answer, and the live partition p still has the
// earlier target, the result has the earlier target too. p can be nil.
func (s *State) MoveOf(tp state.TopicPartition, p *state.Partition) plans.Move {
	m := s.Moves[tp]
	if p != nil && s.isTargetBeforeUnansweredRetarget(tp, p.Target()) {
		m.After = s.Retargets[tp].Earlier
	}
	return m
}

// CarriedOverCopies returns the brokers with a carried-over copy, by partition. See Retarget for an example.
// Callers need these brokers for two reasons: a carried-over copy that is unfinished looks like an old replica that
// lags, and a cancel of the new move does not remove a carried-over copy.
func (s *State) CarriedOverCopies(live *state.Snapshot) map[state.TopicPartition][]state.BrokerID {
	carriedOver := map[state.TopicPartition][]state.BrokerID{}
	for tp, r := range s.Retargets {
		p := live.Partition(tp)
		if p == nil || !s.OwnsMove(tp, p.Target()) {
			continue
		}
		shownAsOld := state.Without(p.Replicas, p.Adding)
		for _, id := range shownAsOld {
			if slices.Contains(r.Copies, id) && isStillNewReplica(live, p, id) {
				carriedOver[tp] = append(carriedOver[tp], id)
			}
		}
	}
	return carriedOver
}

// isStillNewReplica reports whether a replica that a move has added to p still counts as new. Every such replica does
// while p is moving. Once the move has ended, only a replica that has yet to catch up does.
func isStillNewReplica(live *state.Snapshot, p *state.Partition, id state.BrokerID) bool {
	return p.InFlight() || live.Broker(id).ReplicaState(p) == state.Lagging
}

// answerMove records Kafka's answer to the reassignment m. addWrite has already put m into Moves, as if Kafka would
// accept it. So a refusal must correct that entry.
func (s *State) answerMove(m plans.Move, outcome Outcome) {
	_, isRetarget := s.Retargets[m.Key()]
	switch {
	case outcome == Unanswered: // m may be running, so its entry stays.
	case isRetarget && outcome == Refused:
		m.After = s.Retargets[m.Key()].Earlier // The partition keeps moving to the earlier target.
		s.settleRetarget(m)
	case isRetarget:
		s.settleRetarget(m)
	case outcome == Refused:
		s.forgetMove(m.Key())
	}
}

// settleRetarget records which move is running, once Kafka has answered a retarget. The partition's entry in Retargets
// keeps only its Copies, which CarriedOverCopies reads.
func (s *State) settleRetarget(running plans.Move) {
	tp := running.Key()
	s.Moves[tp] = running
	retarget := s.Retargets[tp]
	retarget.Earlier = nil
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
