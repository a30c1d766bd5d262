package consumers

import (
	"cmp"
	"slices"
)

// equalShares computes the sticky assignment for members that all subscribe to the same topics. Every member
// ends with an even share of the partitions, rounded up or down.
type equalShares struct {
	*indexedGroup
	// owners[p] is the member that gets partition p, and count[m] is how many partitions member m has so far.
	owners []int
	count  []int
	// minQuota and maxQuota are the even share, rounded down and up.
	minQuota int
	maxQuota int
	// extras is how many more members can keep one partition beyond minQuota. With 11 partitions and 3 members, it
	// starts at 2. It is 0 from the start if minQuota equals maxQuota.
	extras int
	// belowMin has the members with fewer than minQuota partitions.
	belowMin []int
	// atMin is the queue of members that have exactly minQuota partitions, and wait for an extra one.
	atMin []int
}

// stickyEqual returns the owner of each partition. Members first keep what they can, and then the remaining
// partitions are handed out.
func (g *indexedGroup) stickyEqual() []int {
	n := len(g.members)
	total := len(g.topicOf)
	if n == 0 {
		return nil
	}
	s := &equalShares{
		indexedGroup: g,
		owners:       g.unowned(),
		count:        make([]int, n),
		minQuota:     total / n,
		maxQuota:     (total + n - 1) / n,
		extras:       total % n,
	}
	owned := make([][]int, n) // owned[m] has the partitions that member m owns now.
	for p, m := range g.presentOwners {
		if m != nobody {
			owned[m] = append(owned[m], p)
		}
	}
	for m := range g.members {
		s.keep(m, owned[m])
	}
	s.fill()
	return s.owners
}

// keep lets member m keep the partitions that it owns, up to its share. If the member has room for more, keep adds
// it to belowMin or atMin.
func (s *equalShares) keep(m int, owned []int) {
	// The member keeps its lowest partition ids, whatever the topic: a-0 and b-0 come before a-1.
	slices.SortStableFunc(owned, func(a, b int) int { return cmp.Compare(s.idInTopic(a), s.idInTopic(b)) })
	kept := min(len(owned), s.minQuota)
	switch {
	case len(owned) < s.minQuota:
		s.belowMin = append(s.belowMin, m)
	case len(owned) >= s.maxQuota && s.extras > 0:
		kept = s.maxQuota
		s.extras--
		if s.extras == 0 {
			s.atMin = nil // The members that waited for an extra partition cannot get one now.
		}
	case len(owned) == s.minQuota && s.extras > 0:
		s.atMin = append(s.atMin, m)
	default: // No extra partition is left, so the member ends with minQuota partitions.
	}
	for _, p := range owned[:kept] {
		s.give(p, m)
	}
}

func (s *equalShares) give(p, m int) {
	s.owners[p] = m
	s.count[m]++
}

// fill hands out the partitions without an owner. The members in belowMin get them in turn, and join atMin when they
// reach minQuota. The remaining partitions go to the first members of atMin, one each.
//
// atMin cannot run out. Once all members have minQuota partitions, exactly s.extras partitions remain. If any remain,
// atMin has every member without an extra partition, and a group has more members than extra partitions.
func (s *equalShares) fill() {
	turn := 0
	for p, owner := range s.owners {
		if owner != nobody {
			continue
		}
		if len(s.belowMin) == 0 {
			s.give(p, s.atMin[0])
			s.atMin = s.atMin[1:]
			continue
		}
		turn %= len(s.belowMin)
		m := s.belowMin[turn]
		s.give(p, m)
		if s.count[m] == s.minQuota {
			// The next member moves up to this index, so turn stays the same.
			s.belowMin = slices.Delete(s.belowMin, turn, turn+1)
			s.atMin = append(s.atMin, m)
		} else {
			turn++
		}
	}
}
