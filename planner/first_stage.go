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
//
// For example, brokers 2 and 3 are dead, and the min ISR is 2. The repair [1 2 3] -> [1 4 5] first moves to [1 4 3],
// which restores writes with one copy.

// planFirstStages sets plans.Assignment.FirstStage. A move stays whole if one of its brokers is short of disk space,
// because the order of such copies is already fixed.
func planFirstStages(c *clusterModel, topics []*topicModel, disks *diskPlan) {
	received := bytesByBroker{}
	for _, t := range topics {
		for i := range t.assignments() {
			a := &t.change.Assignments[i]
			if a.Copies() < 2 {
				continue
			}
			if disks.involvesBrokerShortOfSpace(a) {
				continue
			}
			a.FirstStage = firstStageOf(c, t, a, received)
			for _, id := range state.Without(a.FirstStage, a.Before) {
				received[id] += max(a.CopySize().Bytes, 1) // Empty partitions must spread out, too.
			}
		}
	}
}

// involvesBrokerShortOfSpace reports whether a move takes or frees space on a broker that is short of disk space.
func (d *diskPlan) involvesBrokerShortOfSpace(a *plans.Assignment) bool { return d.moves[a] != nil }

type bytesByBroker map[state.BrokerID]int64

// firstStageOf returns the replica list after the first stage, or nil if the partition moves in one stage. The map
// received has the bytes that each broker gets in other first stages. The brokers with the fewest are preferred.
func firstStageOf(c *clusterModel, t *topicModel, a *plans.Assignment, received bytesByBroker) []state.BrokerID {
	p := &t.live.Partitions[a.Partition]
	neededForWrites := minISRDuringMoves(c, t) - len(p.ISR)
	if neededForWrites < 1 || p.Leader == state.NoLeader || p.InFlight() {
		return nil
	}
	isOffline := func(id state.BrokerID) bool { return !c.broker(id).ReplicaState(p).Online() }
	isRefused := func(id state.BrokerID) bool { return c.broker(id).isRefusedInLists() }
	added, removed := state.Without(a.After, a.Before), state.Without(a.Before, a.After)

	// Each copy of the first stage replaces one lost replica.
	lost := lists.Filter(removed, isOffline)
	// Kafka refuses a list that names an unregistered or cordoned broker, so these replicas cannot stay.
	mustReplaceNow := lists.Filter(lost, isRefused)
	copies := max(neededForWrites, len(mustReplaceNow))
	needsAllCopies := copies >= len(added)
	hasTooFewToReplace := len(lost) < copies
	if needsAllCopies || hasTooFewToReplace {
		return nil
	}
	lostByUrgency := slices.Concat(mustReplaceNow, state.Without(lost, mustReplaceNow))
	replacedLater := lostByUrgency[copies:]

	slices.SortStableFunc(added, func(x, y state.BrokerID) int { return cmp.Compare(received[x], received[y]) })
	addedLater := added[copies:]

	// An old replica that only the second stage removes is a placeholder. In [1 2 3] -> [1 4 3] -> [1 4 5], broker 3
	// holds the place of broker 5.
	removedButOnline := state.Without(removed, lost)
	placeholders := slices.Concat(removedButOnline, replacedLater)
	first := slices.Concat(state.Without(a.After, addedLater), placeholders)

	// Before Kafka 4.3, a move does not end while its list has an offline replica. Apply must then submit the second
	// stage during the first. That works only if the second stage drops a replica; see plans.RunningMove.ReplacementBy.
	mayHang := slices.ContainsFunc(first, isOffline)
	secondStageDropsReplica := len(placeholders) > 0
	if (mayHang && !secondStageDropsReplica) || slices.ContainsFunc(first, isRefused) {
		return nil
	}
	return first
}

// isRefusedInLists reports whether Kafka is known to refuse a replica list that names the broker, once the plan has set
// its cordons.
func (b *brokerModel) isRefusedInLists() bool {
	getsCordon := b.cordons != nil && *b.cordons
	return b.Unregistered || b.Cordoned || getsCordon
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
	firstStage, secondStage := *a, *a
	firstStage.After = a.FirstStage
	secondStage.Before = a.FirstStage
	first, second := newMove(c, t, &firstStage), newMove(c, t, &secondStage)
	// Both moves must point to the plan's assignment, and not to the temporary ones above.
	first.assignment, second.assignment = a, a
	second.Unwritable = false // The first stage has restored writes.
	return append(moves, first, second)
}
