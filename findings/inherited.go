package findings

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/config/topicconfig"
	"ballast/plans"
	"ballast/state"
)

// This file says what a new broker default does to the clients of the topics that inherit it.

// inheritedRules are the changeRules about clients that a config alone can affect.
var inheritedRules = []func(t *topicChange){
	lowerBatchLimit,
	unreadRecords,
	keylessRecords,
	uncompressedBatches,
	tooFewInSync,
	refusedTimestamps,
	otherTimestamps,
}

// diagnoseInherited returns the findings about the topics that inherit a change. c is the cluster after the plan.
func diagnoseInherited(c *cluster, v *plans.ValueChange) (found []Finding) {
	configs := inheritedConfigs(v)
	for _, name := range slices.Sorted(maps.Keys(configs)) {
		before, after := c.live.Topic(name), c.snapshot.Topic(name)
		if before == nil || after == nil || before.Internal {
			continue
		}
		t := topicChange{Change: &plans.Change{Topic: name, Action: plans.Update, Config: configs[name]}, cluster: c, before: before, after: after}
		t.configs = plans.NewConfigTransition(before, nil, c.inheritance)
		t.configs.After = plans.NewConfigTransition(after, nil, c.inheritance).After
		for i := range t.Config {
			if value, known := t.configs.Before(t.Config[i].Name); known {
				t.Config[i].Before = &value
			}
		}
		for _, rule := range inheritedRules {
			rule(&t)
		}
		for _, f := range t.found {
			if f.Kind == Consequence { // the plan has no change of the topic that could show it
				f.Kind, f.Summary = Risky, fmt.Sprintf("Topic %q: %s", name, f.Summary)
			}
			f.Source, f.Detail = v.Source, joinSentences("It inherits this from "+v.Block+".", f.Detail)
			found = append(found, f)
		}
	}
	return found
}

// inheritedConfigs returns the configs that each topic gets from a change, without their values before.
func inheritedConfigs(v *plans.ValueChange) map[string][]plans.ConfigChange {
	configs := map[string][]plans.ConfigChange{}
	for _, edit := range v.Values {
		losses := map[string]plans.RecordLoss{}
		for _, lost := range edit.Losses {
			for _, topic := range lost.Topics {
				losses[topic] = lost.Loss
			}
		}
		for _, topic := range edit.Topics {
			configs[topic] = append(configs[topic], plans.ConfigChange{Name: v.Kind().Key(edit.Name).Topic, After: edit.After, Loss: losses[topic]})
		}
	}
	return configs
}

// inheritsOtherValue reports whether a topic would get another value for a config from the declared defaults.
func inheritsOtherValue(d *config.Desired, t *state.Topic, key string) bool {
	defaults := d.ValueBlock(state.Entity{Block: state.BrokerDefaults.Block})
	if defaults == nil || t.Config[key].Source == state.SourceTopic {
		return false
	}
	known, _ := topicconfig.KnownKey(key)
	if value, isDeclared := defaults.Values[known.Broker]; isDeclared {
		return !topicconfig.SameValue(key, value, t.Config[key].Value)
	}
	return t.Config[key].Source == state.SourceCluster // it is reset
}
