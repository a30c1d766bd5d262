package merge

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file overrides the verdicts of the function evaluate. A change that could be written must still wait if
// its declaration has errors, or if another change must be applied first. A change is not written at all if its old
// value is unknown.

// deferUnreadable makes a change wait if it depends on a declaration that has errors in the head commit. So a value
// is only ever written as the head commit declares it.
func deferUnreadable(changes []*change, head *declarations) {
	for _, c := range changes {
		if c.dependsOnUnreadable(head) {
			c.conflict = "" // The change now waits, so it no longer counts as a conflict.
			c.wait("its declaration, or the folder of its team, has errors")
			c.brokenBlock = "A block or a folder that can also declare it has errors."
		}
	}
}

// dependsOnUnreadable reports whether a change must wait until the errors in a declaration are corrected.
func (c *change) dependsOnUnreadable(head *declarations) bool {
	// source is the newest version in which the declaration has no errors. If the head no longer declares an ACL,
	// the old value c.before tells which block to check.
	source := head.source(c.Key, c.before)
	switch {
	case source == nil:
		return true // The declared value is unknown, so no verdict can be trusted.
	case c.verdict != writes:
		return false
	case source != head.versions.latest():
		return true // The value would come from an earlier commit.
	}
	return c.dependsOnBrokenACLBlock(head)
}

// dependsOnBrokenACLBlock reports whether the change of an ACL must wait, because a block that can declare the
// same ACL has errors. In most cases the last valid version of that block is used instead, and nothing waits.
func (c *change) dependsOnBrokenACLBlock(head *declarations) bool {
	if c.Field != plans.FieldACL {
		return false
	}
	if head.isACLOfAbsentPrincipal(c.Key) {
		return false // Errors in other blocks must not keep a leaked principal from losing its access.
	}
	// Two blocks can declare the ACL: one in the folder of the team that owns the resource, and one in the top folder.
	teamBlock := head.GranteeOf(c.acl())
	topBlock := config.Grantee{Principal: teamBlock.Principal, Team: topFolder}
	if head.versions.ofBlock(teamBlock) == nil || head.versions.ofBlock(topBlock) == nil {
		return true // One of the blocks has errors in every version, so nothing shows what that block declares.
	}
	return c.revokes() && c.mayHaveMovedIntoBrokenBlock(head.versions.latest(), teamBlock, topBlock)
}

// mayHaveMovedIntoBrokenBlock reports whether an ACL that looks revoked may still be declared, in a block that has
// errors in the latest version. For example, a merge moves a grant from the top folder to the folder of a team, and
// makes a typo there. No valid block declares the grant now, but revoking it would lock out a client by mistake.
func (c *change) mayHaveMovedIntoBrokenBlock(latest *Version, teamBlock, topBlock config.Grantee) bool {
	if !latest.canReadBlock(topBlock) {
		return true
	}
	if latest.canReadBlock(teamBlock) {
		return false
	}
	// Any error in a team's folder can make the team's block unreadable. An unrelated error must not delay a
	// revocation. So look for signs of a move: the team's files have changed, and they may name the principal.
	mayHaveChanged := c.oldVersion == nil || c.oldVersion.folders[teamBlock.Team] != latest.folders[teamBlock.Team]
	return mayHaveChanged && latest.mayName(teamBlock)
}

// mayName reports whether the files of g's team may name g's principal: they contain the name anywhere, or they
// compute the name of some principal. It searches the text, because the files cannot be evaluated.
//
// Counting computed names gives a team no new way to delay a revocation. The name in a comment has the same effect.
func (v *Version) mayName(g config.Grantee) bool {
	folder := (&config.Team{Name: g.Team}).Folder()
	return slices.ContainsFunc(v.Desired.Files, func(name string) bool {
		if !strings.HasPrefix(name, folder) {
			return false
		}
		text := v.Text(name)
		return bytes.Contains(text, []byte(g.Principal)) || computesPrincipalName(text)
	})
}

var (
	// blockHeader matches the first line of a block that can have the attribute name, and captures the block's type.
	blockHeader = regexp.MustCompile(`^\s*(principal|topic|absent_topic)\s+["\w]`)
	// computedName matches name = local.app and name = "User:${each.key}", but not name = "User:app".
	computedName = regexp.MustCompile(`\bname\s*=\s*([^"\s]|"[^"]*[$%]\{)`)
)

// computesPrincipalName reports whether a file seems to have a principal block whose name is an expression. The file
// can have syntax errors.
func computesPrincipalName(text []byte) bool {
	isInPrincipal := false
	for line := range bytes.Lines(text) {
		if header := blockHeader.FindSubmatch(line); header != nil {
			isInPrincipal = string(header[1]) == "principal"
		}
		if isInPrincipal && computedName.Match(line) {
			return true
		}
	}
	return false
}

// withholdIfOldValueUnknown keeps a change from being written if its old declaration has errors in every version.
// Without the old value, nothing shows that a merge has changed the key. Changes of a topic that does not exist yet
// are still written, since there is nothing to overwrite.
func withholdIfOldValueUnknown(changes []*change, live *state.Snapshot) {
	for _, c := range changes {
		isOldValueKnown := c.oldVersion != nil
		if isOldValueKnown || c.verdict != writes || isOfMissingTopic(c.Key, live) {
			continue
		}
		if c.CanConflict() {
			// The live value could be a fix by hand, so a person must decide.
			c.refuse("it is not as declared, and no applied commit shows whether a merge or a person has caused that")
		} else {
			// A key such as a placement rule has no live value to report as a conflict. Close the change without
			// applying it. corrected.go reports its team or topic.
			c.verdict = done
		}
	}
}

// deferPartitions makes the new partitions of a topic wait, together with their pins, while no plan has the change of
// its replication factor: that change waits, conflicts or is parked. If a plan has it, the planner decides. It reports
// whether it has deferred any.
func deferPartitions(changes, parked []*change, head *declarations, live *state.Snapshot) (deferred bool) {
	fields, isParked := byKeyOf(changes), lists.Set(keysOf(parked))
	has := func(topic string, field plans.Field, v verdict) bool {
		c := fields[plans.TopicKey(topic, field, "")]
		return c != nil && c.verdict == v
	}
	awaitsFactor := func(block *config.Topic, t *state.Topic) bool {
		const factor = plans.FieldReplicationFactor
		isStopped := has(t.Name, factor, conflicts) || isParked[plans.TopicKey(t.Name, factor, "")]
		// Kafka gives new partitions as many replicas as partition 0 has.
		return has(t.Name, factor, waits) ||
			(isStopped && len(t.Partitions) > 0 && len(t.Partitions[0].Target()) != block.ReplicationFactor)
	}
	for _, c := range changes {
		name := topicOf(c.Key)
		block, t := head.Topic(name), live.Topic(name)
		if c.Field != plans.FieldPartitions || c.verdict != writes || block == nil || t == nil ||
			block.Partitions <= len(t.Partitions) || !awaitsFactor(block, t) {
			continue
		}
		c.wait(plans.PartitionsWaitReason)
		if has(name, plans.FieldReplicas, writes) && len(block.Replicas.PinnedFrom(len(t.Partitions))) > 0 {
			fields[plans.TopicKey(name, plans.FieldReplicas, "")].wait(plans.PinsWaitReason)
		}
		deferred = true
	}
	return deferred
}

// deferACLs makes the change of an ACL wait if it needs another change that is waiting. See
// plans.ACLChange.Needs. It reports whether it has deferred any change.
func deferACLs(changes []*change) (deferred bool) {
	waiting := lists.Filter(changes, func(c *change) bool { return c.verdict == waits && c.Field == plans.FieldACL })
	for _, c := range changes {
		// An implied ACL counts as done only because of another ACL, whose grant can still be waiting.
		canBeDeferred := c.verdict == writes || (c.verdict == done && c.isImplied)
		if c.Field != plans.FieldACL || !canBeDeferred {
			continue
		}
		if i := slices.IndexFunc(waiting, c.mustWaitFor); i >= 0 {
			c.wait("it waits for " + waiting[i].Describe())
			deferred = true
		}
	}
	return deferred
}

// mustWaitFor reports whether c must wait for other. Both are changes of ACLs, and other is waiting itself.
//
// A new change waits only for changes of its own merge, even if it needs an older one. Otherwise somebody could merge
// a grant that stays pending, and so block later revocations of the ACLs that overlap with that grant. A change that
// is left over from an earlier run waits for every change that it needs.
func (c *change) mustWaitFor(other *change) bool {
	isOfSameMerge := other.Since == c.Since // Since is the commit that declared the old value.
	if c.isFromThisRun && !isOfSameMerge {
		return false
	}
	return c.aclChange().Needs(other.aclChange())
}

func (c *change) aclChange() plans.ACLChange {
	return plans.ACLChange{ACL: c.acl(), Revokes: c.revokes()}
}

func (c *change) revokes() bool { return c.Field == plans.FieldACL && !c.target.isDeclared() }
