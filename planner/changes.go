package planner

import (
	"encoding/json"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file turns the topics and their placement into the changes of the plan document.

// planChanges compares every topic with its declaration and its placement, and returns the changes. It
// also sets topicModel.change, and rejects the topics that fail checkMinISRWithBrokersDown.
func planChanges(c *clusterModel, topics []*topicModel) []plans.Change {
	found := make([]*plans.Change, len(topics))
	lists.InParallel(len(topics), func(i int) {
		t := topics[i]
		checkMinISRWithBrokersDown(c, t)
		switch {
		case t.isDeleted() && t.live != nil:
			found[i] = deletionOf(c, t)
		case t.changeable():
			found[i] = changeOf(c, t)
		}
	})
	// Topics point into this slice, so it must never be reallocated.
	out := make([]plans.Change, 0, len(topics))
	for i, t := range topics {
		change := found[i]
		if change == nil {
			continue
		}
		declaredAt := t.source("")
		if isDeclared := declaredAt.File != "" || t.role == roleAbsent; isDeclared {
			change.Source = &declaredAt
		}
		change.Hosted = c.config.Cluster.Hosted
		change.TopicID = orEmpty(t.live).ID
		out = append(out, *change)
		t.change = &out[len(out)-1]
		markDataLoss(c, t)
		if t.want != nil {
			t.change.Rules = declaredPlacementRules(c.config, t.want)
		}
	}
	return out
}

func deletionOf(c *clusterModel, t *topicModel) *plans.Change {
	return &plans.Change{
		Topic:             t.name,
		Action:            plans.Delete,
		Partitions:        &plans.BeforeAfter{Before: len(t.live.Partitions)},
		ReplicationFactor: &plans.BeforeAfter{Before: t.live.UsualFactor()},
		MaxBytes:          &t.absent.MaxBytes,
		AllowRemote:       t.absent.AllowRemote,
		AllowUnknownSize:  t.absent.AllowUnknownSize && c.snapshot.Lacks(state.DescribeLogDirsAPI),
		HeldBytes:         t.live.Size().Bytes,
	}
}

// changeOf returns how a topic is created or updated, or nil if it needs no change.
func changeOf(c *clusterModel, t *topicModel) *plans.Change {
	if c.config.Cluster.Hosted {
		return hostedChangeOf(c, t)
	}
	out := &plans.Change{Topic: t.name, Action: plans.Update, Config: c.configs.changes(t)}
	existing := len(t.livePartitions())
	for i, after := range t.after {
		if i >= existing {
			out.Assignments = append(out.Assignments, plans.Assignment{
				Partition:    int32(i),
				Before:       []state.BrokerID{},
				After:        after,
				LeaderBefore: state.NoLeader,
				LeaderAfter:  c.firstAlive(after),
				Reasons:      []plans.Reason{plans.ReasonNew},
			})
		} else if a, ok := newAssignment(c, t, &t.live.Partitions[i], after); ok {
			a.Causes = causesOf(c, t, &a)
			out.Assignments = append(out.Assignments, a)
		}
	}
	if t.live == nil {
		out.Action = plans.Create
		out.Partitions = &plans.BeforeAfter{After: t.want.Partitions}
		out.ReplicationFactor = &plans.BeforeAfter{After: t.want.ReplicationFactor}
		return out
	}
	if len(out.Assignments)+len(out.Config) == 0 {
		return nil
	}
	if len(t.after) != existing {
		out.Partitions = &plans.BeforeAfter{Before: existing, After: len(t.after)}
	}
	if t.followsDeclaration() {
		out.ReplicationFactor = factorChange(t)
	}
	return out
}

// factorChange returns how the replication factor of an existing topic changes, or nil. It ignores the partitions
// that do not get the declared factor: those that are pinned to another number of brokers, and those that wait for
// a replica, a broker or disk space.
func factorChange(t *topicModel) *plans.BeforeAfter {
	factor := t.want.ReplicationFactor
	affected := *t.live
	if len(t.want.Replicas.Pin) > 0 || t.hasWaiting() {
		affected.Partitions = make([]state.Partition, 0, len(t.live.Partitions))
		for _, p := range t.live.Partitions {
			if pin, pinned := t.want.Replicas.Pin[p.ID]; pinned && len(pin) != factor {
				continue
			}
			if t.waits(p.ID) {
				continue
			}
			affected.Partitions = append(affected.Partitions, p)
		}
	}
	was := affected.UsualFactor()
	declaresFactor := factor != 0
	affectsAnyPartition := was != 0 // UsualFactor is 0 for a topic without partitions.
	if declaresFactor && affectsAnyPartition && was != factor {
		return &plans.BeforeAfter{Before: was, After: factor}
	}
	return nil
}

// newAssignment returns the assignment of an existing partition, and whether anything changes. That can be its
// replica list, or only its leader.
func newAssignment(
	c *clusterModel, t *topicModel, p *state.Partition, after []state.BrokerID,
) (plans.Assignment, bool) {
	before := p.Target()
	a := plans.Assignment{Partition: p.ID, Before: before, After: after}
	a.LeaderBefore, a.LeaderAfter = p.Leader, c.firstAlive(after)
	a.Interim = demotionOf(c, t, p, after)
	markReplacement(c, t, p, &a)
	replacesRunningMove := a.Origin != nil || a.Retargets // markReplacement sets these for a cancel or a retarget.
	demotesDuringMove := p.InFlight() && a.Interim != nil
	reordersRunningMove := demotesDuringMove && state.SameSet(before, after)
	if replacesRunningMove || reordersRunningMove {
		a.Reasons = []plans.Reason{plans.ReasonTakeover}
	} else if p.InFlight() {
		a.Reasons = []plans.Reason{plans.ReasonInFlight}
	}
	if slices.Equal(before, after) {
		a.Reasons = append(a.Reasons, plans.ReasonLeader)
		return a, demotesDuringMove || needsElection(c.topology, t, p)
	}
	if a.OnlyCancels() && a.Copies() > 0 {
		// A cancel copies no data. For example, if the running move [1 2] -> [1 3] is cancelled, Before is [1 3] and
		// After is [1 2]. Broker 2 looks like a new replica, but it still has its data.
		a.Bytes = new(int64(0))
		return a, true
	}
	if added := state.CountWithout(after, before); p.Size.Known && added > 0 {
		a.Bytes = new(p.CopySize().Bytes * int64(added))
	}
	a.Reasons = slices.Insert(reasonsFor(c, t, p, before, after), 0, a.Reasons...)
	return a, true
}

// brokerChanges returns the brokers whose cordon changes. The result is the first value of Plan.Brokers. The planner
// later replaces it with the result of brokerTable.
func brokerChanges(topo *topology) (out []plans.Broker) {
	for i := range topo.brokers {
		if b := &topo.brokers[i]; b.cordons != nil {
			out = append(out, plans.Broker{ID: b.ID, Cordons: b.cordons})
		}
	}
	return out
}

// temporaryMinISRs returns the topics whose min.insync.replicas apply lowers during their copies.
func temporaryMinISRs(c *clusterModel, topics []*topicModel) (out []plans.TemporaryMinISR) {
	for _, t := range topics {
		if t.change == nil || t.live == nil {
			continue
		}
		if lowered := plans.TemporaryMinISRFor(t.change, c.snapshot, c.configs.minISR(t.live.Config)); lowered != nil {
			out = append(out, *lowered)
		}
	}
	return out
}

// declaredPlacementRules returns a topic's placement rules for the plan document, such as "replicas.racks" with
// the value `["r1"]`. The names are the JSON names of the fields of config.Replicas and config.Leaders. Rules that
// have their default value are left out.
func declaredPlacementRules(d *config.Desired, want *config.Topic) map[string]string {
	blocks := map[string]any{"replicas": want.Replicas, "leaders": want.Leaders}
	if class := d.Class(want.Replicas.Class); class != nil {
		blocks["broker_class"] = config.Replicas{Brokers: class.Brokers, Racks: class.Racks}
	}
	rules := map[string]string{}
	for block, fields := range blocks {
		doc, _ := json.Marshal(fields) // Lists, maps, strings and bools always encode.
		values := map[string]json.RawMessage{}
		_ = json.Unmarshal(doc, &values)
		for name, value := range values {
			isDefault := name == "balance" && string(value) == `"keep"`
			if !isDefault {
				rules[block+"."+name] = string(value)
			}
		}
	}
	if len(rules) == 0 {
		return nil
	}
	return rules
}

// markDataLoss marks each config change that makes Kafka delete data. The order of steps, the views, the policies
// and apply's check for consent all rely on these marks.
func markDataLoss(c *clusterModel, t *topicModel) {
	if t.change.Action != plans.Update {
		return
	}
	transition := plans.NewConfigTransition(t.live, t.change.Config, c.configs.inheritance)
	for i := range t.change.Config {
		configChange := &t.change.Config[i]
		configChange.SetLoss(transition.Loss(configChange.Name))
		// An inherited value is the default of whichever broker answered. If the brokers' defaults differ, the old
		// value is unknown. Clear it, so that the plan does not show a wrong value when it asks for consent.
		if _, known := transition.Before(configChange.Name); !known && configChange.LosesData() {
			configChange.Before = nil
		}
	}
	t.change.AllowDataLoss = t.change.LosesData() && t.want.AllowDataLoss.Covers(t.change.NeededConsent())
}
