package checker

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/state"
	"ballast/state/sandbox"
)

// This file checks what a plan does to a move that an earlier run has started.

// movingPartition returns the partition of a write if a run has started a move of it that is in flight, or nil.
func (c *Checker) movingPartition(v sandbox.View, w write) *state.Partition {
	if now, _ := v.Replication(w.TopicPartition); !now.InFlight || !c.moving[w.TopicPartition] {
		return nil
	}
	return &v.Topic(w.Topic).Partitions[w.Partition]
}

// checkTakeover returns an error if the cancel of an earlier move drops a replica in sync that the plan keeps. Such a
// cancel is allowed if a fault has taken disk space, or if the metadata does not show the replica in sync yet.
func (r *Run) checkTakeover(v sandbox.View, w write) error {
	if w.kind != cancelMove || !r.checker.copies.spaceTaken.IsZero() {
		return nil
	}
	p := r.checker.movingPartition(v, w)
	if now, _ := v.Replication(w.TopicPartition); p == nil || now.ShownInSync < now.InSync {
		return nil
	}
	for _, a := range r.plan.change(w.Topic).Assignments {
		isKept := func(id state.BrokerID) bool { return slices.Contains(p.ISR, id) && slices.Contains(a.After, id) }
		if a.Partition == w.Partition && !state.SameSet(a.After, p.Target()) && slices.ContainsFunc(p.Adding, isKept) {
			return fmt.Errorf("%s drops %v, although %v are in sync and the plan ends on %v", w, p.Adding, p.ISR, a.After)
		}
	}
	return nil
}

// isRetarget reports whether a write gives one of ballast's moves, or an open repair, its planned target. Kafka carries
// that out correctly if the list both adds and drops a broker. It notes the copies that the new move carries over.
func (r *Run) isRetarget(v sandbox.View, w write) bool {
	if w.kind != reassign {
		return false
	}
	p := cmp.Or(r.checker.movingPartition(v, w), openRepair(v, w))
	if p == nil || !r.plan.hasStep(w) {
		return false
	}
	addsReplica := state.CountWithout(w.replicas, p.Replicas) > 0
	dropsReplica := state.CountWithout(p.Replicas, w.replicas) > 0
	if !addsReplica || !dropsReplica {
		return false
	}
	for _, id := range state.Without(p.Adding, p.ISR) {
		r.checker.inherited[replica{w.TopicPartition, id}] = true
	}
	return true
}

// openRepair returns the partition of a write if its move removes and awaits only offline replicas, and the write keeps
// all copies of that move. Otherwise it returns nil.
func openRepair(v sandbox.View, w write) *state.Partition {
	if now, _ := v.Replication(w.TopicPartition); !now.InFlight {
		return nil
	}
	p := &v.Topic(w.Topic).Partitions[w.Partition]
	isOnline := func(id state.BrokerID) bool { return v.Broker(id).Alive && !slices.Contains(p.Offline, id) }
	keepsCopies := state.CountWithout(p.Adding, p.ISR)+state.CountWithout(p.Adding, w.replicas) == 0
	if !keepsCopies || slices.ContainsFunc(slices.Concat(p.Removing, state.Without(p.Replicas, p.ISR)), isOnline) {
		return nil
	}
	return p
}

// stillCarriedOver returns the carried-over copies that are among the followers out of sync.
func (c *Checker) stillCarriedOver(followers []sandbox.Follower) map[replica]bool {
	copying := map[replica]bool{}
	for _, f := range followers {
		if r := (replica{f.TopicPartition, f.Broker}); c.inherited[r] {
			copying[r] = true
		}
	}
	return copying
}
