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
		var isUnknown bool
		switch {
		case c.verdict != writes:
		case c.revokes():
			isUnknown = cannotReadAccess(asRead, asRead.GranteeOf(c.acl())) || cannotReadAccess(asRead, c.was.block)
		case c.Field == plans.FieldACL:
			isUnknown = cannotReadAccess(head, head.GranteeOf(c.acl()))
		case live.Topic(topicOf(c.Key)) == nil: // it has no records
		case c.Field == plans.FieldExists, c.Field == plans.FieldConfig && (governsRetention(c.Item) || plans.CanDeleteRecords(c.Item)):
			isUnknown = cannotRead(asRead, topicOf(c.Key))
		}
		if isUnknown {
			c.wait("its declaration, or the folder of its team, has errors")
		}
	}
}

// holdRevocations lets a revocation wait for the waiting ACLs that must change first: one that
// replaces it, or an ALLOW that it hides. A new revocation waits only for those of its own merge, so
// that nobody can block it in advance. It reports whether it has held any.
func holdRevocations(changes []*change) (held bool) {
	waiting := lists.Filter(changes, func(c *change) bool { return c.verdict == waits && c.Field == plans.FieldACL })
	for _, c := range changes {
		if !c.revokes() || !(c.verdict == writes || (c.verdict == closes && c.isImplied)) {
			continue
		}
		revoked := c.acl()
		first := slices.IndexFunc(waiting, func(other *change) bool {
			acl := other.acl()
			replaces := !other.revokes() && acl.Deny == revoked.Deny
			isHidden := other.revokes() && revoked.Deny && !acl.Deny
			return (other.Since == c.Since || !c.fresh) && (replaces || isHidden) && revoked.Overlaps(acl)
		})
		if first >= 0 {
			c.wait("it waits for " + waiting[first].Words())
			held = true
		}
	}
	return held
}

func (c *change) revokes() bool { return c.Field == plans.FieldACL && !c.target.isDeclared() }
