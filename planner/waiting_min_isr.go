package planner

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// A run raises a min ISR only after the topic's moves. This file keeps that order if the plan lacks those moves: they
// wait for a broker, were cancelled or refused, or are outside of the scope. The higher min ISR then becomes an Unmet
// entry. That is not an error, so it holds back nothing else.

// whyMinISRWaits returns a hindrance if a higher min ISR would leave a partition without a spare replica, while the
// partition has fewer replicas than the files declare. It needs the result of placement.
func whyMinISRWaits(c *clusterModel, t *topicModel, minISR int) hindrance {
	if !raisesMinISR(c, t, minISR) {
		return hindrance{}
	}
	block := declarationOf(c.declared, t.name)
	for i := range t.live.Partitions {
		p := &t.live.Partitions[i]
		declared, assured := declaredReplicas(block, p.ID), assuredReplicas(c, t, p)
		if assured > minISR || assured >= declared {
			continue
		}
		why := fmt.Sprintf("it waits until topic %q has %d replicas", t.name, declared)
		switch {
		case c.config.Cluster.Hosted:
			return hindrance{plans.Blocked, why + ", which only the provider can add"}
		case t.choosesBrokers(p.ID) && t.changesFactor(p.ID):
			cause := whyUnchanged(c, t, p)
			return hindrance{cause.state, why + ", but " + cause.why}
		case c.scope.IsMerge: // The replicas have their own open change, or are drift.
			return hindrance{plans.Waiting, why + ". `ballast drift` shows what keeps them"}
		}
		return hindrance{plans.Blocked, why + ", which this plan does not add"}
	}
	return hindrance{}
}

// whyDefaultMinISRWaits is like whyMinISRWaits, for a topic that would inherit the value. A default also leaves the
// last spare replica to a topic whose block has errors, or has a lower value that is not applied.
func whyDefaultMinISRWaits(c *clusterModel, t *topicModel, minISR int) hindrance {
	if h := whyMinISRWaits(c, t, minISR); h.exists() || !raisesMinISR(c, t, minISR) {
		return h
	}
	lacksSpare := func(p state.Partition) bool { return assuredReplicas(c, t, &p) <= minISR }
	if !slices.ContainsFunc(t.live.Partitions, lacksSpare) {
		return hindrance{}
	}
	if hasBrokenBlock(c.declared, t.name) {
		return hindrance{plans.Blocked, fmt.Sprintf("it waits until the files of topic %q have no errors", t.name)}
	}
	own := cmp.Or(declarationOf(c.declared, t.name), &config.Topic{}).Config[state.MinISRConfig]
	if own != "" && topicconfig.IntValue(own) < minISR {
		return hindrance{plans.Blocked, fmt.Sprintf("it waits until topic %q has its declared min ISR of %s", t.name, own)}
	}
	return hindrance{}
}

// raisesMinISR reports whether a value is above the min ISR of an existing topic whose replicas are known.
func raisesMinISR(c *clusterModel, t *topicModel, minISR int) bool {
	return t.live != nil && !c.snapshot.NotOffered.Replicas && minISR > max(1, c.configs.minISR(t.live.Config))
}

// declaredReplicas returns how many replicas a block declares for a partition, or 0. The block can be nil.
func declaredReplicas(block *config.Topic, partition int32) int {
	if block == nil {
		return 0
	}
	return cmp.Or(len(block.Replicas.Pin[partition]), block.ReplicationFactor)
}

// assuredReplicas returns how many replicas a partition has at least, once the plan's moves have succeeded.
func assuredReplicas(c *clusterModel, t *topicModel, p *state.Partition) int {
	if int(p.ID) >= len(t.after) { // A hosted cluster has no placement.
		return len(p.Target())
	}
	after := t.after[p.ID]
	keepsRunningMove := p.InFlight() && state.SameSet(p.Target(), after)
	if keepsRunningMove && !t.startsMoves() {
		// The run does not wait for this move, and somebody can still cancel it.
		return min(len(after), len(p.Replicas)-len(p.Adding))
	}
	return len(after)
}

// LosesSpareReplica returns a partition for which a higher min ISR in a saved plan would now have to wait, because
// somebody has removed a declared replica since. The second result is false if there is none.
func LosesSpareReplica(d *config.Desired, p *plans.Plan, s *state.Snapshot) (state.TopicPartition, bool) {
	inheritance, defaults := state.NewInheritance(s), cmp.Or(p.DefaultsChange(), &plans.ValueChange{})
	for i := range s.Topics {
		t := &s.Topics[i]
		change := cmp.Or(p.ChangeOf(t.Name), &plans.Change{})
		before, isKnown := t.MinISR()
		after, _ := defaults.TransitionOf(t, change.Config, inheritance).After(state.MinISRConfig)
		minISR := topicconfig.IntValue(after)
		if !isKnown || minISR <= before || s.NotOffered.Replicas {
			continue
		}
		isPlaced := lists.Set(lists.Map(change.Assignments, func(a plans.Assignment) int32 { return a.Partition }))
		for _, live := range t.Partitions {
			replicas := len(live.Target())
			if !isPlaced[live.ID] && replicas <= minISR && replicas < declaredReplicas(declarationOf(d, t.Name), live.ID) {
				return state.TopicPartition{Topic: t.Name, Partition: live.ID}, true
			}
		}
	}
	return state.TopicPartition{}, false
}

// plannedConfigs returns the config changes of a topic, without a min ISR that waits.
func plannedConfigs(c *clusterModel, t *topicModel) []plans.ConfigChange {
	return lists.Filter(c.configs.changes(t), func(k plans.ConfigChange) bool {
		return k.Name != state.MinISRConfig || !t.minISRWaits.exists()
	})
}

// reportWaitingMinISRs adds an Unmet entry and a warning for each min ISR that plannedConfigs has left out. It also
// takes a default min ISR out of the plan, if that must wait for a topic that inherits it.
func reportWaitingMinISRs(c *clusterModel, topics []*topicModel, p *plans.Plan, r *diagnostics) {
	report := func(key plans.Key, at diag.Source, h hindrance) {
		p.Unmet = append(p.Unmet, plans.Unmet{Key: key, State: h.state, Reason: h.why})
		topic, _ := key.Address.Topic()
		warning := newDiagnostic(diag.SeverityWarning, "may_stay_pending", topic, at,
			"The min ISR of "+key.Address.Words()+" cannot rise yet",
			phrase.Capitalize(h.why)+". Otherwise one restart would stop producers with acks=all.")
		warning.Address = string(key.Address)
		r.list = append(r.list, warning)
	}
	for _, t := range topics {
		if t.minISRWaits.exists() {
			report(plans.ConfigKey(t.name, state.MinISRConfig), t.source("config."+state.MinISRConfig), t.minISRWaits)
		}
	}
	edit := p.DefaultsChange().InheritedAs(state.MinISRConfig)
	if edit == nil || edit.Early {
		return
	}
	inherits := lists.Set(edit.Topics)
	for _, t := range lists.Filter(topics, func(t *topicModel) bool { return inherits[t.name] }) {
		if h := whyDefaultMinISRWaits(c, t, edit.NumberAfter()); h.exists() {
			report(plans.DefaultKey(state.MinISRConfig), p.DefaultsChange().Source, h)
			removeDefaults(p, func(topicKey string) bool { return topicKey == state.MinISRConfig })
			return
		}
	}
}

// timeDefaultMinISR sets the fields Early and Urgent of the plan's default min ISR, if it has one.
func timeDefaultMinISR(c *clusterModel, p *plans.Plan) {
	edit := p.DefaultsChange().InheritedAs(state.MinISRConfig)
	if edit == nil {
		return
	}
	// Without a dynamic default, topics inherit the value in the brokers' own files.
	before := cmp.Or(edit.NumberBefore(), c.configs.minISR(map[string]state.ConfigValue{}))
	edit.Early = edit.NumberAfter() <= before
	isOutOfSync := func(p state.Partition) bool { return len(p.ISR) < len(p.Replicas) }
	isDegraded := func(t state.Topic) bool { return slices.ContainsFunc(t.Partitions, isOutOfSync) }
	edit.Urgent = edit.Early && (slices.ContainsFunc(c.snapshot.Topics, isDegraded) || hasBrokerWork(p))
}

// withWaitingMinISRs returns a copy of a plan that also sets the min ISRs that wait, or p itself if there are none.
// Checks judge that copy. Otherwise a review could pass a value that a later job refuses. The values come from the
// files, since a saved plan is not trusted.
func withWaitingMinISRs(c *clusterModel, p *plans.Plan) *plans.Plan {
	waiting := lists.Filter(p.Unmet, func(u plans.Unmet) bool { return u.Item == state.MinISRConfig })
	if len(waiting) == 0 {
		return p
	}
	whole := *p
	whole.Changes, whole.Values = slices.Clone(p.Changes), slices.Clone(p.Values)
	for _, u := range waiting {
		if name, isTopic := u.Address.Topic(); isTopic {
			addOwnMinISR(c, &whole, name)
		} else {
			addDefaultMinISR(c, &whole)
		}
	}
	if defaults := whole.DefaultsChange(); defaults != nil {
		defaults.Values = slices.Clone(defaults.Values)
		defaults.FindInheritingTopics(c.snapshot, whole.Changes)
	}
	whole.Steps = plans.Order(&whole)
	return &whole
}

// addOwnMinISR adds the declared min ISR of a topic to a plan that does not change it yet.
func addOwnMinISR(c *clusterModel, p *plans.Plan, topic string) {
	declared := plans.Change{Config: declaredConfigChanges(c, topic)}
	minISR := declared.Changed(state.MinISRConfig)
	if minISR == nil {
		return
	}
	if p.ChangeOf(topic) == nil {
		p.Changes = append(p.Changes, plans.Change{Topic: topic, Action: plans.Update})
		slices.SortFunc(p.Changes, func(a, b plans.Change) int { return cmp.Compare(a.Topic, b.Topic) })
	}
	if change := p.ChangeOf(topic); change.Changed(minISR.Name) == nil {
		change.Config = append(slices.Clip(change.Config), *minISR)
	}
}

// addDefaultMinISR adds the declared default min ISR to a plan that does not change it yet.
func addDefaultMinISR(c *clusterModel, p *plans.Plan) {
	declared := UnappliedDefaults(c.declared, c.snapshot, plans.Scope{})
	minISR := declared.InheritedAs(state.MinISRConfig)
	if minISR == nil {
		return
	}
	if p.DefaultsChange() == nil {
		p.Values = append(p.Values, plans.ValueChange{Entity: declared.Entity})
		slices.SortFunc(p.Values, func(a, b plans.ValueChange) int { return a.Compare(b.Entity) })
	}
	if change := p.DefaultsChange(); change.InheritedAs(state.MinISRConfig) == nil {
		change.Values = append(slices.Clip(change.Values), *minISR)
	}
}
