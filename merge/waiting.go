package merge

import (
	"bytes"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/plans"
	"ballast/state"
)

// This file lets keys wait that could be written, because something else must come first.

// deferUnreadable lets the keys wait that depend on a declaration with errors. So no value is ever
// written from a commit other than the head.
func deferUnreadable(changes []*change, head *declarations) {
	for _, c := range changes {
		source := head.source(c.Key, c.was)
		if source == nil || (c.verdict == writes && (source != head.versions[0] || c.awaitsRepair(head))) {
			c.conflict = ""
			c.wait(hasErrors)
		}
	}
}

const hasErrors = "its declaration, or the folder of its team, has errors"

// awaitsRepair reports whether an ACL must not change, although its own block can be read. Other blocks
// can also declare it. They count as they were, so that a broken folder does not keep a leaked principal in.
// But an ACL is not revoked if its block may just have moved into such a folder.
func (c *change) awaitsRepair(head *declarations) bool {
	if c.Field != plans.FieldACL || head.isOfAbsentPrincipal(c.Key) {
		return false
	}
	owner, latest := head.GranteeOf(c.acl()), head.versions[0]
	top := config.Grantee{Principal: owner.Principal}
	switch {
	case head.versions.ofBlock(owner) == nil, head.versions.ofBlock(top) == nil:
		return true
	case !c.revokes():
		return false
	case !latest.canReadBlock(top):
		return true
	}
	hasChanged := c.since == nil || c.since.folders[owner.Team] != latest.folders[owner.Team]
	return !latest.canReadBlock(owner) && hasChanged && latest.mentions(owner)
}

// mentions reports whether the name of a principal is anywhere in the files of a team.
func (v *Version) mentions(g config.Grantee) bool {
	folder := (&config.Team{Name: g.Team}).Folder()
	return slices.ContainsFunc(v.Desired.Files, func(name string) bool {
		return strings.HasPrefix(name, folder) && bytes.Contains(v.Text(name), []byte(g.Principal))
	})
}

// refuseUnknown keeps the keys from being written whose old declaration is unknown: their live values can
// be fixes by hand. A topic that does not exist has none.
func refuseUnknown(changes []*change, live *state.Snapshot) {
	for _, c := range changes {
		if isNewTopic := topicOf(c.Key) != "" && live.Topic(topicOf(c.Key)) == nil; c.since != nil || c.verdict != writes || isNewTopic {
			continue
		}
		c.verdict = closes
		if canConflict(c.Key) {
			c.conflict = "it is not as declared, and no applied commit shows whether a merge or a person has caused that"
		}
	}
}

// deferACLs lets the changes of ACLs wait for the waiting ones that must come first. A new change waits
// only for those of its own merge, so that nobody can block it in advance. It reports whether it has
// deferred any.
func deferACLs(changes []*change) (deferred bool) {
	waiting := lists.Filter(changes, func(c *change) bool { return c.verdict == waits && c.Field == plans.FieldACL })
	for _, c := range changes {
		isDue := c.verdict == writes || (c.verdict == closes && c.isImplied)
		if c.Field != plans.FieldACL || !isDue {
			continue
		}
		first := slices.IndexFunc(waiting, func(other *change) bool {
			return (other.Since == c.Since || !c.fresh) && c.aclChange().Needs(other.aclChange())
		})
		if first >= 0 {
			c.wait("it waits for " + waiting[first].Words())
			deferred = true
		}
	}
	return deferred
}

func (c *change) aclChange() plans.ACLChange {
	return plans.ACLChange{ACL: c.acl(), Revokes: c.revokes()}
}

func (c *change) revokes() bool { return c.Field == plans.FieldACL && !c.target.isDeclared() }
