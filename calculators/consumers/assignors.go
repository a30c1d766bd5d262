package consumers

import (
	"cmp"
	"slices"

	"ballast/state"
)

// Assignor is the name of a partition assignor, as in
// partition.assignment.strategy and in a group's protocol.
type Assignor string

// The assignors of Kafka's consumer.
const (
	Range             Assignor = "range"
	RoundRobin        Assignor = "roundrobin"
	Sticky            Assignor = "sticky"
	CooperativeSticky Assignor = "cooperative-sticky"
)

// Assignors lists all assignors in the order in which they are shown.
var Assignors = []Assignor{Range, RoundRobin, Sticky, CooperativeSticky}

// assign distributes partitions over members as an assignor does, and returns after how
// many rebalances they have them.
func assign(a Assignor, members []member, s *state.Snapshot) (_ Assignment, rebalances int) {
	g := newGroup(members, s)
	var owners []int
	rebalances = 1
	switch a {
	case Range:
		owners = g.rangeAssign()
	case RoundRobin:
		owners = g.roundRobin()
	case Sticky:
		owners = g.sticky()
	case CooperativeSticky:
		owners, rebalances = g.cooperative()
	}
	return g.assignment(owners), rebalances
}

// rangeAssign gives each topic's partitions to its subscribers in runs, topic
// by topic; the first ones get one more if the numbers are uneven (RangeAssignor).
func (g *indexedGroup) rangeAssign() []int {
	owners := g.unowned()
	turns := g.memberOrder()
	for t := range g.topics {
		subscribers := slices.DeleteFunc(slices.Clone(turns), func(m int) bool { return !g.subscribes[m][t] })
		n := g.partitionCount(t)
		p := g.first[t]
		for i, m := range subscribers {
			run := n / len(subscribers)
			if i < n%len(subscribers) {
				run++
			}
			for range run {
				owners[p] = m
				p++
			}
		}
	}
	return owners
}

// roundRobin gives out all partitions in turn; a member that does not subscribe
// to a topic is skipped (RoundRobinAssignor).
func (g *indexedGroup) roundRobin() []int {
	owners := g.unowned()
	order := g.memberOrder()
	turn := 0
	for p, t := range g.topicOf {
		for !g.subscribes[order[turn]][t] {
			turn = (turn + 1) % len(order)
		}
		owners[p] = order[turn]
		turn = (turn + 1) % len(order)
	}
	return owners
}

// memberOrder returns the order in which range and roundrobin take members. The sticky assignors
// do not look at instance ids.
func (g *indexedGroup) memberOrder() []int {
	order := make([]int, len(g.members))
	for m := range order {
		order[m] = m
	}
	slices.SortFunc(order, func(a, b int) int { return CompareMembers(g.members[a].GroupMember, g.members[b].GroupMember) })
	return order
}

// CompareMembers orders static members (KIP-345) by instance id, then all others by id,
// like Kafka's class AbstractPartitionAssignor.MemberInfo.
func CompareMembers(a, b state.GroupMember) int {
	switch {
	case a.InstanceID != "" && b.InstanceID == "":
		return -1
	case a.InstanceID == "" && b.InstanceID != "":
		return 1
	}
	return cmp.Or(cmp.Compare(a.InstanceID, b.InstanceID), cmp.Compare(a.ID, b.ID))
}

// sticky leaves members what they have, as far as an even assignment allows
// (KIP-54, AbstractStickyAssignor).
func (g *indexedGroup) sticky() []int {
	if g.sameSubscriptions() {
		return g.stickyEqual()
	}
	return g.stickyMixed()
}

// sameSubscriptions reports whether all members subscribe to the same topics, even to those
// that do not exist.
func (g *indexedGroup) sameSubscriptions() bool {
	topics := func(m member) []string { return slices.Compact(slices.Sorted(slices.Values(m.Topics))) }
	return !slices.ContainsFunc(g.members, func(m member) bool { return !slices.Equal(topics(m), topics(g.members[0])) })
}

// maxRebalances bounds the rebalances that follow one another; two are usual.
const maxRebalances = 20

// cooperative is sticky in several rebalances (KIP-429): a partition that moves is
// handed out only after its owner has given it up, which takes another one.
func (g *indexedGroup) cooperative() (owners []int, rebalances int) {
	for rebalances = 1; ; rebalances++ {
		owners = g.sticky()
		if again := g.withhold(owners); !again || rebalances == maxRebalances {
			return owners, rebalances
		}
		g.presentOwners = owners
		g.hasStaleClaims = false
		for p, m := range owners {
			g.claims[p] = nil
			if m != nobody {
				g.claims[p] = []int{m}
			}
		}
	}
}

// withhold takes the partitions that move out of an assignment. It reports whether another
// rebalance follows, because a member loses partitions.
func (g *indexedGroup) withhold(owners []int) (again bool) {
	again = g.hasStaleClaims
	sameSubscriptions := g.sameSubscriptions()
	for p, claims := range g.claims {
		to := owners[p]
		again = again || slices.ContainsFunc(claims, func(m int) bool { return m != to })
		changesOwner := !slices.Contains(claims, to) || (sameSubscriptions && to != g.presentOwners[p])
		if len(claims) > 0 && changesOwner {
			owners[p] = nobody
		}
	}
	return again
}
