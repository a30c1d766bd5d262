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
	"ballast/plans"
	"ballast/state"
)

// This file merges plain values and absent principals. Both are declared in the top folder, so no
// earlier version ever stands in for them.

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

// entityOf returns the entity of a key of a plain value.
func entityOf(key plans.Key) state.Entity {
	e, _ := key.Address.Entity()
	return e
}

// isKnownValue reports whether a key is that of a plain value that this version of ballast has.
func isKnownValue(key plans.Key) bool { return key.Field == plans.FieldValue && key.IsKnown() }

// declaresAbsent reports whether a key is a plain value that its block removes, because it does not name it.
func (d *declarations) declaresAbsent(key plans.Key) bool {
	return isKnownValue(key) && d.ValueBlock(entityOf(key)) != nil && entityOf(key).Kind().Removes(key.Item)
}

// goesWithBlock reports whether the key is a plain value whose block was removed, and that does not stay.
func (c *change) goesWithBlock() bool {
	return isKnownValue(c.Key) && !c.target.isDeclared() && !entityOf(c.Key).Kind().IsSingle
}

// setting returns the text in the value of a config or a plain value, or nil if it is not set.
func setting(value string) *string {
	if text, isSet := override(value); isSet {
		return &text
	}
	return nil
}

func (c *change) judgeValue(live *state.Snapshot) {
	e := entityOf(c.Key)
	target := cmp.Or(c.target.text, plans.Absent)
	values, known := live.ValuesOf(e)
	switch set := live.Values[e.Block]; {
	case !c.target.isDeclared() && !c.goesWithBlock(): // the cluster keeps what it has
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
	if c.conflict != "" && c.goesWithBlock() { // Without a block, drift does not show the value, and -target cannot select it.
		c.conflict += ". It stays, and is no longer managed. To overwrite it, first declare its block again, empty"
	}
}

// judgeAbsentPrincipal lets the plan remove all that the principal has. No change by hand conflicts with that.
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

// withRemovedBlocks returns the blocks of plain values, and an empty one for each that a merge has removed.
func withRemovedBlocks(blocks []config.ValueBlock, changes []*change) []config.ValueBlock {
	removed := lists.Filter(changes, (*change).goesWithBlock)
	blocks = slices.Concat(blocks, lists.Map(removed, func(c *change) config.ValueBlock { return config.ValueBlock{Entity: entityOf(c.Key)} }))
	slices.SortStableFunc(blocks, func(a, b config.ValueBlock) int { return a.Compare(b.Entity) })
	return slices.CompactFunc(blocks, func(a, b config.ValueBlock) bool { return a.Entity == b.Entity })
}

// inheritedLoss returns the records that a key of a plain value or of its consent lets a merge delete, or "".
// A value changes from that of the base, which the merge expects, and all values of the block change together.
// Consent counts for all that differs from the snapshot, since an earlier merge can be waiting for it.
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
		v := plans.StepConfig{Name: k.Name, Before: plans.ValueIn(live, k.Name), After: setting(target.text)}
		isChanged[k.Name] = (setting(was.text) != nil || v.After != nil) && differs(key, r.base, r.head)
		if isChanged[k.Name] && setting(was.text) != nil {
			v.Before = setting(was.text)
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

// checkValueConsent fails the plan for each plain value that deletes records without allow_data_loss.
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
