package validate

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config/specialtopics"
	"ballast/config/topicconfig"
	"ballast/internal/phrase"
	"ballast/planner/internal/model"
	"ballast/planner/internal/report"
	"ballast/plans"
	"ballast/state"
)

// This file finds the names and configs that Kafka would refuse, so that they fail in the review
// and not after the merge.

// checkConfigKeys reports declared configs that the brokers do not have. That is an error
// only if the snapshot has the complete list.
func checkConfigKeys(c *model.Cluster, t *model.Topic, r *report.Report) {
	complete := c.Snapshot.TopicConfigKeys
	for _, key := range slices.Sorted(maps.Keys(t.Want.Config)) {
		if _, shown := model.OrEmpty(t.Live).Config[key]; shown || slices.Contains(complete, key) {
			continue
		}
		at := t.Source("config." + key)
		summary := fmt.Sprintf("Unknown config %q of topic %q", key, t.Name)
		advice := "Remove the line."
		if meant := topicconfig.SuggestKey(key); slices.Contains(complete, meant) {
			advice = fmt.Sprintf("Did you mean %q?", meant)
		}
		if c.Snapshot.LacksConfig(key) {
			t.Reject("not_offered", at, fmt.Sprintf("The cluster does not offer %s, which topic %q declares", key, t.Name),
				"No topic shows that config, so it would have no effect. Remove the line.")
		} else if complete != nil {
			t.Reject("config_key_unknown", at, summary, "The brokers of this cluster have no such topic config. "+advice)
		} else if seemsToLack(c, key) {
			r.Warn("config_key_unknown", t.Name, at,
				summary,
				"Only some releases of Kafka have it, and no topic of the snapshot shows it. To be sure, take a new snapshot.")
		}
	}
}

// seemsToLack reports whether a config of some releases of Kafka is probably missing in
// this cluster. Package config has warned of the keys that no release has.
func seemsToLack(c *model.Cluster, key string) bool {
	if _, current := topicconfig.KnownKey(key); current {
		shown := c.ShownKeys()
		return shown != nil && !slices.Contains(shown, key)
	}
	_, inherited := c.Configs.Inheritance.Inherited(key)
	return topicconfig.IsRemovedKey(key) && !inherited
}

// checkConfigConflicts reports changes after which a topic's configs do not fit together.
// The states between steps need no check, since one step changes all keys that matter here.
func checkConfigConflicts(c *model.Cluster, t *model.Topic) {
	changes := c.Configs.Changes(t)
	if len(changes) == 0 {
		return
	}
	configs := plans.NewConfigTransition(t.Live, changes, c.Configs.Inheritance)
	for _, conflict := range state.ConfigConflicts(configs.After, configs.Before.Is(state.RemoteStorage, true)) {
		t.Reject("config_conflict", t.Source("config."+conflict.Key),
			fmt.Sprintf("Topic %q: %s", t.Name, conflict.Problem),
			conflict.Advice)
	}
	lacksTiering := func(b state.Broker) bool { return b.Config[state.TieredStorageConfig].Value == "false" }
	if configs.After.Is(state.RemoteStorage, true) && slices.ContainsFunc(c.Snapshot.Brokers, lacksTiering) {
		t.Reject("config_conflict", t.Source("config."+state.RemoteStorage),
			fmt.Sprintf("Topic %q cannot use tiered storage in this cluster", t.Name),
			"Set "+state.TieredStorageConfig+" on all brokers first, or remove "+state.RemoteStorage+".")
	}
}

// checkRefusal reports the reason for which the brokers have refused a topic's change, if any.
func checkRefusal(t *model.Topic, reason string) {
	if reason != "" {
		t.Reject("refused_by_kafka", t.Source(""), fmt.Sprintf("Kafka would refuse the change of topic %q", t.Name),
			"The brokers answered a trial with "+reason)
	}
}

// checkCollisions refuses new topics whose names differ from that of an existing one only in '.' and
// '_'. Kafka refuses them, since their metrics would have the same name (Topic.hasCollision).
func checkCollisions(c *model.Cluster, topics []*model.Topic) {
	isNew := func(t *model.Topic) bool { return t.Live == nil && t.Role == model.RoleDeclared }
	if !slices.ContainsFunc(topics, isNew) {
		return
	}
	existing := map[string]string{}
	for i := range c.Snapshot.Topics {
		name := c.Snapshot.Topics[i].Name
		existing[strings.ReplaceAll(name, ".", "_")] = name
	}
	for _, t := range topics {
		if other, collides := existing[strings.ReplaceAll(t.Name, ".", "_")]; collides && isNew(t) {
			t.Reject("topic_name_collision", t.Source(""), fmt.Sprintf("Topic %q collides with the existing topic %q", t.Name, other),
				"Kafka does not allow names that differ only in '.' and '_'. Choose another name, or delete the other topic first.")
		}
	}
}

// checkKafkasOwn refuses to create, delete or grow a topic of the brokers, or to end its compaction.
func checkKafkasOwn(t *model.Topic) {
	if !specialtopics.IsKafkasOwn(t.Name) {
		return
	}
	kind, _ := specialtopics.Of(t.Name)
	refuse := func(attribute, what, detail string) {
		t.Reject("internal_topic", t.Source(attribute), fmt.Sprintf("Topic %q belongs to Kafka and %s", t.Name, what), detail)
	}
	switch {
	case t.Role == model.RoleAbsent:
		refuse("", "cannot be deleted", kind.LostRecords+" Remove the absent_topic block.")
	case t.Live == nil:
		refuse("", "does not exist yet",
			"The brokers create it with the right settings when a client first needs it. Remove the block until then.")
	case t.PartitionCount() > len(t.Live.Partitions):
		refuse("partitions", "cannot get more partitions",
			fmt.Sprintf("%s Remove the line, or declare partitions = %d.", kind.MorePartitions, len(t.Live.Partitions)))
	case kind.Compacted && strings.Contains(t.Want.Config[state.CleanupPolicy], "delete"):
		refuse("config."+state.CleanupPolicy, "must stay compacted", kind.LostRecords+" Remove cleanup.policy from the block.")
	}
}

// checkHostedFactor refuses another replication factor for a topic whose replicas the cluster places.
func checkHostedFactor(c *model.Cluster, t *model.Topic) {
	if t.Live == nil || t.Want.ReplicationFactor == 0 {
		return
	}
	if live := c.Snapshot.HostedFactor(t.Live); live > 0 && live != t.Want.ReplicationFactor {
		t.Reject("needs_placement", t.Source("replication_factor"),
			fmt.Sprintf("Topic %q has %s, but replication_factor is %d", t.Name, phrase.Count(live, "replica"), t.Want.ReplicationFactor),
			fmt.Sprintf("With place_replicas = false, ballast moves no replicas. Declare replication_factor = %d.", live))
	}
}
