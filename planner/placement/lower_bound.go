package placement

// copiesBound returns a lower bound for the number of copies in any plan that meets the rules and spreads topics as
// evenly as the model's placement. Plans show the bound next to their number of copies.
//
// Call it after the first stage and before the balance, because the rules do not force the copies of the balance.
func (m *model) copiesBound() int {
	// All topics reuse these two lists. They count one topic's replicas on each broker.
	before := make([]int32, len(m.Brokers))
	after := make([]int32, len(m.Brokers))
	total := 0
	for i := range m.topics {
		t := &m.topics[i]
		clear(before)
		var forcedByRules, replicasOfNewPartitions int
		for j := range t.partitions {
			p := &t.partitions[j]
			for _, b := range p.Replicas {
				before[b]++
			}
			if p.isNew() {
				replicasOfNewPartitions += len(p.brokers)
			} else {
				forcedByRules += m.forcedCopies(p)
			}
		}
		if !t.mustBeEven {
			total += forcedByRules
			continue
		}
		t.countReplicas(after)
		// A replica of a new partition arrives at its broker without a copy.
		forcedByEvenness := m.forcedArrivals(t, before, after) - replicasOfNewPartitions
		// One copy can serve both the rules and the evenness, so the two numbers must not be added.
		total += max(forcedByRules, forcedByEvenness)
	}
	return total
}

// forcedCopies returns how many replicas of an existing partition every valid plan must copy.
//
// It counts in two ways, because each way misses some copies. Take 4 replicas, of which each of three sites must hold
// 1 or 2:
//   - If the sites hold 1, 1 and 1, no site lacks a replica. But only 3 of the 4 replicas exist, so 1 is copied.
//   - If the sites hold 2, 2 and 0, no site has too many. But the empty site lacks a replica, so 1 is copied.
func (m *model) forcedCopies(p *partition) int {
	if p.preplaced {
		return p.copies()
	}
	present := make([]int16, m.rackCount) // It counts by rack, and only on brokers that can keep their replica.
	for _, b := range p.Replicas {
		if m.canKeep(p, b) {
			present[m.rackOf[b]]++
		}
	}
	var canStay, lacking int16
	for _, s := range m.domains.sites {
		canStayInSite, lackingInSite := p.compareWithBounds(s, present)
		canStay += canStayInSite
		lacking += lackingInSite
	}
	copies := int(max(p.RF-canStay, lacking))
	if m.needsCopyForLeader(p) {
		return max(copies, 1)
	}
	return copies
}

// compareWithBounds returns how many of a partition's replicas can stay in a site at most, and how many the site
// lacks at least. The list present counts the partition's replicas in each rack.
//
// The site has a minimum and a maximum, and so has each of its racks. Take a site that must hold 4 replicas, with
// 1 or 2 in each of its three racks:
//   - If the racks hold 2, 2 and 0, no rack has too many. But the empty rack needs one of the site's 4 places,
//     so only 3 replicas can stay.
//   - If the racks hold 1, 1 and 1, no rack lacks a replica, but the site lacks one.
func (p *partition) compareWithBounds(s site, present []int16) (canStay, lacking int16) {
	var fitInRacks, lackingInRacks int16
	for _, rack := range s.racks {
		rackBound := p.bounds[rack]
		fitInRacks += min(present[rack], rackBound.Max)
		lackingInRacks += max(0, rackBound.Min-present[rack])
	}
	siteBound := p.bounds[s.domain]
	canStay = min(fitInRacks, siteBound.Max-lackingInRacks) // The first example: min(4, 4-1) = 3.
	lacking = max(lackingInRacks, siteBound.Min-fitInRacks) // The second example: max(0, 4-3) = 1.
	return canStay, lacking
}

// needsCopyForLeader reports whether the topic requires a leader from its leader preference, but the partition can
// keep no replica on a broker that the preference names.
func (m *model) needsCopyForLeader(p *partition) bool {
	t := p.topic
	if !t.LeaderRequired {
		return false
	}
	rankOfUnnamed := t.LeaderRanks // With 2 ranks, the named brokers have rank 0 or 1, and all others have rank 2.
	for _, b := range p.Replicas {
		if m.canKeep(p, b) && t.rank(b) < rankOfUnnamed {
			return false
		}
	}
	return true
}

// forcedArrivals returns how many replicas of a topic must arrive at brokers in any placement that is as even as the
// model's placement. The lists before and after count the topic's replicas on each broker.
//
// A broker that ends with more replicas than it has now is a receiver. A broker that ends with fewer is a giver.
// The result is what all receivers gain, minus the gains that only come from how a tie was broken. Take three brokers
// and 7 replicas:
//   - They hold 3, 2, 2 and end with 2, 3, 2. The topic is just as even if the giver keeps its third replica, so the
//     result is 0.
//   - They hold 4, 3, 0 and end with 3, 2, 2. The topic is less even if a giver keeps one more, so the result is 2.
//
// Skew measures unevenness. Each further replica on a broker adds more skew than the one before. So only the last
// replica that a receiver gains can tie, and only with the next replica that a giver could keep.
func (m *model) forcedArrivals(t *topic, before, after []int32) int {
	gained := 0
	receiversBySkew := map[int64]int{} // It counts the receivers by the skew that their last replica adds.
	giversBySkew := map[int64]int{}    // It counts the givers by the skew that keeping one more replica would add.
	for _, b := range t.Eligible {
		switch {
		case after[b] > before[b]:
			gained += int(after[b] - before[b])
			withoutLast := after[b] - 1
			receiversBySkew[m.marginalTopicSkew(t.replicaTotals, b, withoutLast)]++
		case after[b] < before[b]:
			giversBySkew[m.marginalTopicSkew(t.replicaTotals, b, after[b])]++
		}
	}
	// A receiver and a giver with the same skew are a tie. Each such pair saves one arrival.
	ties := 0
	for skew, receivers := range receiversBySkew {
		ties += min(receivers, giversBySkew[skew])
	}
	return gained - ties
}
