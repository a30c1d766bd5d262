package placement

// moveGreedily is the first phase of the spreader. It always makes the single move that lowers the
// cost most, until no move lowers it. It reports whether it moved anything.
//
// If no replica can change its rack, the result is already optimal: the fullest broker of each rack
// gives its cheapest replica to the emptiest broker of that rack, again and again.
func (s *spreader) moveGreedily() (moved bool) {
	moves := make([]groupMove, len(s.topic.groups))
	for g := range moves {
		moves[g] = groupMove{sources: s.sourcesFor(g), stale: true}
	}
	for {
		var best *groupMove
		for g := range moves {
			move := &moves[g]
			if move.stale {
				*move = s.bestMoveTo(g, move.sources)
			}
			if move.slot == none {
				continue
			}
			if best == nil || move.cost.less(&best.cost) {
				best = move
			}
		}
		if best == nil {
			return moved
		}
		from := s.brokerOf[best.slot]
		s.move(best.slot, best.to)
		moved = true
		for g := range moves {
			// A cached move is stale if it depends on the load of one of the two brokers. It is also stale if the rules
			// now forbid it, which can happen after another replica of its partition has moved.
			slot := moves[g].slot
			group := &s.topic.groups[g]
			isForbidden := slot != none && !s.rulesAllow(s.partitionAt(slot), s.brokerOf[slot], group.rack, group.rank)
			if s.affects(from, g) || s.affects(best.to, g) || isForbidden {
				moves[g].stale = true
			}
		}
	}
}

// groupMove is the best move of a replica to one brokerGroup. It is cached until another move
// affects it.
type groupMove struct {
	// sources lists the brokers that have a replica that could move to the group.
	sources []int16
	// slot is the replica that moves, or none if no move lowers the cost.
	slot int32
	to   int16
	// cost is the change of the total cost, so it is negative.
	cost cost
	// stale means that the move is out of date and must be found again.
	stale bool
}

// sourcesFor returns the brokers that have a replica that could move to a group.
func (s *spreader) sourcesFor(g int) (out []int16) {
	for _, b := range s.flow.nodes {
		if s.isSourceFor(g, b) {
			out = append(out, b)
		}
	}
	return out
}

// isSourceFor reports whether broker b has a replica that could move to group g.
func (s *spreader) isSourceFor(g int, b int16) bool { return len(s.queue(g, b).entries) > 0 }

// affects reports whether a change of broker b's load can change the best move to group g.
func (s *spreader) affects(b int16, g int) bool {
	mayBeTarget := s.rackOf[b] == s.topic.groups[g].rack
	return mayBeTarget || s.isSourceFor(g, b)
}

// bestMoveTo returns the best move to group g. Its source is the broker that gains most by giving
// up a replica, and its target is the emptiest broker of the group.
func (s *spreader) bestMoveTo(g int, sources []int16) groupMove {
	var best *candidate
	for _, b := range sources {
		c := s.head(g, b)
		if c.slot == none {
			continue
		}
		if best == nil || best.gain.less(&c.gain) { // c gains more.
			best = c
		}
	}
	if best != nil {
		if to := s.emptiestTarget(g, best); to != none {
			costOnTarget := &s.flow.nextUnit[to]
			return groupMove{sources: sources, slot: best.slot, to: to, cost: costOnTarget.minus(&best.gain)}
		}
	}
	return groupMove{sources: sources, slot: none}
}

// emptiestTarget returns the broker of group g on which the candidate replica costs least. It
// returns none if moving the replica to the group does not lower the cost.
func (s *spreader) emptiestTarget(g int, c *candidate) int16 {
	p := s.partitionAt(c.slot)
	best := int16(none)
	costToBeat := &c.gain // The move helps only if the target costs less than the source gains.
	// Visit each broker of the group once. The start depends on the replica, so that ties do not always go to the
	// same broker.
	for _, piece := range rotated(s.topic.groups[g].brokers, c.slot) {
		for _, b := range piece {
			costOnBroker := &s.flow.nextUnit[b]
			if costOnBroker.less(costToBeat) && s.accepts(p, s.brokerOf[c.slot], b) {
				best = b
				costToBeat = costOnBroker
			}
		}
	}
	return best
}
