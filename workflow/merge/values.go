package merge

import (
	"cmp"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the merge rules for plain values, such as quotas and broker defaults, and for absent
// principals. Their blocks always come from the head commit, because an invalid one stops the whole merge.
// Only a topic that has errors is taken from an earlier commit (see versions.go).

// addValues adds the keys of plain values and absent principals.
func (d *declarations) addValues() {
	for _, b := range d.Values {
		for name, text := range b.Values {
			d.values[plans.ValueKey(b.Entity, name)] = value{own: plans.SetTo(text)}
		}
		if b.AllowDataLoss.IsGiven() {
			d.values[consentKey(plans.EntityAddress(b.Entity))] = consentValue(b.AllowDataLoss)
		}
	}
	for _, absent := range d.AbsentPrincipals {
		d.values[plans.AbsentKey(absent.Name)] = value{own: on}
	}
}

// entityOf returns the entity, such as a user with quotas, that the key of a plain value belongs to.
func entityOf(key plans.Key) state.Entity {
	e, _ := key.Address.Entity()
	return e
}

// isKnownValue reports whether a key belongs to a plain value that this version of ballast knows.
func isKnownValue(key plans.Key) bool { return key.Field == plans.FieldValue && key.IsKnown() }

// removesIfUnset reports whether a plain value must be removed from the cluster if its block does not
// set it. It returns false if the block does not exist.
func (d *declarations) removesIfUnset(key plans.Key) bool {
	return isKnownValue(key) && d.ValueBlock(entityOf(key)) != nil && entityOf(key).Kind().Removes(key.Item)
}

// isRemovedWithBlock reports whether the change removes a plain value because its whole block was removed.
// That is how a quota is removed. In contrast, removing the broker_defaults block leaves its values in the cluster.
func (c *change) isRemovedWithBlock() bool {
	return isKnownValue(c.Key) && !c.target.isDeclared() && !entityOf(c.Key).Kind().IsSingle
}

func (c *change) judgeValue(live *state.Snapshot) {
	now, target := c.Read(live), cmp.Or(c.target.own, plans.Absent)
	switch {
	case !c.target.isDeclared() && !c.isRemovedWithBlock(): // The value is no longer declared, and stays as it is.
		c.verdict = done
	case now.NotOffered && target == plans.Absent: // A cluster without such values has none to remove.
		c.verdict = done
	case now.IsUnknown():
		c.wait(now.WhyUnknown)
	default:
		c.compare(now.Value, target)
	}
	// `apply -target` cannot overwrite a value that has no block, so tell the user how else to resolve the conflict.
	if c.conflict != "" && c.isRemovedWithBlock() {
		c.conflict += ". It stays, and is no longer managed. To overwrite it, first declare its block again, empty"
	}
}

// judgeAbsentPrincipal judges the declaration of a principal as absent. The plan then removes all of its
// access, including what was granted by hand, so the change never conflicts.
func (c *change) judgeAbsentPrincipal(live *state.Snapshot) {
	switch {
	case !c.target.isDeclared(): // Removing the absent_principal block changes nothing in the cluster.
		c.verdict = done
	case live.Access == nil || live.Access.Unreadable != "":
		c.wait("the ACLs cannot be read")
	default:
		c.verdict = writes
	}
}

// isACLOfAbsentPrincipal reports whether a key is an ACL of a principal that is declared absent.
func (d *declarations) isACLOfAbsentPrincipal(key plans.Key) bool {
	g, _ := key.Address.Grantee()
	return key.Field == plans.FieldACL && d.AbsentPrincipal(g.Principal) != nil
}

// isCoveredByAbsentPrincipal reports whether a key is an ACL or a quota of a principal that is declared absent.
func (d *declarations) isCoveredByAbsentPrincipal(key plans.Key) bool {
	if isKnownValue(key) {
		return d.AbsentPrincipal(entityOf(key).Principal()) != nil
	}
	return d.isACLOfAbsentPrincipal(key)
}

// withRemovedBlocks returns the blocks of plain values, plus an empty block for each one that a change has
// removed. An empty block makes the planner remove the entity's values.
func withRemovedBlocks(blocks []config.ValueBlock, changes []*change) []config.ValueBlock {
	blocks = slices.Clone(blocks)
	for _, c := range lists.Filter(changes, (*change).isRemovedWithBlock) {
		blocks = append(blocks, config.ValueBlock{Entity: entityOf(c.Key)})
	}
	// If an entity has both a declared and an empty block, the declared one stays first and is kept.
	slices.SortStableFunc(blocks, func(a, b config.ValueBlock) int { return a.Compare(b.Entity) })
	return slices.CompactFunc(blocks, func(a, b config.ValueBlock) bool { return a.Entity == b.Entity })
}
