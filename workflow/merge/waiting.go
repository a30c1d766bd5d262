package merge

import (
	"bytes"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file overrides the verdicts of the function judge. A change that could be written must still wait if
// its declaration has errors, or if another change must be applied first.

// deferUnreadable makes a change wait if it depends on a declaration that has errors in the head. So a value
// is only ever written as the head declares it, never from an earlier commit.
func deferUnreadable(changes []*change, head *declarations) {
	for _, c := range changes {
		source := head.source(c.Key, c.before)
		isFromEarlierCommit := source != head.versions.latest()
		mustWait := c.verdict == writes && (isFromEarlierCommit || c.awaitsRepair(head))
		wasNeverReadable := source == nil
		if wasNeverReadable || mustWait {
			c.conflict = ""
			c.wait(hasErrors)
		}
	}
}

// hasErrors is the Reason of the changes that deferUnreadable makes wait.
const hasErrors = "its declaration, or the folder of its team, has errors"

// awaitsRepair reports whether the change of an ACL must wait, because another block that can declare the
// same ACL has errors.
//
// Usually the last valid version of such a block is used, and the change does not wait. So a broken folder
// cannot prevent revoking the access of a leaked principal. But the change waits if that block has errors in
// every version. A revocation also waits if the ACL's declaration may just have moved into the block with
// errors.
func (c *change) awaitsRepair(head *declarations) bool {
	if c.Field != plans.FieldACL || head.isACLOfAbsentPrincipal(c.Key) {
		return false
	}
	// Two blocks can declare the ACL: one in the folder of the team that owns the resource, and one in the top folder.
	teamBlock := head.GranteeOf(c.acl())
	topBlock := config.Grantee{Principal: teamBlock.Principal}
	wasNeverReadable := head.versions.ofBlock(teamBlock) == nil || head.versions.ofBlock(topBlock) == nil
	if wasNeverReadable {
		return true
	}
	if !c.revokes() {
		return false
	}
	latest := head.versions.latest()
	if !latest.canReadBlock(topBlock) {
		return true
	}
	// The ACL can have moved into the team's block only if the team's files have changed and name the principal.
	hasFolderChanged := c.oldVersion == nil || c.oldVersion.folders[teamBlock.Team] != latest.folders[teamBlock.Team]
	return !latest.canReadBlock(teamBlock) && hasFolderChanged && latest.mentions(teamBlock)
}

// mentions reports whether the name of g's principal appears anywhere in the files of g's team. It
// searches the text, because the files cannot be evaluated.
func (v *Version) mentions(g config.Grantee) bool {
	folder := (&config.Team{Name: g.Team}).Folder()
	return slices.ContainsFunc(v.Desired.Files, func(name string) bool {
		return strings.HasPrefix(name, folder) && bytes.Contains(v.Text(name), []byte(g.Principal))
	})
}

// closeWithoutOldValue keeps a change from being written if its old declaration has errors in every version. Without
// the old value, a difference from the cluster could also be a fix by hand. Changes of a topic that does not exist
// yet are still written, since there is nothing to overwrite.
func closeWithoutOldValue(changes []*change, live *state.Snapshot) {
	for _, c := range changes {
		isOldValueKnown := c.oldVersion != nil
		if isOldValueKnown || c.verdict != writes || isOfMissingTopic(c.Key, live) {
			continue
		}
		if c.CanConflict() {
			c.refuse("it is not as declared, and no applied commit shows whether a merge or a person has caused that")
		} else {
			c.verdict = done // Changes such as drains have no live value that a person could have set.
		}
	}
}

// deferACLs makes the change of an ACL wait if it needs another change that is waiting. See
// plans.ACLChange.Needs. A new change waits only for changes of its own merge, so that nobody can block a
// future change by leaving one pending. deferACLs reports whether it has deferred any change.
func deferACLs(changes []*change) (deferred bool) {
	waiting := lists.Filter(changes, func(c *change) bool { return c.verdict == waits && c.Field == plans.FieldACL })
	for _, c := range changes {
		// An implied ACL counts as done only because of another ACL, whose grant can still be waiting.
		canBeDeferred := c.verdict == writes || (c.verdict == done && c.isImplied)
		if c.Field != plans.FieldACL || !canBeDeferred {
			continue
		}
		first := slices.IndexFunc(waiting, func(other *change) bool {
			isOfSameMerge := other.Since == c.Since
			mayWaitForOther := isOfSameMerge || !c.isFromThisRun
			return mayWaitForOther && c.aclChange().Needs(other.aclChange())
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
