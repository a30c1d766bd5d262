package merge

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the merge rules for plain values, such as quotas and broker defaults, and for absent
// principals. A topic that has errors is taken from an earlier commit (see versions.go), but these two always
// come from the head. They need no such fallback, since an invalid block of either kind stops the whole merge.

// addValues adds the keys of plain values and absent principals.
func (d *declarations) addValues() {
	for _, b := range d.Values {
		for name, text := range b.Values {
			d.values[plans.ValueKey(b.Entity, name)] = value{text: strconv.Quote(text)}
		}
		if b.AllowDataLoss {
			d.values[plans.Key{Address: plans.EntityAddress(b.Entity), Field: plans.FieldConsent, Item: allowDataLoss}] = value{text: on}
		}
	}
	for _, absent := range d.AbsentPrincipals {
		d.values[plans.AbsentKey(absent.Name)] = value{text: on}
	}
}

// entityOf returns the entity, such as a user with quotas, that the key of a plain value belongs to.
func entityOf(key plans.Key) state.Entity {
	e, _ := key.Address.Entity()
	return e
}

// isKnownValue reports whether a key belongs to a plain value that this version of ballast knows.
func isKnownValue(key plans.Key) bool { return key.Field == plans.FieldValue && key.IsKnown() }

// declaresAbsent reports whether leaving a plain value out of its block means that the value must be removed
// from the cluster. It returns false if the block does not exist.
func (d *declarations) declaresAbsent(key plans.Key) bool {
	return isKnownValue(key) && d.ValueBlock(entityOf(key)) != nil && entityOf(key).Kind().Removes(key.Item)
}

// isRemovedWithBlock reports whether the change removes a plain value because its whole block was removed.
// Values of a kind with a single block, such as broker defaults, stay in the cluster instead.
func (c *change) isRemovedWithBlock() bool {
	return isKnownValue(c.Key) && !c.target.isDeclared() && !entityOf(c.Key).Kind().IsSingle
}

// valueOrNil is like unquote, but returns nil for a value that is not set.
func valueOrNil(value string) *string {
	if text, isSet := unquote(value); isSet {
		return &text
	}
	return nil
}

func (c *change) judgeValue(live *state.Snapshot) {
	e := entityOf(c.Key)
	target := cmp.Or(c.target.text, plans.Absent)
	values, known := live.ValuesOf(e)
	switch set := live.Values[e.Block]; {
	case !c.target.isDeclared() && !c.isRemovedWithBlock(): // The value is no longer declared, and stays as it is.
	case set != nil && set.NotOffered && target == plans.Absent:
	case set != nil && set.NotOffered:
		c.wait("the cluster does not offer " + e.Kind().Noun)
	case !known:
		c.wait("the " + e.Kind().Noun + " cannot be read")
	case plans.ValueIn(values, c.Item) == nil:
		c.compare(plans.Absent, target)
	default:
		c.compare(strconv.Quote(values[c.Item]), target)
	}
	// The usual advice for a conflict is that it is now drift, and that `apply -target` overwrites it. Neither
	// is true without a block, so this conflict needs its own advice.
	if c.conflict != "" && c.isRemovedWithBlock() {
		c.conflict += ". It stays, and is no longer managed. To overwrite it, first declare its block again, empty"
	}
}

// judgeAbsentPrincipal judges the declaration of a principal as absent. The plan then removes all of its
// access, including what was granted by hand, so the change never conflicts.
func (c *change) judgeAbsentPrincipal(live *state.Snapshot) {
	switch {
	case !c.target.isDeclared():
	case live.Access == nil || live.Access.Unreadable != "":
		c.wait("the ACLs cannot be read")
	default:
		c.verdict = writes
	}
}

// isOfAbsentPrincipal reports whether a key is an ACL of a principal that is declared absent.
func (d *declarations) isOfAbsentPrincipal(key plans.Key) bool {
	g, _ := key.Address.Grantee()
	return key.Field == plans.FieldACL && d.AbsentPrincipal(g.Principal) != nil
}

// withRemovedBlocks returns the blocks of plain values, plus an empty block for each one that a change has
// removed. An empty block makes the planner remove the entity's values.
func withRemovedBlocks(blocks []config.ValueBlock, changes []*change) []config.ValueBlock {
	removed := lists.Filter(changes, (*change).isRemovedWithBlock)
	blocks = slices.Concat(blocks, lists.Map(removed, func(c *change) config.ValueBlock { return config.ValueBlock{Entity: entityOf(c.Key)} }))
	slices.SortStableFunc(blocks, func(a, b config.ValueBlock) int { return a.Compare(b.Entity) })
	return slices.CompactFunc(blocks, func(a, b config.ValueBlock) bool { return a.Entity == b.Entity })
}

// inheritedLoss describes the records that topics lose because they inherit a changed default, or returns "".
// The change c is about either a plain value or allow_data_loss in its block.
//
// If c is about a value, the result is the loss from that value, with the block's other changes also applied.
// The old value is the one in the base, because the merge expects to find it in the cluster. If the base sets
// none, the old value is the one in the snapshot.
//
// If c adds allow_data_loss, the result is the loss from the values that the pull request does not edit, but
// that the cluster does not have yet. An earlier merge may have left them pending until this consent is given.
func (r *reviewer) inheritedLoss(c *change) string {
	e := entityOf(c.Key)
	b := r.head.ValueBlock(e)
	if b == nil || !e.Kind().IsInherited() || !c.target.isDeclared() {
		return ""
	}
	live, _ := r.live.ValuesOf(e)
	merged := plans.ValueChange{Entity: e}
	isChanged := map[string]bool{}
	for _, k := range e.Kind().Keys {
		key := plans.ValueKey(e, k.Name)
		was, target := r.base.value(key), r.head.value(key)
		v := plans.StepConfig{Name: k.Name, Before: plans.ValueIn(live, k.Name), After: valueOrNil(target.text)}
		isChanged[k.Name] = (valueOrNil(was.text) != nil || v.After != nil) && differs(key, r.base, r.head)
		if isChanged[k.Name] && valueOrNil(was.text) != nil {
			v.Before = valueOrNil(was.text)
		}
		if target.isDeclared() && (isChanged[k.Name] || c.Field == plans.FieldConsent) && !config.SameValue(&k, v.Before, v.After) {
			merged.Values = append(merged.Values, plans.ValueEdit{StepConfig: v})
		}
	}
	merged.FindInheritingTopics(r.live, r.plan.Changes)
	counted := lists.Filter(merged.Values, func(v plans.ValueEdit) bool {
		return len(v.Losses) > 0 && (v.Name == c.Item || (c.Field == plans.FieldConsent && !isChanged[v.Name]))
	})
	return strings.Join(lists.Map(counted, func(v plans.ValueEdit) string { return v.LossWords() }), ", and ")
}

// checkValueConsent adds an error to the plan for each plain value that deletes records without
// allow_data_loss.
func (r *reviewer) checkValueConsent() {
	for _, k := range r.plan.Review.Keys {
		if b := r.head.ValueBlock(entityOf(k.Key)); k.Field == plans.FieldValue && k.Loss != "" && !b.AllowDataLoss {
			d := diag.ErrorAt("data_loss", fmt.Sprintf("%s would delete %s", k.Item, k.Loss),
				fmt.Sprintf("The merge would not change it. If you agree to the loss, add allow_data_loss = true to %s.", b.Words()), b.At(k.Item).Range())
			d.Address = string(k.Address)
			r.plan.Diagnostics = append(r.plan.Diagnostics, d)
		}
	}
}
