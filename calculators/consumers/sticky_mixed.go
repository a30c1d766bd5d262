package consumers

import (
	"cmp"
	"slices"
)

// mixedAssignor computes the sticky assignment for members that subscribe to different topics.
type mixedAssignor struct {
	*indexedGroup
	// owners[p] is the member that gets partition p.
	owners []int
	// initial[p] is the owner of p once every partition has one, and before evenOut moves any.
	initial []int
	// count[m] is how many partitions member m has.
	count []int
}

// stickyMixed returns the owner of each partition. Members keep their partitions, and each partition without
// an owner goes to its least loaded subscriber. Partitions then move as long as that makes the members' loads
// more even.
func (g *indexedGroup) stickyMixed() []int {
	s := &mixedAssignor{indexedGroup: g, owners: slices.Clone(g.presentOwners), count: make([]int, len(g.members))}
	// A member loses its partitions of the topics that it no longer subscribes to.
	someUnsubscribed := false
	for p, m := range s.owners {
		if m == nobody {
			continue
		}
		if g.subscribes[m][g.topicOf[p]] {
			s.count[m]++
		} else {
			s.owners[p] = nobody
			someUnsubscribed = true
		}
	}
	all := s.mostConstrainedFirst()
	var unowned []int
	for _, p := range all {
		if s.owners[p] == nobody {
			m := s.leastLoaded(p)
			s.owners[p] = m
			s.count[m]++
			unowned = append(unowned, p)
		}
	}
	s.initial = slices.Clone(s.owners)
	// Moving a partition that had no owner disturbs no member, so those move first. Kafka skips this step if a member
	// has just lost a partition by unsubscribing.
	if !someUnsubscribed {
		s.evenOut(unowned)
	}
	s.evenOut(all)
	return s.owners
}

// mostConstrainedFirst returns all partitions, those of topics with fewest subscribers first.
func (s *mixedAssignor) mostConstrainedFirst() []int {
	all := make([]int, len(s.topicOf))
	for p := range all {
		all[p] = p
	}
	slices.SortStableFunc(all, func(a, b int) int {
		return cmp.Compare(len(s.subscribers[s.topicOf[a]]), len(s.subscribers[s.topicOf[b]]))
	})
	return all
}

// leastLoaded returns the subscriber of a partition's topic with the fewest partitions.
func (s *mixedAssignor) leastLoaded(p int) int {
	return slices.MinFunc(s.subscribers[s.topicOf[p]], func(a, b int) int { return cmp.Compare(s.count[a], s.count[b]) })
}

// evenOut moves each listed partition to its least loaded subscriber, if its owner has at least two partitions more
// than that subscriber. It repeats this until no partition moves.
func (s *mixedAssignor) evenOut(list []int) {
	for again := true; again; {
		again = false
		for _, p := range list {
			if to := s.leastLoaded(p); s.count[s.owners[p]]-s.count[to] >= 2 {
				s.move(s.partitionToMove(p, to), to)
				again = true
			}
		}
	}
}

// partitionToMove returns p, or a substitute for p that lets fewer partitions change their owner. Suppose that p
// began at member A and should go to member B. If partition q of the same topic has already moved from B to A, then
// q goes back to B instead. Partition p stays with its present owner, even if that is no longer A.
func (s *mixedAssignor) partitionToMove(p, to int) int {
	initialOwner := s.initial[p]
	if initialOwner == to {
		return p
	}
	t := s.topicOf[p]
	topicStart, topicEnd := s.first[t], s.first[t+1]
	for q := topicStart; q < topicEnd; q++ {
		if s.initial[q] == to && s.owners[q] == initialOwner {
			return q
		}
	}
	return p
}

// move gives partition p to another member.
func (s *mixedAssignor) move(p, to int) {
	s.count[s.owners[p]]--
	s.owners[p] = to
	s.count[to]++
}
