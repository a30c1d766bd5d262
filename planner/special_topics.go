package planner

import (
	"fmt"
	"strings"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// This file protects the topics of config.SpecialTopicOf.

// ignoredKeys returns the globs of undeclared overrides that stay. Kafka's own topics keep
// all of theirs: the brokers set them when they create the topic.
func (t *topic) ignoredKeys() []string {
	switch {
	case t.want == nil:
		return nil
	case config.IsKafkasOwn(t.name):
		return []string{"*"}
	}
	return t.want.IgnoreConfig
}

// checkKafkasOwn refuses to create, delete or grow a topic of the brokers, or to end its compaction.
func checkKafkasOwn(t *topic) {
	if !config.IsKafkasOwn(t.name) {
		return
	}
	kind, _ := config.SpecialTopicOf(t.name)
	refuse := func(attribute, what, detail string) {
		t.reject("internal_topic", t.source(attribute), fmt.Sprintf("Topic %q belongs to Kafka and %s", t.name, what), detail)
	}
	switch {
	case t.role == roleAbsent:
		refuse("", "cannot be deleted", kind.LostRecords+" Remove the absent_topic block.")
	case t.live == nil:
		refuse("", "does not exist yet",
			"The brokers create it with the right settings when a client first needs it. Remove the block until then.")
	case t.partitionCount() > len(t.live.Partitions):
		refuse("partitions", "cannot get more partitions",
			fmt.Sprintf("%s Remove the line, or declare partitions = %d.", kind.MorePartitions, len(t.live.Partitions)))
	case kind.Compacted && strings.Contains(t.want.Config[state.CleanupPolicy], "delete"):
		refuse("config."+state.CleanupPolicy, "must stay compacted", kind.LostRecords+" Remove cleanup.policy from the block.")
	}
}

// harmToOwner says what a change breaks for the owner of a special topic, in sentences.
func harmToOwner(c *cluster, t *topic, kind *config.SpecialTopic) (harm []string) {
	change := t.change
	if change.Action == plans.Delete {
		return []string{kind.LostRecords}
	}
	created := change.Action == plans.Create
	grows := !created && change.Partitions != nil
	tooWide := created && kind.SinglePartition && change.Partitions.After > 1
	if grows || tooWide {
		harm = append(harm, kind.MorePartitions, "Partitions cannot be removed again.")
	}
	if change.LosesData() {
		harm = append(harm, kind.LostRecords)
	}
	setsPolicy := created || change.Changed(state.CleanupPolicy) != nil
	if kind.Compacted && setsPolicy && c.configs.valueOrDefault(t.configs, state.CleanupPolicy) != "compact" {
		harm = append(harm, kind.Owner+` does not start unless the topic's cleanup.policy is "compact".`)
	}
	return harm
}

// riskSpecialTopic warns of what a change breaks for the owner of a special topic.
func riskSpecialTopic(c *cluster, t *topic, add addRisk) {
	kind, _ := config.SpecialTopicOf(t.name)
	if kind == nil || kind.LostRecords == "" {
		return
	}
	if harm := harmToOwner(c, t, kind); len(harm) > 0 {
		add("special_topic", "%s By its name, this topic belongs to %s.", strings.Join(harm, " "), kind.Owner)
	}
}

// warnSinglePartition points to the line that gives a topic more than the one partition
// that its owner needs. That line is often in defaults.
func warnSinglePartition(_ *cluster, topics []*topic, _ *plans.Plan, r *report) {
	for _, t := range topics {
		if t.change == nil || t.change.Partitions == nil || t.change.Partitions.After <= 1 {
			continue
		}
		if kind, _ := config.SpecialTopicOf(t.name); kind != nil && kind.SinglePartition {
			r.warn("single_partition", t.name, t.source("partitions"),
				fmt.Sprintf("Topic %q needs exactly one partition if it belongs to %s", t.name, kind.Owner),
				"Declare partitions = 1 in its block.")
		}
	}
}
