package plans

import (
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// A plan can be interrupted, and another run or another tool can do the rest. This file recognizes that. It is less
// strict than Remainder, because the other run can have chosen other brokers, or can have set a newer value.

// HasWorkLeft reports whether an interrupted plan has work that the cluster lacks, and that nothing has superseded. A
// partition that still moves counts as work, and so does a value that cannot be read.
//
// The snapshot needs the same parts as for Remainder. The argument applied has the keys that a later run has applied in
// full, and can be nil.
func (p *Plan) HasWorkLeft(live *state.Snapshot, applied []Key) bool {
	w := workCheck{live: live, isDrainOver: map[Address]bool{}, isApplied: lists.Set(applied)}
	for _, b := range lists.Filter(p.Brokers, func(b Broker) bool { return b.Drains }) {
		if isEmptyBroker(live, b.ID) || w.isApplied[BrokerKey(b.ID, FieldDrain, "")] {
			w.isDrainOver[BrokerAddress(b.ID)] = true
		} else if len(partitionsStayingOn(live, b.ID)) > b.After.Replicas {
			return true
		}
	}
	for e := range p.Edits() {
		if w.isEditLeft(&e) {
			return true
		}
	}
	return slices.ContainsFunc(p.InFlight, w.isRunningMoveLeft)
}

// workCheck compares the parts of an interrupted plan with a cluster.
type workCheck struct {
	live *state.Snapshot
	// isDrainOver marks the plan's draining brokers that are empty, or whose drain a later run has finished or reverted.
	isDrainOver map[Address]bool
	isApplied   map[Key]bool
}

func (w workCheck) isEditLeft(e *Edit) bool {
	tp, isMove := e.MovedPartition()
	switch {
	case w.isHidden(e.Topic()), isMove && w.mayBeMoving(tp):
		return true
	case e.Change != nil && e.Change.Action == Create && e.Field == FieldExists:
		t := w.live.Topic(e.Topic()) // A producer can have created a smaller topic of that name.
		isSmaller := t == nil || len(t.Partitions) < e.Change.Partitions.After ||
			t.UsualFactor() < e.Change.ReplicationFactor.After
		return isSmaller && !w.isApplied[e.Key]
	case e.Change != nil && e.Change.isGoneFrom(w.live):
		return false
	case e.Broker != nil:
		return !w.isDrainOver[e.Address] && !e.compareBroker(w.live).isNone()
	case e.LogDirMove != nil:
		return !w.areSettled(e.Causes, FieldLogDir) && w.isInOldLogDir(e.LogDirMove)
	case isMove:
		return w.isAssignmentLeft(tp, e.Assignment, e.Causes)
	case e.Assignment != nil, e.Field == FieldReplicationFactor:
		return false // The partition count stands for new partitions, and the moves stand for the factor.
	}
	// Any other value than the old one is either the planned value, or a later choice.
	now := e.liveValue(w.live)
	before, _ := e.Explicit()
	return !w.isApplied[e.Key] && (now.IsUnknown() || e.Same(now.Value, before))
}

func (w workCheck) isHidden(topic string) bool {
	return topic != "" && TopicKey(topic, FieldExists, "").Read(w.live).IsUnknown()
}

func (w workCheck) mayBeMoving(tp state.TopicPartition) bool {
	p := w.live.Partition(tp)
	return p != nil && (w.live.MovesUnknown() || p.InFlight() || len(p.Future) > 0)
}

// areSettled reports whether all causes of a move have what they asked for, with or without that move. For example, a
// later run can balance a topic by moving other partitions. The field is the kind of rule that a topic's move serves.
func (w workCheck) areSettled(causes []Address, field Field) bool {
	return lists.All(causes, func(cause Address) bool {
		if cause == BalanceAddress {
			return w.isApplied[BalanceKey]
		}
		return w.isDrainOver[cause] || w.isApplied[Key{Address: cause, Field: field}]
	})
}

// isInOldLogDir is also true if the replica's log dir is unknown.
func (w workCheck) isInOldLogDir(m *LogDirMove) bool {
	p := w.live.Partition(m.TopicPartition)
	if p == nil || !slices.Contains(p.Replicas, m.Broker) {
		return false
	}
	path := p.LogDirs.On(m.Broker)
	return path == "" || path == m.From
}

// isRunningMoveLeft evaluates a move that was running when the plan was made. Somebody may have cancelled it since.
func (w workCheck) isRunningMoveLeft(m InFlight) bool {
	tp := state.TopicPartition{Topic: m.Topic, Partition: m.Partition}
	if w.isHidden(m.Topic) || w.mayBeMoving(tp) {
		return m.Wanted || m.Ours
	}
	before := slices.Concat(state.Without(m.Target, m.Adding), m.Removing)
	return m.Wanted && w.isAssignmentLeft(tp, &Assignment{Before: before, After: m.Target}, []Address{m.Cause})
}

func (w workCheck) isAssignmentLeft(tp state.TopicPartition, a *Assignment, causes []Address) bool {
	p := w.live.Partition(tp)
	switch {
	case p == nil:
		return false
	case state.SameSet(a.Before, a.After):
		hasOldOrder := slices.Equal(p.Replicas, a.Before) && !slices.Equal(a.Before, a.After)
		awaitsElection := p.Leader == a.LeaderBefore && p.Leader != p.Replicas[0]
		return (hasOldOrder || awaitsElection) && !w.areSettled(causes, FieldLeaders)
	}
	field := FieldReplicas
	if len(a.StartsFrom()) != len(a.After) {
		field = FieldReplicationFactor
	}
	return !w.areSettled(causes, field) && !hasEffectOf(a, p.Replicas)
}

// hasEffectOf reports whether a replica list serves the purpose of a move, even with other brokers. For example,
// [2 3 5] does for [1 2 3] -> [2 3 4].
func hasEffectOf(a *Assignment, replicas []state.BrokerID) bool {
	if len(a.After) < len(a.StartsFrom()) { // A lower factor can drop any replica.
		return len(replicas) <= len(a.After)
	}
	dropped := state.Without(slices.Concat(a.Before, a.Origin), a.After)
	return len(replicas) >= len(a.After) && !state.Overlap(replicas, dropped)
}
