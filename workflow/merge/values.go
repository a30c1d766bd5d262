package merge

import (
	"cmp"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file has the merge rules for absent principals and for plain values. A plain value is a setting that is only a
// name with a value, such as a quota or a broker default. It belongs to an entity, as a quota belongs to a user.

// addValues adds the keys that the blocks of plain values declare, including their allow_data_loss, and a key for each
// absent principal.
func (d *declarations) addValues() {
	for _, b := range d.Values {
		for name, text := range b.Values {
			d.values[plans.ValueKey(b.Entity, name)] = value{explicit: plans.SetTo(text)}
		}
		if b.AllowDataLoss.IsGiven() {
			d.values[consentKey(plans.EntityAddress(b.Entity))] = consentValue(b.AllowDataLoss)
		}
	}
	for _, absent := range d.AbsentPrincipals {
		d.values[plans.AbsentPrincipalKey(absent.Name)] = value{explicit: on}
		if absent.DeletePassword {
			d.values[plans.DeletePasswordKey(absent.Name)] = value{explicit: on}
		}
	}
}

// entityOf returns the entity, such as a user with quotas, that the key of a plain value belongs to. The result
// is meaningless for other keys.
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

// isRemovedWithBlock reports whether the change removes a plain value from the cluster because its whole block was
// removed. That is how a quota is removed.
func (c *change) isRemovedWithBlock() bool {
	if !isKnownValue(c.Key) || c.leavesPassword {
		return false
	}
	if entityOf(c.Key).Kind().IsSingle {
		return false // Removing a block such as broker_defaults leaves its values in the cluster.
	}
	// A quota block declares every rate: a rate that it leaves out is declared as plans.Absent (see declarations.value).
	// So a rate is undeclared only if the block is gone.
	return !c.target.isDeclared()
}

// keepsLiveValue reports whether the change only stops managing a plain value, which stays in the cluster as it is.
// An example is the removal of the broker_defaults block.
func (c *change) keepsLiveValue() bool {
	return !c.target.isDeclared() && !c.isRemovedWithBlock()
}

// adviceForRemovedBlock is appended to the conflict of a value whose block was removed.
//
// For example, a merge removes a quota block with a rate of 1 MB/s, but somebody has set 3 MB/s by hand. The merge
// leaves that rate in the cluster. The usual way to resolve a conflict is `apply -target`, but that command needs a
// block. Applying an empty quota block removes the rate.
func (c *change) adviceForRemovedBlock() string {
	const stays = ". It stays, and is no longer managed. "
	if c.Address.IsLogin() {
		return stays + "To delete it, use an absent_principal block"
	}
	return stays + "To overwrite it, first declare its block again, empty"
}

// loweredMinISR returns live.LoweredMinISR() for the key of the cluster's default min ISR, and nil for other keys.
func loweredMinISR(key plans.Key, live *state.Snapshot) *state.LoweredMinISR {
	if key != plans.DefaultKey(state.MinISRConfig) {
		return nil
	}
	return live.LoweredMinISR()
}

// evaluateValue sets the verdict of a change that sets or removes a plain value.
func (c *change) evaluateValue(live *state.Snapshot) {
	if c.keepsLiveValue() {
		c.verdict = done
		return
	}
	target := cmp.Or(c.target.explicit, plans.Absent) // The value of a removed block must become absent.
	inCluster := c.Read(live)
	lowered := loweredMinISR(c.Key, live)
	switch {
	case c.Address.IsLogin() && c.evaluateForeignPassword(inCluster):
	case inCluster.NotOffered && target == plans.Absent: // A cluster without such values has none to remove.
		c.verdict = done
	case inCluster.IsUnknown():
		c.wait(inCluster.WhyUnknown)
	case lowered != nil && target == plans.Absent: // The planner leaves such a default alone.
		c.verdict = done
	default:
		if lowered != nil && c.expects(plans.Absent) && c.Same(target, plans.SetTo(strconv.Itoa(lowered.Static))) {
			// The change restores the value that the old files stood for, so it overwrites nobody's decision.
			if lower := plans.SetTo(strconv.Itoa(lowered.Default)); !c.expects(lower) {
				c.Expected = append(slices.Clip(c.Expected), lower)
			}
		}
		c.compare(inCluster.Value, target)
	}
	if c.conflict != "" && c.isRemovedWithBlock() {
		c.conflict += c.adviceForRemovedBlock()
	}
}

// evaluateAbsentPrincipal evaluates the declaration of a principal as absent. The plan then removes all of its
// access, including what was granted by hand, so the change never conflicts.
func (c *change) evaluateAbsentPrincipal(live *state.Snapshot) {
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
	g, _ := key.Address.Grantee() // The key of an ACL always has a grantee.
	return key.Field == plans.FieldACL && d.AbsentPrincipal(g.Principal) != nil
}

// isCoveredByAbsentPrincipal reports whether a key is an ACL or a quota of a principal that is declared absent.
func (d *declarations) isCoveredByAbsentPrincipal(key plans.Key) bool {
	if isKnownValue(key) {
		return d.AbsentPrincipal(entityOf(key).Principal()) != nil
	}
	return d.isACLOfAbsentPrincipal(key)
}

// withDueKeys returns a copy of the blocks of plain values, each with its config.ValueBlock.Due.
func withDueKeys(blocks []config.ValueBlock, changes []*change) []config.ValueBlock {
	due := lists.ByKey(lists.Filter(dueKeys(changes), isKnownValue), entityOf)
	blocks = slices.Clone(blocks)
	for i := range blocks {
		for _, key := range due[blocks[i].Entity] {
			blocks[i].Due = append(blocks[i].Due, key.Item)
		}
	}
	return blocks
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
