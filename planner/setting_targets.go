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

// settingsMatching returns the keys that match the target ADDRESS:SETTING. Both parts are globs. ADDRESS can match:
//   - The broker defaults, but only if ADDRESS names them without a glob.
//   - The topics that exist and are declared. Such a target therefore neither creates nor deletes a topic.
func settingsMatching(d *config.Desired, topics []*topicModel, address, setting string) (keys []plans.Key) {
	if setting == "min_insync_replicas" { // This attribute of a topic block sets the config min.insync.replicas.
		setting = state.MinISRConfig
	}
	defaults := state.Entity{Block: state.BrokerDefaults.Block}
	if address == defaults.Block && d.ValueBlock(defaults) != nil {
		for _, k := range state.BrokerDefaults.Keys {
			keys = append(keys, plans.ValueKey(defaults, k.Name))
		}
	}
	for _, t := range topics {
		isDeclared := t.followsDeclaration() || t.role == roleBroken
		if isDeclared && t.live != nil && wildcard.Match(address, string(plans.TopicAddress(t.name))) {
			keys = append(keys, settingsOf(t, setting)...)
		}
	}
	return lists.Filter(keys, func(k plans.Key) bool { return plans.Selects(setting, k.Setting()) })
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

// missingTargetForMinISR helps to explain a plan that leaves a topic with fewer replicas than its min ISR. The
// arguments factor and minISR are the values after that plan, so factor < minISR.
//
// The cause can be that a block changes both numbers, and -target names only one of them. The function then returns
// the target of the other number. It returns "" if no further target helps.
func missingTargetForMinISR(c *clusterModel, t *topicModel, factor, minISR int) string {
	block := c.fullConfig.Topic(t.name)
	isWholeTopicInScope := t.keys == nil
	if isWholeTopicInScope || c.scope.IsMerge || block == nil {
		return ""
	}
	// For example, the block raises the factor from 2 to 4 and the min ISR from 1 to 3. Only the min ISR is targeted.
	isFactorTargeted := len(t.keys.factorPartitions) > 0
	if !isFactorTargeted && block.ReplicationFactor >= minISR {
		return plans.TopicKey(t.name, plans.FieldReplicationFactor, "").Target()
	}
	// For example, the block lowers the factor from 4 to 2 and the min ISR from 3 to 1. Only the factor is targeted.
	// If the declared min ISR fits the factor, targeting it as well solves the problem.
	declaredMinISR, err := strconv.Atoi(block.Config[state.MinISRConfig])
	if err == nil && declaredMinISR <= factor {
		return plans.TopicKey(t.name, plans.FieldConfig, state.MinISRConfig).Target()
	}
	return ""
}

// checkTargetedLosses refuses a change that deletes records if -target selects only some of the block's retention
// changes. The cluster would get a mix of declared and live values, and allow_data_loss does not consent to that mix.
//
// For example, a block lowers retention.ms from 7 days to 1 day, and raises retention.bytes from 1 GB to 100 GB. Its
// author accepts the loss of records that are older than a day. If only retention.ms is targeted, the limit of 1 GB
// stays, and can delete younger records too.
func checkTargetedLosses(d *config.Desired, s *state.Snapshot, p *plans.Plan, r *diagnostics) {
	checkTargetedTopicLosses(d, s, p, r)
	checkTargetedDefaultLosses(d, s, p, r)
}

// checkTargetedTopicLosses is the part of checkTargetedLosses for topic blocks.
func checkTargetedTopicLosses(d *config.Desired, s *state.Snapshot, p *plans.Plan, r *diagnostics) {
	for i := range p.Changes {
		change := &p.Changes[i]
		if !change.LosesData() || p.Scope.HasAll(plans.TopicAddress(change.Topic)) {
			continue
		}
		block := d.Topic(change.Topic)
		if leftOut := change.RetentionLeftDifferent(block, s.Topic(change.Topic)); leftOut != "" {
			refuseMixedRetention(r, plans.TopicKey(change.Topic, plans.FieldConfig, leftOut), block.Source)
		}
	}
}

// checkTargetedDefaultLosses is the part of checkTargetedLosses for the broker defaults, which topics inherit.
func checkTargetedDefaultLosses(d *config.Desired, s *state.Snapshot, p *plans.Plan, r *diagnostics) {
	for _, change := range p.Values {
		if !change.LosesData() {
			continue
		}
		// Plan the block again to find all its differences. The scope of an empty plan includes every key.
		var untargeted plans.Plan
		const noCause = ""
		addValueChange(&untargeted, s, d.ValueBlock(change.Entity), noCause)
		for edit := range untargeted.Edits() {
			if p.Scope.HasKey(edit.Key) {
				continue
			}
			// IsRetentionKey needs the name of the topic config, such as retention.ms for the default log.retention.ms.
			topicConfigName := change.Kind().Key(edit.Item).Topic
			if state.IsRetentionKey(topicConfigName) {
				refuseMixedRetention(r, edit.Key, change.Source)
			}
		}
	}
}

// refuseMixedRetention reports the error of checkTargetedLosses. leftOut is the retention config that is not targeted.
func refuseMixedRetention(r *diagnostics, leftOut plans.Key, at diag.Source) {
	r.failAbout(leftOut.Address, plans.ValueUnsafe, at,
		fmt.Sprintf("The change of %s deletes records, and its %s is not as declared",
			leftOut.Address.Describe(), leftOut.Item),
		"Together, they can delete more than allow_data_loss covers. "+
			"Declare the live value, or add -target "+leftOut.Target()+".")
}
