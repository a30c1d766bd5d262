package planner

import (
	"strings"

	"ballast/config/specialtopics"
	"ballast/plans"
	"ballast/state"
)

// harmToOwner says what a change breaks for the owner of a special topic, in sentences.
func harmToOwner(c *clusterModel, t *topicModel, kind *specialtopics.Kind) (harm []string) {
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
func riskSpecialTopic(c *clusterModel, t *topicModel, add addRisk) {
	kind, _ := specialtopics.Of(t.name)
	if kind == nil || kind.LostRecords == "" {
		return
	}
	if harm := harmToOwner(c, t, kind); len(harm) > 0 {
		add("special_topic", "%s By its name, this topic belongs to %s.", strings.Join(harm, " "), kind.Owner)
	}
}
