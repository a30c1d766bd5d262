package apply

import (
	"context"
	"slices"
	"strings"

	"ballast/apply/temporary"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// setConfig sets and deletes overrides of a topic.
type setConfig struct {
	basicKind
	unfinished []*task
	shown      map[temporary.Key]reading // in this round
}

func (*setConfig) info() kindInfo {
	return kindInfo{
		kind:        plans.SetConfig,
		noun:        "configs of",
		done:        "Changed configs of",
		whyReverted: "somebody has changed its configs back",
	}
}

func (*setConfig) rights(s *plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpAlterConfigs, Topic: s.Topic}}
}

func (*setConfig) destroys(s *plans.Step) bool {
	return slices.ContainsFunc(s.Config, func(c plans.StepConfig) bool { return plans.CanDeleteRecords(c.Name) })
}

func (k *setConfig) unconsented(s *plans.Step, live *state.Snapshot) string {
	switch topic := live.Topic(s.Topic); {
	case topic == nil:
		return "the metadata no longer shows it"
	case k.isRecreated(topic):
		return recreated.why
	}
	return strings.Join(plans.UnconsentedLosses(k.changes[s.Topic], live), "; ")
}

func (k *setConfig) read(tasks []*task) (err error) {
	k.unfinished = tasks
	k.shown, err = k.readConfigs(configKeys(filter(tasks, func(t *task) bool { return !t.blocked })), nil)
	return err
}

// configKeys returns the configs that some tasks set or delete.
func configKeys(tasks []*task) (keys []temporary.Key) {
	for _, t := range tasks {
		for _, c := range t.step.Config {
			keys = append(keys, temporary.TopicKey(t.topic, c.Name))
		}
	}
	return keys
}

// sameValue compares two overrides by their meaning: Kafka shows 0.50 as 0.5.
func sameValue(key string, a, b *string) bool {
	if a == nil || b == nil {
		return a == b
	}
	return config.SameValue(key, *a, *b)
}

func configsUnknown(topic string) finding {
	return unreadable("the brokers do not show the same configs of topic %q", topic)
}

// wasRead reports whether this round has read the configs of a task.
func (k *setConfig) wasRead(t *task) bool {
	_, asked := k.shown[temporary.TopicKey(t.topic, t.step.Config[0].Name)]
	return asked
}

func (k *setConfig) check(t *task) finding {
	if k.view.Topic(t.topic) == nil {
		return topicMissing
	}
	if !k.wasRead(t) {
		return notStarted
	}
	result := completed
	for _, c := range t.step.Config {
		key := temporary.TopicKey(t.topic, c.Name)
		shown := k.shown[key]
		has := func(value *string) bool {
			return sameValue(key.Name, shown.Own, value) || sameValue(key.Name, k.settings.prior(key, shown.Own), value)
		}
		switch {
		case !shown.Known, shown.Deleted:
			return configsUnknown(t.topic)
		case has(c.After):
		case has(c.Before):
			result = notStarted
		default:
			return conflict("%s is now %s, but the plan changes it from %s to %s",
				c.Name, state.QuoteValue(shown.Own), state.QuoteValue(c.Before), state.QuoteValue(c.After))
		}
	}
	return result
}

func (k *setConfig) gate(t *task) *Hold {
	change := t.step.Changed(state.MinISRConfig)
	if change == nil || !k.wasRead(t) {
		return nil
	}
	before := k.shown[temporary.MinISRKey(t.topic)].number()
	return k.minISRGate(t.topic, before, k.minISRAfter(t.topic, change))
}

// minISRAfter returns min.insync.replicas after a change, or 0 if that is unknown.
func (k *setConfig) minISRAfter(topic string, change *plans.StepConfig) int {
	if change.After != nil {
		return config.IntValue(*change.After)
	}
	inherited := k.inheritedMinISR(topic)
	if planned := k.changes[topic].Changed(change.Name).After; inherited == 0 && planned != nil {
		return config.IntValue(*planned) // without the right to read broker configs, other topics show it
	}
	return inherited
}

func (k *setConfig) admit(ready []*task) ([]*task, error) { return filter(ready, k.wasRead), nil }

func (k *setConfig) request(ctx context.Context, tasks []*task) ([]error, error) {
	return k.Cluster.AlterConfigs(ctx, mapSlice(tasks, func(t *task) state.AlterConfigs {
		return state.AlterConfigs{
			Resource: state.ConfigResource{Type: state.TopicResource, Name: t.topic},
			Changes: mapSlice(t.step.Config, func(c plans.StepConfig) state.ConfigChange {
				return state.ConfigChange{Name: c.Name, Value: c.After}
			}),
		}
	}))
}

// temporary keeps a held min ISR until the declared value replaces it, which saves a write.
func (k *setConfig) temporary(wanted wantedSettings) {
	for _, t := range k.unfinished {
		if k.willRun(t) && t.step.Changed(state.MinISRConfig) != nil {
			wanted.keep(temporary.MinISRKey(t.topic))
		}
	}
}

// ended drops the holds that a declared min ISR has replaced.
func (k *setConfig) ended(tasks []*task) error {
	var replaced []temporary.Key
	for _, t := range tasks {
		key := temporary.MinISRKey(t.topic)
		change := t.step.Changed(key.Name)
		if t.status == succeeded && change != nil && sameValue(key.Name, k.shown[key].Own, change.After) {
			k.health.minISR[t.topic] = k.shown[key].number()
			replaced = append(replaced, key)
		}
	}
	return k.settings.forget(replaced)
}
