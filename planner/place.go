package planner

import (
	"slices"

	"ballast/internal/parallel"
	"ballast/planner/internal/model"
	"ballast/planner/internal/report"
	"ballast/planner/internal/topology"
	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

// place chooses the brokers of all partitions, and sets the topicPlacement of each topic. A topic
// whose rules cannot be met gets an error and keeps its replicas. The balance is nil without a
// balance block.
func place(c *model.Cluster, topics []*model.Topic, r *report.Report) (*placement.Solution, *plans.Balance) {
	problem := &placement.Problem{
		Brokers:  placementBrokers(c, topics),
		Racks:    len(c.Racks),
		Headroom: c.Config.Apply.DiskHeadroom,
		Balance:  balanceGoal(c, r),
	}
	for _, t := range topics {
		t.After = unmovedReplicas(c.Topology, t)
	}
	// A discarded placement changes the load that other topics counted on, so all are placed again.
	// This ends, because each repeat rejects a topic, or adds to its LeavesCordons or AwaitsSync.
	for {
		placing := slices.DeleteFunc(slices.Clone(topics), func(t *model.Topic) bool { return !countsAsLoad(t) })
		problem.Topics = make([]placement.Topic, len(placing))
		parallel.For(len(placing), func(i int) { problem.Topics[i] = placementTopic(c, placing[i], problem.Balance) })
		for i, t := range placing {
			t.Rules = &problem.Topics[i]
			t.EligibleIn = c.CountRacks(t.Rules.Eligible)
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
func countsAsLoad(t *model.Topic) bool {
	exists := t.Live != nil || t.Planned()
	return exists && !t.IsDeleted() && t.Role != model.RoleJournal
}

// unmovedReplicas returns the replicas of a topic that is not placed, by partition: those that it has
// once all moves in flight have ended.
func unmovedReplicas(topo *topology.Topology, t *model.Topic) (out [][]state.BrokerID) {
	for i := range t.LivePartitions() {
		p := &t.Live.Partitions[i]
		out = append(out, p.Target())
		if t.Changeable() {
			out[i] = withAllowedLeader(topo, p, out[i])
		}
	}
	return out
}

// acceptPlacement stores the solution for a topic. It returns false if it discards the solution.
func acceptPlacement(c *model.Cluster, problem *placement.Problem, t *model.Topic, s *placement.TopicSolution) bool {
	t.Balanced = s.Balanced
	t.NoRoom = s.NoRoom
	if t.Planned() && s.Infeasible != nil {
		rejectInfeasible(c, problem, t, s.Infeasible)
	}
	if !t.Planned() {
		t.After = unmovedReplicas(c.Topology, t)
		return true
	}
	t.After = make([][]state.BrokerID, len(s.Replicas))
	for i, list := range s.Replicas {
		t.After[i] = c.IDs(list)
		if i < len(t.LivePartitions()) {
			t.After[i] = withAllowedLeader(c.Topology, &t.Live.Partitions[i], t.After[i])
		}
	}
	if leaveCordons(c, t) || awaitSync(c.Topology, t) {
		return false
	}
	if checkPlacement(c.Topology, t) && checkVendorConstraint(c.Topology, t) {
		return true
	}
	t.After = unmovedReplicas(c.Topology, t)
	return false
}

// leaveCordons finds the partitions that get other replicas, but would keep one on a broker that
// is cordoned for a drain outside of the scope. Kafka 4.4 refuses such lists, so these partitions
// leave that broker now. It reports whether the topic must be placed again.
func leaveCordons(c *model.Cluster, t *model.Topic) (again bool) {
	isCordoned := func(id state.BrokerID) bool { return c.Broker(id).Closed && c.Broker(id).Cordoned }
	if !c.Scope.Limited {
		return false
	}
	for i := range t.LivePartitions() {
		p := &t.Live.Partitions[i]
		if t.LeavesCordons[p.ID] || state.SameSet(p.Target(), t.After[i]) || !slices.ContainsFunc(t.After[i], isCordoned) {
			continue
		}
		if t.LeavesCordons == nil {
			t.LeavesCordons = map[int32]bool{}
		}
		t.LeavesCordons[p.ID] = true
		again = true
	}
	return again
}

// awaitSync finds the partitions that would keep only replicas that lag, although they have one in
// sync. They do not change for now. It reports whether the topic must be placed again.
func awaitSync(topo *topology.Topology, t *model.Topic) (again bool) {
	for i := range t.LivePartitions() {
		p := &t.Live.Partitions[i]
		canLead := func(id state.BrokerID) bool { return topo.Broker(id).ReplicaState(p).CanLead() }
		if slices.ContainsFunc(t.After[i], canLead) || !slices.ContainsFunc(p.Target(), canLead) {
			continue
		}
		if lagging := topo.Online(p, t.After[i]); len(lagging) > 0 && t.AwaitsSync[p.ID] == nil {
			if t.AwaitsSync == nil {
				t.AwaitsSync = map[int32][]state.BrokerID{}
			}
			t.AwaitsSync[p.ID] = lagging
			again = true
		}
	}
	return again
}
