package consumers

import (
	"fmt"
	"slices"

	"ballast/state"
)

// This file explains why ballast cannot predict some groups. Each reason is a sentence for the user.

// whyGroupIsUnpredictable returns why no assignor can be predicted for a group, or "".
func whyGroupIsUnpredictable(g *state.Group) string {
	switch {
	case g.Type == state.ShareGroup:
		return "This is a share group: several members can read the same partition."
	case g.Type == state.StreamsGroup:
		return "This is a Kafka Streams group whose coordinator assigns tasks. ballast cannot predict them."
	case g.ProtocolType == "connect":
		return `Its members are not consumers: they use the protocol "connect" of Kafka Connect workers. ` +
			`Sink connectors have their own groups, connect-NAME.`
	case g.ProtocolType != "" && g.ProtocolType != state.ConsumerProtocol:
		return fmt.Sprintf("Its members are not consumers: they use the protocol %q.", g.ProtocolType)
	case len(g.Members) == 0:
		return "It has no members now."
	case g.Type != state.ConsumerGroup && g.State != state.GroupStable:
		// A classic group hides its assignment during a rebalance. A group of KIP-848 (ConsumerGroup) keeps showing it.
		return fmt.Sprintf("It is rebalancing now (%s). Run this command again when it is stable.", g.State)
	}
	for i := range g.Members {
		if m := &g.Members[i]; m.Malformed != "" {
			return fmt.Sprintf("Cannot read member %q: %s.", m.ID, m.Malformed)
		}
	}
	return ""
}

// whyAssignorIsUnpredictable returns why one assignor cannot be predicted for a group, or "". A subscription
// by pattern rules out every assignor. Racks rule out only the assignors that would consider them.
func whyAssignorIsUnpredictable(a Assignor, g *state.Group, afterPlan *state.Snapshot) string {
	if slices.ContainsFunc(g.Members, func(m state.GroupMember) bool { return m.Pattern != "" }) {
		return "Members subscribe with a pattern that the coordinator resolves, so their topics are unknown."
	}
	if !looksAtRacks(a, g, afterPlan) {
		return ""
	}
	return fmt.Sprintf("Members report their racks, and %s considers them (KIP-881). ballast cannot predict that.", a)
}

// ownAssignor returns the assignor of a group, or why it cannot be predicted.
func ownAssignor(g *state.Group) (own Assignor, whyUnpredictable string) {
	if g.Type == state.ConsumerGroup {
		return "", fmt.Sprintf("The coordinator assigns partitions (KIP-848, assignor %q), which ballast cannot predict. "+
			"To see what a client assignor would do, use -assignor NAME.", g.Assignor)
	}
	a := Assignor(g.Assignor)
	if slices.Contains(Assignors, a) {
		return a, ""
	}
	return "", fmt.Sprintf("Its assignor %q is not one of Kafka's four. "+
		"To see what one of these would do, use -assignor NAME.", g.Assignor)
}
