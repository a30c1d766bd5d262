package plans

import (
	"fmt"
	"math"
	"slices"
	"strings"

	"ballast/config"
	"ballast/state"
)

// LosesData reports whether a config change of the topic deletes records. It is false for the
// deletion of a topic.
func (c *Change) LosesData() bool {
	for i := range c.Config {
		if c.Config[i].DataLoss != "" {
			return true
		}
	}
	return false
}

// Unconfirmed returns the changes that delete records of topics whose blocks do
// not allow it. apply refuses a plan that has any.
func Unconfirmed(p *Plan) []Change {
	var out []Change
	for _, c := range p.Changes {
		if c.LosesData() && !c.AllowDataLoss {
			out = append(out, c)
		}
	}
	return out
}

// UnconsentedLosses returns a sentence for each config of a change that would delete
// records now, unless the plan shows that very loss and has consent to it. live must be a
// whole snapshot, with the configs of topics and brokers. A config that is already applied
// loses nothing. Stale, not this function, reports a topic that no longer exists.
func UnconsentedLosses(c *Change, live *state.Snapshot) []string {
	topic := live.Topic(c.Topic)
	if c.Action != Update || topic == nil {
		return nil
	}
	pending := slices.DeleteFunc(slices.Clone(c.Config), func(k ConfigChange) bool { return k.isAppliedTo(topic) })
	transition := NewConfigTransition(topic, pending, state.NewInheritance(live))
	var out []string
	for i := range pending {
		shown := &pending[i]
		now := transition.Describe(shown.Name)
		if now.DataLoss == "" || (c.AllowDataLoss && shown.coversLoss(&now)) {
			continue
		}
		sentence := fmt.Sprintf("topic %q loses %s: %s", c.Topic, now.DataLoss, now.Words())
		if !shown.coversLoss(&now) {
			sentence += ", which the plan does not show"
		}
		out = append(out, sentence)
	}
	return out
}

// coversLoss reports whether consent to the loss that this change shows also covers what
// the change would delete now. Consent to an unknown loss covers any loss.
func (c *ConfigChange) coversLoss(now *ConfigChange) bool {
	if now.DataLoss == "" || strings.Contains(c.DataLoss, unknownLoss) {
		return true
	}
	startsHigher := now.limitBefore() > c.limitBefore()
	endsLower := now.limitAfter() < c.limitAfter() // DataLoss has only rounded sizes
	return c.DataLoss == now.DataLoss && !startsHigher && !endsLower
}

// limitBefore returns the limit before the change. An unknown one could keep everything.
func (c *ConfigChange) limitBefore() int64 {
	if c.Before == nil {
		return math.MaxInt64
	}
	return Limit(*c.Before)
}

// limitAfter returns the limit after the change. An unknown one could keep nothing.
func (c *ConfigChange) limitAfter() int64 {
	if c.After == nil {
		return 0
	}
	return Limit(*c.After)
}

// isAppliedTo reports whether a topic is known to have the override that the change leads to.
func (c *ConfigChange) isAppliedTo(topic *state.Topic) bool {
	live := topic.Config[c.Name]
	if override := c.Step().After; override != nil {
		return live.Source == state.SourceTopic && config.SameValue(c.Name, live.Value, *override)
	}
	return topic.Config != nil && live.Source != state.SourceTopic
}
