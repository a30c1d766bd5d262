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
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// A run raises a min ISR only after the topic's moves. This file keeps that order if the plan lacks those moves: they
// wait for a broker, were cancelled or refused, or are outside of the scope. The higher min ISR then becomes a
// plans.Hold.
//
// A later job sets the value without another review. So it stays in the plan for all checks, and leaves it last.

// whyMinISRWaits predicts what plans.AwaitsReplicas finds after the plan's moves. It needs the result of placement.
func whyMinISRWaits(c *clusterModel, t *topicModel, minISR int) unmetCause {
	if !raisesMinISR(c, t, minISR) {
		return unmetCause{}
	}
	block := c.fullConfig.DeclarationOf(t.name)
	for i := range t.live.Partitions {
		p := &t.live.Partitions[i]
		if !plans.AwaitsReplicas(block, p.ID, assuredReplicas(c, t, p), minISR) {
			continue
		}
		why := fmt.Sprintf("it waits until topic %q has %d replicas", t.name, block.FactorOf(p.ID))
		switch {
		case c.scopedConfig.Cluster.Hosted:
			return because(plans.Blocked, why+", which only the provider can add")
		case t.choosesBrokers(p.ID) && t.changesFactor(p.ID):
			cause := whyUnchanged(c, t, p)
			return because(cause.state, why+", but "+cause.why)
		case c.scope.IsMerge: // The replicas have their own open change, or are drift.
			return because(plans.Waiting, why+". `ballast drift` shows what keeps them")
		}
		cause := because(plans.Blocked, why+", which this plan does not add")
		cause.missing = plans.TopicKey(t.name, plans.FieldReplicationFactor, "").Target()
		return cause
	}
	return unmetCause{}
}

// whyDefaultMinISRWaits is like whyMinISRWaits, for a topic that would inherit the value. A default also leaves the
// last spare replica to a topic whose block has errors, or has a lower value that is not applied.
func whyDefaultMinISRWaits(c *clusterModel, t *topicModel, minISR int) unmetCause {
	if cause := whyMinISRWaits(c, t, minISR); cause.exists() || !raisesMinISR(c, t, minISR) {
		return cause
	}
	lacksSpare := func(p state.Partition) bool { return assuredReplicas(c, t, &p) <= minISR }
	if !slices.ContainsFunc(t.live.Partitions, lacksSpare) {
		return unmetCause{}
	}
	if hasBrokenBlock(c.fullConfig, t.name) {
		return because(plans.Blocked, fmt.Sprintf("it waits until the files of topic %q have no errors", t.name))
	}
	own := cmp.Or(c.fullConfig.DeclarationOf(t.name), &config.Topic{}).Config[state.MinISRConfig]
	if own != "" && topicconfig.IntValue(own) < minISR {
		return because(plans.Blocked, fmt.Sprintf("it waits until topic %q has its declared min ISR of %s", t.name, own))
	}
	return unmetCause{}
}

// keepsInheritedMinISR reports whether a topic with a block inherits its min ISR both before and after the plan.
func keepsInheritedMinISR(t *topicModel) bool {
	return orEmpty(t.live).Inherits(state.MinISRConfig) && t.want.Config[state.MinISRConfig] == ""
}

// raisesMinISR reports whether a value is above the min ISR that any broker applies to an existing topic whose replicas
// are known.
func raisesMinISR(c *clusterModel, t *topicModel, minISR int) bool {
	if t.live == nil || c.snapshot.NotOffered.Replicas {
		return false
	}
	return minISR > max(1, cmp.Or(c.configs.inheritance.LowestMinISR(t.live), c.configs.minISR(t.live.Config)))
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

// reportWaitingMinISRs adds a hold for each min ISR that waits. It sets topicModel.minISRWaits.
func reportWaitingMinISRs(c *clusterModel, topics []*topicModel, p *plans.Plan, r *diagnostics) {
	report := func(key plans.Key, at diag.Source, cause unmetCause) {
		h := plans.Hold{Until: plans.UntilOperator, IsAlone: true, Why: whyHeld(key.Address, "may_stay_pending", at,
			"The min ISR of "+key.Address.Describe()+" cannot rise yet",
			phrase.Capitalize(cause.why)+". Otherwise one restart would stop producers with acks=all.")}
		if cause.state != plans.Blocked {
			h.Until = plans.UntilLater
		}
		if cause.missing != "" {
			h.Why.Remedies = []diag.Remedy{{
				Purpose: "To add the replicas too", Command: p.ApplyCommandWith(cause.missing), Repeats: true,
			}}
		}
		h.Changes = []plans.Unmet{{Key: key, State: cause.state, Reason: cause.why}}
		r.hold(p, h)
	}
	edit := cmp.Or(p.DefaultsChange().InheritedAs(state.MinISRConfig), &plans.ValueEdit{})
	inherits := lists.Set(edit.Topics)
	var ofDefault unmetCause
	for _, t := range topics {
		if t.planned() && t.followsDeclaration() && !keepsInheritedMinISR(t) {
			if cause := whyMinISRWaits(c, t, c.configs.declaredMinISR(t)); cause.exists() {
				report(plans.ConfigKey(t.name, state.MinISRConfig), t.source("config."+state.MinISRConfig), cause)
				t.minISRWaits, inherits[t.name] = true, !ignoresDefault(*t.live, state.MinISRConfig)
			}
		}
		if cause := whyDefaultMinISRWaits(c, t, edit.NumberAfter()); cause.exists() && inherits[t.name] && !edit.Early {
			t.minISRWaits, ofDefault = true, cmp.Or(ofDefault, cause)
		}
	}
	if ofDefault.exists() {
		report(plans.DefaultKey(state.MinISRConfig), p.DefaultsChange().Source, ofDefault)
	}
}

// scheduleDefaultMinISRChange sets the fields Early and Urgent of the plan's default min ISR, if it has one.
func scheduleDefaultMinISRChange(c *clusterModel, p *plans.Plan) {
	edit := p.DefaultsChange().InheritedAs(state.MinISRConfig)
	if edit == nil {
		return
	}
	edit.Early = !raisesDefaultMinISR(c, edit)
	isOutOfSync := func(p state.Partition) bool { return len(p.OutOfSync()) > 0 } // A running copy is no outage.
	isDegraded := func(t state.Topic) bool { return slices.ContainsFunc(t.Partitions, isOutOfSync) }
	edit.Urgent = edit.Early && (slices.ContainsFunc(c.snapshot.Topics, isDegraded) || hasBrokerWork(p))
}

// prematureLowerMinISR holds back a lower default that would reach a topic whose files ask for more, as after a cancel
// of the copies that the topic's own value waits for. An urgent default comes first.
func prematureLowerMinISR(c *clusterModel, p *plans.Plan, _ *state.Snapshot) []plans.Hold {
	defaults := p.DefaultsChange()
	edit := defaults.InheritedAs(state.MinISRConfig)
	if edit == nil || !edit.Early || edit.Urgent {
		return nil
	}
	inheriting := slices.Clone(edit.Topics)
	for _, key := range waitingMinISRs(p) { // These values leave the plan later.
		if name, isTopic := key.Address.Topic(); isTopic && orEmpty(c.snapshot.Topic(name)).Inherits(key.Item) {
			inheriting = append(inheriting, name)
		}
	}
	after := max(1, edit.NumberAfter())
	overtaken := lists.Filter(lists.SortedUnique(inheriting), func(name string) bool {
		declared := cmp.Or(c.fullConfig.DeclarationOf(name), &config.Topic{}).Config[state.MinISRConfig]
		return topicconfig.IntValue(declared) > after && c.configs.minISR(orEmpty(c.snapshot.Topic(name)).Config) > after
	})
	if len(overtaken) == 0 {
		return nil
	}
	var targets []string
	for _, name := range overtaken {
		targets = append(targets, plans.ConfigKey(name, state.MinISRConfig).Target())
		if t := orEmpty(c.snapshot.Topic(name)); t.ReplicationFactor() < c.fullConfig.DeclarationOf(name).ReplicationFactor {
			targets = append(targets, plans.TopicKey(name, plans.FieldReplicationFactor, "").Target())
		}
	}
	h := plans.Hold{Until: plans.UntilOperator, Why: whyHeld(plans.EntityAddress(defaults.Entity), plans.ValueUnsafe,
		defaults.Source, "The lower default min ISR would reach "+phrase.NounAndList("topic", "%q", overtaken),
		"Your files declare a higher value there, which is not applied yet. Apply that value first, or revert it.",
		toApplyFirst(p, targets...)...)}
	h.Add(plans.DefaultKey(state.MinISRConfig), h.Why.Summary)
	return []plans.Hold{h}
}

// raisesDefaultMinISR reports whether an edit of the default min ISR, which can be nil, raises what topics inherit.
// Without a dynamic default, they inherit the value in the brokers' own files.
func raisesDefaultMinISR(c *clusterModel, edit *plans.ValueEdit) bool {
	inFiles := c.configs.minISR(map[string]state.ConfigValue{})
	return edit != nil && edit.NumberAfter() > cmp.Or(edit.NumberBefore(), inFiles)
}

// snapshotsWithDeferredMinISRs returns two variants of the cluster after the whole plan, since a topic never gets a min
// ISR without the replicas that it waits for. In meanwhile, such a topic has neither. In final, it has both, and a
// waiting replication factor that falls to the min ISR has done so.
//
// The added replicas in final have no broker. So only the rules that count replicas may see that state.
func snapshotsWithDeferredMinISRs(
	c *clusterModel, topics []*topicModel, after *state.Snapshot,
) (meanwhile, final *state.Snapshot) {
	early, late := replayFrom(after, c.topology), replayFrom(after, c.topology)
	setMinISR := func(t *state.Topic, value string) {
		t.Config = c.configs.afterStep(t.Config, []plans.StepConfig{{Name: state.MinISRConfig, After: &value}})
	}
	for _, t := range topics {
		minISR := c.configs.minISR(orEmpty(after.Topic(t.name)).Config)
		movesWait := t.startsMoves() && t.hasWaiting() && minISR > 1
		if !movesWait && !raisesMinISR(c, t, minISR) {
			continue
		}
		block, end := cmp.Or(c.fullConfig.DeclarationOf(t.name), &config.Topic{}), late.mutableTopic(t.name)
		if t.minISRWaits {
			setMinISR(early.mutableTopic(t.name), fmt.Sprint(c.configs.minISR(t.live.Config)))
			if own := block.Config[state.MinISRConfig]; own != "" { // The plan lacks it if it is outside of the scope.
				setMinISR(end, own)
			}
		}
		for i, p := range end.Partitions {
			switch declared := block.FactorOf(p.ID); {
			case declared > len(p.Replicas) && t.minISRWaits:
				unplaced := slices.Repeat([]state.BrokerID{state.NoLeader}, declared-len(p.Replicas))
				end.Partitions[i].Replicas = slices.Concat(p.Replicas, unplaced)
			case declared < len(p.Replicas) && declared == minISR:
				end.Partitions[i].Replicas = p.Replicas[:declared]
			}
		}
	}
	return early.snapshot(), late.snapshot()
}

// blameWaitingDefault returns the findings of a plan as it runs now, without its waiting default min ISR. It adds those
// of the evaluated findings that only this default causes, and says so in each.
func blameWaitingDefault(c *clusterModel, change findings.Change, withDeferred []findings.Finding) []findings.Finding {
	now := replayFrom(change.With, c.topology)
	inherited, _ := c.configs.inheritance.Inherited(state.MinISRConfig)
	for _, t := range change.With.Topics {
		if t.Config != nil && !ignoresDefault(t, state.MinISRConfig) {
			config := maps.Clone(t.Config)
			config[state.MinISRConfig] = inherited
			now.mutableTopic(t.Name).Config = config
		}
	}
	change.With, change.Final = now.snapshot(), nil
	found := findings.Compare(c.fullConfig, change)
	existsNow := lists.Set(lists.Map(found, findings.Finding.Identity))
	for _, f := range withDeferred {
		if !existsNow[f.Identity()] {
			f.Summary = "With the waiting default min ISR: " + strings.Replace(f.Summary, " without this plan", " now", 1)
			found = append(found, f)
		}
	}
	return found
}

// waitingMinISRs returns the keys of the min ISRs that a plan leaves for a later run.
func waitingMinISRs(p *plans.Plan) []plans.Key {
	keys := lists.Map(p.Unmet, func(u plans.Unmet) plans.Key { return u.Key })
	return lists.Filter(keys, func(key plans.Key) bool { return key.Item == state.MinISRConfig })
}

// leaveOutWaitingMinISRs is the last stage of the planner. It keeps the plan as it was checked in
// p.WithDeferredMinISRs.
func leaveOutWaitingMinISRs(c *clusterModel, topics []*topicModel, p *plans.Plan) {
	waits := lists.Set(waitingMinISRs(p))
	if len(waits) == 0 {
		return
	}
	p.WithDeferredMinISRs = new(*p)
	p.Changes, p.Values = []plans.Change{}, slices.Clone(p.Values)
	for _, change := range p.WithDeferredMinISRs.Changes {
		stays := func(k plans.ConfigChange) bool { return !waits[plans.ConfigKey(change.Topic, k.Name)] }
		change.Config = lists.Filter(change.Config, stays)
		// A creation or a deletion always has the field Partitions.
		if len(change.Config)+len(change.Assignments) > 0 || change.Partitions != nil {
			p.Changes = append(p.Changes, change)
		}
	}
	if defaults := p.DefaultsChange(); defaults != nil {
		defaults.Values = lists.Filter(defaults.Values, func(v plans.ValueEdit) bool {
			return !waits[plans.ValueKey(defaults.Entity, v.Name)]
		})
		defaults.FindInheritingTopics(c.snapshot, p.Changes)
		defaults.AllowDataLoss = defaults.AllowDataLoss && defaults.LosesData()
		p.Values = lists.Filter(p.Values, func(c plans.ValueChange) bool { return len(c.Values) > 0 })
	}
	if waits[plans.DefaultKey(state.MinISRConfig)] {
		setInheritedMinISRs(p, c.snapshot)
	}
	if len(p.Steps) > 0 { // See Options.OnlyEdits.
		p.Steps, p.Summary = plans.Order(p), summarize(p, topics)
	}
	p.Digest = plans.Digest(p)
}
