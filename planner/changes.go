package planner

import (
	"slices"

	"ballast/internal/lists"
	"ballast/plans"
	"ballast/state"
)

// planChanges compares every topic with its declaration and its placement. It returns the changes,
// and points each topic to its own.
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
	out := make([]plans.Change, 0, len(topics)) // large enough for the pointers to stay valid
	for i, t := range topics {
		change := found[i]
		if change == nil {
			t.configs = c.configs.after(t, nil)
			continue
		}
		if at := t.source(""); at.File != "" || t.role == roleAbsent {
			change.Source = &at
		}
		change.Hosted = c.config.Cluster.Hosted
		change.TopicID = orEmpty(t.live).ID
		out = append(out, *change)
		t.change = &out[len(out)-1]
		t.configs = c.configs.after(t, change.Config)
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

// factorChange returns how the replication factor of an existing topic changes, or nil. Partitions
// that are pinned to another number of brokers never get that factor, so they do not count. Nor
// do those that wait for a replica.
func factorChange(t *topicModel) *plans.BeforeAfter {
	factor := t.want.ReplicationFactor
	affected := *t.live
	if len(t.want.Replicas.Pin)+len(t.awaitsSync) > 0 {
		affected.Partitions = slices.DeleteFunc(slices.Clone(affected.Partitions), func(p state.Partition) bool {
			pin, pinned := t.want.Replicas.Pin[p.ID]
			return (pinned && len(pin) != factor) || t.awaitsSync[p.ID] != nil
		})
	}
	was := affected.UsualFactor()
	if factor == 0 || was == 0 || was == factor {
		return nil
	}
	return &plans.BeforeAfter{Before: was, After: factor}
}

// newAssignment returns how a partition changes, if it does: its list, or only its leader.
func newAssignment(c *clusterModel, t *topicModel, p *state.Partition, after []state.BrokerID) (plans.Assignment, bool) {
	before := p.Target()
	a := plans.Assignment{Partition: p.ID, Before: before, After: after, LeaderBefore: p.Leader, LeaderAfter: c.firstAlive(after)}
	if slices.Equal(before, after) {
		if p.InFlight() {
			a.Reasons = append(a.Reasons, plans.ReasonInFlight)
		}
		a.Reasons = append(a.Reasons, plans.ReasonLeader)
		return a, needsElection(c.topology, t, p)
	}
	if added := state.CountWithout(after, before); p.Size.Known && added > 0 {
		a.Bytes = new(p.CopySize().Bytes * int64(added))
	}
	a.Reasons = reasonsFor(c, t, p, before, after)
	return a, true
}

// brokerChanges returns the brokers whose cordon changes. The broker table replaces this list
// once the steps are verified.
func brokerChanges(topo *topology) (out []plans.Broker) {
	for i := range topo.brokers {
		if b := &topo.brokers[i]; b.cordons != nil {
			out = append(out, plans.Broker{ID: b.ID, Cordons: b.cordons})
		}
	}
	return out
}

// temporaryMinISRs returns the topics whose min.insync.replicas apply lowers during their copies.
func temporaryMinISRs(c *clusterModel, topics []*topicModel) (holds []plans.TemporaryMinISR) {
	for _, t := range topics {
		if t.change == nil || t.live == nil {
			continue
		}
		if h := plans.TemporaryMinISRFor(t.change, c.snapshot, c.configs.minISR(t.live.Config)); h != nil {
			holds = append(holds, *h)
		}
	}
	return holds
}
