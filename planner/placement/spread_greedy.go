package placement

// moveGreedily is the first phase of the spreader. It finds one good move for each group, makes the move
// that lowers the cost most, and repeats this until no group has a move. It reports whether it moved anything.
//
// This phase can miss moves that would lower the cost. The later phases of spread look for those. isSimpleCase
// says when the later phases are not needed.
func (s *spreader) moveGreedily() (moved bool) {
	// Both lists are indexed by group. The sources are listed only once. So if a broker has nothing to give to a
	// group at the start, it gives nothing to that group in this phase.
	sources := make([][]int16, len(s.topic.groups))
	moves := make([]groupMove, len(s.topic.groups))
	for g := range moves {
		sources[g] = s.sourcesFor(g)
		moves[g].stale = true
	}
	for {
		var best *groupMove
		for g := range moves {
			move := &moves[g]
			if move.stale {
				*move = s.bestMoveTo(g, sources[g])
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
		s.markStaleMoves(moves, from, best.to)
	}
}

// markStaleMoves marks the cached moves that may be out of date after a replica has moved between two brokers.
// A cached move is stale if it depends on the load of one of these brokers. It is also stale if the rules now
// forbid it, which can happen after another replica of its partition has moved.
func (s *spreader) markStaleMoves(moves []groupMove, from, to int16) {
	for g := range moves {
		slot := moves[g].slot
		group := &s.topic.groups[g]
		isForbidden := slot != none && !s.rulesAllow(s.partitionAt(slot), s.brokerOf[slot], group.rack, group.rank)
		if s.affects(from, g) || s.affects(to, g) || isForbidden {
			moves[g].stale = true
		}
	}
}

// groupMove is the best move of a replica to one brokerGroup. It is cached until another move
// affects it.
type groupMove struct {
	// slot is the replica that moves, or none if no move was found that lowers the cost.
	slot int32
	to   int16
	// cost is the change of the total cost, so it is negative.
	cost cost
	// stale means that the move is out of date and must be found again.
	stale bool
}

// sourcesFor returns the brokers that have queued a replica for the group with index g.
func (s *spreader) sourcesFor(g int) (out []int16) {
	for _, b := range s.flow.nodes {
		if s.hasQueuedFor(g, b) {
			out = append(out, b)
		}
	}
	return out
}

// hasQueuedFor reports whether broker b's queue for group g has an entry. The entry can be out of date.
func (s *spreader) hasQueuedFor(g int, b int16) bool { return len(s.queue(g, b).entries) > 0 }

// affects reports whether a change of broker b's load can change the best move to group g.
func (s *spreader) affects(b int16, g int) bool {
	mayBeTarget := s.rackOf[b] == s.topic.groups[g].rack
	mayBeSource := s.hasQueuedFor(g, b)
	return mayBeTarget || mayBeSource
}

// bestMoveTo returns the best move to group g. A move changes the total cost by the difference of two amounts:
//   - The cost of one more replica on the target, which is flow.nextUnit.
//   - The gain of the source. That is what the source saves by having one replica less, minus the cost of moving it.
//
// So bestMoveTo takes the replica with the highest gain, and then the cheapest target for that replica. If that
// replica has no target, it tries no other replica.
func (s *spreader) bestMoveTo(g int, sources []int16) groupMove {
	var best *candidate
	for _, b := range sources {
		c := s.head(g, b)
		if c.slot == none {
			continue
		}
		if best == nil || best.gain.less(&c.gain) {
			best = c
		}
	}
	if best == nil {
		return groupMove{slot: none}
	}
	to := s.cheapestTarget(g, best)
	if to == none {
		return groupMove{slot: none}
	}
	costOnTarget := &s.flow.nextUnit[to]
	return groupMove{slot: best.slot, to: to, cost: costOnTarget.minus(&best.gain)}
}

// cheapestTarget returns the broker of group g that accepts the candidate replica at the lowest cost. It
// returns none if no such broker lowers the total cost.
func (s *spreader) cheapestTarget(g int, c *candidate) int16 {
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
