package plans

import (
	"slices"
	"strings"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// DisagreementWords describes the result of Snapshot.Disagreement for a topic config, such as
// "2 hours on broker 2; 7 days on brokers 1, 3".
func DisagreementWords(key string, values []state.BrokerValue) string {
	return strings.Join(lists.Map(values, func(v state.BrokerValue) string {
		if v.Value == "" {
			return unset + " on " + phrase.Brokers(v.Brokers)
		}
		return ConfigWords(key, v.Value) + " on " + phrase.Brokers(v.Brokers)
	}), "; ")
}

// LossWithoutOwnValue returns the records that a broker can delete if its own default for a topic config is removed.
// It covers all topics on the broker, declared or not, and names the loss of the first. Topics is nil if none loses
// records. If the broker's fallback is unknown, it assumes a loss.
//
// Somebody can also remove the broker's other values. For example, a shorter retention is harmless only while the
// broker has its own cleanup.policy=compact. So the removal must be harmless both with and without those values.
func LossWithoutOwnValue(s *state.Snapshot, b *state.Broker, key string) (lost InheritedLoss) {
	if !CanDeleteRecords(key) {
		return lost
	}
	inheritance := state.NewInheritance(s)
	var t *state.Topic
	onBroker := func(isRemoved, areOthersRemoved bool) state.ConfigLookup {
		return func(k string) (string, bool) {
			v := b.TopicDefault(k)
			switch {
			case t.Config[k].Source == state.SourceTopic, v.Source == "", t.Config == nil && k != key:
				return inheritance.Effective(t.Config, k)
			case v.Source == state.SourceBroker && (k == key && isRemoved || k != key && areOthersRemoved):
				return s.Fallback(b, DefaultKey(k).Item)
			}
			return v.Value, true
		}
	}
	alone := ConfigTransition{Before: onBroker(false, false), After: onBroker(true, false)}
	last := ConfigTransition{Before: onBroker(false, true), After: onBroker(true, true)}
	isOnBroker := func(p state.Partition) bool { return slices.Contains(p.Replicas, b.ID) }
	for _, t = range topicsWithPlaceholders(s) {
		isElsewhere := len(t.Partitions) > 0 && !slices.ContainsFunc(t.Partitions, isOnBroker)
		if isElsewhere || t.Config[key].Source == state.SourceTopic {
			continue
		}
		alone.topic, last.topic = t, t
		loss := alone.Loss(key)
		if len(loss) == 0 {
			loss = last.Loss(key)
		}
		if len(loss) > 0 {
			if lost.Topics = append(lost.Topics, t.Name); lost.Loss == nil {
				lost.Loss = loss
			}
		}
	}
	return lost
}
