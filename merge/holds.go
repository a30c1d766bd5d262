package merge

import (
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/plans"
)

// This file lets keys wait that could be written, because something else must come first.

// holdUnreadable lets the keys wait that depend on a declaration with errors. What was recalled for
// it can be out of date, so that never deletes records or revokes access. asRead is the head before
// anything was recalled.
func holdUnreadable(changes []*change, head, asRead *config.Desired) {
	for _, c := range changes {
		var isUnknown bool
		switch {
		case c.verdict != writes:
		case c.revokes():
			isUnknown = cannotReadAccess(asRead, c.acl())
		case c.Field == plans.FieldACL:
			isUnknown = cannotReadAccess(head, c.acl())
		case c.Field == plans.FieldExists && c.target.text == plans.Absent, c.Field == plans.FieldConfig && governsRetention(c.Item):
			isUnknown = cannotRead(asRead, topicOf(c.Key))
		}
		if isUnknown {
			c.wait("its declaration, or the folder of its team, has errors")
		}
	}
}

// holdRevocations lets a revocation wait for the waiting ACLs of the same merge that must change first:
// one that replaces it, or an ALLOW that it hides. It reports whether it has held any.
func holdRevocations(changes []*change) (held bool) {
	waiting := lists.Filter(changes, func(c *change) bool { return c.verdict == waits && c.Field == plans.FieldACL })
	for _, c := range changes {
		if c.verdict != writes || !c.revokes() {
			continue
		}
		revoked := c.acl()
		first := slices.IndexFunc(waiting, func(other *change) bool {
			acl := other.acl()
			replaces := !other.revokes() && acl.Deny == revoked.Deny
			isHidden := other.revokes() && revoked.Deny && !acl.Deny
			return other.Since == c.Since && (replaces || isHidden) && revoked.Overlaps(acl)
		})
		if first >= 0 {
			c.wait("it waits for " + waiting[first].Words())
			held = true
		}
	}
	return held
}

func (c *change) revokes() bool { return c.Field == plans.FieldACL && !c.target.isDeclared() }
