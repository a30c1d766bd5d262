package planner

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file splits the repair of a partition that refuses writes into two stages. All copies of a partition share the
// bandwidth of its leader, so writes come back sooner if the copies that they need run first.

// planFirstStages sets plans.Assignment.FirstStage. A move stays whole if one of its brokers is short of disk space,
// because the order of such copies is already fixed.
func planFirstStages(c *clusterModel, topics []*topicModel, disks *diskPlan) {
	received := bytesByBroker{}
	for _, t := range topics {
		for i := range t.assignments() {
			a := &t.change.Assignments[i]
			if a.Copies() < 2 || disks.moves[a] != nil {
				continue
			}
			a.FirstStage = firstStageOf(c, t, a, received)
			for _, id := range state.Without(a.FirstStage, a.Before) {
				received[id] += max(a.CopySize().Bytes, 1)
			}
		}
	}
}

type bytesByBroker map[state.BrokerID]int64

// firstStageOf returns the value of plans.Assignment.FirstStage, or nil if the partition moves in one stage. It prefers
// the receivers that get the fewest bytes in other first stages, which the argument received counts.
func firstStageOf(c *clusterModel, t *topicModel, a *plans.Assignment, received bytesByBroker) []state.BrokerID {
	p := &t.live.Partitions[a.Partition]
	needed := minISRDuringMoves(c, t) - len(p.ISR)
	if needed < 1 || p.Leader == state.NoLeader || p.InFlight() {
		return nil
	}
	isLost := func(id state.BrokerID) bool { return !c.broker(id).ReplicaState(p).Online() }
	isUnusable := func(id state.BrokerID) bool { return c.broker(id).isRefusedInLists() }
	added, removed := state.Without(a.After, a.Before), state.Without(a.Before, a.After)

	// Each copy of the first stage replaces one lost replica. Those that Kafka refuses in a list must be among them.
	lost := lists.Filter(removed, isLost)
	unusable := lists.Filter(lost, isUnusable)
	lost = slices.Concat(unusable, state.Without(lost, unusable))
	copies := max(needed, len(unusable))
	if copies >= len(added) || copies > len(lost) {
		return nil
	}
	slices.SortStableFunc(added, func(x, y state.BrokerID) int { return cmp.Compare(received[x], received[y]) })
	// The old replicas that the first stage does not replace stay in the list, in place of the later copies.
	placeholders := slices.Concat(state.Without(removed, lost), lost[copies:])
	first := slices.Concat(state.Without(a.After, added[copies:]), placeholders)

	// Before Kafka 4.3, a move to a lost replica never ends. Only a list that drops a replica can replace it.
	neverEnds := len(placeholders) == 0 && slices.ContainsFunc(first, isLost)
	if neverEnds || slices.ContainsFunc(first, isUnusable) {
		return nil
	}
	return first
}

// isRefusedInLists reports whether Kafka is known to refuse a replica list that names the broker, once the plan has set
// its cordons.
func (b *brokerModel) isRefusedInLists() bool {
	return b.Unregistered || b.Cordoned || (b.cordons != nil && *b.cordons)
}

// minISRDuringMoves returns the min ISR of an existing topic while its partitions move, or 0 if it is unknown.
func minISRDuringMoves(c *clusterModel, t *topicModel) int {
	return t.change.MinISRDuringMoves(c.configs.minISR(t.live.Config))
}

// appendStages appends the moves that carry out an assignment: two if it has a first stage, and otherwise one.
func appendStages(moves []move, c *clusterModel, t *topicModel, a *plans.Assignment) []move {
	if a.FirstStage == nil {
		return append(moves, newMove(c, t, a))
	}
	toFirst, fromFirst := *a, *a
	toFirst.After, fromFirst.Before = a.FirstStage, a.FirstStage
	first, second := newMove(c, t, &toFirst), newMove(c, t, &fromFirst)
	first.assignment, second.assignment = a, a
	second.Unwritable = false
	return append(moves, first, second)
}
