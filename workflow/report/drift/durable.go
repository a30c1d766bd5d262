package drift

import (
	"fmt"
	"maps"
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
	valuesUnknown := map[string]bool{} // The keys are types of blocks, such as "quota".
	for _, d := range p.Diagnostics {
		if entity, isEntity := plans.Address(d.Address).Entity(); isEntity && d.Code == plans.ValuesUnknown {
			valuesUnknown[entity.Block] = true
		}
	}
	// The edits of one topic are consecutive, and share one Change. Other edits have a nil Change. The loop collects
	// the moves of a topic, and reports them together once it is past that topic.
	var moves topicMoves
	for e := range p.Edits() {
		if isPastCurrentTopic := e.Change != moves.change; isPastCurrentTopic {
			items = append(items, moves.differences()...)
			moves = topicMoves{change: e.Change, brokers: p.Brokers}
		}
		// A missing topic counts as one difference, without its settings.
		isSettingOfMissingTopic := e.Change != nil && e.Change.Action == plans.Create && e.Field != plans.FieldExists
		isLiveValueUnknown := (e.Field == plans.FieldACL && aclsUnknown) ||
			(e.Field == plans.FieldValue && valuesUnknown[e.Values.Block]) ||
			(e.Field == plans.FieldCordon && isCordonUnknown(p, e.Address))
		if isSettingOfMissingTopic || isLiveValueUnknown {
			continue
		}
		if e.Field == plans.FieldReplicas {
			moves.add(e.Assignment)
		} else {
			items = append(items, differenceOf(&e)...)
		}
	}
	return append(items, moves.differences()...)
}

// withUnmet returns items plus the differences that a plan cannot remove. It skips temporary differences and
// uneven load, because addFindings and imbalance report them.
func withUnmet(items []Item, unmet []plans.Unmet) []Item {
	for _, u := range unmet {
		if u.State == plans.Temporary || u.Key == plans.BalanceKey {
			continue
		}
		item := Item{Kind: Placement, Detail: u.Reason, unmet: u.State, causes: []plans.Address{u.Address}}
		if id, isBroker := u.Address.Broker(); isBroker {
			item.Kind = Drain
			item.Broker = &id
			item.Name = u.Item
			item.Detail = u.String()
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
	switch {
	case e.Field == plans.FieldExists && e.After == plans.Present:
		item.Kind, item.Detail = Missing, "the topic does not exist"
		item.Count = e.Change.Partitions.After
	case e.Field == plans.FieldExists:
		item.Kind, item.Detail = Present, "the topic exists"
	case e.Field == plans.FieldPartitions:
		item.Kind, item.Detail = Partitions, fmt.Sprintf("%s partitions, declared %s", e.Before, e.After)
		item.Count = e.Change.Partitions.After - e.Change.Partitions.Before
	case e.Field == plans.FieldReplicationFactor:
		item.Kind, item.Detail = ReplicationFactor, fmt.Sprintf("replication factor %s, declared %s", e.Before, e.After)
	case e.Field == plans.FieldConfig:
		item.Kind, item.Detail = Config, e.Config.DescribeDrift()
		item.Name = e.Item
	case e.Field == plans.FieldCordon && e.After == plans.Present:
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
	default:
		// addFindings reports leaders as temporary differences, and addLogDirs reports moves between log dirs.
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
	brokers               []plans.Broker
	misplaced, misordered []plans.Assignment
}

// add collects an assignment, unless it is reported as another kind of difference.
func (m *topicMoves) add(a *plans.Assignment) {
	isNewPartition := len(a.Before) == 0
	changesFactor := len(a.Before) != len(a.After) && m.change.ReplicationFactor != nil
	if isNewPartition || changesFactor {
		return // The topic has an item of the kind Partitions or ReplicationFactor.
	}
	if servesOnlyBalance(m.change.Topic, a) || servesOnlyBrokers(m.change.Topic, a) {
		return // See imbalance and unfinishedDrains.
	}
	if state.SameSet(a.Before, a.After) {
		m.misordered = append(m.misordered, *a)
	} else {
		m.misplaced = append(m.misplaced, *a)
	}
}

func (m *topicMoves) differences() (items []Item) {
	if len(m.misplaced) > 0 {
		items = append(items, m.partitionsItem(Placement, m.misplaced))
	}
	if len(m.misordered) > 0 {
		items = append(items, m.partitionsItem(Order, m.misordered))
	}
	return items
}

func (m *topicMoves) partitionsItem(kind Kind, assignments []plans.Assignment) Item {
	topic := m.change.Topic
	item := Item{Kind: kind, Topic: topic, Count: len(assignments)}
	const maxNamed = 3
	item.Detail = phrase.Fold(assignments, maxNamed, func(a plans.Assignment) string {
		return fmt.Sprintf("partition %d %s", a.Partition, m.describe(&a))
	})
	for _, a := range assignments {
		item.causes = append(item.causes, a.ChargedTo(topic)...)
	}
	return item
}

// describe says which rule a partition breaks, in words that follow "partition 0". It names the planned brokers only
// if the files pin the partition to them. Other planned brokers are just the planner's choice.
func (m *topicMoves) describe(a *plans.Assignment) string {
	has := func(reason plans.Reason) bool { return slices.Contains(a.Reasons, reason) }
	site, replicasInSite := m.fullestDomain(a, func(b plans.Broker) string { return b.Site })
	rack, replicasInRack := m.fullestDomain(a, func(b plans.Broker) string { return b.Rack })
	onlyReorders := state.SameSet(a.Before, a.After)
	movesOnlyForLeader := slices.Equal(a.Reasons, []plans.Reason{plans.ReasonLeader})
	switch { // A partition can break several rules. Only the first match is named.
	case has(plans.ReasonPin):
		return fmt.Sprintf("is on %v, declared %v", a.Before, a.After)
	case len(a.Before) != len(a.After):
		return fmt.Sprintf("has %s (%v), declared %d", phrase.Count(len(a.Before), "replica"), a.Before, len(a.After))
	case has(plans.ReasonSite) && replicasInSite > 1:
		return fmt.Sprintf("has %d replicas in site %q (%v)", replicasInSite, site, a.Before)
	case has(plans.ReasonRack) && replicasInRack > 1:
		return fmt.Sprintf("has %d replicas in rack %q (%v)", replicasInRack, rack, a.Before)
	case has(plans.ReasonBalance):
		return fmt.Sprintf("is on %v, so the topic is not spread evenly", a.Before)
	case onlyReorders, movesOnlyForLeader:
		return fmt.Sprintf("is on %v, which breaks its leaders rules", a.Before)
	}
	return fmt.Sprintf("is on %v, which breaks its replicas rules", a.Before)
}

// fullestDomain returns the rack or site with the most replicas before an assignment, and the number of those
// replicas. It considers only racks or sites that lose a replica. If there are none, it returns "" and 0.
func (m *topicMoves) fullestDomain(a *plans.Assignment, domainOf func(plans.Broker) string) (name string, most int) {
	before, after := map[string]int{}, map[string]int{}
	for _, b := range m.brokers {
		if slices.Contains(a.Before, b.ID) {
			before[domainOf(b)]++
		}
		if slices.Contains(a.After, b.ID) {
			after[domainOf(b)]++
		}
	}
	for _, domain := range slices.Sorted(maps.Keys(before)) {
		losesReplica := after[domain] < before[domain]
		if losesReplica && before[domain] > most {
			name, most = domain, before[domain]
		}
	}
	return name, most
}
