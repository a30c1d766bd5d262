package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// This file finds the names and configs that Kafka would refuse, so that they fail in the review
// and not after the merge.

// checkConfigKeys reports declared configs that the brokers do not have. That is an error
// only if the snapshot has the complete list.
func checkConfigKeys(c *cluster, t *topic, r *report) {
	complete := c.snapshot.TopicConfigKeys
	for _, key := range slices.Sorted(maps.Keys(t.want.Config)) {
		if _, shown := orEmpty(t.live).Config[key]; shown || slices.Contains(complete, key) {
			continue
		}
		at := t.source("config." + key)
		summary := fmt.Sprintf("Unknown config %q of topic %q", key, t.name)
		advice := "Remove the line."
		if meant := config.SuggestKey(key); slices.Contains(complete, meant) {
			advice = fmt.Sprintf("Did you mean %q?", meant)
		}
		if complete != nil {
			t.reject("config_key_unknown", at, summary, "The brokers of this cluster have no such topic config. "+advice)
		} else if seemsToLack(c, key) {
			r.warn("config_key_unknown", t.name, at,
				summary,
				"Only some releases of Kafka have it, and no topic of the snapshot shows it. To be sure, take a new snapshot.")
		}
	}
}

// seemsToLack reports whether a config of some releases of Kafka is probably missing in
// this cluster. Package config has warned of the keys that no release has.
func seemsToLack(c *cluster, key string) bool {
	if _, current := config.KnownKey(key); current {
		shown := c.shownKeys()
		return shown != nil && !slices.Contains(shown, key)
	}
	_, inherited := c.configs.inheritance.Inherited(key)
	return config.IsRemovedKey(key) && !inherited
}

// checkConfigConflicts reports changes after which a topic's configs do not fit together.
// The states between steps need no check, since one step changes all keys that matter here.
func checkConfigConflicts(c *cluster, t *topic) {
	changes := c.configs.changes(t)
	if len(changes) == 0 {
		return
	}
	configs := plans.NewConfigTransition(t.live, changes, c.configs.inheritance)
	for _, conflict := range state.ConfigConflicts(configs.After, configs.Before.Is(state.RemoteStorage, true)) {
		t.reject("config_conflict", t.source("config."+conflict.Key),
			fmt.Sprintf("Topic %q: %s", t.name, conflict.Problem),
			conflict.Advice)
	}
	lacksTiering := func(b state.Broker) bool { return b.Config[state.TieredStorageConfig].Value == "false" }
	if configs.After.Is(state.RemoteStorage, true) && slices.ContainsFunc(c.snapshot.Brokers, lacksTiering) {
		t.reject("config_conflict", t.source("config."+state.RemoteStorage),
			fmt.Sprintf("Topic %q cannot use tiered storage in this cluster", t.name),
			"Set "+state.TieredStorageConfig+" on all brokers first, or remove "+state.RemoteStorage+".")
	}
}

// checkRefusal reports the reason for which the brokers have refused a topic's change, if any.
func checkRefusal(t *topic, reason string) {
	if reason != "" {
		t.reject("refused_by_kafka", t.source(""), fmt.Sprintf("Kafka would refuse the change of topic %q", t.name),
			"The brokers answered a trial with "+config.Safe(reason)+"\nChange the topic's block accordingly.")
	}
}

// checkCollisions refuses new topics whose names differ from that of an existing one only in '.' and
// '_'. Kafka refuses them, since their metrics would have the same name (Topic.hasCollision).
func checkCollisions(c *cluster, topics []*topic) {
	isNew := func(t *topic) bool { return t.live == nil && t.role == roleDeclared }
	if !slices.ContainsFunc(topics, isNew) {
		return
	}
	existing := map[string]string{}
	for i := range c.snapshot.Topics {
		name := c.snapshot.Topics[i].Name
		existing[strings.ReplaceAll(name, ".", "_")] = name
	}
	for _, t := range topics {
		if other, collides := existing[strings.ReplaceAll(t.name, ".", "_")]; collides && isNew(t) {
			t.reject("topic_name_collision", t.source(""), fmt.Sprintf("Topic %q collides with the existing topic %q", t.name, other),
				"Kafka does not allow names that differ only in '.' and '_'. Choose another name, or delete the other topic first.")
		}
	}
}
