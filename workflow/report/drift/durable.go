package drift

import (
	"fmt"
	"slices"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file turns the edits of a plan into differences. A change that the plan would make usually means that
// the cluster has drifted.

// differencesOf returns the differences that a plan would remove. It lists moves for a drain once per broker.
// It skips moves that even out the load and moves between log dirs, because the functions imbalance and
// addLogDirs report those.
func differencesOf(p *plans.Plan) []Item {
	items := unfinishedDrains(p)
	aclsUnknown := slices.ContainsFunc(p.Diagnostics, func(d diag.Diagnostic) bool { return d.Code == plans.ACLsUnknown })
	valuesUnknown := slices.ContainsFunc(p.Diagnostics, func(d diag.Diagnostic) bool {
		_, isEntity := plans.Address(d.Address).Entity()
		return d.Code == plans.ValuesUnknown && isEntity
	})
	var moves topicMoves
	for e := range p.Edits() {
		if e.Change != moves.change {
			items = append(items, moves.differences()...)
			moves = topicMoves{change: e.Change}
		}
		switch {
		// A missing topic counts as one difference, without its settings. Values that could not be read are
		// not differences.
		case e.Change != nil && e.Change.Action == plans.Create && e.Field != plans.FieldExists:
		case e.Field == plans.FieldACL && aclsUnknown:
		case e.Field == plans.FieldValue && valuesUnknown:
		case e.Field == plans.FieldCordon && isCordonUnknown(p, e.Address):
		case e.Field == plans.FieldReplicas:
			moves.add(e.Assignment)
		default:
			items = append(items, differenceOf(&e)...)
		}
	}
	return append(items, moves.differences()...)
}

// withUnmet appends the differences that a plan cannot remove to items. It skips temporary differences and
// the balance, since the report already has the health and the load of the cluster.
func withUnmet(items []Item, unmet []plans.Unmet) []Item {
	for _, u := range unmet {
		if u.State == plans.Temporary || u.Key == plans.BalanceKey {
			continue
		}
		item := Item{Kind: Placement, Detail: u.Reason, state: u.State, causes: []plans.Address{u.Address}}
		if id, isBroker := u.Address.Broker(); isBroker {
			item.Kind, item.Broker, item.Name, item.Detail = Drain, &id, u.Item, u.String()
		} else {
			item.Topic, _ = u.Address.Topic()
		}
		if u.Field == plans.FieldReplicationFactor {
			item.Kind = ReplicationFactor
		}
		items = append(items, item)
	}
	return items
}

func isCordonUnknown(p *plans.Plan, broker plans.Address) bool {
	return slices.ContainsFunc(p.Diagnostics, func(d diag.Diagnostic) bool {
		return d.Code == plans.CordonUnknown && d.Address == string(broker)
	})
}

// differenceOf returns the difference that an edit removes, or none if it is reported elsewhere.
func differenceOf(e *plans.Edit) []Item {
	item := Item{Topic: e.Topic()}
	switch adds := e.After == plans.Present; {
	case e.Field == plans.FieldExists && adds:
		item.Kind, item.Count, item.Detail = Missing, e.Change.Partitions.After, "the topic does not exist"
	case e.Field == plans.FieldExists:
		item.Kind, item.Detail = Present, "the topic exists"
	case e.Field == plans.FieldPartitions:
		item.Kind, item.Detail = Partitions, fmt.Sprintf("%s partitions, declared %s", e.Before, e.After)
		item.Count = e.Change.Partitions.After - e.Change.Partitions.Before
	case e.Field == plans.FieldReplicationFactor:
		item.Kind, item.Detail = ReplicationFactor, fmt.Sprintf("replication factor %s, declared %s", e.Before, e.After)
	case e.Field == plans.FieldConfig:
		item.Kind, item.Name, item.Detail = Config, e.Item, e.Config.DescribeDrift()
	case e.Field == plans.FieldCordon && adds:
		item.Kind, item.Broker = Cordon, &e.Broker.ID
		item.Detail = e.Address.Words() + " is not cordoned, although its block has drain = true"
		// Operators remove cordons by hand. That does no harm by itself. If the broker then gets a replica,
		// that is reported as a separate difference.
		item.isTemporary = true
	case e.Field == plans.FieldCordon:
		item.Kind, item.Broker = Cordon, &e.Broker.ID
		item.Detail = e.Address.Words() + " is cordoned, although its block has drain = false"
	case e.Field == plans.FieldACL:
		item = aclDifference(e)
	case e.Field == plans.FieldValue:
		item = valueDifference(e)
	// addFindings reports leaders as temporary differences, and addLogDirs reports moves between log dirs.
	default:
		return nil
	}
	return []Item{item}
}

func valueDifference(e *plans.Edit) Item {
	live, declared := e.Values.Words(e.Value)
	item := Item{Kind: Value, Address: e.Address, Name: e.Item, causes: e.Causes}
	item.Detail = fmt.Sprintf("%s is %s, declared %s", e.Item, live, declared)
	if e.Value.After == nil {
		item.Detail = fmt.Sprintf("%s is set to %s, but not declared", e.Item, live)
	}
	if topics := e.Value.Topics; len(topics) > 0 {
		item.Detail += "; inherited by " + phrase.NounAndList("topic", "%q", topics)
	}
	return item
}

// topicMoves collects the partitions of one topic that are on the wrong brokers, and those whose
// replicas are in the wrong order.
type topicMoves struct {
	change                *plans.Change
	misplaced, misordered []plans.Assignment
}

func (m *topicMoves) add(a *plans.Assignment) {
	switch {
	// A new partition is reported as a difference of the kind Partitions.
	case len(a.Before) == 0:
	// A changed replication factor is reported once for the whole topic.
	case len(a.Before) != len(a.After) && m.change.ReplicationFactor != nil:
	case servesOnlyBalance(m.change.Topic, a), servesOnlyBrokers(m.change.Topic, a):
	case state.SameSet(a.Before, a.After):
		m.misordered = append(m.misordered, *a)
	default:
		m.misplaced = append(m.misplaced, *a)
	}
}

func (m *topicMoves) differences() (items []Item) {
	if len(m.misplaced) > 0 {
		items = append(items, partitionsItem(Placement, m.change.Topic, m.misplaced))
	}
	if len(m.misordered) > 0 {
		items = append(items, partitionsItem(Order, m.change.Topic, m.misordered))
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
