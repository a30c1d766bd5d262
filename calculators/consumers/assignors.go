package consumers

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// Assignor is the name of a partition assignor, as in
// partition.assignment.strategy and in a group's protocol.
type Assignor string

// These are the assignors that Kafka's Java consumer includes.
const (
	Range             Assignor = "range"
	RoundRobin        Assignor = "roundrobin"
	Sticky            Assignor = "sticky"
	CooperativeSticky Assignor = "cooperative-sticky"
)

// Assignors lists all assignors in the order in which they are shown.
var Assignors = []Assignor{Range, RoundRobin, Sticky, CooperativeSticky}

// In this file, m, t and p are the indexes of a member, a topic and a partition. Partitions are numbered across all
// topics. A member claims a partition if it reports that it owns the partition. Each assignor returns a list of
// owners, in which owners[p] is the member that gets partition p, or the constant nobody.

// assign distributes partitions over members as an assignor does. It also returns how many rebalances that
// takes.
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

// rangeAssign follows Kafka's RangeAssignor. For each topic, it gives every subscriber a run of consecutive
// partitions. If the partitions do not divide evenly, the first subscribers get one more.
func (g *indexedGroup) rangeAssign() []int {
	owners := g.unowned()
	order := g.memberOrder()
	for t := range g.topics {
		subscribers := slices.DeleteFunc(slices.Clone(order), func(m int) bool { return !g.subscribes[m][t] })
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

// roundRobin follows Kafka's RoundRobinAssignor. It gives the partitions of all topics to the members in turn,
// and skips a member that does not subscribe to the topic.
func (g *indexedGroup) roundRobin() []int {
	owners := g.unowned()
	order := g.memberOrder()
	turn := 0
	for p, t := range g.topicOf {
		for !g.subscribes[order[turn]][t] { // This ends, because g has only topics with a subscriber.
			turn = (turn + 1) % len(order)
		}
		owners[p] = order[turn]
		turn = (turn + 1) % len(order)
	}
	return owners
}

// memberOrder returns the indexes of the members in the order that range and roundrobin use. The sticky
// assignors do not use it, because they ignore instance ids.
func (g *indexedGroup) memberOrder() []int {
	order := make([]int, len(g.members))
	for m := range order {
		order[m] = m
	}
	slices.SortFunc(order, func(a, b int) int {
		return compareMembers(g.members[a].GroupMember, g.members[b].GroupMember)
	})
	return order
}

// compareMembers orders static members (KIP-345) by instance id, then all others by id,
// like Kafka's class AbstractPartitionAssignor.MemberInfo.
func compareMembers(a, b state.GroupMember) int {
	switch {
	case a.InstanceID != "" && b.InstanceID == "":
		return -1
	case a.InstanceID == "" && b.InstanceID != "":
		return 1
	}
	return cmp.Or(cmp.Compare(a.InstanceID, b.InstanceID), cmp.Compare(a.ID, b.ID))
}

// sticky follows Kafka's AbstractStickyAssignor (KIP-54). Members keep their partitions as far as an even
// assignment allows.
func (g *indexedGroup) sticky() []int {
	if g.sameSubscriptions() {
		return g.stickyEqual()
	}
	return g.stickyMixed()
}

// sameSubscriptions reports whether all members subscribe to the same topics. Like Kafka, it also compares
// the subscribed topics that do not exist.
func (g *indexedGroup) sameSubscriptions() bool {
	topics := func(m member) []string { return lists.SortedUnique(m.Topics) }
	return lists.All(g.members, func(m member) bool { return slices.Equal(topics(m), topics(g.members[0])) })
}

// maxRebalances limits how many rebalances in a row are simulated. Two are usual.
const maxRebalances = 20

// cooperative follows Kafka's CooperativeStickyAssignor (KIP-429). It is like the sticky assignor,
// but a partition moves in two steps. Its owner gives it up in one rebalance, and the new owner
// gets it in the next. To simulate that, cooperative overwrites the claims in g after each rebalance.
func (g *indexedGroup) cooperative() (owners []int, rebalances int) {
	for rebalances = 1; ; rebalances++ {
		owners = g.sticky()
		again := g.revokesAny(owners) // This must come first, because withhold changes owners.
		g.withhold(owners)
		if !again || rebalances == maxRebalances {
			return owners, rebalances
		}
		// In the next rebalance, each member claims exactly what it has just got.
		g.presentOwners = owners
		g.hasUnassignableClaims = false
		for p, m := range owners {
			g.claims[p] = nil
			if m != nobody {
				g.claims[p] = []int{m}
			}
		}
	}
}

// revokesAny reports whether a member has to give up a partition that it claims. That triggers another rebalance.
func (g *indexedGroup) revokesAny(owners []int) bool {
	if g.hasUnassignableClaims {
		return true // No assignor gives out such a partition, so the member loses it.
	}
	for p, claimants := range g.claims {
		if slices.ContainsFunc(claimants, func(m int) bool { return m != owners[p] }) {
			return true
		}
	}
	return false
}

// withhold leaves each partition that changes its owner unassigned for this rebalance.
func (g *indexedGroup) withhold(owners []int) {
	sameSubscriptions := g.sameSubscriptions()
	for p, claimants := range g.claims {
		if len(claimants) == 0 {
			continue // No member has to give it up first.
		}
		if !g.isAlreadyOwner(owners[p], p, sameSubscriptions) {
			owners[p] = nobody
		}
	}
}

// isAlreadyOwner reports whether member m can have partition p at once, without waiting for another member to give
// it up. Several members can claim one partition, for example if one has missed a rebalance. Kafka's two sticky
// algorithms then differ:
//   - If all members have the same subscriptions, only the claimant with the highest generation owns the partition.
//     If two claimants tie, neither does.
//   - Otherwise, every claimant counts as an owner.
func (g *indexedGroup) isAlreadyOwner(m, p int, sameSubscriptions bool) bool {
	if sameSubscriptions {
		return m == g.presentOwners[p]
	}
	return slices.Contains(g.claims[p], m)
}
