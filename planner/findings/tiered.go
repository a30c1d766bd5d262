package findings

import (
	"fmt"
	"slices"
	"strings"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the findings about topics with tiered storage. The behavior that they describe was
// observed on Kafka 4.4.

// DescribeSize describes how much data a topic has, also in tiered storage. An unknown local size counts as 0.
func DescribeSize(t *state.Topic) string { return phrase.Bytes(t.Size().Bytes) + describeRemoteData(t) }

// describeRemoteData returns the text that follows a topic's local size, such as " on the brokers, and an unknown
// amount in tiered storage". It returns "" if the topic has no data that is only in tiered storage.
func describeRemoteData(t *state.Topic) string {
	records, isCounted := t.RemoteRecords()
	isAllLocal := isCounted && records == 0
	if !t.HasRemoteData() || isAllLocal {
		return ""
	}
	var amount string
	switch {
	case t.RemoteSize().Known:
		amount = "about " + phrase.Bytes(t.RemoteSize().Bytes)
	case isCounted:
		amount = phrase.Count(int(records), "record") + " of unknown size"
	default:
		amount = "an unknown amount"
	}
	return " on the brokers, and " + amount + " in tiered storage"
}

// copiesWithoutLocalRecord warns of moves that would never end. A new replica that skips tiered data waits for a local
// record, and these partitions have none. See state.Topic.CannotStartCopy.
func copiesWithoutLocalRecord(t *topicChange) {
	if t.before == nil || !t.before.Tiered() {
		return
	}
	stuckReceivers := func(a *plans.Assignment) []state.BrokerID {
		return lists.Filter(state.Without(a.After, a.Before), func(id state.BrokerID) bool {
			return t.before.CannotStartCopy(&t.before.Partitions[a.Partition], t.cluster.live.Broker(id))
		})
	}
	stuck := t.existingWhere(func(a *plans.Assignment) bool { return len(stuckReceivers(a)) > 0 })
	if len(stuck) == 0 {
		return
	}
	var brokers []state.BrokerID
	for _, a := range stuck {
		brokers = state.Union(brokers, stuckReceivers(a)...)
	}
	problem := "has " + t.describeCounts(stuck) + " whose move will not end, because all records are in tiered storage"
	why := fmt.Sprintf("With %s, a new replica waits for a local record. That affects %s.",
		state.SkipTieredConfig, phrase.Brokers(brokers))
	t.warn("copy_needs_local_record", "", problem, why, state.StartCopyAdvice(brokers[0]))
}

// copiesBeforeUpgrade warns of copies to a broker that skips tiered data, if the metadata.version is too old for that.
// Once a partition has records only in tiered storage, such a copy receives nothing until the version is raised.
func copiesBeforeUpgrade(t *topicChange) {
	live := t.cluster.live
	if t.before == nil || !t.before.Tiered() || !live.MetadataVersion.IsBefore(state.VersionWithTieredSkip) {
		return
	}
	copies := lists.Filter(t.Assignments, func(a plans.Assignment) bool { return a.Copies() > 0 })
	stuck := lists.Filter(receivers(copies), func(id state.BrokerID) bool {
		return live.Broker(id) != nil && strings.EqualFold(live.Broker(id).Config[state.SkipTieredConfig].Value, "true")
	})
	if len(stuck) > 0 {
		t.describe("may_not_complete", "Its copies to "+phrase.Brokers(stuck)+" can hang until the upgrade is finished",
			state.SkipTieredConfig+" needs a metadata.version of 4.2 or later.",
			"Raise that version first, or turn off the config on the brokers.")
	}
}

// conflictingConfigs names the topics with configs that Kafka refuses in combination. Such a topic can exist because
// Kafka does not check a new default against the topics that inherit it. For example, a tiered topic sets
// local.retention.ms to 3 days, and the default of its retention.ms drops to 1 day. Kafka accepts that default, but
// then refuses every change of the topic's configs that leaves the conflict in place.
//
// The findings blame a default without checking. If a topic's own block causes the conflict, the planner has already
// refused that block.
func conflictingConfigs(c *cluster) (found []Finding) {
	for i := range c.snapshot.Topics {
		t := &c.snapshot.Topics[i]
		shown := func(key string) (string, bool) {
			v, isShown := t.Config[key]
			return v.Value, isShown
		}
		// ConfigConflicts uses wasTiered only to detect a change that turns tiered storage off. No change is checked here.
		const wasTiered = false
		if conflicts := state.ConfigConflicts(shown, wasTiered); len(conflicts) > 0 {
			first := conflicts[0]
			f := c.aboutTopic("default_conflict", t.Name, "config."+first.Key, "has invalid configs: "+first.Problem,
				first.Advice+" Until then, no other config of the topic can change, and it cannot move under a throttle.")
			found = append(found, *f)
		}
	}
	return found
}

// hasCopies reports whether a change copies an existing partition.
func hasCopies(c *plans.Change) bool {
	return slices.ContainsFunc(c.Assignments, func(a plans.Assignment) bool { return a.Copies() > 0 })
}
