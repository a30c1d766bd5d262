package placement

// relaxArcs offers each broker the cheapest replica that it can take. Most brokers of a group
// can take the same one, so that is found once per group.
func (s *spreader) relaxArcs() {
	if len(s.flow.blocked) != s.blockedSeen {
		s.blockedSeen = len(s.flow.blocked)
		for _, b := range s.flow.nodes {
			s.invalidateHeads(b)
		}
	}
	for g := range s.topic.groups {
		from := s.cheapestSource(g)
		if from == none {
			continue
		}
		c := s.head(g, from)
		p := s.partitionAt(c.slot)
		for _, to := range s.topic.groups[g].brokers {
			switch {
			case !s.flow.labels[from].cost.plusLess(&c.cost, &s.flow.labels[to].cost): // no arc is cheap enough
			case s.accepts(p, from, to):
				s.flow.relax(from, to, c.slot, &c.cost)
			default:
				s.relaxArcsTo(g, to)
			}
		}
	}
	if s.returnBudget > 0 {
		s.returnBudget -= len(s.displaced)
		for _, p := range s.displaced {
			s.relaxReturnArcs(p)
		}
	}
}

// cheapestSource returns the broker through which a path reaches a group at the lowest cost,
// or none.
func (s *spreader) cheapestSource(g int) int16 {
	best := int16(none)
	var least cost
	for _, from := range s.flow.nodes {
		c := s.head(g, from)
		pathCost := &s.flow.labels[from].cost
		if c.slot != none && (best == none || pathCost.plusLess(&c.cost, &least)) {
			best = from
			least = pathCost.plus(&c.cost)
		}
	}
	return best
}

// relaxArcsTo offers a broker the cheapest replica of each other broker that it can take.
func (s *spreader) relaxArcsTo(g int, to int16) {
	for _, from := range s.flow.nodes {
		slot := s.head(g, from).slot
		if slot == none || from == to {
			continue
		}
		if !s.accepts(s.partitionAt(slot), from, to) {
			slot = s.scanQueue(g, from, to)
		}
		if slot != none {
			arcCost := s.partitionAt(slot).moveCost(from)
			s.flow.relax(from, to, slot, &arcCost)
		}
	}
}

// relaxReturnArcs offers the replicas of a partition to the brokers that it has left. A return
// saves a copy. The bytes that it saves do not count, or large clusters would take long.
func (s *spreader) relaxReturnArcs(p *partition) {
	for _, to := range p.Replicas {
		if !p.canAdd(to) {
			continue
		}
		for i, from := range p.brokers {
			slot := p.firstSlot + int32(i)
			if !p.allows(from) || s.flow.blocked[slot] || !s.canMove(p, from, to) || !s.accepts(p, from, to) {
				continue
			}
			arcCost := cost{changes: -1}
			if p.wasOn(from) {
				arcCost = cost{disruption: p.disruption(from) - p.disruption(to)}
			}
			s.flow.relax(from, to, slot, &arcCost)
		}
	}
}
