package planner

import (
	"fmt"
	"slices"

	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// warnIncompleteDrains warns of draining and dead brokers that will not be empty, and says how to
// move the topics that stay.
func warnIncompleteDrains(c *clusterModel, topics []*topicModel, _ *plans.Plan, r *diagnostics) {
	for _, b := range c.config.Brokers {
		if !c.broker(b.ID).drains {
			continue
		}
		usesBroker := func(replicas []state.BrokerID) bool { return slices.Contains(replicas, b.ID) }
		var stay, failed, outside []string
		var anyUndeclared bool
		for _, t := range topics {
			if t.isDeleted() || !slices.ContainsFunc(t.after, usesBroker) {
				continue
			}
			stay = append(stay, t.name)
			switch {
			case len(t.errors) > 0 || t.role == roleBroken:
				failed = append(failed, t.name)
			case t.role == roleUnmanaged || t.role == roleLeavesDead:
				anyUndeclared = b.Drain // they leave a dead broker anyway, if they can
			case t.outOfScope:
				outside = append(outside, t.name)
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
		if len(outside) > 0 && c.scope.ByKeys {
			detail += fmt.Sprintf(" The change is pending until the rules of %s let them move.", phrase.List("%q", outside))
		} else if len(outside) > 0 {
			detail += fmt.Sprintf(" A plan that also covers %s may move more: add -target %s.",
				phrase.List("%q", outside), plans.TopicAddress(outside[0]))
		}
		r.warnAbout(plans.BrokerAddress(b.ID), "drain_incomplete", b.Source, fmt.Sprintf("Broker %d will not be empty", b.ID), detail)
	}
}

// brokerWarnings are about partitions that stay on a broker although somebody could expect
// them to leave it. To add one, say which brokers it is about and which partitions stay there.
var brokerWarnings = []struct {
	code    string
	about   func(b *brokerModel) bool
	stays   func(c *clusterModel, t *topicModel, partition int, b *brokerModel) bool
	summary string // a format for the broker's id and the number of partitions
	detail  string // a format for their names
}{
	{
		code:  "broker_unregistered",
		about: (*brokerModel).isAwaitedInVain,
		stays: func(_ *clusterModel, t *topicModel, p int, b *brokerModel) bool {
			return t.planned() && slices.Contains(t.after[p], b.ID)
		},
		summary: "Broker %d is not registered, so ballast cannot change %s",
		detail: "It has a replica of %s, and Kafka refuses every list that names it. " +
			"To rebuild its replicas on other brokers, declare dead = true for it. Or start it again.",
	}, {
		code:  "rack_unknown",
		about: func(b *brokerModel) bool { return b.hasUnknownRack() && !b.drains && !b.Unregistered },
		stays: func(_ *clusterModel, t *topicModel, p int, b *brokerModel) bool {
			return t.planned() && t.startsMoves() && t.rules.Partitions[p].Frozen && slices.Contains(t.after[p], b.ID)
		},
		summary: "Broker %d is down and its rack is unknown, so ballast cannot move %s",
		detail:  "It has a replica of %s. Declare the broker's rack, or dead = true if it never comes back.",
	}, {
		code:  "leaders_stay",
		about: func(b *brokerModel) bool { return b.Alive && b.noLeaders },
		stays: func(c *clusterModel, t *topicModel, p int, b *brokerModel) bool {
			return c.firstAlive(t.after[p]) == b.ID
		},
		summary: "Broker %d will still lead %s",
		detail: "No other broker has an in-sync replica, or this plan does not change the topic: %s. " +
			"Such partitions are unavailable while the broker is down.",
	}, {
		code:  "pin_outside_scope",
		about: func(b *brokerModel) bool { return b.drains || len(b.logDirBlocks) > 0 },
		stays: func(_ *clusterModel, t *topicModel, p int, b *brokerModel) bool {
			if t.role != rolePassive || t.want.Replicas.Pin[int32(p)] == nil {
				return false
			}
			return slices.Contains(t.after[p], b.ID) && (b.drains || b.evicts(&t.live.Partitions[p]))
		},
		summary: "Broker %d keeps %s with a pin outside of the scope",
		detail:  "This plan cannot follow the pins of %s. Change a pin that names the broker. To follow any other one, add its topic with -target.",
	}, {
		code:  "broker_cordoned",
		about: func(b *brokerModel) bool { return b.Cordoned && !b.drains && !b.closed },
		stays: func(_ *clusterModel, t *topicModel, p int, b *brokerModel) bool {
			return t.planned() && p < len(t.livePartitions()) && slices.Contains(t.live.Partitions[p].Replicas, b.ID)
		},
		summary: "Broker %d is cordoned, so ballast cannot change %s",
		detail: "It has a replica of %s. To empty the broker, declare drain = true for it. " +
			"To remove the cordon, declare drain = false.",
	},
}

func warnStayingPartitions(c *clusterModel, topics []*topicModel, _ *plans.Plan, r *diagnostics) {
	for _, w := range brokerWarnings {
		for i := range c.brokers {
			b := &c.brokers[i]
			if !w.about(b) {
				continue
			}
			var names []string
			for _, t := range topics {
				names = append(names, t.partitionsWhere(func(p int) bool { return w.stays(c, t, p, b) })...)
			}
			if len(names) > 0 {
				r.warnAbout(plans.BrokerAddress(b.ID), w.code, b.source,
					fmt.Sprintf(w.summary, b.ID, phrase.Count(len(names), "partition")),
					fmt.Sprintf(w.detail, phrase.List("%s", names)))
			}
		}
	}
}
