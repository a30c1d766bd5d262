package kinds

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"ballast/apply/event"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// SetConfig is the kind of step that sets and deletes config overrides of an existing topic.
type SetConfig struct {
	step.Basic
	session  *session.Session
	spec     *step.Spec
	health   *health.Health
	settings *settings.Settings

	unfinished []*step.Task
	shown      map[temporary.Key]session.Reading // the configs that the brokers have shown in this round
}

var _ step.Destroyer = (*SetConfig)(nil)

// NewSetConfig returns the kind for one run.
func NewSetConfig(s *session.Session, spec *step.Spec, h *health.Health, temp *settings.Settings) *SetConfig {
	return &SetConfig{session: s, spec: spec, health: h, settings: temp}
}

func (*SetConfig) Info() step.Info {
	return step.Info{
		Kind: plans.SetConfig,
		Noun: "configs of",
		Done: "Changed configs of",
	}
}

func (*SetConfig) Permissions(s *plans.Step) []state.Permission {
	return []state.Permission{{Operation: state.OpAlterConfigs, Topic: s.Topic}}
}

func (*SetConfig) Destroys(s *plans.Step) bool {
	return slices.ContainsFunc(s.Config, func(c plans.StepConfig) bool { return plans.CanDeleteRecords(c.Name) })
}

// Unconsented checks against the live topic whether the step's configs, such as a shorter retention,
// delete more than the plan has consent for.
func (k *SetConfig) Unconsented(s *plans.Step, live *state.Snapshot) string {
	switch topic := live.Topic(s.Topic); {
	case topic == nil:
		return "the metadata no longer shows it"
	case k.spec.IsRecreated(topic):
		return step.Recreated.Why
	}
	live = live.WithDeadBrokers(k.spec.Plan.IsDead)
	return strings.Join(plans.UnconsentedLosses(k.spec.Changes[s.Topic], live), "; ")
}

func (k *SetConfig) Read(tasks []*step.Task) (err error) {
	k.unfinished = tasks
	unblocked := lists.Filter(tasks, func(t *step.Task) bool { return !t.AwaitsTask })
	k.shown, err = k.session.ReadConfigs(configKeys(unblocked), nil)
	return err
}

// configKeys returns the configs that the given tasks set or delete.
func configKeys(tasks []*step.Task) (keys []temporary.Key) {
	for _, t := range tasks {
		for _, c := range t.Step.Config {
			keys = append(keys, temporary.TopicKey(t.Topic, c.Name))
		}
	}
	return keys
}

// sameOverride reports whether two overrides of a config mean the same. nil stands for no override.
func sameOverride(key plans.Key, a, b *string) bool {
	return key.Same(plans.SetOrAbsent(a), plans.SetOrAbsent(b))
}

// showOverride formats a topic's own value for a message. It does not round the value if that would make it look like
// the planned one. nil stands for no override.
func showOverride(key plans.Key, own, planned *string) string {
	return key.ShowApart(plans.SetOrAbsent(own), plans.SetOrAbsent(planned))[0]
}

// configsUnknown returns the observation for a task whose config no broker shows, or on which brokers disagree.
func configsUnknown(t *step.Task, shown session.Reading) step.Observation {
	// It does not matter whether this task's request or an earlier one has made the change.
	kafkaHasChange := t.Reply == step.CarriedOut || t.Reply == step.Confirmed
	someBrokerResponded := len(shown.Brokers) > 0
	if t.Status == step.Submitted && kafkaHasChange && someBrokerResponded {
		return step.Late // Kafka has accepted the change, but it may not have reached every broker yet.
	}
	return step.Unreadable("the brokers do not show the same configs of topic %q", t.Topic)
}

// describeChange returns a phrase such as `retention.ms = "1000"` or `the removal of retention.ms`.
func describeChange(c plans.StepConfig) string {
	if c.After == nil {
		return "the removal of " + c.Name
	}
	return fmt.Sprintf("%s = %q", c.Name, *c.After)
}

// explainMissingChange returns two sentences for the user, about a config change that Kafka has accepted but does not
// show. They name two possible causes, and give advice for the second one.
//
// The caller supplies the first cause, such as "The brokers may be behind". The second cause is the cluster itself,
// because some hosted clusters silently ignore a new value, or keep an override that was removed.
func explainMissingChange(c plans.StepConfig, firstCause string) string {
	if isRemoval := c.After == nil; isRemoval {
		return firstCause + ", or the cluster enforces it. If the cluster does, add it to ignore_config"
	}
	return firstCause + ", or the cluster ignores it. If the cluster does, remove it from the declaration"
}

// wasSkipped reports whether this round's Read has left out a task, because the task was still blocked. Check and Gate
// cannot evaluate such a task, so Admit keeps it from starting in this round.
func (k *SetConfig) wasSkipped(t *step.Task) bool {
	// Read asks for all configs of a task or for none. k.shown has an entry even if no broker has responded.
	_, asked := k.shown[temporary.TopicKey(t.Topic, t.Step.Config[0].Name)]
	return !asked
}

// hasOverride reports whether a topic's override of a config is the given value. nil stands for no override.
// If ballast has temporarily lowered a min ISR from 3 to 2, it returns true for both 2 and 3.
func (k *SetConfig) hasOverride(topic, name string, value *string) bool {
	isValue := func(override *string) bool { return sameOverride(plans.ConfigKey(topic, name), override, value) }
	key := temporary.TopicKey(topic, name)
	live := k.shown[key].Own
	if isValue(live) {
		return true
	}
	beforeLowering := k.settings.Prior(key, live)
	return isValue(beforeLowering)
}

// Check compares each config with its values before and after the step.
func (k *SetConfig) Check(t *step.Task) step.Observation {
	if k.session.View.Topic(t.Topic) == nil {
		return step.TopicMissing
	}
	if k.wasSkipped(t) {
		return step.NotStarted
	}
	result := step.Completed
	for _, c := range t.Step.Config {
		shown := k.shown[temporary.TopicKey(t.Topic, c.Name)]
		has := func(value *string) bool { return k.hasOverride(t.Topic, c.Name, value) }
		switch {
		case !shown.Known, shown.Deleted:
			return configsUnknown(t, shown)
		case has(c.After):
			continue // This config is as planned.
		case has(c.Before) && t.Reply == step.CarriedOut: // Kafka has accepted this task's own request.
			result = step.LateOr("%s is still %s. %s",
				c.Name, state.QuoteValue(shown.Own), explainMissingChange(c, "The brokers may be behind"))
		case has(c.Before):
			result = step.NotStarted
		default:
			key := plans.ConfigKey(t.Topic, c.Name)
			return step.Conflict("%s", key.DescribeConflict(plans.SetOrAbsent(shown.Own), c))
		}
	}
	return result
}

// Gate blocks a change of min.insync.replicas that would stop producers. Other configs have no gate.
func (k *SetConfig) Gate(t *step.Task) *event.Blocker {
	change := t.Step.Changed(state.MinISRConfig)
	if change == nil {
		return nil
	}
	if k.wasSkipped(t) {
		return nil // The task still does not start, because Admit holds it back.
	}
	before := k.shown[temporary.MinISRKey(t.Topic)].Number()
	if topic := k.spec.Initial.Topic(t.Topic); topic != nil && topic.Inherits(state.MinISRConfig) {
		// The brokers can disagree, and the one that has responded can have the highest value.
		before = min(before, cmp.Or(state.NewInheritance(k.spec.Initial.Snapshot).LowestMinISR(topic), before))
	}
	after := k.minISRAfter(t.Topic, change)
	isDenied := func(u state.Unread) bool { return u.What == state.PartBrokerConfig && u.Cause.IsDenial() }
	isAfterUnknown := after == 0
	if isAfterUnknown && slices.ContainsFunc(k.spec.Initial.Unread, isDenied) {
		blocker := health.MinISRUnknown(t.Topic)
		blocker.Permanent = true // Waiting does not help: ballast lacks the permission to read the inherited value.
		return blocker
	}
	return k.health.PlannedMinISRGate(t.Topic, before, after)
}

// minISRAfter returns the min.insync.replicas that a topic will have after a change, or 0 if that is unknown.
func (k *SetConfig) minISRAfter(topic string, change *plans.StepConfig) int {
	if change.After != nil {
		return topicconfig.IntValue(*change.After)
	}
	// The change removes the override, so the topic will inherit the default of the brokers.
	inherited := k.health.InheritedMinISR(topic)
	// The step was made from this entry of the plan. The entry's After is the default that the planner expected.
	expected := k.spec.Changes[topic].Changed(change.Name).After
	isInheritedUnknown := inherited == 0
	if isInheritedUnknown && expected != nil {
		// The planner can know the default even without the permission to read broker configs, by inferring it from other
		// topics.
		return topicconfig.IntValue(*expected)
	}
	return inherited
}

// Admit holds back the tasks that Read has skipped, because Check and Gate have not seen their configs.
func (k *SetConfig) Admit(ready []*step.Task) ([]*step.Task, error) {
	return lists.Filter(ready, func(t *step.Task) bool { return !k.wasSkipped(t) }), nil
}

func (k *SetConfig) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	return k.session.Cluster.AlterConfigs(ctx, lists.Map(tasks, func(t *step.Task) state.AlterConfigs {
		return state.AlterConfigs{
			Resource: state.ConfigResource{Type: state.TopicResource, Name: t.Topic},
			Changes: lists.Map(t.Step.Config, func(c plans.StepConfig) state.ConfigChange {
				return state.ConfigChange{Name: c.Name, Value: c.After}
			}),
		}
	}))
}

// Temporary keeps a temporarily lowered min ISR in place if a task is going to set the topic's min ISR
// anyway. Restoring it first would be a needless write.
func (k *SetConfig) Temporary(wanted temporary.Wanted) {
	for _, t := range k.unfinished {
		if t.WillRun(k.session.Stopping) && t.Step.Changed(state.MinISRConfig) != nil {
			wanted.Keep(temporary.MinISRKey(t.Topic))
		}
	}
}

// Ended makes the journal forget each temporarily lowered min ISR that a task has overwritten with the
// declared value. There is nothing left to restore. It also tells the health gates the new value.
func (k *SetConfig) Ended(tasks []*step.Task) error {
	var replaced []temporary.Key
	for _, t := range tasks {
		if k.hasPutMinISRInEffect(t) {
			key := temporary.MinISRKey(t.Topic)
			k.health.MinISR[t.Topic] = k.shown[key].Number()
			replaced = append(replaced, key)
		}
	}
	if len(replaced) > 0 {
		k.health.Update(k.session.View) // A lower value can end the outage for which the run is about to give up.
	}
	return k.settings.Forget(replaced)
}

// hasPutMinISRInEffect reports whether a task that changes the min ISR has succeeded, and the latest Read shows the
// planned override.
//
// Success alone does not prove that. Suppose that the task wants 3, and the topic already had 3 when ballast lowered
// it temporarily to 2. Check then counts the task as completed (see hasOverride), but the brokers still have 2. So the
// journal must remember to restore the 3.
func (k *SetConfig) hasPutMinISRInEffect(t *step.Task) bool {
	key := temporary.MinISRKey(t.Topic)
	change := t.Step.Changed(key.Name)
	if t.Status != step.Succeeded || change == nil {
		return false
	}
	return sameOverride(plans.ConfigKey(t.Topic, key.Name), k.shown[key].Own, change.After)
}
