package drift

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the temporary differences that concern the health of brokers and partitions.

// healthKinds are the kinds of temporary differences of partitions. Each has the code of the finding that lists
// the affected partitions. InFlight has no such finding.
var healthKinds = []struct {
	kind       Kind
	code, text string
}{
	{kind: Offline, code: findings.Offline, text: "without a leader"},
	{kind: UnderMinISR, code: findings.UnderMinISR, text: "under min ISR"},
	{kind: UnderReplicated, code: findings.UnderReplicated, text: "under-replicated"},
	{kind: Leader, code: findings.NotPreferred, text: "not led by the preferred leader"},
	{kind: InFlight, text: "being reassigned"},
}

// addFindings adds the brokers that are down, and the unhealthy or moving partitions, as temporary differences.
// Other findings within scope become warnings.
func (r *Report) addFindings(found []findings.Finding, s *state.Snapshot, scope plans.Scope) {
	for _, b := range s.Brokers {
		if !b.Alive {
			detail := fmt.Sprintf("broker %d is down", b.ID)
			r.Transient = append(r.Transient, Item{Kind: DeadBroker, Broker: &b.ID, Detail: detail})
		}
	}
	var moving []state.TopicPartition
	for tp, p := range s.Partitions {
		if p.InFlight() {
			moving = append(moving, tp)
		}
	}
	var items []Item
	for _, h := range healthKinds {
		var list []state.TopicPartition
		if h.kind == InFlight {
			list = moving
		} else {
			list = findings.PartitionsOf(found, h.code)
		}
		items = append(items, itemsByTopic(s, h.kind, h.text, list)...)
	}
	slices.SortStableFunc(items, func(a, b Item) int { return cmp.Compare(a.Topic, b.Topic) })
	r.Transient = append(r.Transient, items...)

	r.isStanding = map[string]bool{}
	for _, f := range found {
		isPartitionHealth := f.Kind() == diag.Outage || f.Kind() == diag.Degraded
		// Unhealthy partitions and down brokers became items above. addLogDirs adds the items for failed log dirs.
		isReportedAsItem := isPartitionHealth || f.Code == findings.BrokerDown || f.Code == findings.LogDirFailed
		if !isReportedAsItem && f.Concerns(scope.Has) {
			r.Warnings = append(r.Warnings, f.Warning())
			r.isStanding[f.Warning().Key()] = f.IsStanding()
		}
	}
}

// SplitWarnings divides the Warnings into those that need attention now, and the long-term risks that every
// run finds again.
func (r *Report) SplitWarnings() (urgent, standing []diag.Diagnostic) {
	for _, d := range r.Warnings {
		if r.isStanding[d.Key()] {
			standing = append(standing, d)
		} else {
			urgent = append(urgent, d)
		}
	}
	return urgent, standing
}

// IsOutage reports whether clients fail because of a temporary difference.
func (i Item) IsOutage() bool { return i.Kind == Offline || i.Kind == UnderMinISR }

// itemsByTopic returns one item for each topic in a sorted list of partitions.
func itemsByTopic(s *state.Snapshot, kind Kind, text string, list []state.TopicPartition) (items []Item) {
	for len(list) > 0 {
		topic := list[0].Topic
		n := 1
		for n < len(list) && list[n].Topic == topic {
			n++
		}
		detail := fmt.Sprintf("%d of %d partitions %s", n, len(s.Topic(topic).Partitions), text)
		items = append(items, Item{Kind: kind, Topic: topic, Count: n, Detail: detail})
		list = list[n:]
	}
	return items
}

// Summarize shortens a list of temporary differences. If more than limit topics have the same kind of difference, one
// item replaces all items of that kind.
func Summarize(items []Item, limit int) []Item {
	items = slices.Clone(items)
	for _, h := range healthKinds {
		var topics, partitions int
		for _, item := range items {
			if item.Kind == h.kind {
				topics++
				partitions += item.Count
			}
		}
		if topics > limit {
			items = slices.DeleteFunc(items, func(item Item) bool { return item.Kind == h.kind })
			detail := fmt.Sprintf("%s of %s %s", phrase.Count(partitions, "partition"), phrase.Count(topics, "topic"), h.text)
			items = append(items, Item{Kind: h.kind, Count: partitions, Detail: detail})
		}
	}
	return items
}
