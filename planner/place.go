package planner

import (
	"slices"

	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

// topicPlacement is the input and the result of placement for one topic.
type topicPlacement struct {
	rules         *placement.Topic // nil if the topic does not count as load
	eligibleIn    []int16          // by rack: the number of eligible brokers
	leavesCordons map[int32]bool   // by partition, see leaveCordons

	after    [][]state.BrokerID           // by partition: its replicas after the plan
	balanced map[int32]placement.Balanced // by partition: what the balance block changes
	noRoom   []int16                      // brokers without the disk space for their share of the topic
}

// place chooses the brokers of all partitions, and sets the topicPlacement of each topic. A topic
// whose rules cannot be met gets an error and keeps its replicas. The balance is nil without a
// balance block.
func place(c *cluster, topics []*topic, r *report) (*placement.Solution, *plans.Balance) {
	problem := &placement.Problem{
		Brokers:  placementBrokers(c, topics),
		Racks:    len(c.racks),
		Headroom: c.config.Apply.DiskHeadroom,
		Balance:  balanceGoal(c, r),
	}
	for _, t := range topics {
		t.after = unmovedReplicas(c.topology, t)
	}
	// A discarded placement changes the load that other topics counted on, so all are placed again.
	// This ends, because each repeat rejects a topic or adds to its leavesCordons.
	for {
		placing := slices.DeleteFunc(slices.Clone(topics), func(t *topic) bool { return !t.countsAsLoad() })
		problem.Topics = make([]placement.Topic, len(placing))
		for i, t := range placing {
			problem.Topics[i] = placementTopic(c, t, problem.Balance)
			t.rules = &problem.Topics[i]
			t.eligibleIn = c.countRacks(t.rules.Eligible)
		}
		solution := placement.Solve(problem)
		accepted := true
		for i, t := range placing {
			if !acceptPlacement(c, problem, t, &solution.Topics[i]) {
				accepted = false
			}
		}
		if accepted {
			return solution, summarizeBalance(c, placing, solution.Balance, r)
		}
	}
}

// countsAsLoad reports whether placement counts the topic's replicas.
func (t *topic) countsAsLoad() bool {
	exists := t.live != nil || t.planned()
	return exists && !t.isDeleted() && t.role != roleJournal
}

// unmovedReplicas returns the replicas of a topic that is not placed, by partition: those that it has
// once all moves in flight have ended.
func unmovedReplicas(topo *topology, t *topic) (out [][]state.BrokerID) {
	for i := range t.livePartitions() {
		p := &t.live.Partitions[i]
		out = append(out, p.Target())
		if t.changeable() {
			out[i] = withAllowedLeader(topo, p, out[i])
		}
	}
	return out
}

// acceptPlacement stores the solution for a topic. It returns false if it discards the solution.
func acceptPlacement(c *cluster, problem *placement.Problem, t *topic, s *placement.TopicSolution) bool {
	t.balanced = s.Balanced
	t.noRoom = s.NoRoom
	if t.planned() && s.Infeasible != nil {
		rejectInfeasible(c, t, s.Infeasible, brokersToWaitFor(c, problem, t))
	}
	if !t.planned() {
		t.after = unmovedReplicas(c.topology, t)
		return true
	}
	t.after = make([][]state.BrokerID, len(s.Replicas))
	for i, list := range s.Replicas {
		t.after[i] = c.ids(list)
		if i < len(t.livePartitions()) {
			t.after[i] = withAllowedLeader(c.topology, &t.live.Partitions[i], t.after[i])
		}
	}
	if leaveCordons(c, t) {
		return false
	}
	if checkPlacement(c.topology, t) && checkVendorConstraint(c.topology, t) {
		return true
	}
	t.after = unmovedReplicas(c.topology, t)
	return false
}
