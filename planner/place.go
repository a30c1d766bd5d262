package planner

import (
	"slices"

	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/placement"
	"ballast/planner/plans"
	"ballast/state"
)

// This file runs package placement, and checks its solution against the limits of Kafka.

// place chooses the brokers of all partitions, and sets the topicPlacement of each topic. A topic
// whose rules cannot be met gets an error and keeps its replicas. The second result is what the balance block
// achieves, or nil without such a block. The third result says why the block does not achieve more.
func place(c *clusterModel, topics []*topicModel) (*placement.Solution, *plans.Balance, *findings.Balance) {
	shortfall := &findings.Balance{}
	problem := &placement.Problem{
		Brokers:  placementBrokers(c, topics),
		Racks:    len(c.racks),
		Sites:    c.racksBySite,
		Headroom: c.config.Apply.DiskHeadroom,
		Balance:  balanceGoal(c, shortfall),
	}
	for _, t := range topics {
		t.after = unmovedReplicas(c.topology, t)
	}
	// The first apply creates the journal topic. The next plan must not move other topics to even out that new load.
	// So the journal topic counts as load only if its replica lists have to change. To find that out, place it alone.
	// That sets its field after, which countsAsLoad reads.
	if i := slices.IndexFunc(topics, func(t *topicModel) bool { return t.isJournal && t.planned() }); i >= 0 {
		alone := *problem
		alone.Balance = nil
		onlyJournal := topics[i : i+1]
		solve(c, &alone, onlyJournal, (*topicModel).planned)
	}
	solution, placed := solve(c, problem, topics, countsAsLoad)
	addObstacles(c, placed, solution.Balance, shortfall)
	return solution, summarizeBalance(c, placed, solution.Balance), shortfall
}

// solve adds the chosen topics to the problem and places them. It returns them in the order of the solution.
func solve(
	c *clusterModel, problem *placement.Problem, topics []*topicModel, isChosen func(*topicModel) bool,
) (*placement.Solution, []*topicModel) {
	// If the placement of one topic is discarded, the load that the other topics counted on changes. So all topics
	// are placed again. The loop ends, because each repeat rejects a topic, or adds a partition to one of these
	// sets of topicModel: urgent, leavesCordons, awaitsSpace and awaitsSync.
	for {
		placing := lists.Filter(topics, isChosen)
		for _, t := range placing {
			// Partitions that wait for a restart are placed too, so that other partitions leave room for them.
			// awaitRestarts postpones them again afterwards.
			t.awaitsRestart = nil
		}
		problem.Topics = make([]placement.Topic, len(placing))
		lists.InParallel(len(placing), func(i int) {
			problem.Topics[i] = placementTopic(c, placing[i], problem.Balance)
		})
		for i, t := range placing {
			t.rules = &problem.Topics[i]
			t.eligibleIn = c.countByDomain(t.rules.Eligible)
		}
		solution := placement.Solve(problem)
		accepted := true
		for i, t := range placing {
			if !acceptPlacement(c, problem, t, &solution.Topics[i]) {
				accepted = false
			}
		}
		if accepted {
			return solution, placing
		}
	}
}

// countsAsLoad reports whether placement counts the topic's replicas. The journal counts only if its lists changed
// when it was placed alone.
func countsAsLoad(t *topicModel) bool {
	if t.isJournal {
		stays := func(p state.Partition, after []state.BrokerID) bool { return slices.Equal(p.Target(), after) }
		return t.planned() && !slices.EqualFunc(t.livePartitions(), t.after, stays)
	}
	exists := t.live != nil || t.planned()
	return exists && !t.isDeleted()
}

// unmovedReplicas returns the unmovedList of each partition of a topic.
func unmovedReplicas(topo *topology, t *topicModel) (out [][]state.BrokerID) {
	for i := range t.livePartitions() {
		out = append(out, unmovedList(topo, t, &t.live.Partitions[i]))
	}
	return out
}

// unmovedList returns the replica list of a partition that stays on its brokers. That is the list after its
// move in flight, in the order that demotions and leader rules need.
func unmovedList(topo *topology, t *topicModel, p *state.Partition) []state.BrokerID {
	if !t.changeable() {
		return p.Target()
	}
	return withAllowedOrder(topo, t, p, p.Target())
}

// acceptPlacement stores the solution for a topic. It returns false if it discards the solution, so that placement
// must run again.
func acceptPlacement(c *clusterModel, problem *placement.Problem, t *topicModel, s *placement.TopicSolution) bool {
	t.balanced = s.Balanced
	t.promoted = s.Promoted
	t.noSpace = s.NoSpace
	t.spared = s.Spared
	if t.planned() && s.Infeasible != nil {
		rejectInfeasible(c, problem, t, s.Infeasible) // This adds an error, so the topic is no longer planned.
	}
	if !t.changeable() {
		t.after = unmovedReplicas(c.topology, t)
		return true
	}
	storeReplicaLists(c, t, s.Replicas)
	if !t.planned() {
		return true // Only the topic's leaders move.
	}
	mustPlaceAgain := adjustForWaits(c, t, s.Unrepaired)
	if mustPlaceAgain {
		return false
	}
	// A check that fails also adds its error to the topic.
	isValid := checkPlacement(c.topology, t) && checkVendorConstraint(c.topology, t)
	if !isValid {
		t.after = unmovedReplicas(c.topology, t)
	}
	return isValid
}

// storeReplicaLists sets t.after from the lists of broker indexes that placement has chosen, each in an order that
// the rules for leaders allow.
func storeReplicaLists(c *clusterModel, t *topicModel, chosen [][]int16) {
	t.after = make([][]state.BrokerID, len(chosen))
	for i, list := range chosen {
		t.after[i] = c.ids(list)
		if i < len(t.livePartitions()) {
			t.after[i] = withAllowedOrder(c.topology, t, &t.live.Partitions[i], t.after[i])
		} else {
			t.after[i] = withOrderedSuccessors(c.topology, t, &state.Partition{ID: int32(i)}, t.after[i])
		}
	}
}

// adjustForWaits notes in the topic which partitions must wait, and which must go to other brokers instead. It reports
// whether the topic must be placed again. In that case it skips the remaining checks, which would judge lists that
// are about to be discarded.
func adjustForWaits(c *clusterModel, t *topicModel, unrepaired []int32) (again bool) {
	if len(unrepaired) > 0 {
		markAwaitingSpace(t, unrepaired)
		return true
	}
	if markLeavingCordons(c, t) || markUrgent(c, t) {
		return true
	}
	awaitRestarts(c, t)
	return markAwaitingSync(c.topology, t)
}

// markLeavingCordons marks the partitions that must leave a cordoned broker. It reports whether the topic must be
// placed again.
//
// A plan with a limited scope can leave out a broker's drain, so the cordoned broker keeps its replicas. But Kafka 4.4
// refuses a list that changes a partition's brokers and keeps a cordoned one. Such a partition must leave it now.
func markLeavingCordons(c *clusterModel, t *topicModel) (again bool) {
	isCordonedForDrain := func(id state.BrokerID) bool { return c.broker(id).noNewReplicas && c.broker(id).Cordoned }
	if !c.scope.Limited {
		return false
	}
	for i := range t.livePartitions() {
		p := &t.live.Partitions[i]
		changesBrokers := !state.SameSet(p.Target(), t.after[i])
		if t.leavesCordons[p.ID] || !changesBrokers || !slices.ContainsFunc(t.after[i], isCordonedForDrain) {
			continue
		}
		if t.leavesCordons == nil {
			t.leavesCordons = map[int32]bool{}
		}
		t.leavesCordons[p.ID] = true
		again = true
	}
	return again
}

// markAwaitingSync finds the partitions that have a replica in sync now, but would keep only replicas that lag. This
// plan leaves them as they are. It reports whether the topic must be placed again.
func markAwaitingSync(topo *topology, t *topicModel) (again bool) {
	for i := range t.livePartitions() {
		p := &t.live.Partitions[i]
		isElectable := func(id state.BrokerID) bool { return topo.broker(id).ReplicaState(p).CanLead() }
		losesLastElectable := !slices.ContainsFunc(t.after[i], isElectable) &&
			slices.ContainsFunc(p.Target(), isElectable)
		if !losesLastElectable {
			continue
		}
		lagging := topo.online(p, t.after[i]) // None of these replicas is electable, so all that are online lag.
		if len(lagging) > 0 && t.awaitsSync[p.ID] == nil {
			if t.awaitsSync == nil {
				t.awaitsSync = map[int32][]state.BrokerID{}
			}
			t.awaitsSync[p.ID] = lagging
			again = true
		}
	}
	return again
}
