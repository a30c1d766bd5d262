package placement

import (
	"slices"
)

// maxPasses limits how often balance, and the reordering of followers, repeat their search on their
// own result.
const maxPasses = 5

// balance brings the load of each broker close to its share. It is the second stage, after followRules. It returns a
// report, and the final replica lists as orderFollowers returns them.
//
// After a plan is applied, the next plan should be empty. But the search is a heuristic, so a
// second run could find more, and its moves can let a topic spread its leaders better. So balance
// runs both stages again on its own result, as the user's next plan would. It adds the changes that
// they find, until they find no more.
func (m *model) balance() (report *BalanceReport, lists []int16) {
	absent := m.unavailableBrokers()
	isPaused := len(absent) > 0
	m.relieveDisks(isPaused)
	if isPaused || len(m.usable) == 0 {
		return &BalanceReport{PausedFor: absent}, m.orderFollowers()
	}
	latestPass := newBalancer(m)
	overBudget := latestPass.run(m.Balance.MaxCopy - m.balanceBytes())
	latestPass.redirectForFailures()
	// Each further pass works on a model of its own. m collects the changes of all passes.
	for pass := 1; pass <= maxPasses && latestPass.changesAnyList(); pass++ {
		budget := m.Balance.MaxCopy - m.balanceBytes()
		next := m.afterPlan()
		next.followRules()
		nextPass := newBalancer(next)
		// The last pass does not search. Otherwise the plan could end with moves that the rules would change again.
		isLastPass := pass == maxPasses
		if !overBudget && !isLastPass {
			overBudget = nextPass.run(budget)
		}
		if !next.copiesAtMost(budget) {
			// Discard this pass. The rules ignore the budget, and can copy more once the plan has freed disk space.
			break
		}
		m.adopt(next)
		latestPass = nextPass
	}
	lists = m.orderFollowers()
	return latestPass.report(m, overBudget), lists
}

// unavailableBrokers returns the brokers that are restarting. It also returns the brokers that are down or
// refilling, if they have replicas. Balancing pauses while any broker is unavailable. The other brokers do extra
// work, so it is a bad time to copy. And all shares would change again when the unavailable brokers return.
func (m *model) unavailableBrokers() (unavailable []int16) {
	for b, n := range m.replicas {
		hasUnavailableReplicas := n > 0 && (m.isDown(int16(b)) || m.Brokers[b].Refills)
		if m.Brokers[b].Restarts || hasUnavailableReplicas {
			unavailable = append(unavailable, int16(b))
		}
	}
	return unavailable
}

// changesAnyList reports whether any partition gets other brokers or another preferred leader.
func (m *model) changesAnyList() bool {
	return slices.ContainsFunc(m.partitions, func(p partition) bool { return !p.keepsBrokersAndLeader() })
}

// copiesAtMost reports whether the placement so far copies at most the given number of bytes.
func (m *model) copiesAtMost(bytes int64) bool {
	var copied int64
	for i := range m.partitions {
		p := &m.partitions[i]
		copied += int64(p.copies()) * p.bytes()
	}
	return copied <= bytes
}

// balanceCopies counts the copies of a partition beyond those that its rules need.
func (p *partition) balanceCopies() int { return max(0, p.copies()-int(p.ruleCopies)) }

// balanceBytes returns the bytes that count against Balance.MaxCopy.
func (m *model) balanceBytes() (sum int64) {
	for i := range m.partitions {
		p := &m.partitions[i]
		sum += int64(p.balanceCopies()) * p.bytes()
	}
	return sum
}

// afterPlan returns a model of the cluster as it is once the placement so far is applied. The new
// model has the same partitions and slots. The changes of both models end up in one plan, so the
// new model's disks still count the copies of m as arriving.
func (m *model) afterPlan() *model {
	in := *m.Problem
	in.Topics = slices.Clone(in.Topics)
	for i := range in.Topics {
		t := &in.Topics[i]
		t.Fixed = t.Fixed || m.topics[i].infeasible != nil
		t.Partitions = make([]Partition, len(t.Partitions))
		for j := range t.Partitions {
			p := &m.topics[i].partitions[j]
			t.Partitions[j] = p.afterPlan()
			if len(p.Lost) > 0 && len(m.Sites) > 0 {
				// Keep the present bounds. The lost replica is no longer in the list, so new bounds would ignore
				// its rack, and let the other racks of the site take more replicas.
				t.Partitions[j].Bounds = p.bounds
			}
		}
	}
	next := newModel(&in)
	for b, d := range m.disks {
		if d.Disk != nil {
			// A new model starts with the disks as they are without the plan. Add the effect of the plan so far.
			freeAtEndWithoutPlan := d.Free + d.Released
			freedByPlan := d.freeAtEnd - freeAtEndWithoutPlan // It is negative if the disk gets fuller.
			next.disks[b].freeAtEnd += freedByPlan
			next.disks[b].arriving = d.arriving
		}
	}
	return next
}

// afterPlan returns the partition as it is once the placement so far is applied.
func (p *partition) afterPlan() Partition {
	out := *p.Partition
	out.HasStandIn = false
	if p.keepsBrokersAndLeader() {
		return out
	}
	out.Replicas = p.appendOrdered(make([]int16, 0, len(p.brokers)))
	out.Leader = p.leader
	if p.isNew() {
		out.Size = 0
	}
	return out
}

// adopt copies into m the changes that were made in another model, which must come from m.afterPlan.
func (m *model) adopt(next *model) {
	for i := range m.partitions {
		p := &m.partitions[i]
		later := &next.partitions[i]
		if later.keepsBrokersAndLeader() {
			continue
		}
		m.assignAll(p, later.brokers)
		p.leader = later.leader
		// Record the reason for the change.
		switch {
		case later.balanced:
			p.balanced, p.balancedFor = true, later.balancedFor
		case later.promotes:
			p.promotes = true
		case p.balanced:
			// Keep the reason from an earlier pass.
		default:
			// Earlier moves have let the rule EvenLeaders spread the topic better. That counts as balancing leaders.
			p.balanced, p.balancedFor = true, LeaderCount
		}
	}
}
