package planner

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// A topic's overrides and the broker defaults change in separate requests, so a cluster can rest with only one of them
// changed. This file holds back the half that would take a topic outside of both its live and its declared state.
//
// For example, a retention of 30 days moves from a topic's block into broker_defaults, which had 7 days. If the topic
// changed first, it would lose the records of 23 days.

// UnappliedDefaults returns the declared defaults within a scope that the cluster does not have, or nil.
func UnappliedDefaults(d *config.Desired, s *state.Snapshot, scope plans.Scope) *plans.ValueChange {
	p := plans.Plan{Scope: scope}
	if b := d.ValueBlock(state.Entity{Block: state.BrokerDefaults.Block}); b != nil {
		addValueChange(&p, s, b, "")
	}
	return p.DefaultsChange()
}

// WithDefaults returns the cluster once the given keys of broker_defaults are as d declares them. It ignores other
// keys, and returns s itself if nothing changes.
func WithDefaults(d *config.Desired, s *state.Snapshot, keys []plans.Key) *state.Snapshot {
	if change := UnappliedDefaults(d, s, plans.OnlyKeys(keys)); change != nil {
		return withValues(s, []plans.ValueChange{*change})
	}
	return s
}

// hasBrokenBlock reports whether errors in a topic's block, or in its team's files, hide what is declared for it.
func hasBrokenBlock(d *config.Desired, topic string) bool {
	return d.Topic(topic) == nil && (slices.Contains(d.Broken, topic) || d.IsOfBrokenTeam(topic))
}

// declaredConfigChanges returns all config changes that the files ask of an existing topic. It ignores the scope.
func declaredConfigChanges(c *clusterModel, topic string) []plans.ConfigChange {
	whole := &topicModel{name: topic, role: roleDeclared, live: c.snapshot.Topic(topic)}
	if whole.want = c.fullConfig.DeclarationOf(topic); whole.want == nil || whole.live == nil {
		return nil
	}
	return c.configs.changes(whole)
}

// excludeSettingsAwaitingBrokerDefaults holds back the settings of existing topics that count on a default which the
// cluster does not have yet. It takes them out of their topics' scope. The rest of a topic is planned as usual.
func excludeSettingsAwaitingBrokerDefaults(c *clusterModel, topics []*topicModel, p *plans.Plan) (holds []plans.Hold) {
	defaults := UnappliedDefaults(c.fullConfig, c.snapshot, plans.Scope{})
	if defaults == nil {
		return nil
	}
	for _, t := range topics {
		if !t.planned() || !t.followsDeclaration() || orEmpty(t.live).Config == nil {
			continue
		}
		own := c.configs.changes(t)
		now := plans.NewConfigTransition(t.live, own, c.configs.inheritance)
		awaited := now.Detours(defaults.TransitionOf(t.live, own, c.configs.inheritance), defaults.TopicKeys())
		awaitsRetention := slices.ContainsFunc(awaited, state.IsRetentionKey)
		h := plans.Hold{Until: plans.UntilEdit}
		refuse := func(key plans.Key, difference string) {
			excludeKey(t, key)
			h.Add(key, difference+". That waits for broker_defaults")
		}
		for _, k := range own {
			if slices.Contains(awaited, k.Name) || (awaitsRetention && state.IsRetentionKey(k.Name)) {
				refuse(plans.ConfigKey(t.name, k.Name), k.DescribeDrift("it"))
			}
		}
		if shrinksTooEarly(c, t, defaults) {
			awaited = append(awaited, state.MinISRConfig)
			refuse(plans.TopicKey(t.name, plans.FieldReplicationFactor, ""), "it has more replicas than declared")
			if len(t.want.Replicas.Pin) > 0 {
				excludeKey(t, plans.TopicKey(t.name, plans.FieldReplicas, ""))
			}
		}
		if len(awaited) > 0 {
			awaited = lists.SortedUnique(awaited)
			h.Needs, h.Why = lists.Map(awaited, plans.DefaultKey), whyDefaultsAreAwaited(c, t, p, defaults, awaited)
			holds = append(holds, h)
		}
	}
	return holds
}

// shrinksTooEarly reports whether fewer replicas would leave a topic without a spare one, until it inherits a lower
// default min ISR. That is never so during a drain or a repair, which may be possible only with fewer replicas.
func shrinksTooEarly(c *clusterModel, t *topicModel, defaults *plans.ValueChange) bool {
	edit := defaults.InheritedAs(state.MinISRConfig)
	if edit == nil || c.scopedConfig.Cluster.Hosted || !t.startsMoves() || mustLeaveBroker(c, t) {
		return false
	}
	inheritsAfter := func(changes []plans.ConfigChange) bool {
		return c.configs.afterChanges(t, changes)[state.MinISRConfig].Source != state.SourceTopic
	}
	if !inheritsAfter(declaredConfigChanges(c, t.name)) {
		return false
	}
	meanwhile, final := c.configs.declaredMinISR(t), edit.NumberAfter()
	// If the same plan sets the default, plans.Order lets the moves wait for it.
	followsDefault := c.scope.HasKey(plans.DefaultKey(state.MinISRConfig)) && inheritsAfter(c.configs.changes(t))
	return slices.ContainsFunc(t.live.Partitions, func(p state.Partition) bool {
		replicas := t.want.FactorOf(p.ID)
		shrinks := t.choosesBrokers(p.ID) && max(1, final) <= replicas && replicas < len(p.Target())
		losesSpare := replicas == meanwhile && replicas > final && !followsDefault
		return shrinks && (replicas < meanwhile || losesSpare)
	})
}

// mustLeaveBroker reports whether the plan drains or replaces a broker or a log dir with a replica of the topic.
func mustLeaveBroker(c *clusterModel, t *topicModel) bool {
	return slices.ContainsFunc(t.live.Partitions, func(p state.Partition) bool { return mustLeaveItsBrokers(c, &p) })
}

// whyDefaultsAreAwaited describes a topic that counts on the new defaults of some topic configs.
func whyDefaultsAreAwaited(
	c *clusterModel, t *topicModel, p *plans.Plan, defaults *plans.ValueChange, topicKeys []string,
) diag.Diagnostic {
	var sentences, overrides, targets []string
	for _, key := range topicKeys {
		edit := defaults.InheritedAs(key)
		live, declared := defaults.Describe(edit)
		sentences = append(sentences, fmt.Sprintf("%s is %s on the cluster, but %s in broker_defaults.",
			edit.Name, live, declared))
		targets = append(targets, plans.DefaultKey(key).Target())
		if edit.After != nil {
			overrides = append(overrides, fmt.Sprintf("%q = %q", key, topicconfig.WithUnit(key, *edit.After)))
		}
	}
	var remedies []diag.Remedy
	isInPlan := lists.All(topicKeys, func(key string) bool { return c.scope.HasKey(plans.DefaultKey(key)) })
	switch {
	case overtakesBlock(c, defaults, t.name, nil):
		sentences = append(sentences,
			"That change waits for this topic, too. So keep an override in the topic's config until the default is set.")
	case c.scope.IsMerge:
		sentences = append(sentences, "If a job sets the default, the next job applies this change. "+
			"To avoid that wait, merge or apply broker_defaults first.")
	case isInPlan:
		sentences = append(sentences, "This plan sets the default, so the next one can change the topic.")
	default:
		sentences, remedies = append(sentences, "The default must be set first."), toApplyFirst(p, targets...)
	}
	if len(overrides) == len(topicKeys) {
		remedies = append(remedies, diag.Remedy{
			Purpose: "To apply it without the default",
			In:      fmt.Sprintf("the config of topic %q", t.name),
			Declare: strings.Join(overrides, ", "),
		})
	}
	return whyHeld(plans.TopicAddress(t.name), plans.DefaultNotSet, t.source(""),
		fmt.Sprintf("Topic %q counts on a default that is not set yet", t.name), strings.Join(sentences, " "), remedies...)
}

// overtakesBlock reports whether new defaults would delete records of a topic only because a part of its block is not
// applied. The argument applied has the topic's changes that come before the defaults.
//
// For example, the default cleanup.policy gains "delete", and the block's retention.ms = -1 is still pending.
func overtakesBlock(c *clusterModel, defaults *plans.ValueChange, topic string, applied []plans.ConfigChange) bool {
	block, live := c.fullConfig.Topic(topic), c.snapshot.Topic(topic)
	if block == nil {
		return hasBrokenBlock(c.fullConfig, topic)
	}
	if orEmpty(live).Config == nil { // It is unknown whether the block is applied.
		return slices.ContainsFunc(slices.Collect(maps.Keys(block.Config)), plans.CanDeleteRecords)
	}
	next := defaults.TransitionOf(live, applied, c.configs.inheritance)
	configs := c.configs.afterChanges(&topicModel{live: live}, applied)
	for _, key := range defaults.TopicKeys() {
		// The consent in broker_defaults is only for the topics that are meant to inherit the value.
		if block.Config[key] != "" && configs[key].Source != state.SourceTopic && len(next.Loss(key)) > 0 {
			return true
		}
	}
	return next.LosesMoreThan(defaults.TransitionOf(live, declaredConfigChanges(c, topic), c.configs.inheritance))
}

// prematureDefaults holds back the plan's retention defaults if one of them overtakes a topic's block, even with
// allow_data_loss.
func prematureDefaults(c *clusterModel, p *plans.Plan, _ *state.Snapshot) []plans.Hold {
	defaults := p.DefaultsChange()
	if defaults == nil {
		return nil
	}
	var names, overtaken []string
	var losesOthers bool
	for _, v := range defaults.Values {
		for _, lost := range v.Losses {
			for _, topic := range lost.Topics {
				if overtakesBlock(c, defaults, topic, cmp.Or(p.ChangeOf(topic), &plans.Change{}).Config) {
					names, overtaken = append(names, v.Name), append(overtaken, topic)
				} else {
					losesOthers = true
				}
			}
		}
	}
	if len(overtaken) == 0 {
		return nil
	}
	names, overtaken = lists.SortedUnique(names), lists.SortedUnique(overtaken)
	detail := "Their blocks have errors, or declare a retention that is not applied yet. Apply their blocks first. " +
		"If a block waits for a default itself, keep its override until the default is set."
	if losesOthers && !defaults.AllowDataLoss {
		detail += " Other topics lose records too, which needs " + defaults.NeededConsent().Line() + "."
	}
	var targets []string
	for _, topic := range overtaken {
		changes := lists.Filter(declaredConfigChanges(c, topic), func(k plans.ConfigChange) bool {
			return decidesRetention(k.Name) && !c.scope.HasKey(plans.ConfigKey(topic, k.Name))
		})
		for _, k := range changes {
			targets = append(targets, plans.ConfigKey(topic, k.Name).Target())
		}
	}
	summary := fmt.Sprintf("%s would delete records of %s",
		strings.Join(names, " and "), phrase.NounAndList("topic", "%q", overtaken))
	h := plans.Hold{Until: plans.UntilEdit, Why: whyHeld(plans.EntityAddress(defaults.Entity), plans.ValueUnsafe,
		c.fullConfig.ValueBlock(defaults.Entity).At(names[0]), summary, detail, toApplyFirst(p, targets...)...)}
	if len(targets) > 0 {
		h.Until = plans.UntilOperator
	}
	for _, key := range lists.Filter(defaults.TopicKeys(), decidesRetention) {
		h.Add(plans.DefaultKey(key), summary)
	}
	return []plans.Hold{h}
}

func decidesRetention(key string) bool {
	return state.IsRetentionKey(key) || plans.CanDeleteRecords(key)
}
