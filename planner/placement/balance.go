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
	unavailable := m.unavailableBrokers()
	isPaused := len(unavailable) > 0
	m.relieveDisks(isPaused)
	if isPaused || len(m.usable) == 0 {
		return &BalanceReport{PausedFor: unavailable}, m.orderFollowers()
	}
	firstPass := newBalancer(m)
	overBudget := firstPass.run(m.budgetLeft())
	firstPass.redirectForFailures()
	latestPass, overBudget := m.repeatStages(firstPass, overBudget)
	lists = m.orderFollowers()
	return latestPass.report(m, overBudget), lists
}

// repeatStages runs further passes until one changes nothing, and adds their changes to m. A pass runs both stages on
// a model of its own, which shows the cluster after all earlier passes.
//
// It returns the balancer of the latest pass that it has kept, and whether any search has needed more than its budget.
// The two arguments give the same facts for the first pass, which has worked on m itself.
func (m *model) repeatStages(firstPass *balancer, isFirstOverBudget bool) (latestPass *balancer, overBudget bool) {
	latestPass, overBudget = firstPass, isFirstOverBudget
	for pass := 1; pass <= maxPasses; pass++ {
		if !latestPass.model.changesAnyList() {
			break // Another pass would start from the same placement.
		}
		budget := m.budgetLeft()
		next := m.afterPlan()
		next.followRules()
		nextPass := newBalancer(next)
		// In two cases, a pass only follows the rules, and does not search:
		//   - An earlier search has already had to limit itself to the budget.
		//   - It is the last pass. The plan must not end with moves that the rules would change again.
		if !overBudget && pass < maxPasses {
			overBudget = nextPass.run(budget)
		}
		if !next.copiesAtMost(budget) {
			// Discard this pass. The rules ignore the budget, and can copy more once the plan has freed disk space.
			break
		}
		m.adopt(next)
		latestPass = nextPass
	}
	return latestPass, overBudget
}

// budgetLeft returns the bytes that balancing can still copy.
func (m *model) budgetLeft() int64 { return m.Balance.MaxCopy - m.balanceBytes() }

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
// model has the same partitions and slots.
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
			if m.carriesBoundsOver(p) {
				t.Partitions[j].Bounds = p.bounds
			}
		}
	}
	next := newModel(&in)
	m.carryDisksOver(next)
	return next
}

// carriesBoundsOver reports whether the model from afterPlan must reuse a partition's bounds, instead of computing new
// ones. That is the case for a partition with a lost replica, if the cluster has sites.
//
// Say that the replica on broker 3 is lost, and the plan changes [1 2 3] to [1 2 4]. The next model sees that broker 3
// is in Lost but not in Replicas. It concludes that the replica was dropped (see Partition.IsDropped), and computes the
// bounds without broker 3. If the rack of broker 3 has no other broker, the site's replicas are then divided among
// fewer racks. So the next pass could put more replicas into one rack than the first pass was allowed to.
func (m *model) carriesBoundsOver(p *partition) bool { return len(p.Lost) > 0 && len(m.Sites) > 0 }

// carryDisksOver adds the effect of m's moves to the disks of a new model. Both models start from the same Disk,
// which describes the broker before the plan. So the new model does not know about these moves yet.
func (m *model) carryDisksOver(next *model) {
	for b, d := range m.disks {
		if d.Disk == nil {
			continue
		}
		freeAtEndWithoutPlan := d.Free + d.Released
		freedByPlan := d.freeAtEnd - freeAtEndWithoutPlan // It is negative if the disk gets fuller.
		// newModel has already adjusted freeAtEnd for the new model's own replicas, so add only the difference.
		next.disks[b].freeAtEnd += freedByPlan
		// The changes of both models end up in one plan, so the copies of m are still arriving.
		next.disks[b].arriving = d.arriving
	}
}

// afterPlan returns the partition as it is once the placement so far is applied.
func (p *partition) afterPlan() Partition {
	out := *p.Partition
	out.HasStandIn = false // The placement so far has already chosen the leader again.
	if p.keepsBrokersAndLeader() {
		return out
	}
	out.Replicas = p.appendOrdered(make([]int16, 0, len(p.brokers)))
	out.Leader = p.leader
	if p.isNew() {
		out.Size = 0 // The partition exists now, but is empty. So a later pass can move it without copying any bytes.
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
		p.adoptReason(later)
	}
}

// adoptReason records why a later pass has changed the partition. The argument later is the same partition in the
// model of that pass.
func (p *partition) adoptReason(later *partition) {
	if later.rebalanced {
		p.rebalanced, p.balancedFor = true, later.balancedFor
		return
	}
	if later.promotes {
		p.promotes = true
		return
	}
	// Neither the search nor a promotion has made the change, so the rules have. Usually, earlier moves have let the
	// rule EvenLeaders spread the topic better. So the change counts as balancing leaders, unless an earlier pass has
	// already recorded what it balances.
	if !p.rebalanced {
		p.rebalanced, p.balancedFor = true, LeaderCount
	}
}
