package findings

import (
	"cmp"
	"fmt"
	"math"
	"slices"
	"strconv"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// riskAdvice writes the lines that end the risks of some moves, and those that accept them.
type riskAdvice struct {
	config *config.Desired
	live   *state.Snapshot
	plan   *plans.Plan
	// hasJobs is true if jobs apply the merges of the files.
	hasJobs bool
}

func (a riskAdvice) lacksConsent(r riskyPartition) bool { return !r.HasConsent(a.config, r.Topic) }

// explain says what ending the risks costs, and what to do about those that no line ends.
func (a riskAdvice) explain(list RiskyPartitions) string {
	has := func(cause plans.RiskCause) bool { return len(list.withCause(cause)) > 0 }
	isPolicy := func(r riskyPartition) bool { return r.Config == state.CleanupPolicy }
	return joinSentences(
		sentenceIf(has(plans.UncleanElections),
			"Without unclean elections, an offline partition waits until a replica in sync returns."),
		sentenceIf(slices.ContainsFunc(list, riskyPartition.IsLimit) || a.retentionForOldKafka() == "-1",
			"With a higher limit, disks grow."),
		sentenceIf(slices.ContainsFunc(list, isPolicy), "Give each topic its own cleanup.policy to end that risk."),
		sentenceIf(has(plans.UnknownDefaults) || has(plans.UnreadReplica), "Try again once that broker responds."),
		sentenceIf(has(plans.ShortReplica), "`ballast status` says how to refill such a replica."))
}

// until says what ends the risks without consent.
func (a riskAdvice) until(list RiskyPartitions) plans.Until {
	inheritance := state.NewInheritance(a.live)
	hasOneLine := func(r riskyPartition) bool {
		if r.IsLimit() { // While a broker is down, only an endless limit is safe. It is better to start that broker.
			return inheritance.HighestLimit(r.Config) != ""
		}
		// A first block must declare the live value, so it takes a second merge to change that.
		return r.Cause == plans.UncleanElections && (!r.IsOverride || a.config.Topic(r.Topic) != nil)
	}
	isEdit := func(r diag.Remedy) bool { return r.Declare != "" }
	switch {
	case len(list.withCause(plans.UnknownDefaults)) == len(list):
		return plans.UntilLater
	case lists.All(list, hasOneLine) && lists.All(a.toEnd(list), isEdit):
		return plans.UntilEdit
	}
	return plans.UntilOperator
}

// toEnd returns the remedies that end the risks. A default ends all that are neither a topic's nor a broker's own
// value.
func (a riskAdvice) toEnd(list RiskyPartitions) (remedies []diag.Remedy) {
	list = lists.Filter(list, func(r riskyPartition) bool { return r.IsLimit() || r.Cause == plans.UncleanElections })
	defaults, targets := map[string]string{}, []string{}
	for _, group := range lists.GroupBy(list, func(r riskyPartition) string { return r.Config }) {
		if !slices.ContainsFunc(group, func(r riskyPartition) bool { return !r.IsOverride }) {
			continue
		}
		key, safe := group[0].Config, a.safeValue(group[0].MoveRisk)
		own := lists.Filter(a.live.Brokers, func(b state.Broker) bool {
			v := b.TopicDefault(key)
			return v.Source == state.SourceBroker && !topicconfig.SameValue(key, v.Value, safe)
		})
		for _, b := range own {
			remedies = append(remedies, toSetByHand("brokers", fmt.Sprint(b.ID), plans.DefaultKey(key).Item, safe))
		}
		defaults[key], targets = safe, append(targets, plans.DefaultKey(key).Target())
	}
	if len(defaults) > 0 {
		remedies = append(remedies, a.toSetDefaults(defaults, targets))
	}
	overrides := lists.Filter(list, func(r riskyPartition) bool { return r.IsOverride })
	return append(remedies, a.toTurnOffOverrides(overrides)...)
}

// toSetByHand returns the remedy for a config of a single broker, or of the journal's topic.
func toSetByHand(kind, name, key, value string) diag.Remedy {
	return diag.Remedy{Purpose: "To change a value that no block can declare", Command: phrase.KafkaTool(
		"kafka-configs", "--alter", "--entity-type", kind, "--entity-name", name, "--add-config", key+"="+value)}
}

// safeValue returns a default that ends a risk, and deletes no record on any broker. If one is down, its limit is
// unknown, so only no limit at all is sure to keep its records.
func (a riskAdvice) safeValue(r plans.MoveRisk) string {
	if !r.IsLimit() {
		return r.Safe
	}
	noLimit := "-1"
	if !state.IsRetentionKey(r.Config) || topicconfig.CheckValue(r.Config, noLimit) != nil {
		noLimit = fmt.Sprint(math.MaxInt64)
	}
	return cmp.Or(state.NewInheritance(a.live).HighestLimit(r.Config), noLimit)
}

// toSetDefaults returns the remedy that gives all brokers the defaults of some topic configs.
func (a riskAdvice) toSetDefaults(defaults map[string]string, targets []string) diag.Remedy {
	if retention := a.retentionForOldKafka(); retention != "" && defaults[state.RetentionMs] == "" {
		defaults[state.RetentionMs] = retention
		targets = append(targets, plans.DefaultKey(state.RetentionMs).Target())
	}
	declared, missing := cmp.Or(a.config.ValueBlock(defaultsEntity), &config.ValueBlock{}).Values, map[string]string{}
	for key, value := range defaults {
		name := plans.DefaultKey(key).Item
		keepsMore := key != state.UncleanElection && plans.ParseLimit(declared[name]) > plans.ParseLimit(value)
		if declared[name] == "" || (!topicconfig.SameValue(key, declared[name], value) && !keepsMore) {
			missing[name] = hclValue(key, value)
		}
	}
	if len(missing) == 0 {
		apply := a.plan.ApplyCommandWith(targets...)
		return diag.Remedy{Purpose: "To end the risk, apply the declared default first", Command: apply, Repeats: true}
	}
	r := declaringDefaults(diag.Remedy{Purpose: "To end the risk"}, a.config, a.live, missing)
	return a.withRepeatedRun(r, targets...)
}

// retentionForOldKafka returns the retention that must accompany any other default, or "" if none is needed. See
// state.Snapshot.MayForgetRetention.
func (a riskAdvice) retentionForOldKafka() string {
	keepsAll := a.safeValue(plans.MoveRisk{Config: state.RetentionMs})
	mayReturn := func(id state.BrokerID) bool { return !a.config.IsDead(id) }
	if slices.ContainsFunc(a.live.DownBrokersAtRisk(), mayReturn) {
		return keepsAll
	}
	if _, isAtRisk := a.live.RetentionAtRisk(); !isAtRisk {
		return ""
	}
	agreed, _ := state.NewInheritance(a.live).Inherited(state.RetentionMs)
	return cmp.Or(agreed.Value, keepsAll)
}

// toTurnOffOverrides returns the remedies for the topics that allow unclean elections themselves.
func (a riskAdvice) toTurnOffOverrides(list RiskyPartitions) (remedies []diag.Remedy) {
	entry := hclEntries(map[string]string{state.UncleanElection: "false"})
	hasBlock := func(topic string) bool { return a.config.Topic(topic) != nil }
	journal := a.config.Journal.Topic
	if slices.Contains(list.topics(), journal) {
		remedies = append(remedies, toSetByHand("topics", journal, state.UncleanElection, "false"))
	}
	declarable := slices.DeleteFunc(list.topics(), func(topic string) bool { return topic == journal })
	for _, topics := range lists.GroupBy(declarable, hasBlock) {
		r := diag.Remedy{Purpose: "To end the risk of a topic's own value"}
		if hasBlock(topics[0]) {
			r.In, r.Declare = "the config of "+phrase.NounAndList("topic", "%q", topics), entry
		} else {
			own := settings{"config." + state.UncleanElection: "false"}
			if a.hasJobs {
				own["config."+state.UncleanElection] = "true"
				r.Notes = []string{"A first block must have the live value. Merge it, and then change that value to false."}
			}
			newBlock := func(topic string) string { return firstBlock(a.config, topic, own) }
			r.Declare = strings.Join(lists.Map(topics, newBlock), "\n")
		}
		if r.Notes == nil {
			targetOf := func(topic string) string { return plans.ConfigKey(topic, state.UncleanElection).Target() }
			r = a.withRepeatedRun(r, lists.Map(topics, targetOf)...)
		}
		remedies = append(remedies, r)
	}
	return remedies
}

// toAccept returns the remedies that consent to the risks. For a limit, they name the lowest value.
func (a riskAdvice) toAccept(list RiskyPartitions) (remedies []diag.Remedy) {
	needsOwnLine := func(r riskyPartition) bool { return r.IsOverride && a.config.Topic(r.Topic) != nil }
	values := map[string]*string{}
	for _, r := range list {
		name := plans.DefaultKey(r.Config).Item
		isLower := values[name] == nil || (r.IsLimit() && plans.ParseLimit(r.Value) < plans.ParseLimit(*values[name]))
		if r.Config != "" && !needsOwnLine(r) && isLower {
			values[name] = &r.Value
		}
	}
	if len(values) > 0 {
		r := consentingInDefaults(diag.Remedy{Purpose: "To accept it"}, a.config, a.live, config.Consent{Values: values})
		remedies = append(remedies, r)
	}
	lineOf := func(topic string) string {
		unclean := config.Consent{Values: map[string]*string{state.UncleanElection: new("true")}}
		return withConsent(a.config.Topic(topic).AllowDataLoss, unclean).Line()
	}
	for _, topics := range lists.GroupBy(RiskyPartitions(lists.Filter(list, needsOwnLine)).topics(), lineOf) {
		in := phrase.NounAndList("topic", "%q", topics)
		remedies = append(remedies, diag.Remedy{Purpose: "To accept it for a topic", In: in, Declare: lineOf(topics[0])})
	}
	return remedies
}

// withRepeatedRun gives a remedy the command of a plan with -target, because that plan would leave the new line out.
func (a riskAdvice) withRepeatedRun(r diag.Remedy, moreTargets ...string) diag.Remedy {
	if len(a.plan.Targets) > 0 && !a.plan.Scope.IsMerge {
		r.Command, r.Repeats = a.plan.ApplyCommandWith(moreTargets...), true
		r.Repairs = slices.ContainsFunc(a.config.Brokers, func(b config.Broker) bool {
			return b.HasDeadPart() && a.plan.Scope.Has(plans.BrokerAddress(b.ID))
		})
	}
	return r
}

func hclValue(topicKey, value string) string {
	if topicKey == state.UncleanElection {
		return value
	}
	return strconv.Quote(topicconfig.WithUnit(topicKey, value))
}
