package consumers

import (
	"fmt"
	"slices"

	"ballast/state"
)

// advice returns sentences that say what would improve a group. The argument own is the group's
// assignor, or "" if ballast cannot predict it. The argument spread describes the group's
// assignment after the plan.
func advice(g *state.Group, own Assignor, spread Spread) []string {
	out := []string{}
	if len(g.Members) < 2 {
		return out
	}
	firstMemberTopics := subscription(&g.Members[0])
	subscribesDifferently := func(m state.GroupMember) bool { return !slices.Equal(subscription(&m), firstMemberTopics) }
	isUneven := spread.Most-spread.Least > 1
	readsSeveralTopics := len(firstMemberTopics) > 1
	switch {
	case slices.ContainsFunc(g.Members, subscribesDifferently):
		out = append(out, "Members subscribe to different topics. "+
			"Use one group per set of topics, so that a change to one does not rebalance the others.")
	case own == Range && readsSeveralTopics && isUneven:
		out = append(out, fmt.Sprintf("range gives the first members more of each topic: %d partitions, others have %d. "+
			"Use cooperative-sticky.", spread.Most, spread.Least))
	case own != "" && own != CooperativeSticky:
		out = append(out, "Use cooperative-sticky. With it, a rebalance pauses only the partitions that move.")
	}
	if spread.Idle > 0 {
		out = append(out, fmt.Sprintf("%d of %d members are idle. Run fewer members, or add partitions.",
			spread.Idle, len(g.Members)))
	}
	return out
}

// subscription returns the topics of a member, sorted.
func subscription(m *state.GroupMember) []string { return slices.Sorted(slices.Values(m.Topics)) }
