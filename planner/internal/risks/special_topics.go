package risks

import (
	"strings"

	"ballast/config/specialtopics"
	"ballast/planner/internal/model"
	"ballast/plans"
	"ballast/state"
)

// harmToOwner says what a change breaks for the owner of a special topic, in sentences.
func harmToOwner(c *model.Cluster, t *model.Topic, kind *specialtopics.Kind) (harm []string) {
	change := t.Change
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
	if kind.Compacted && setsPolicy && c.Configs.ValueOrDefault(t.Configs, state.CleanupPolicy) != "compact" {
		harm = append(harm, kind.Owner+` does not start unless the topic's cleanup.policy is "compact".`)
	}
	return harm
}

// riskSpecialTopic warns of what a change breaks for the owner of a special topic.
func riskSpecialTopic(c *model.Cluster, t *model.Topic, add addRisk) {
	kind, _ := specialtopics.Of(t.Name)
	if kind == nil || kind.LostRecords == "" {
		return
	}
	if harm := harmToOwner(c, t, kind); len(harm) > 0 {
		add("special_topic", "%s By its name, this topic belongs to %s.", strings.Join(harm, " "), kind.Owner)
	}
}
