package findings

import (
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// DefaultHidden is the code for a broker whose config contradicts broker_defaults, or differs from other brokers.
const DefaultHidden = "default_hidden"

var brokerDefaults = state.Entity{Block: state.BrokerDefaults.Block}

// BrokerOverride is a dynamic config that is set on one broker, and hides the cluster's default. No block can declare
// it.
type BrokerOverride struct {
	Broker *state.Broker
	Key    *state.ValueKey
	Value  string
	// Contradicts is the value in broker_defaults if that is another one, and otherwise nil.
	Contradicts *string
}

// BrokerOverrides returns the brokers' own values for a key of state.BrokerDefaults. A service tunes the brokers of a
// hosted cluster, so their values count only if broker_defaults declares the key.
func BrokerOverrides(d *config.Desired, s *state.Snapshot, key *state.ValueKey) (all []BrokerOverride) {
	var declared *string
	if block := d.ValueBlock(brokerDefaults); block != nil {
		declared = plans.ValueIn(block.Values, key.Name)
	}
	if d.Cluster.Hosted && declared == nil {
		return nil
	}
	for i := range s.Brokers {
		if own := s.Brokers[i].Config[key.Name]; own.Source == state.SourceBroker {
			v := BrokerOverride{Broker: &s.Brokers[i], Key: key, Value: own.Value}
			if !config.SameValue(key, declared, &own.Value) {
				v.Contradicts = declared
			}
			all = append(all, v)
		}
	}
	return all
}

// DescribeFor returns words such as "broker 2 has its own log.retention.ms (2 hours)", for brokers that share the
// value.
func (v BrokerOverride) DescribeFor(ids ...state.BrokerID) string {
	value := plans.FormatValue(brokerDefaults, v.Key.Name, &v.Value)
	format := english.PluralWord(len(ids), "broker %s has its own %s (%s)", "brokers %s have their own %s (%s)")
	all := phrase.Fold(ids, len(ids), func(id state.BrokerID) string { return fmt.Sprint(id) })
	return fmt.Sprintf(format, all, v.Key.Name, value)
}

// Removal returns the command that removes the value. If that can delete records, it instead names them, and returns
// the config that keeps them. If no command or config is safe, the remedy has only a note. lost comes from
// plans.LossesWithoutOverride.
func (v BrokerOverride) Removal(d *config.Desired, s *state.Snapshot, lost plans.InheritedLoss) (diag.Remedy, string) {
	note := func(text string) diag.Remedy { return diag.Remedy{Notes: []string{text}} }
	sides := Disagreement(s, v.Key)
	switch {
	case v.keepsWritesWorking(s):
		return note("Leave it until more replicas are in sync. Without it, producers with acks=all fail."), ""
	case lost.Topics == nil:
		args := []string{"--alter", "--broker", fmt.Sprint(v.Broker.ID), "--delete-config", v.Key.Name}
		undo := diag.Remedy{Purpose: "To undo it", Command: phrase.KafkaTool("kafka-configs", args...)}
		if warning := plans.WarningBeforeReset(s, v.Broker, v.Key); warning != "" {
			undo.Purpose = warning + " Afterwards, to undo it" // JSON has no notes, and a note follows its command.
		}
		return undo, ""
	case sides != nil && v.Key.Type != state.TypeLong:
		return note("Any common value for all brokers can delete records. " +
			"Declare the intended one on the topics, and read the plan."), lost.String()
	case len(s.LiveBrokers()) < len(s.Brokers):
		return note("A broker that is down may keep even more. Once it is back, this says how to keep them."), lost.String()
	}
	remedy, value := diag.Remedy{Purpose: "To keep these records"}, v.Value
	if sides != nil {
		value = sides[len(sides)-1].Value // A lower limit would delete records on another broker.
	}
	remedy.In = "the config of " + phrase.NounAndList("topic", "%q", lost.Topics)
	remedy.Declare = fmt.Sprintf("%q = %q", v.Key.Topic, value)
	if slices.ContainsFunc(lost.Topics, func(name string) bool { return d.Topic(name) == nil }) {
		remedy.Notes = []string{"Import the undeclared ones first."}
	}
	return remedy, lost.String()
}

// keepsWritesWorking reports whether the value is a min ISR without which one of its partitions would refuse writes.
func (v BrokerOverride) keepsWritesWorking(s *state.Snapshot) bool {
	if v.Key.Name != state.MinISRConfig {
		return false
	}
	fallback, _ := s.Fallback(v.Broker, v.Key.Name)
	own, without := topicconfig.IntValue(v.Value), topicconfig.IntValue(fallback)
	for tp, p := range s.Partitions {
		isAffected := slices.Contains(p.ISR, v.Broker.ID) && s.Topic(tp.Topic).Inherits(state.MinISRConfig)
		if isAffected && s.RequiredISR(p, own) <= len(p.ISR) && len(p.ISR) < s.RequiredISR(p, without) {
			return true
		}
	}
	return false
}

// Disagreement is like state.Snapshot.Disagreement for a key of state.BrokerDefaults, but ignores how a value is spelt.
func Disagreement(s *state.Snapshot, key *state.ValueKey) []state.BrokerValue {
	values := s.Disagreement(key.Topic)
	if lists.All(values, func(v state.BrokerValue) bool { return config.SameValue(key, &v.Value, &values[0].Value) }) {
		return nil
	}
	return values
}

func contradictions(c *cluster, key *state.ValueKey) []BrokerOverride {
	contradicts := func(v BrokerOverride) bool { return v.Contradicts != nil }
	return lists.Filter(BrokerOverrides(c.config, c.snapshot, key), contradicts)
}

// hiddenDefaults names the declared broker defaults that have no effect on a broker, because that broker has another
// value of its own.
func hiddenDefaults(c *cluster) (found []Finding) {
	for _, key := range state.BrokerDefaults.Keys {
		hiding := contradictions(c, &key)
		if len(hiding) == 0 {
			continue
		}
		ids := lists.Map(hiding, func(v BrokerOverride) state.BrokerID { return v.Broker.ID })
		summary := fmt.Sprintf("The default of %s has no effect on %s", key.Name, phrase.Brokers(ids))
		// The user can run the command before or after the plan, which can change the default.
		lost := plans.LossesWithoutOverride(c.live, key.Topic)(c.live.Broker(ids[0]))
		if lost.Topics == nil && c.snapshot != c.live {
			lost = plans.LossesWithoutOverride(c.snapshot, key.Topic)(hiding[0].Broker)
		}
		remedy, loss := hiding[0].Removal(c.config, c.live, lost)
		detail := joinSentences(phrase.Capitalize(hiding[0].DescribeFor(ids[0]))+".",
			sentenceIf(loss != "", "Removing it deletes %s.", loss))
		found = append(found, c.aboutValue(DefaultHidden, brokerDefaults, key.Name, summary, detail).with(remedy))
	}
	return found
}

// disagreeingBrokers names the brokers that disagree on a value which topics inherit, unless hiddenDefaults does so.
func disagreeingBrokers(c *cluster) (found []Finding) {
	for _, key := range state.BrokerDefaults.Keys {
		values := Disagreement(c.snapshot, &key)
		isInherited := func(t state.Topic) bool { return t.Inherits(key.Topic) }
		if values == nil || len(contradictions(c, &key)) > 0 || !slices.ContainsFunc(c.snapshot.Topics, isInherited) {
			continue
		}
		found = append(found, Finding{
			Code:    DefaultHidden,
			Summary: fmt.Sprintf("The brokers disagree on %s: %s", key.Name, plans.DescribeDisagreement(key.Topic, values)),
			Detail:  fmt.Sprintf("A topic without its own %s behaves differently on each side.", key.Topic),
			subject: key.Name,
		})
	}
	return found
}
