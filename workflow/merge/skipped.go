package merge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// A job compares the head with the last applied commit, and skips the commits between them. Suppose that one skipped
// commit declares an ACL which the cluster already has, and the next commit removes that ACL. The second review has
// shown a revocation, but the job sees no difference, so the ACL stays.
//
// This file reports such keys. It never applies them, because a skipped commit can be an unreviewed draft. A missed
// removal of access stays open in the journal. All other keys are reported only once.

// maxSkipped limits how many skipped commits are evaluated, since a pull request can have any number of them.
// A job that leaves commits unread reports them and exits with 3. Later jobs do not report them again.
const maxSkipped = 200

// Skipped has the changes of the commits for which no job has run. The zero value has none.
type Skipped struct {
	// steps has the changes of each key from commit to commit, the oldest first.
	steps map[plans.Key][]step
	// last has the declarations after all steps. They differ from the declarations of the head only in blocks that
	// have errors there. For such a block, last has the newest valid version, even from a skipped commit.
	last *declarations
	// unread counts the commits that were beyond maxSkipped, or that would have cost too much.
	unread int
}

// step is the change of a key by one commit.
type step struct {
	before, after value
	commit        string
	// record has the key, and names the commit that declares the old value.
	record journal.OpenChange
}

// ReadSkipped evaluates the commits between the base and the head, which are given with the oldest first. It
// leaves out those that cannot be used, and returns an error only if read fails.
//
// It stops as soon as canContinue returns false, even between two teams of a commit. The budgets of package
// config are not enough, because an unreviewed commit can declare any number of teams.
func ReadSkipped(
	base Versions, commits []state.AppliedCommit, head *Version, read Reader, canContinue func() bool,
) (Skipped, error) {
	if len(commits) == 0 {
		return Skipped{}, nil
	}
	s := Skipped{steps: map[plans.Key][]step{}, last: declare(base), unread: len(commits)}
	if len(commits) > maxSkipped {
		commits = commits[len(commits)-maxSkipped:] // Keep the newest.
	}
	for _, c := range commits {
		v, err := read.usable(c.Commit, c.Dir, config.Part{Team: func(*config.Team) bool { return canContinue() }})
		if err != nil {
			return Skipped{}, err
		}
		if !canContinue() {
			break
		}
		s.unread--
		if v != nil && !v.IsEmpty() {
			s.advanceTo(v)
		}
	}
	s.advanceTo(head)
	return s, nil
}

// advanceTo adds the steps of the next commit. It keeps only those earlier versions that are still needed.
func (s *Skipped) advanceTo(v *Version) {
	needed := lists.Filter(s.last.versions, func(old *Version) bool {
		suppliesDeclarations := s.last.used[old] != nil
		return old == s.last.versions.latest() || suppliesDeclarations
	})
	next := declare(slices.Concat(Versions{v}, needed))
	for _, key := range diff(s.last, next, &state.Snapshot{}) {
		c := newChange(journal.OpenChange{Key: key}, s.last, next)
		st := step{before: c.before, after: c.target, commit: v.Commit, record: c.OpenChange}
		s.steps[key] = append(s.steps[key], st)
	}
	s.last = next
}

// HasChanges reports whether commits were skipped, and one of them or the head changes a key. That key must then be
// compared with the cluster.
func (s *Skipped) HasChanges() bool { return len(s.steps) > 0 }

// changes returns a held change for each key whose steps have not taken effect. It skips the keys that the
// run's other changes already apply or report.
func (s *Skipped) changes(others []*change, head *declarations, live *state.Snapshot, now time.Time) []*change {
	var skipped []*change
	covered := coveredKeys(others)
	for _, key := range slices.SortedFunc(maps.Keys(s.steps), plans.Key.Compare) {
		if covered[key] || s.awaitsRepair(key, head) || isSettingOfMissingTopic(key, live) {
			continue
		}
		undoNote := s.missedUndo(key, head, live)
		note := cmp.Or(undoNote, s.withdrawn(key, covered, live))
		if note.Reason == "" {
			continue
		}
		st := s.lastStep(key)
		st.record.Opened = now.UTC()
		wasAllowACL := st.before.acl != nil && !st.before.acl.Deny
		isUndoMissed := undoNote.Reason != ""
		removesGrant := wasAllowACL && isUndoMissed
		skipped = append(skipped, skippedChange(st.record, note, removesGrant))
	}
	return skipped
}

// isHiddenByErrors reports whether errors in the head hide a skipped commit's change of a key. For example, a skipped
// commit raises retention.ms, and the next commit breaks the topic's block. s.last then has the raised value. But
// head has the old value, because a job replaces a broken block only by its version from an applied commit.
func (s *Skipped) isHiddenByErrors(key plans.Key, head *declarations) bool {
	return differs(key, s.last, head)
}

// awaitsRepair reports whether errors in the head hide the only step of a key. That step needs no note, because a
// later job applies it once the errors are corrected. A key with several steps can need a note, because that job
// applies only the last value.
func (s *Skipped) awaitsRepair(key plans.Key, head *declarations) bool {
	return s.isHiddenByErrors(key, head) && len(s.steps[key]) == 1
}

// lastStep returns the latest change of a key, which must have one.
func (s *Skipped) lastStep(key plans.Key) step {
	steps := s.steps[key]
	return steps[len(steps)-1]
}

// skippedChange returns a change that is reported with a note, and never written. If note.Own is set, the change
// makes the job fail. The journal keeps it only if it removes an ALLOW rule (removesGrant) or a whole principal.
func skippedChange(k journal.OpenChange, note Note, removesGrant bool) *change {
	isAbsentPrincipal := k.Field == plans.FieldAbsent
	removesAccess := removesGrant || isAbsentPrincipal
	return &change{
		OpenChange:     hold(k, journal.CauseSkipped, note.Reason),
		verdict:        conflicts,
		isFromThisRun:  note.Own,
		isReportedOnce: !removesAccess,
	}
}

// unreadNotes returns a note if some skipped commits were not read.
func (s *Skipped) unreadNotes() Notes {
	if s.unread == 0 {
		return nil
	}
	reason := phrase.Count(s.unread, "more skipped commit") + " would take too long to read"
	return Notes{{Key: plans.Key{Address: "history"}, Label: labels[journal.CauseSkipped], Own: true, Reason: reason}}
}

// missedUndo returns a note if the key's last step undoes a skipped commit, but the cluster still has that
// commit's value. Either somebody has applied the skipped commit, or it declared what the cluster already
// had. In all other cases, missedUndo returns the zero Note.
//
// The run's other changes must not cover the key. Otherwise an ordinary removal would count as an undo.
func (s *Skipped) missedUndo(key plans.Key, head *declarations, live *state.Snapshot) Note {
	if s.isHiddenByErrors(key, head) {
		return Note{}
	}
	undo := s.lastStep(key)
	c := undo.judged(key, s.last, live)
	if !c.isDue() || head.isCoveredByAbsentPrincipal(key) {
		return Note{}
	}
	liveValues := c.Expected // See judged.
	// If no step starts from a live value, the difference is ordinary drift, and gets no note.
	startsFromLiveValue := func(st step) bool {
		hasOldValue := st.before.isDeclared() || key.Field == plans.FieldACL // An undeclared ACL counts as absent.
		oldValue := cmp.Or(st.before.own, plans.Absent)
		isOldValue := func(v plans.OwnValue) bool { return key.Same(v, oldValue) }
		return hasOldValue && slices.ContainsFunc(liveValues, isOldValue)
	}
	isRemoval := c.revokes() || c.isRemovedWithBlock() || (c.stopsDrain() && isCordoned(key, live))
	var format string
	switch {
	case isRemoval:
		format = "commit %.12s removes it, but it stays, because no applied commit declares it. " +
			"Declare it again, and remove it after that job has run"
	case head.value(key).isDeclared() && slices.ContainsFunc(s.steps[key], startsFromLiveValue):
		format = "commit %.12s changes it back, but the cluster has the value from before. That is drift now"
	default:
		return Note{}
	}
	return Note{Key: key, Own: true, Reason: fmt.Sprintf(format, undo.commit)}
}

// mergeAgain is the advice for a declaration that was removed before it took effect.
const mergeAgain = "If it is still needed, merge it again"

// withdrawn returns a note if a step was never applied, and its declaration was removed. An example is an
// absent_principal block that was cleaned up too early. Otherwise it returns the zero Note.
func (s *Skipped) withdrawn(key plans.Key, covered map[plans.Key]bool, live *state.Snapshot) Note {
	st, found := s.lastWithdrawnStep(key)
	if !found || !st.isOutstanding(key, s.last, covered, live) {
		return Note{}
	}
	isAbsentPrincipal := key.Field == plans.FieldAbsent
	isRemoval := st.isDeletion(key) || isAbsentPrincipal
	action := "changes it"
	if isRemoval {
		action = "declares it absent"
	}
	reason := fmt.Sprintf("commit %.12s %s, and was undone before a job applied it", st.commit, action)
	// Only a missed removal fails the job, and only if the head does not declare the key again.
	failsJob := isRemoval && !s.last.value(key).isDeclared()
	return Note{Key: key, Own: failsJob, Reason: reason + ". " + mergeAgain}
}

// lastWithdrawnStep returns the latest step of a key whose declaration a later step has removed, or whose deletion a
// later step has undone.
func (s *Skipped) lastWithdrawnStep(key plans.Key) (step, bool) {
	lastValue := s.last.value(key)
	for _, st := range slices.Backward(s.steps[key]) {
		if !st.after.isDeclared() {
			continue
		}
		isDeletionUndone := st.isDeletion(key) && lastValue.own != plans.Absent
		if !lastValue.isDeclared() || isDeletionUndone {
			return st, true
		}
	}
	return step{}, false
}

// isDeletion reports whether the step declares that the topic of a key must not exist.
func (st step) isDeletion(key plans.Key) bool {
	return key.Field == plans.FieldExists && st.after.own == plans.Absent
}

// judged returns the step as a change with a verdict. The change starts without Expected values, so judge fills
// Expected with the live values that it compares.
func (st step) judged(key plans.Key, declared *declarations, live *state.Snapshot) *change {
	c := &change{OpenChange: journal.OpenChange{Key: key}, before: st.before, target: st.after}
	c.judge(declared, live)
	return c
}

// isOutstanding reports whether applying the step would still change the cluster after this run. The argument
// covered marks the keys that the run applies or reports.
func (st step) isOutstanding(
	key plans.Key, declared *declarations, covered map[plans.Key]bool, live *state.Snapshot,
) bool {
	id, isBroker := key.Address.Broker()
	switch {
	case key.Field == plans.FieldAbsent:
		return keepsAccess(key, declared, covered, live)
	case isBroker:
		isOnBroker := func(t state.Topic) bool { return t.HasReplicasOn(id) }
		turnsFlagOn := st.after.own == on // An example is drain = true.
		return turnsFlagOn && slices.ContainsFunc(live.Topics, isOnBroker)
	}
	hasLiveValue := key.CanConflict()
	return hasLiveValue && st.judged(key, declared, live).isDue()
}

// keepsAccess reports whether the principal of a key can have ALLOW rules or quotas that are not
// declared, and that this run neither changes nor reports. If they cannot be read, it assumes that there are some.
func keepsAccess(key plans.Key, declared *declarations, covered map[plans.Key]bool, live *state.Snapshot) bool {
	g, _ := key.Address.Grantee()
	if live.Access == nil || live.Access.Unreadable != "" {
		return true
	}
	if quotas := live.Values[state.Quotas.Block]; quotas != nil && quotas.Unreadable != "" {
		isWithheldByService := quotas.Denied && declared.Cluster.Hosted
		if !quotas.NotOffered && !isWithheldByService {
			return true
		}
	}
	for _, e := range live.Entities(state.Quotas) {
		if e.Principal() != g.Principal || declared.ValueBlock(e) != nil {
			continue
		}
		values, _ := live.ValuesOf(e)
		for name := range values {
			if !covered[plans.ValueKey(e, name)] {
				return true
			}
		}
	}
	return slices.ContainsFunc(live.ACLs(), func(acl state.ACL) bool {
		allowsPrincipal := acl.Principal == g.Principal && !acl.Deny
		return allowsPrincipal && !covered[plans.ACLKey(acl)] && !declared.implies(acl)
	})
}

// isCordoned reports whether the broker of a key takes no new replicas.
func isCordoned(key plans.Key, live *state.Snapshot) bool {
	id, _ := key.Address.Broker()
	return live.Broker(id) != nil && state.AllCordoned(live.Broker(id).LogDirs)
}

// abandoned returns a held change for each pending removal whose absent_topic or absent_principal block was
// deleted. The job for that removal may have been killed before it reported anything.
func (m *Merge) abandoned(changes []*change, head *declarations) (skipped []*change) {
	wasPending := map[plans.Key]bool{}
	for _, k := range lists.Filter(m.Cursor.Open, journal.OpenChange.IsPending) {
		wasPending[k.Key] = true
	}
	for _, c := range changes {
		wasAbsentPrincipal := c.Field == plans.FieldAbsent
		wasAbsentTopic := c.Field == plans.FieldExists && c.before.own == plans.Absent
		isAbandoned := (wasAbsentPrincipal || wasAbsentTopic) && wasPending[c.Key] && !c.target.isDeclared()
		if !isAbandoned {
			continue
		}
		absentValue := c.before // This is what the deleted block declared.
		pendingRemoval := step{after: absentValue}
		if pendingRemoval.isOutstanding(c.Key, head, nil, m.Live) {
			note := Note{Reason: "its removal was still pending, and is no longer declared. " + mergeAgain}
			const removesGrant = false // The key is that of a whole topic or principal, not of an ACL.
			skipped = append(skipped, skippedChange(c.OpenChange, note, removesGrant))
		}
	}
	return skipped
}
