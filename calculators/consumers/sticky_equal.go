package consumers

import (
	"cmp"
	"slices"
)

// equalShares is the sticky assignment if all members subscribe to the same topics, so
// that every member ends with floor or ceil of an even share.
type equalShares struct {
	*indexedGroup
	owners   []int
	count    []int // by member
	minQuota int   // an even share, rounded down
	maxQuota int   // the same, rounded up
	extras   int   // how many more members can keep one partition above minQuota
	belowMin []int // members with less than minQuota
	atMin    []int // members with minQuota that can get one more
}

// stickyEqual returns the owners by partition.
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
	owned := make([][]int, n)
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

// keep leaves a member what it has, up to its share.
func (s *equalShares) keep(m int, owned []int) {
	slices.SortStableFunc(owned, func(a, b int) int { return cmp.Compare(s.number(a), s.number(b)) })
	kept := min(len(owned), s.minQuota)
	switch {
	case len(owned) < s.minQuota:
		s.belowMin = append(s.belowMin, m)
	case len(owned) >= s.maxQuota && s.extras > 0:
		kept = s.maxQuota
		s.extras--
		if s.extras == 0 {
			s.atMin = nil
		}
	case s.extras > 0:
		s.atMin = append(s.atMin, m)
	}
	for _, p := range owned[:kept] {
		s.give(p, m)
	}
}

func (s *equalShares) give(p, m int) {
	s.owners[p] = m
	s.count[m]++
}

// fill gives out what nobody has, in turn: first to members below minQuota, then
// to those at it.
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
			s.belowMin = slices.Delete(s.belowMin, turn, turn+1)
			s.atMin = append(s.atMin, m)
		} else {
			turn++
		}
	}
}
