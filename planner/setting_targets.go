package planner

import (
	"fmt"
	"maps"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/wildcard"
	"ballast/planner/plans"
	"ballast/state"
)

// This file handles a -target that names one setting, such as topic.orders:retention.ms.

// settingsMatching returns the keys that match the target ADDRESS:SETTING. Both parts are globs, but only
// an exact ADDRESS matches the broker defaults. Only topics that exist and are declared have settings, so such a
// target neither creates nor deletes a topic.
func settingsMatching(d *config.Desired, s *state.Snapshot, address, setting string) (keys []plans.Key) {
	if setting == "min_insync_replicas" {
		setting = state.MinISRConfig
	}
	defaults := state.Entity{Block: state.BrokerDefaults.Block}
	if address == defaults.Block && d.ValueBlock(defaults) != nil {
		for _, k := range state.BrokerDefaults.Keys {
			keys = append(keys, plans.ValueKey(defaults, k.Name))
		}
	}
	for _, t := range selectTopics(d, s) {
		isDeclared := t.followsDeclaration() || t.role == roleBroken
		if isDeclared && t.live != nil && wildcard.Match(address, string(plans.TopicAddress(t.name))) {
			keys = append(keys, settingsOf(t, setting)...)
		}
	}
	return lists.Filter(keys, func(k plans.Key) bool { return wildcard.Match(setting, k.Setting()) })
}

// settingsOf returns the keys of a topic's attributes, and of its live and declared configs. If targetSetting is one of
// Kafka's topic configs, its key is included too. So -target topic.orders:retention.ms still matches after an
// apply has removed that override.
func settingsOf(t *topicModel, targetSetting string) (keys []plans.Key) {
	for _, field := range plans.TopicAttributes {
		keys = append(keys, plans.TopicKey(t.name, field, ""))
	}
	configs := slices.Collect(maps.Keys(t.live.Overrides()))
	if t.want != nil {
		configs = slices.AppendSeq(configs, maps.Keys(t.want.Config))
	}
	if _, isKnown := topicconfig.KnownKey(targetSetting); isKnown {
		configs = append(configs, targetSetting)
	}
	for _, name := range configs {
		keys = append(keys, plans.TopicKey(t.name, plans.FieldConfig, name))
	}
	return keys
}

// missingTargetForMinISR returns the -target to add if a topic would have fewer replicas than its min ISR, or "" if no
// target helps. For example, a block raises both numbers, but -target names only the min ISR. The result is then the
// target of the replication factor. The arguments factor and minISR are the values after the plan.
func missingTargetForMinISR(c *clusterModel, t *topicModel, factor, minISR int) string {
	block := c.declared.Topic(t.name)
	isWholeTopicInScope := t.keys == nil
	isMerge := c.scope.ByKeys
	if isWholeTopicInScope || isMerge || block == nil {
		return ""
	}
	declaredMinISR, err := strconv.Atoi(block.Config[state.MinISRConfig])
	declaresMinISR := err == nil
	isFactorInScope := len(t.keys.factorPartitions) > 0
	switch {
	case !isFactorInScope && block.ReplicationFactor >= minISR:
		return plans.TopicKey(t.name, plans.FieldReplicationFactor, "").Target()
	case declaresMinISR && declaredMinISR <= factor:
		return plans.TopicKey(t.name, plans.FieldConfig, state.MinISRConfig).Target()
	}
	return ""
}

// checkPartialLosses refuses a change that deletes records if -target leaves out another retention config that differs.
// For example, retention.ms is targeted, and retention.bytes is not as declared either. allow_data_loss covers the
// declared values together. A mix of live and declared values can delete more.
func checkPartialLosses(d *config.Desired, s *state.Snapshot, p *plans.Plan, r *diagnostics) {
	refuse := func(other plans.Key, at diag.Source) {
		r.failAbout(other.Address, plans.ValueUnsafe, at,
			fmt.Sprintf("The change of %s deletes records, and its %s is not as declared",
				other.Address.Words(), other.Item),
			"Together, they can delete more than allow_data_loss covers. "+
				"Declare the live value, or add -target "+other.Target()+".")
	}
	for i := range p.Changes {
		c := &p.Changes[i]
		if !c.LosesData() || p.Scope.HasAll(plans.TopicAddress(c.Topic)) {
			continue
		}
		if name := c.RetentionLeftDifferent(d.Topic(c.Topic), s.Topic(c.Topic)); name != "" {
			refuse(plans.TopicKey(c.Topic, plans.FieldConfig, name), d.Topic(c.Topic).Source)
		}
	}
	for _, c := range lists.Filter(p.Values, func(c plans.ValueChange) bool { return c.LosesData() }) {
		// Plan the block again without -target, to find all its differences.
		var untargeted plans.Plan
		const noCause = ""
		addValueChange(&untargeted, s, d.ValueBlock(c.Entity), noCause)
		for e := range untargeted.Edits() {
			if p.Scope.HasKey(e.Key) {
				continue
			}
			inheritedAs := c.Kind().Key(e.Item).Topic // For example, topics inherit log.retention.ms as retention.ms.
			if state.IsRetentionKey(inheritedAs) {
				refuse(e.Key, c.Source)
			}
		}
	}
}
