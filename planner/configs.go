package planner

import (
	"cmp"
	"maps"
	"slices"

	"ballast/config/topicconfig"
	"ballast/planner/plans"
	"ballast/state"
)

// configResolver finds the effective values of topic configs: a topic's override, or else the value
// that it inherits from the brokers. A nil map of configs stands for configs that are unreadable.
type configResolver struct {
	inheritance *state.Inheritance
	// notResettable lists the configs that the cluster does not allow to be reset.
	notResettable []string
}

// newConfigResolver returns a resolver with the defaults that a snapshot shows.
func newConfigResolver(s *state.Snapshot) configResolver {
	return configResolver{inheritance: state.NewInheritance(s), notResettable: s.NotOffered.ConfigResets}
}

// value returns the effective value of a key, or false if it is unknown.
func (r configResolver) value(configs map[string]state.ConfigValue, key string) (string, bool) {
	if configs == nil {
		return "", false
	}
	v, known := configs[key]
	if !known {
		v, known = r.inheritance.Inherited(key)
	}
	return v.Value, known
}

// minISR returns min.insync.replicas, or 0 if the configs are unreadable. If the brokers disagree, it is the highest.
func (r configResolver) minISR(configs map[string]state.ConfigValue) int {
	return topicconfig.IntValue(r.inheritance.Assumed(&state.Topic{Config: configs}, state.MinISRConfig))
}

// declaredMinISR returns the min.insync.replicas that a topic has once its configs are as declared.
func (r configResolver) declaredMinISR(t *topicModel) int {
	declared := r.afterChanges(t, r.changes(t))
	return r.minISR(declared)
}

// changes returns the changes of a topic's overrides, sorted by name. A topic block declares all overrides of its
// topic. So an override that the block lacks is reset, unless it is ignored or belongs to another tool.
func (r configResolver) changes(t *topicModel) []plans.ConfigChange {
	unreadable := t.live != nil && t.live.Config == nil
	if !t.followsDeclaration() || unreadable {
		return nil
	}
	out := append(r.overridesToSet(t), r.overridesToReset(t)...)
	slices.SortFunc(out, func(a, b plans.ConfigChange) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// overridesToSet returns a change for each declared config that is not yet an override with the declared value.
func (r configResolver) overridesToSet(t *topicModel) (out []plans.ConfigChange) {
	for key, value := range t.want.Config {
		now, known := r.valueWithoutPlan(t, key)
		hasDeclaredValue := known && topicconfig.SameValue(key, now.Value, value)
		isOverride := now.Source == state.SourceTopic
		if hasDeclaredValue && isOverride {
			continue
		}
		// If the topic already inherits the declared value, the override only pins it against a new default.
		set := plans.ConfigChange{Name: key, After: &value, AfterSource: state.SourceTopic, Pins: hasDeclaredValue}
		if t.live != nil && known { // A new topic has no Before.
			set.Before = &now.Value
			set.BeforeSource = now.Source
			if key == state.MinISRConfig && r.inheritance.LowestMinISR(t.live) < topicconfig.IntValue(value) {
				set.Pins = false // It raises the value of some brokers.
			}
		}
		out = append(out, set)
	}
	return out
}

// valueWithoutPlan returns the value that a topic's config has if the plan does not set it. An existing topic shows
// that value, whether it is an override or inherited. A new topic would inherit it from the brokers.
func (r configResolver) valueWithoutPlan(t *topicModel, key string) (value state.ConfigValue, known bool) {
	if t.live == nil {
		return r.inheritance.Inherited(key)
	}
	value, known = t.live.Config[key]
	return value, known
}

// overridesToReset returns a change for each override that the topic's block lacks, if the plan can reset it.
func (r configResolver) overridesToReset(t *topicModel) (out []plans.ConfigChange) {
	for key, now := range orEmpty(t.live).Config {
		_, isDeclared := t.want.Config[key]
		isInScope := t.changesConfig(key)
		if isDeclared || !isInScope || now.Source != state.SourceTopic {
			continue
		}
		if topicconfig.IsForeignKey(key, t.ignoredKeys()) || slices.Contains(r.notResettable, key) {
			continue
		}
		reset := plans.ConfigChange{
			Name:         key,
			Before:       new(now.Value),
			BeforeSource: state.SourceTopic,
			AfterSource:  state.SourceDefault,
		}
		if inherited, known := r.inheritance.Inherited(key); known {
			reset.After = &inherited.Value
			reset.AfterSource = inherited.Source
		}
		out = append(out, reset)
	}
	return out
}

// afterChanges returns the configs that a topic has after the given changes.
func (r configResolver) afterChanges(t *topicModel, changes []plans.ConfigChange) map[string]state.ConfigValue {
	live := map[string]state.ConfigValue{} // A new topic starts with an empty map. Nil would mean unreadable.
	if t.live != nil {
		live = t.live.Config
	}
	steps := make([]plans.StepConfig, len(changes))
	for i := range changes {
		steps[i] = changes[i].OverrideChange()
	}
	return r.afterStep(live, steps)
}

// afterStep returns a topic's configs after a step. It does not modify its arguments. A StepConfig describes only the
// topic's override, so a nil After means that the topic inherits the value again.
func (r configResolver) afterStep(
	configs map[string]state.ConfigValue, changes []plans.StepConfig,
) map[string]state.ConfigValue {
	if len(changes) == 0 {
		return configs
	}
	out := make(map[string]state.ConfigValue, len(configs)+len(changes))
	maps.Copy(out, configs)
	for _, change := range changes {
		if change.After != nil {
			out[change.Name] = state.ConfigValue{Value: *change.After, Source: state.SourceTopic}
		} else if inherited, known := r.inheritance.Inherited(change.Name); known {
			out[change.Name] = inherited
		} else {
			delete(out, change.Name)
		}
	}
	return out
}

// setInheritedMinISRs sets Change.InheritedMinISR of the new topics. The argument after is the cluster after the plan,
// which can also change the brokers' default.
func setInheritedMinISRs(p *plans.Plan, after *state.Snapshot) {
	inheritance := state.NewInheritance(after)
	isMinISR := func(k plans.ConfigChange) bool { return k.Name == state.MinISRConfig }
	for i := range p.Changes {
		if c := &p.Changes[i]; c.Action == plans.Create && !slices.ContainsFunc(c.Config, isMinISR) {
			inherited, _ := inheritance.Inherited(state.MinISRConfig)
			c.InheritedMinISR = topicconfig.IntValue(inherited.Value)
		}
	}
}
