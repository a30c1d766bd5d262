package planner

import (
	"slices"

	"ballast/internal/parallel"
	"ballast/planner/internal/model"
	"ballast/planner/internal/risks"
	"ballast/planner/internal/topology"
	"ballast/planner/internal/validate"
	"ballast/plans"
	"ballast/state"
)

// changes compares every topic with its declaration and its placement. It returns the changes,
// and points each topic to its own.
func changes(c *model.Cluster, topics []*model.Topic) []plans.Change {
	found := make([]*plans.Change, len(topics))
	parallel.For(len(topics), func(i int) {
		t := topics[i]
		validate.WaitingPartitions(c, t)
		switch {
		case t.IsDeleted() && t.Live != nil:
			found[i] = deletionOf(c, t)
		case t.Changeable():
			found[i] = changeOf(c, t)
		}
	})
	out := make([]plans.Change, 0, len(topics)) // large enough for the pointers to stay valid
	for i, t := range topics {
		change := found[i]
		if change == nil {
			t.Configs = c.Configs.After(t, nil)
			continue
		}
		if at := t.Source(""); at.File != "" || t.Role == model.RoleAbsent {
			change.Source = &at
		}
		change.Hosted = c.Config.Cluster.Hosted
		change.TopicID = model.OrEmpty(t.Live).ID
		out = append(out, *change)
		t.Change = &out[len(out)-1]
		t.Configs = c.Configs.After(t, change.Config)
		markDataLoss(c, t)
		if t.Want != nil {
			t.Change.Rules = placementRules(c.Config, t.Want)
		}
		t.Change.Risks = risks.Of(c, t)
	}
	return out
}

func deletionOf(c *model.Cluster, t *model.Topic) *plans.Change {
	return &plans.Change{
		Topic:             t.Name,
		Action:            plans.Delete,
		Partitions:        &plans.BeforeAfter{Before: len(t.Live.Partitions)},
		ReplicationFactor: &plans.BeforeAfter{Before: model.UsualFactor(t.Live)},
		MaxBytes:          &t.Absent.MaxBytes,
		AllowRemote:       t.Absent.AllowRemote,
		AllowUnknownSize:  t.Absent.AllowUnknownSize && c.Snapshot.Lacks(state.DescribeLogDirsAPI),
		HeldBytes:         t.Live.Size().Bytes,
	}
}

// changeOf returns how a topic is created or updated, or nil if it needs no change.
func changeOf(c *model.Cluster, t *model.Topic) *plans.Change {
	if c.Config.Cluster.Hosted {
		return hostedChangeOf(c, t)
	}
	out := &plans.Change{Topic: t.Name, Action: plans.Update, Config: c.Configs.Changes(t)}
	existing := len(t.LivePartitions())
	for i, after := range t.After {
		if i >= existing {
			out.Assignments = append(out.Assignments, plans.Assignment{
				Partition:    int32(i),
				Before:       []state.BrokerID{},
				After:        after,
				LeaderBefore: state.NoLeader,
				LeaderAfter:  c.FirstAlive(after),
				Reasons:      []plans.Reason{plans.ReasonNew},
			})
		} else if a, ok := newAssignment(c, t, &t.Live.Partitions[i], after); ok {
			a.Causes = causesOf(c, t, &a)
			out.Assignments = append(out.Assignments, a)
		}
	}
	if t.Live == nil {
		out.Action = plans.Create
		out.Partitions = &plans.BeforeAfter{After: t.Want.Partitions}
		out.ReplicationFactor = &plans.BeforeAfter{After: t.Want.ReplicationFactor}
		return out
	}
	if len(out.Assignments)+len(out.Config) == 0 {
		return nil
	}
	if len(t.After) != existing {
		out.Partitions = &plans.BeforeAfter{Before: existing, After: len(t.After)}
	}
	if t.HasSettings() {
		out.ReplicationFactor = factorChange(t)
	}
	return out
}

// factorChange returns how the replication factor of an existing topic changes, or nil. Partitions
// that are pinned to another number of brokers never get that factor, so they do not count. Nor
// do those that wait for a replica.
func factorChange(t *model.Topic) *plans.BeforeAfter {
	factor := t.Want.ReplicationFactor
	affected := *t.Live
	if len(t.Want.Replicas.Pin)+len(t.AwaitsSync) > 0 {
		affected.Partitions = slices.DeleteFunc(slices.Clone(affected.Partitions), func(p state.Partition) bool {
			pin, pinned := t.Want.Replicas.Pin[p.ID]
			return (pinned && len(pin) != factor) || t.AwaitsSync[p.ID] != nil
		})
	}
	was := model.UsualFactor(&affected)
	if factor == 0 || was == 0 || was == factor {
		return nil
	}
	return &plans.BeforeAfter{Before: was, After: factor}
}

// newAssignment returns how a partition changes, if it does: its list, or only its leader.
func newAssignment(c *model.Cluster, t *model.Topic, p *state.Partition, after []state.BrokerID) (plans.Assignment, bool) {
	before := p.Target()
	a := plans.Assignment{Partition: p.ID, Before: before, After: after, LeaderBefore: p.Leader, LeaderAfter: c.FirstAlive(after)}
	if slices.Equal(before, after) {
		if p.InFlight() {
			a.Reasons = append(a.Reasons, plans.ReasonInFlight)
		}
		a.Reasons = append(a.Reasons, plans.ReasonLeader)
		return a, needsElection(c.Topology, t, p)
	}
	if added := state.CountWithout(after, before); p.Size.Known && added > 0 {
		a.Bytes = new(p.CopySize().Bytes * int64(added))
	}
	a.Reasons = reasonsFor(c, t, p, before, after)
	return a, true
}

// brokerChanges returns the brokers whose cordon changes. The broker table replaces this list
// once the steps are verified.
func brokerChanges(topo *topology.Topology) (out []plans.Broker) {
	for i := range topo.Brokers {
		if b := &topo.Brokers[i]; b.Cordons != nil {
			out = append(out, plans.Broker{ID: b.ID, Cordons: b.Cordons})
		}
	}
	return out
}

// minISRHolds returns the topics whose min.insync.replicas apply lowers during their copies,
// and adds that to the risks of their changes.
func minISRHolds(c *model.Cluster, topics []*model.Topic) (holds []plans.MinISRHold) {
	for _, t := range topics {
		if t.Change == nil || t.Live == nil {
			continue
		}
		if h := plans.MinISRHoldFor(t.Change, c.Snapshot, c.Configs.MinISR(t.Live.Config)); h != nil {
			holds = append(holds, *h)
			t.Change.Risks = append(t.Change.Risks, h.Risk())
		}
	}
	return holds
}
