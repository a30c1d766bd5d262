package placement

// copiesBound returns a lower bound for the number of copies in any plan that meets the rules and spreads topics as
// evenly as this plan. Plans show the bound next to their number of copies. The bound uses only the present replicas
// and the final counts, so it does not depend on how the plan was made.
//
// Each partition must copy the replicas that cannot stay. A topic that must be even has a second bound: if a broker
// ends with more replicas of the topic than it has now, the extra replicas must arrive as copies or as part of new
// partitions. The larger of the two bounds counts.
func (m *model) copiesBound() int {
	before := make([]int32, len(m.Brokers))
	after := make([]int32, len(m.Brokers))
	bound := 0
	for i := range m.topics {
		t := &m.topics[i]
		clear(before)
		// forced is the topic's bound, and created counts the replicas of its new partitions.
		var forced, created int
		for j := range t.partitions {
			p := &t.partitions[j]
			for _, b := range p.Replicas {
				before[b]++
			}
			if p.isNew() {
				created += len(p.brokers)
			} else {
				forced += m.forcedCopies(p)
			}
		}
		if t.mustBeEven {
			t.countReplicas(after)
			copiedArrivals := m.forcedArrivals(t, before, after) - created // New partitions need no copies.
			forced = max(forced, copiedArrivals)
		}
		bound += forced
	}
	return bound
}

// forcedCopies returns how many replicas of an existing partition every valid plan must copy.
//
// Take a site that must hold 4 replicas, with 1 or 2 in each of its three racks:
//   - If the racks hold 2, 2 and 0, no rack has too many. But the empty rack needs one of the site's 4 places,
//     so only 3 replicas can stay.
//   - If the racks hold 1, 1 and 1, no rack lacks a replica, but the site lacks one.
func (m *model) forcedCopies(p *partition) int {
	if p.fixed {
		return p.copies()
	}
	t := p.topic
	present := make([]int16, m.rackCount)
	lacksRequiredLeader := t.LeaderRequired
	for _, b := range p.Replicas {
		if m.canKeep(p, b) {
			present[m.rackOf[b]]++
			if isPreferred := t.rank(b) < t.LeaderRanks; isPreferred {
				lacksRequiredLeader = false
			}
		}
	}
	var canStay, mustArrive int16
	for _, s := range m.domains.sites {
		var racksCanKeep, racksLack int16
		for _, rack := range s.racks {
			racksCanKeep += min(present[rack], p.bounds[rack].Max)
			racksLack += max(0, p.bounds[rack].Min-present[rack])
		}
		siteCanKeep := p.bounds[s.domain].Max - racksLack // The replicas that the racks lack take up places in the site.
		siteLacks := p.bounds[s.domain].Min - racksCanKeep
		canStay += min(racksCanKeep, siteCanKeep)
		mustArrive += max(racksLack, siteLacks)
	}
	copies := int(max(p.RF-canStay, mustArrive))
	if lacksRequiredLeader {
		return max(copies, 1) // One replica must move to a broker that is preferred as leader.
	}
	return copies
}

// forcedArrivals returns how many replicas must arrive at brokers in any placement that is as even
// as this one. The two lists count the topic's replicas on each broker, before and after the plan. Equally
// even placements differ only in ties: if a last replica adds the same skew on several brokers, any of
// them can get it.
//
// Take three brokers and 7 replicas. If they hold 3, 2 and 2 and end with 2, 3 and 2, no replica
// must arrive: the first broker could as well keep its third replica. If they hold 4, 3 and 0 and
// end with 3, 2 and 2, two replicas must arrive at the last broker.
func (m *model) forcedArrivals(t *topic, before, after []int32) (n int) {
	// A broker's last arrival is avoidable if a broker that loses replicas could keep one more instead, and the
	// topic would be just as even. Both maps count brokers. Their key is the skew (unevenness) that the broker adds
	// with its last arrival, or by keeping one more replica.
	lastArrivals := map[int64]int{}
	couldKeepOneMore := map[int64]int{}
	for _, b := range t.Eligible {
		switch {
		case before[b] > after[b]:
			couldKeepOneMore[m.marginalTopicSkew(t.replicaTotals, b, after[b])]++
		case before[b] < after[b]:
			lastArrivals[m.marginalTopicSkew(t.replicaTotals, b, after[b]-1)]++
			allButLast := after[b] - before[b] - 1
			n += int(allButLast)
		}
	}
	for skew, arrivals := range lastArrivals {
		n += max(0, arrivals-couldKeepOneMore[skew])
	}
	return n
}
