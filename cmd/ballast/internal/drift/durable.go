package drift

import (
	"fmt"
	"slices"

	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// removedBy returns the differences that a plan removes.
func removedBy(p *plans.Plan) (items []Item) {
	for _, c := range p.Changes {
		items = append(items, topicDifferences(&c)...)
	}
	return slices.Concat(unfinishedDrains(p), items, pendingCordons(p))
}

// topicDifferences returns the differences that the change of one topic removes.
func topicDifferences(c *plans.Change) (items []Item) {
	switch c.Action {
	case plans.Create:
		return []Item{{Kind: Missing, Topic: c.Topic, Count: len(c.Assignments), Detail: "the topic does not exist"}}
	case plans.Delete:
		return []Item{{Kind: Present, Topic: c.Topic, Detail: "the topic exists"}}
	case plans.Update:
	}
	if n := c.Partitions; n != nil && n.Before != n.After {
		detail := fmt.Sprintf("%d partitions, declared %d", n.Before, n.After)
		items = append(items, Item{Kind: Partitions, Topic: c.Topic, Count: n.After - n.Before, Detail: detail})
	}
	if n := c.ReplicationFactor; n != nil && n.Before != n.After {
		detail := fmt.Sprintf("replication factor %d, declared %d", n.Before, n.After)
		items = append(items, Item{Kind: ReplicationFactor, Topic: c.Topic, Detail: detail})
	}
	for _, key := range c.Config {
		items = append(items, Item{Kind: Config, Topic: c.Topic, Name: key.Name, Detail: describeConfig(key)})
	}
	return append(items, partitionDifferences(c)...)
}

func describeConfig(c plans.ConfigChange) string {
	words := func(value *string) string {
		if value != nil && plans.ConfigWords(c.Name, *value) != *value {
			return *value + " (" + plans.ConfigWords(c.Name, *value) + ")"
		}
		return state.QuoteValue(value)
	}
	switch {
	case c.Pins:
		return fmt.Sprintf("%s is %s only by inheritance, declared as an override", c.Name, words(c.Before))
	case c.AfterSource != state.SourceTopic:
		return fmt.Sprintf("%s is set to %s, but not declared", c.Name, words(c.Before))
	}
	return fmt.Sprintf("%s is %s, declared %s", c.Name, words(c.Before), words(c.After))
}

// partitionDifferences returns one item for the partitions that are on the wrong brokers, and one
// for those whose replicas are in the wrong order.
func partitionDifferences(c *plans.Change) (items []Item) {
	var misplaced, misordered []plans.Assignment
	for _, a := range c.Assignments {
		switch {
		case len(a.Before) == 0: // reported as Partitions
		case len(a.Before) != len(a.After) && c.ReplicationFactor != nil: // reported for the whole topic
		case slices.Equal(a.Before, a.After): // an election is reported as Leader
		case servesOnlyBalance(c.Topic, &a), servesOnlyBrokers(c.Topic, &a):
		case state.SameSet(a.Before, a.After):
			misordered = append(misordered, a)
		default:
			misplaced = append(misplaced, a)
		}
	}
	if len(misplaced) > 0 {
		items = append(items, partitionsItem(Placement, c.Topic, misplaced))
	}
	if len(misordered) > 0 {
		items = append(items, partitionsItem(Order, c.Topic, misordered))
	}
	return items
}

func partitionsItem(kind Kind, topic string, assignments []plans.Assignment) Item {
	item := Item{Kind: kind, Topic: topic, Count: len(assignments)}
	item.Detail = phrase.Fold(assignments, 3, func(a plans.Assignment) string {
		return fmt.Sprintf("partition %d is on %v, declared %v", a.Partition, a.Before, a.After)
	})
	for _, a := range assignments {
		item.causes = append(item.causes, a.ChargedTo(topic)...)
	}
	return item
}

// pendingCordons returns the cordons that a plan sets or removes.
func pendingCordons(p *plans.Plan) (items []Item) {
	for _, b := range p.Brokers {
		if b.Cordons == nil {
			continue
		}
		detail := "broker %d is cordoned, declared drain = false"
		if *b.Cordons {
			detail = "broker %d is not cordoned, declared drain = true"
		}
		items = append(items, Item{Kind: Cordon, Broker: &b.ID, Detail: fmt.Sprintf(detail, b.ID)})
	}
	return items
}
