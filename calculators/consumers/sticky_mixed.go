package consumers

import (
	"cmp"
	"slices"
)

// mixedShares is the sticky assignment if members subscribe to different topics.
type mixedShares struct {
	*indexedGroup
	owners  []int
	initial []int // the owners before any partition was moved
	count   []int // by member: how many partitions it has
}

// stickyMixed keeps what members have, gives the rest to the least loaded, and then
// moves partitions as long as that makes the numbers more even.
func (g *indexedGroup) stickyMixed() []int {
	s := &mixedShares{indexedGroup: g, owners: slices.Clone(g.presentOwners), count: make([]int, len(g.members))}
	unsubscribed := false // a member has what it does not subscribe to any more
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

// move gives a partition to another member, or instead one of the same topic that has
// come the other way before, so that none moves for nothing.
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
