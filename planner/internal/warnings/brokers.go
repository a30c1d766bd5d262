package warnings

import (
	"fmt"
	"slices"

	"ballast/internal/phrase"
	"ballast/planner/internal/model"
	"ballast/planner/internal/report"
	"ballast/planner/internal/topology"
	"ballast/plans"
	"ballast/state"
)

// warnIncompleteDrains warns of draining and dead brokers that will not be empty, and says how to
// move the topics that stay.
func warnIncompleteDrains(c *model.Cluster, topics []*model.Topic, _ *plans.Plan, r *report.Report) {
	for _, b := range c.Config.Brokers {
		if !c.Broker(b.ID).Drains {
			continue
		}
		usesBroker := func(replicas []state.BrokerID) bool { return slices.Contains(replicas, b.ID) }
		var stay, failed, outside []string
		var anyUndeclared bool
		for _, t := range topics {
			if t.IsDeleted() || !slices.ContainsFunc(t.After, usesBroker) {
				continue
			}
			stay = append(stay, t.Name)
			switch {
			case len(t.Errors) > 0 || t.Role == model.RoleBroken:
				failed = append(failed, t.Name)
			case t.Role == model.RoleUnmanaged || t.Role == model.RoleLeavesDead:
				anyUndeclared = b.Drain // they leave a dead broker anyway, if they can
			case t.OutOfScope:
				outside = append(outside, t.Name)
			}
		}
		if len(stay) == 0 {
			continue
		}
		detail := fmt.Sprintf("This plan does not move these topics away from it: %s.", phrase.List("%q", stay))
		if anyUndeclared {
			detail += " Declare them, or set unmanaged { replicas = \"drain\" }."
		}
		if len(failed) > 0 {
			detail += fmt.Sprintf(" Fix the errors of %s.", phrase.List("%q", failed))
		}
		if len(outside) > 0 {
			detail += fmt.Sprintf(" A plan that also covers %s may move more: add -target %s.",
				phrase.List("%q", outside), plans.TopicAddress(outside[0]))
		}
		r.WarnAbout(plans.BrokerAddress(b.ID), "drain_incomplete", b.Source, fmt.Sprintf("Broker %d will not be empty", b.ID), detail)
	}
}

// brokerWarnings are about partitions that stay on a broker although somebody could expect
// them to leave it. To add one, say which brokers it is about and which partitions stay there.
var brokerWarnings = []struct {
	code    string
	about   func(b *topology.Broker) bool
	stays   func(c *model.Cluster, t *model.Topic, partition int, b *topology.Broker) bool
	summary string // a format for the broker's id and the number of partitions
	detail  string // a format for their names
}{
	{
		code:  "broker_unregistered",
		about: (*topology.Broker).IsAwaitedInVain,
		stays: func(_ *model.Cluster, t *model.Topic, p int, b *topology.Broker) bool {
			return t.Planned() && slices.Contains(t.After[p], b.ID)
		},
		summary: "Broker %d is not registered, so ballast cannot change %s",
		detail: "It has a replica of %s, and Kafka refuses every list that names it. " +
			"To rebuild its replicas on other brokers, declare dead = true for it. Or start it again.",
	}, {
		code:  "rack_unknown",
		about: func(b *topology.Broker) bool { return b.HasUnknownRack() && !b.Drains && !b.Unregistered },
		stays: func(_ *model.Cluster, t *model.Topic, p int, b *topology.Broker) bool {
			return t.Planned() && t.StartsMoves() && t.Rules.Partitions[p].Frozen && slices.Contains(t.After[p], b.ID)
		},
		summary: "Broker %d is down and its rack is unknown, so ballast cannot move %s",
		detail:  "It has a replica of %s. Declare the broker's rack, or dead = true if it never comes back.",
	}, {
		code:  "leaders_stay",
		about: func(b *topology.Broker) bool { return b.Alive && b.NoLeaders },
		stays: func(c *model.Cluster, t *model.Topic, p int, b *topology.Broker) bool {
			return c.FirstAlive(t.After[p]) == b.ID
		},
		summary: "Broker %d will still lead %s",
		detail: "No other broker has an in-sync replica, or this plan does not change the topic: %s. " +
			"Such partitions are unavailable while the broker is down.",
	}, {
		code:  "pin_outside_scope",
		about: func(b *topology.Broker) bool { return b.Drains || len(b.LogDirBlocks) > 0 },
		stays: func(_ *model.Cluster, t *model.Topic, p int, b *topology.Broker) bool {
			if t.Role != model.RolePassive || t.Want.Replicas.Pin[int32(p)] == nil {
				return false
			}
			return slices.Contains(t.After[p], b.ID) && (b.Drains || b.Evicts(&t.Live.Partitions[p]))
		},
		summary: "Broker %d keeps %s with a pin outside of the scope",
		detail:  "This plan cannot follow the pins of %s. To move such a partition, add its topic with -target.",
	}, {
		code:  "broker_cordoned",
		about: func(b *topology.Broker) bool { return b.Cordoned && !b.Drains && !b.Closed },
		stays: func(_ *model.Cluster, t *model.Topic, p int, b *topology.Broker) bool {
			return t.Planned() && p < len(t.LivePartitions()) && slices.Contains(t.Live.Partitions[p].Replicas, b.ID)
		},
		summary: "Broker %d is cordoned, so ballast cannot change %s",
		detail: "It has a replica of %s. To empty the broker, declare drain = true for it. " +
			"To remove the cordon, declare drain = false.",
	},
}

func warnStayingPartitions(c *model.Cluster, topics []*model.Topic, _ *plans.Plan, r *report.Report) {
	for _, w := range brokerWarnings {
		for i := range c.Brokers {
			b := &c.Brokers[i]
			if !w.about(b) {
				continue
			}
			var names []string
			for _, t := range topics {
				names = append(names, t.PartitionsWhere(func(p int) bool { return w.stays(c, t, p, b) })...)
			}
			if len(names) > 0 {
				r.WarnAbout(plans.BrokerAddress(b.ID), w.code, b.Source,
					fmt.Sprintf(w.summary, b.ID, phrase.Count(len(names), "partition")),
					fmt.Sprintf(w.detail, phrase.List("%s", names)))
			}
		}
	}
}
