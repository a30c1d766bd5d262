package merge

import (
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/plans"
	"ballast/state"
)

// This file lets keys wait that could be written, because something else must come first.

// holdUnreadable lets the keys wait that depend on a declaration with errors. What was recalled for
// it can be out of date, so that never deletes records or revokes access. asRead is the head before
// anything was recalled.
func holdUnreadable(changes []*change, head, asRead *config.Desired, live *state.Snapshot) {
	for _, c := range changes {
		if c.verdict == writes && restsOnUnreadable(c, head, asRead, live) {
			c.wait("its declaration, or the folder of its team, has errors")
		}
	}
}

// restsOnUnreadable reports whether a change could do harm that cannot be undone, and its declaration has errors.
func restsOnUnreadable(c *change, head, asRead *config.Desired, live *state.Snapshot) bool {
	topic := topicOf(c.Key)
	canDelete := false
	switch c.Field {
	case plans.FieldACL:
		if c.revokes() {
			return cannotReadAccess(asRead, asRead.GranteeOf(c.acl())) || cannotReadAccess(asRead, c.was.block)
		}
		return cannotReadAccess(head, head.GranteeOf(c.acl()))
	case plans.FieldExists:
		canDelete = true
	case plans.FieldConfig:
		canDelete = state.IsRetentionKey(c.Item) || plans.CanDeleteRecords(c.Item)
	case plans.FieldPartitions, plans.FieldReplicationFactor, plans.FieldReplicas, plans.FieldLeaders, plans.FieldCordon,
		plans.FieldLogDir, plans.FieldDrain, plans.FieldDead, plans.FieldBalance, plans.FieldThrottle:
	}
	return canDelete && live.Topic(topic) != nil && cannotRead(asRead, topic)
}

// holdACLs lets the changes of ACLs wait for the waiting ones that must come first. A new change waits
// only for those of its own merge, so that nobody can block it in advance. It reports whether it has
// held any.
func holdACLs(changes []*change) (held bool) {
	waiting := lists.Filter(changes, func(c *change) bool { return c.verdict == waits && c.Field == plans.FieldACL })
	for _, c := range changes {
		isDue := c.verdict == writes || (c.verdict == closes && c.isImplied)
		if c.Field != plans.FieldACL || !isDue {
			continue
		}
		first := slices.IndexFunc(waiting, func(other *change) bool { return (other.Since == c.Since || !c.fresh) && c.needs(other) })
		if first >= 0 {
			c.wait("it waits for " + waiting[first].Words())
			held = true
		}
	}
	return held
}

// needs reports whether the change of an ACL must wait for another one. A revocation needs the rule that
// replaces it. A DENY stays until the ALLOW that it hides is gone, and a new ALLOW needs the DENY that limits it.
func (c *change) needs(other *change) bool {
	acl, first := c.acl(), other.acl()
	isReplaced := c.revokes() && !other.revokes() && acl.Deny == first.Deny
	uncovers := c.revokes() && acl.Deny && other.revokes() && !first.Deny
	lacksDenial := !c.revokes() && !acl.Deny && !other.revokes() && first.Deny
	return (isReplaced || uncovers || lacksDenial) && acl.Overlaps(first)
}

func (c *change) revokes() bool { return c.Field == plans.FieldACL && !c.target.isDeclared() }
