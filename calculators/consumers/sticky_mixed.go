package consumers

import (
	"cmp"
	"slices"
)

// mixedShares computes the sticky assignment for members that subscribe to different topics.
type mixedShares struct {
	*indexedGroup
	// owners[p] is the member that gets partition p.
	owners []int
	// initial is a copy of the field owners from before evenOut moved any partition.
	initial []int
	// count[m] is how many partitions member m has.
	count []int
}

// stickyMixed returns the owner of each partition. Members keep their partitions, and each partition without
// an owner goes to its least loaded subscriber. Partitions then move as long as that makes the members' loads
// more even.
func (g *indexedGroup) stickyMixed() []int {
	s := &mixedShares{indexedGroup: g, owners: slices.Clone(g.presentOwners), count: make([]int, len(g.members))}
	unsubscribed := false // It becomes true if a member owns a partition of a topic that it no longer subscribes to.
	for p, m := range s.owners {
		if m != nobody && !g.subscribes[m][g.topicOf[p]] {
			s.owners[p] = nobody
			unsubscribed = true
		} else if m != nobody {
			s.count[m]++
		}
	}
	all := s.mostConstrainedFirst()
	var given []int
	for _, p := range all {
		if s.owners[p] == nobody {
			m := s.leastLoaded(p)
			s.owners[p] = m
			s.count[m]++
			given = append(given, p)
		}
	}
	s.initial = slices.Clone(s.owners)
	if !unsubscribed {
		s.evenOut(given)
	}
	s.evenOut(all)
	return s.owners
}

// mostConstrainedFirst returns all partitions, those of topics with fewest subscribers first.
func (s *mixedShares) mostConstrainedFirst() []int {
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
func (s *mixedShares) leastLoaded(p int) int {
	return slices.MinFunc(s.subscribers[s.topicOf[p]], func(a, b int) int { return cmp.Compare(s.count[a], s.count[b]) })
}

// evenOut moves partitions of a list to members that have at least two fewer than their
// owner, as long as it finds such members.
func (s *mixedShares) evenOut(list []int) {
	for again := true; again; {
		again = false
		for _, p := range list {
			if to := s.leastLoaded(p); s.count[to] < s.count[s.owners[p]]-1 {
				s.move(p, to)
				again = true
			}
		}
	}
}

// move gives partition p to another member. If a partition of the same topic has earlier moved in the opposite
// direction, it moves that one back instead. The loads end up the same, and fewer partitions change their
// owner.
func (s *mixedShares) move(p, to int) {
	from := s.initial[p]
	t := s.topicOf[p]
	for q := s.first[t]; q < s.first[t+1] && from != to; q++ {
		if s.initial[q] == to && s.owners[q] == from {
			p = q
			break
		}
	}
	s.count[s.owners[p]]--
	s.owners[p] = to
	s.count[to]++
}
