package placement

// copiesBound returns a lower bound for the copies of any plan that meets the rules and spreads
// topics as evenly as this one. It looks only at the present replicas and the final counts,
// not at how the plan was made.
//
// Each partition has to copy what cannot stay. And if a broker ends with more replicas of a
// topic than it has now, these must arrive: as copies, or as part of new partitions.
func (m *model) copiesBound() int {
	before := make([]int32, len(m.Brokers))
	after := make([]int32, len(m.Brokers))
	bound := 0
	for i := range m.topics {
		t := &m.topics[i]
		clear(before)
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
			forced = max(forced, m.forcedArrivals(t, before, after)-created)
		}
		bound += forced
	}
	return bound
}

// forcedCopies returns how many replicas an existing partition copies in every plan.
func (m *model) forcedCopies(p *partition) int {
	if p.fixed {
		return p.copies()
	}
	t := p.topic
	present := make([]int16, m.rackCount)
	lacksLeader := t.LeaderRequired
	for _, b := range p.Replicas {
		if m.canKeep(p, b) {
			present[m.rackOf[b]]++
			lacksLeader = lacksLeader && t.rank(b) >= t.LeaderRanks
		}
	}
	var canStay, mustArrive int16
	for _, s := range m.domains.sites {
		var withinRacks, unfilled int16
		for _, rack := range s.racks {
			withinRacks += min(present[rack], p.bounds[rack].Max)
			unfilled += max(0, p.bounds[rack].Min-present[rack])
		}
		canStay += min(withinRacks, p.bounds[s.domain].Max-unfilled)
		mustArrive += max(unfilled, p.bounds[s.domain].Min-withinRacks)
	}
	copies := int(max(p.RF-canStay, mustArrive))
	if lacksLeader {
		return max(copies, 1)
	}
	return copies
}

// forcedArrivals returns how many replicas must arrive at brokers in any placement that is as even
// as this one. before and after count the topic's replicas on each broker. In an equally even
// placement, a broker has at most one replica more or less. Another broker then has it instead,
// at the same marginal skew.
//
// Take three brokers and 7 replicas. If they hold 3, 2 and 2 and end with 2, 3 and 2, none
// must arrive: the first could as well keep its third one. If they hold 4, 3 and 0 and end
// with 3, 2 and 2, two must arrive at the last broker.
func (m *model) forcedArrivals(t *topic, before, after []int32) (n int) {
	// For each marginal skew, lastArrivals counts the brokers that receive their last replica at that
	// skew. It subtracts the brokers that could keep a replica instead.
	lastArrivals := map[int64]int{}
	for _, b := range t.Eligible {
		switch {
		case before[b] > after[b]:
			lastArrivals[m.marginalTopicSkew(t.replicaTotals, b, after[b])]--
		case before[b] < after[b]:
			lastArrivals[m.marginalTopicSkew(t.replicaTotals, b, after[b]-1)]++
			n += int(after[b] - before[b] - 1)
		}
	}
	for _, arrivals := range lastArrivals {
		n += max(0, arrivals)
	}
	return n
}
