package plans

import (
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"ballast/internal/phrase"
	"ballast/state"
)

// ConfigTransition is a topic's effective configs before and after a change of its overrides.
type ConfigTransition struct {
	Before state.ConfigLookup
	After  state.ConfigLookup
	topic  *state.Topic
}

// NewConfigTransition returns what changes do to a topic, which is nil if it is new. It
// takes only the overrides from the changes. All other values come from the cluster.
func NewConfigTransition(topic *state.Topic, changes []ConfigChange, cluster *state.Inheritance) ConfigTransition {
	if topic == nil {
		topic = &state.Topic{Config: map[string]state.ConfigValue{}}
	}
	before := func(key string) (string, bool) { return cluster.Effective(topic.Config, key) }
	after := func(key string) (string, bool) {
		i := slices.IndexFunc(changes, func(k ConfigChange) bool { return k.Name == key })
		if i < 0 {
			return before(key)
		}
		if override := changes[i].Step().After; override != nil {
			return *override, true
		}
		inherited, known := cluster.Inherited(key)
		return inherited.Value, known
	}
	return ConfigTransition{Before: before, After: after, topic: topic}
}

// unknownLoss is the loss by a limit that the cluster does not show.
const unknownLoss = "an unknown number of records"

// LostRecords describes the records that Kafka can delete because a key changes, such as
// "records older than 7 days". "" means none. An unknown value counts as the worst one.
//
// TestEveryTopicConfigIsClassified gives the reason for each key that deletes nothing.
func (t ConfigTransition) LostRecords(key string) string {
	switch key {
	case state.RetentionMs, state.RetentionBytes:
		return t.lostToLowerLimit(key, "delete")
	case state.MinCompactionLag, state.TombstoneRetention:
		return t.lostToLowerLimit(key, "compact")
	case state.CleanupPolicy:
		return t.lostToNewPolicy()
	case state.RemoteStorage:
		if !t.Before.Is(key, false) && !t.After.Is(key, true) {
			return "all records in tiered storage"
		}
	case state.UncleanElection:
		if !t.Before.Is(key, true) && !t.After.Is(key, false) {
			return t.lostToUncleanElection()
		}
	}
	return ""
}

// CanDeleteRecords reports whether any change of a key can delete records.
func CanDeleteRecords(key string) bool {
	unknown := func(string) (string, bool) { return "", false }
	offline := &state.Topic{Partitions: []state.Partition{{Leader: state.NoLeader}}}
	worstCase := ConfigTransition{Before: unknown, After: unknown, topic: offline}
	return worstCase.LostRecords(key) != ""
}

// lostToLowerLimit describes the loss by a limit that only counts under one cleanup policy.
// If the topic gets that policy only now, the loss is charged to the policy.
func (t ConfigTransition) lostToLowerLimit(key, policy string) string {
	if !t.Before.MayHave(state.CleanupPolicy, policy) || !t.After.MayHave(state.CleanupPolicy, policy) {
		return ""
	}
	before, _ := t.Before(key) // an unknown one is unlimited
	after, known := t.After(key)
	if known && Limit(after) >= Limit(before) {
		return ""
	}
	return t.beyondLimit(key)
}

// beyondLimit describes the records that a limit does not keep after the change.
func (t ConfigTransition) beyondLimit(key string) string {
	value, known := t.After(key)
	if !known {
		return unknownLoss
	}
	return beyond(key, value)
}

// beyond describes the records that a value of a limit does not keep.
func beyond(key, value string) string {
	limit := ConfigWords(key, value)
	switch {
	case Limit(value) == math.MaxInt64:
		return ""
	case key == state.RetentionBytes:
		return "all but the newest " + limit + " of each partition"
	case key == state.TombstoneRetention:
		return "tombstones older than " + limit
	case key == state.MinCompactionLag && Limit(value) == 0:
		return compacted
	case key == state.MinCompactionLag:
		return "records older than " + limit + ", except the latest of each key"
	}
	return "records older than " + limit
}

const compacted = "all but the latest record of each key"

// lostToNewPolicy describes the loss by cleanup policies that the topic did not have.
func (t ConfigTransition) lostToNewPolicy() string {
	gains := func(policy string) bool {
		return !t.Before.Has(state.CleanupPolicy, policy) && t.After.MayHave(state.CleanupPolicy, policy)
	}
	if _, known := t.After(state.CleanupPolicy); !known && (gains("compact") || gains("delete")) {
		return unknownLoss
	}
	var lost []string
	if gains("delete") {
		for _, key := range []string{state.RetentionMs, state.RetentionBytes} {
			if records := t.beyondLimit(key); records != "" && !slices.Contains(lost, records) {
				lost = append(lost, records)
			}
		}
	}
	switch {
	case gains("compact"):
		return strings.Join(append(lost, compacted), " and ")
	case len(lost) > 0:
		return strings.Join(lost, " and ") + ", even the latest of a key"
	}
	return ""
}

// lostToUncleanElection describes the loss in partitions without a leader. Kafka elects a
// replica that is out of sync, and the others truncate their logs to match it.
func (t ConfigTransition) lostToUncleanElection() string {
	var offline []int32
	for i := range t.topic.Partitions {
		if p := &t.topic.Partitions[i]; p.Leader == state.NoLeader {
			offline = append(offline, p.ID)
		}
	}
	if len(offline) == 0 {
		return ""
	}
	return fmt.Sprintf("the newest records of %s (%s)", phrase.Count(len(offline), "offline partition"), phrase.List("%d", offline))
}

// Limit returns a limit as a number. A negative or unknown value means no limit, which is
// math.MaxInt64.
func Limit(value string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if err != nil || n < 0 {
		return math.MaxInt64
	}
	return n
}

// Describe returns the effective values of a key and its loss, without sources.
func (t ConfigTransition) Describe(key string) ConfigChange {
	k := ConfigChange{Name: key, DataLoss: t.LostRecords(key)}
	if value, known := t.Before(key); known {
		k.Before = &value
	}
	if value, known := t.After(key); known {
		k.After = &value
	}
	return k
}
