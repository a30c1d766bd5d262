package planner

import (
	"cmp"
	"fmt"
	"iter"
	"slices"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file checks that a finished plan edits nothing that it holds back. It reads only the holds and the edits, so it
// does not depend on how a hold was made, or on how its keys were left out.

// heldKey is a key that waits. The partition is zero if the key waits as a whole.
type heldKey struct {
	plans.Key
	partition state.TopicPartition
}

// checkHolds fails a plan that edits a held key. That would be a bug in the planner, and must not reach the cluster.
func checkHolds(c *clusterModel, p *plans.Plan) {
	for e, key := range heldEdits(c, p) {
		failure := failedSafetyCheck(fmt.Sprintf("it changes %s, which must wait", key.Describe()))
		failure.Address = string(e.Causes[0]) // A job then leaves out only that change.
		p.Diagnostics, p.Errored = append(p.Diagnostics, failure), true
		return
	}
}

// heldEdits returns the edits that the plan's holds forbid, each with one of the held keys that ask for it.
func heldEdits(c *clusterModel, p *plans.Plan) iter.Seq2[*plans.Edit, plans.Key] {
	return func(yield func(*plans.Edit, plans.Key) bool) {
		if len(p.Holds) == 0 {
			return
		}
		isHeld := heldKeysOf(p)
		for e := range p.Edits() {
			partition, _ := e.MovedPartition()
			keys := lists.Filter(keysAskingFor(c, &e), func(key plans.Key) bool {
				return isHeld[heldKey{Key: key}] || e.Assignment != nil && isHeld[heldKey{key, partition}]
			})
			if len(keys) > 0 && !yield(&e, keys[0]) {
				return
			}
		}
	}
}

func heldKeysOf(p *plans.Plan) map[heldKey]bool {
	isHeld := map[heldKey]bool{}
	for _, h := range p.Holds {
		for _, u := range h.Changes {
			key := u.Key
			partitions, isLimited := h.Partitions[key]
			if key.Address.IsBroker() && key.CanMove() {
				key.Item = "" // An edit does not say which log dir of a broker asks for it.
			}
			if !isLimited {
				partitions = []state.TopicPartition{{}}
			}
			for _, partition := range partitions {
				isHeld[heldKey{key, partition}] = true
			}
		}
	}
	return isHeld
}

// keysAskingFor returns the keys whose hold forbids an edit. A key without a field stands for a whole block.
func keysAskingFor(c *clusterModel, e *plans.Edit) (keys []plans.Key) {
	_, isMove := e.MovedPartition()
	if !e.CanMove() { // Otherwise the edits of the partitions' lists show whether the factor, replicas or leaders change.
		keys = append(keys, e.Key)
	} else if isNewPartition := e.Assignment != nil && !isMove; isNewPartition {
		keys = append(keys, plans.Key{Address: e.Address, Field: plans.FieldReplicas})
	}
	for _, cause := range e.Causes {
		fields := []plans.Field{"", plans.FieldAbsent}
		if isMove {
			fields = fieldsAskingForMove(c, e, cause)
		}
		keys = append(keys, lists.Map(fields, func(f plans.Field) plans.Key {
			return plans.Key{Address: cause, Field: f}
		})...)
	}
	return keys
}

// fieldsAskingForMove returns the fields by which one of its causes asks for the move of an existing partition. It
// omits the field "" for a repair and a demotion, because those go on even if the rest of their block waits.
func fieldsAskingForMove(c *clusterModel, e *plans.Edit, cause plans.Address) []plans.Field {
	a := e.Assignment
	id, isBroker := cause.Broker()
	switch {
	case cause == plans.BalanceAddress:
		return []plans.Field{"", plans.FieldBalance}
	case a == nil: // The replica moves between the log dirs of a broker.
		return []plans.Field{"", plans.FieldDrain}
	case isBroker:
		b := c.broker(id)
		p := cmp.Or(c.snapshot.Partition(state.TopicPartition{Topic: e.Topic(), Partition: a.Partition}), &state.Partition{})
		if slices.Contains(a.After, id) || !b.drains && !b.evicts(p) {
			return []plans.Field{plans.FieldLeaders}
		} else if b.dead || b.replacesFailed(p) {
			return []plans.Field{plans.FieldDead}
		}
		return []plans.Field{"", plans.FieldDrain}
	case len(a.After) != len(a.Before):
		return []plans.Field{"", plans.FieldReplicationFactor, plans.FieldReplicas}
	case slices.ContainsFunc(e.Causes, plans.Address.IsBroker):
		return nil // No hold of a topic keeps a drain or a repair from moving it.
	case state.SameSet(a.Before, a.After):
		return []plans.Field{"", plans.FieldLeaders}
	}
	return []plans.Field{"", plans.FieldReplicas}
}

// failedSafetyCheck returns the error of a plan that the planner should never have made.
func failedSafetyCheck(problem string) diag.Diagnostic {
	return newDiagnostic(diag.SeverityError, "internal_proof", "", diag.Source{},
		"This plan fails its own safety check: "+problem,
		"This is a bug in ballast, not in your configuration. The plan cannot be applied. "+
			"Please report it with the configuration and the output of `ballast snapshot`.")
}
