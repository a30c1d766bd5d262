package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/specialtopics"
	"ballast/config/topicconfig"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file finds the names and configs that Kafka would refuse, so that they fail in the review
// and not after the merge.

// checkConfigKeys reports declared configs that the brokers do not have. That is an error if the snapshot has the
// complete list of config keys, and otherwise at most a warning.
func checkConfigKeys(c *clusterModel, t *topicModel, r *diagnostics) {
	allKeys := c.snapshot.TopicConfigKeys // It is nil if the complete list is unknown.
	for _, key := range slices.Sorted(maps.Keys(t.want.Config)) {
		if _, shown := orEmpty(t.live).Config[key]; shown || slices.Contains(allKeys, key) {
			continue
		}
		at := t.source("config." + key)
		summary := fmt.Sprintf("Unknown config %q in topic %q", key, t.name)
		switch {
		case c.snapshot.LacksConfig(key):
			t.reject("not_offered", at,
				fmt.Sprintf("The cluster does not offer %s, which topic %q declares", key, t.name),
				"No topic shows that config, so it would have no effect. Remove the line.")
		case allKeys != nil:
			t.reject("config_key_unsupported", at, summary,
				"The brokers of this cluster have no such topic config. "+adviceOnUnknownKey(key, allKeys))
		case seemsToLack(c, key):
			r.warn("config_key_unsupported", t.name, at, summary,
				"Only some releases of Kafka have it, and no topic of the snapshot shows it. "+
					"To be sure, take a new snapshot.")
		}
	}
}

// adviceOnUnknownKey suggests a similar key that the brokers have, or else says to remove the key.
func adviceOnUnknownKey(key string, allKeys []string) string {
	if meant := topicconfig.SuggestKey(key); slices.Contains(allKeys, meant) {
		return fmt.Sprintf("Did you mean %q?", meant)
	}
	return cmp.Or(topicconfig.AdviceOnAttribute(key), "Remove the line.")
}

// seemsToLack guesses whether the cluster lacks a config that only some releases of Kafka have. It is for snapshots
// without the complete list of keys.
//   - A key of the current release can be too new for the cluster. It seems to be missing if the snapshot's topics
//     show many other keys, but not this one.
//   - A key that Kafka 4 has removed can be too old. It seems to be missing if the cluster has no default for it.
//   - For any other key, the result is false. Package config already warns of such keys.
func seemsToLack(c *clusterModel, key string) bool {
	if _, inCurrentRelease := topicconfig.KnownKey(key); inCurrentRelease {
		shown := c.shownKeys()
		return shown != nil && !slices.Contains(shown, key)
	}
	_, inherited := c.configs.inheritance.Inherited(key)
	return topicconfig.IsRemovedKey(key) && !inherited
}

// checkConfigConflicts reports changes after which a topic's configs do not fit together, or do not fit the
// cluster.
//
// Checking the final configs is enough. Only retention keys ([state.IsRetentionKey]) can conflict with each other,
// and apply changes those keys together.
func checkConfigConflicts(c *clusterModel, t *topicModel) {
	changes := c.configs.changes(t)
	if len(changes) == 0 {
		return
	}
	configs := plans.NewConfigTransition(t.live, changes, c.configs.inheritance)
	wasTiered := configs.Before.Is(state.RemoteStorage, true)
	for _, conflict := range state.ConfigConflicts(configs.After, wasTiered) {
		t.reject("config_conflict", t.source("config."+conflict.Key),
			fmt.Sprintf("Topic %q: %s", t.name, conflict.Problem),
			conflict.Advice)
	}
	for _, change := range changes {
		checkKafka4Minimum(c, t, change.Name)
	}
	lacksTiering := func(b state.Broker) bool { return b.Config[state.TieredStorageConfig].Value == "false" }
	if configs.After.Is(state.RemoteStorage, true) && slices.ContainsFunc(c.snapshot.Brokers, lacksTiering) {
		t.reject("config_conflict", t.source("config."+state.RemoteStorage),
			fmt.Sprintf("Topic %q cannot use tiered storage in this cluster", t.name),
			"Set "+state.TieredStorageConfig+" on all brokers first, or remove "+state.RemoteStorage+".")
	}
}

// checkKafka4Minimum refuses a declared value that older releases accept, but that is below the minimum of Kafka 4.
func checkKafka4Minimum(c *clusterModel, t *topicModel, key string) {
	info, inCurrentRelease := topicconfig.KnownKey(key)
	value, isDeclared := t.want.Config[key]
	if !inCurrentRelease || !isDeclared {
		return // checkConfigKeys handles the keys that Kafka 4 lacks, and a reset has no value to check.
	}
	isBelowMinimum := topicconfig.NeedsKafka3(key, value)
	if isBelowMinimum && topicconfig.RunsKafka4(c.snapshot) {
		t.reject("invalid_config_value", t.source("config."+key),
			fmt.Sprintf("Invalid value for config %q of topic %q", key, t.name),
			fmt.Sprintf("Since Kafka 4.0, it must be %.0f or more.", info.Valid.Min))
	}
}

// checkRefusal reports the reason for which the brokers have refused a topic's change, if any.
func checkRefusal(t *topicModel, refusal error) {
	if refusal != nil {
		t.reject(plans.RefusedByKafka, t.source(""), fmt.Sprintf("Kafka would refuse the change to topic %q", t.name),
			"The brokers responded to a validate-only request with "+refusal.Error(), diag.RemediesOf(refusal)...)
	}
}

// checkCollisions refuses new topics whose names differ from that of an existing one only in '.' and
// '_'. Kafka refuses them, since their metrics would have the same name (see Topic.hasCollision in Kafka).
func checkCollisions(c *clusterModel, topics []*topicModel) {
	isNew := func(t *topicModel) bool { return t.live == nil && t.role == roleDeclared }
	if !slices.ContainsFunc(topics, isNew) {
		return
	}
	existing := map[string]string{} // It maps "a_b" to the name of an existing topic, such as "a.b".
	for i := range c.snapshot.Topics {
		name := c.snapshot.Topics[i].Name
		existing[strings.ReplaceAll(name, ".", "_")] = name
	}
	for _, t := range topics {
		if other, collides := existing[strings.ReplaceAll(t.name, ".", "_")]; collides && isNew(t) {
			t.reject("topic_name_collision", t.source(""),
				fmt.Sprintf("Topic %q collides with the existing topic %q", t.name, other),
				"Kafka does not allow names that differ only in '.' and '_'. "+
					"Choose another name, or delete the other topic first.")
		}
	}
}

// checkInternalTopic refuses to create, delete or grow one of Kafka's own topics, such as __consumer_offsets, or
// to end its compaction. Only a declared cleanup.policy can end it, since plans reset no overrides of these topics.
func checkInternalTopic(t *topicModel) {
	if !specialtopics.IsKafkasOwn(t.name) {
		return
	}
	kind, _ := specialtopics.Of(t.name)
	refuse := func(attribute, what, detail string, remedies ...diag.Remedy) {
		summary := fmt.Sprintf("Topic %q belongs to Kafka and %s", t.name, what)
		t.reject("internal_topic", t.source(attribute), summary, detail, remedies...)
	}
	switch {
	case t.role == roleAbsent:
		refuse("", "cannot be deleted", kind.LostRecords+" Remove the absent_topic block.")
	case t.live == nil:
		refuse("", "does not exist yet",
			"The brokers create it with the right settings when a client first needs it. Remove the block until then.")
	case t.partitionCount() > len(t.live.Partitions):
		refuse("partitions", "cannot get more partitions",
			kind.MorePartitions,
			diag.Remedy{
				Purpose: "To keep the topic's partitions",
				In:      "its block",
				Declare: fmt.Sprint("partitions = ", len(t.live.Partitions)),
			})
	case kind.Compacted && strings.Contains(t.want.Config[state.CleanupPolicy], "delete"):
		refuse("config."+state.CleanupPolicy, "must stay compacted",
			kind.LostRecords+" Remove cleanup.policy from the block.")
	}
}

// checkHostedFactor refuses to change the replication factor of a topic. Call it only for a hosted cluster, which
// places the replicas itself.
func checkHostedFactor(c *clusterModel, t *topicModel) {
	if t.live == nil || t.want.ReplicationFactor == 0 {
		return
	}
	live := c.snapshot.HostedFactor(t.live)
	if isKnown := live > 0; isKnown && live != t.want.ReplicationFactor {
		t.reject("needs_placement", t.source("replication_factor"),
			fmt.Sprintf("Topic %q has %s, but replication_factor is %d",
				t.name, phrase.Count(live, "replica"), t.want.ReplicationFactor),
			fmt.Sprintf("With %s, ballast moves no replicas. %s", c.scopedConfig.Cluster.HostedLine(), config.NotHostedAdvice),
			diag.Remedy{
				Purpose: "To keep the topic's replicas",
				In:      "its block",
				Declare: fmt.Sprint("replication_factor = ", live),
			})
	}
}
