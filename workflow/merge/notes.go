package merge

import (
	"fmt"
	"slices"
	"time"

	"ballast/apply/journal"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// Notes lists what a run of `apply -changed` does not apply.
type Notes []Note

// Note says why a key is not applied.
type Note struct {
	plans.Key
	Label Label
	// Reason is a sentence without a full stop.
	Reason string
	// Own is true if the change is new in this run, or if this run's plan includes it. Only such notes
	// make the run fail.
	Own bool
	// Opened is when the change was opened. It is zero if the journal does not keep the note.
	Opened time.Time
	// Target is the narrowest -target that writes a held change by hand, or "" if there is none.
	Target string
}

// Label is the word that a note begins with.
type Label string

// These are labels of notes. Pending and Conflict each correspond to a journal.Cause.
const (
	Pending    Label = "Pending"
	Conflict   Label = "Conflict"
	Unreadable Label = "Cannot be read" // A team, topic or principal has errors. The key has only an address.
	Dropped    Label = "Dropped"        // Git does not confirm a change that the journal has.
	Drift      Label = "Drift"          // No merge has caused the difference.
)

var labels = map[journal.Cause]Label{
	journal.CausePending:   Pending,
	journal.CauseConflict:  Conflict,
	journal.CauseCancelled: "Cancelled",
	journal.CauseSkipped:   "Skipped",
}

func (n Note) String() string {
	return fmt.Sprintf("%s: %s: %s.", n.Label, n.Words(), phrase.JoinLines(n.Reason))
}

// note returns the note about a change.
func (c *change) note(cause journal.Cause, reason string, live *state.Snapshot) Note {
	n := Note{Key: c.Key, Label: labels[cause], Reason: reason, Own: c.isFromThisRun}
	if !c.isReportedOnce {
		n.Opened = c.Opened
	}
	if cause == journal.CausePending {
		n.Key = shownKey(c.Key, live)
		isInThisPlan := c.Started
		n.Own = n.Own || isInThisPlan
		return n
	}
	// The change is held, so no job retries it.
	canApplyByHand := c.target.isDeclared() && !c.removesPartitions(live)
	if canApplyByHand {
		n.Target = shownKey(c.Key, live).Target()
		if c.wouldDeleteRecords(live) {
			n.Reason += ". Overwriting it deletes records, which needs allow_data_loss in its block"
		}
	}
	return n
}

// removesPartitions reports whether the change declares fewer partitions than its topic has. Kafka cannot remove any.
func (c *change) removesPartitions(live *state.Snapshot) bool {
	declared := int(c.target.own.Int())
	t := live.Topic(topicOf(c.Key))
	return c.Field == plans.FieldPartitions && t != nil && declared < len(t.Partitions)
}

// addOnce adds a note, unless the last one has the same key and label.
func (n *Notes) addOnce(note Note) {
	if notes := *n; len(notes) > 0 {
		last := &notes[len(notes)-1]
		if last.Key == note.Key && last.Label == note.Label {
			last.Own = last.Own || note.Own
			return
		}
	}
	*n = append(*n, note)
}

// errorNotes returns one note for each team, topic or principal that has errors in the head.
func errorNotes(base, head *Version) (n Notes) {
	hasOwnError := lists.Set(lists.Map(ownErrors(base, head), func(d diag.Diagnostic) string { return d.Address }))
	noted := map[string]bool{}
	for _, d := range head.Diagnostics {
		if IsIsolated(d) && !noted[d.Address] {
			noted[d.Address] = true
			reason := d.Summary
			if d.File != "" {
				reason += " (" + diag.Source{File: d.File, Line: d.Line}.Place() + ")"
			}
			reason += ". Its changes wait until a merge fixes that"
			key := plans.Key{Address: addressOf(d)}
			n = append(n, Note{Key: key, Label: Unreadable, Reason: reason, Own: hasOwnError[d.Address]})
		}
	}
	return n
}

// unknownNotes returns a conflict for each team, topic or principal that is valid in the head, but has errors in
// every applied commit. There is no old declaration to compare it with.
func unknownNotes(addresses []plans.Address) Notes {
	const reason = "it has errors in all applied commits, so this run only creates its missing topics"
	return lists.Map(addresses, func(a plans.Address) Note {
		return Note{Key: plans.Key{Address: a}, Label: Conflict, Reason: reason, Own: true}
	})
}

// droppedNotes returns a note for each open change that git does not confirm.
func droppedNotes(keys []plans.Key) Notes {
	return lists.Map(keys, func(key plans.Key) Note {
		return Note{Key: key, Label: Dropped, Reason: "the journal has it as open, but git shows no change of it"}
	})
}

// AddDrift adds notes about the differences that this run leaves alone. p is the plan of this run, and drift is a plan
// for the whole configuration. Unless showsAll is true, AddDrift notes only the undeclared ACLs of the principals in
// the scope of p.
func (n *Notes) AddDrift(p, drift *plans.Plan, showsAll bool) {
	lastLabel := map[plans.Key]Label{}
	for _, note := range *n {
		lastLabel[note.Key] = note.Label
	}
	for e := range drift.Edits() {
		live, declared := e.Own()
		note := Note{Key: e.Key, Label: Drift, Reason: e.DescribeDifference(live, declared)}
		isUndeclaredACL := e.ACL != nil && e.After == plans.Absent
		isPartOfCreation := e.Change != nil && e.Change.Action == plans.Create && e.Field != plans.FieldExists
		isWanted := showsAll || (isUndeclaredACL && p.Scope.Has(e.Address))
		isPartOfThisRun := p.Scope.Covers(&e)
		if isPartOfThisRun || !isWanted {
			continue
		}
		switch {
		case isUndeclaredACL:
			note.Reason = "no merge has declared it, so only a plain apply revokes it"
		case isPartOfCreation:
			continue // A missing topic gets one note, instead of one for each of its settings.
		case e.Assignment != nil || e.LogDirMove != nil:
			note.Item = "" // The partitions of a topic then share one note.
			note.Reason = "some are not placed as declared"
		}
		// Skip a key that already has a note. A Dropped note does not count, because it says nothing about the cluster.
		if label, hasNote := lastLabel[note.Key]; !hasNote || label == Dropped {
			lastLabel[note.Key] = Drift
			*n = append(*n, note)
		}
	}
	// Some drift shows up as an error instead of an edit, such as more partitions than are declared.
	for _, d := range drift.Diagnostics {
		key := plans.Key{Address: plans.Address(d.Address)}
		explainsError := func(note Note) bool { return note.Address == key.Address && note.Label != Drift }
		if showsAll && IsIsolated(d) && !slices.ContainsFunc(*n, explainsError) {
			*n = append(*n, Note{Key: key, Label: Drift, Reason: d.Summary})
		}
	}
}

// Own returns only the notes about the run's own changes. If there are any, the run fails.
func (n Notes) Own() Notes { return lists.Filter(n, func(note Note) bool { return note.Own }) }

// With returns the notes that have the given label.
func (n Notes) With(label Label) Notes {
	return lists.Filter(n, func(note Note) bool { return note.Label == label })
}

// Unmet returns the list that replaces p.Unmet in a run after a merge, so that earlier merges do not fail the run.
// The list has:
//   - the Exempt entries of p.Unmet, unchanged;
//   - a Waiting or Blocked entry for each note whose field Own is true.
func (n Notes) Unmet(p *plans.Plan) []plans.Unmet {
	unmet := lists.Filter(p.Unmet, func(u plans.Unmet) bool { return u.State == plans.Exempt })
	isBlocked := workOf(p).blocked
	isUnmetInPlan := lists.Set(lists.Map(p.Unmet, func(u plans.Unmet) plans.Key { return u.Key }))
	for _, note := range n.Own() {
		u := plans.Unmet{Key: note.Key, State: plans.Blocked, Reason: phrase.JoinLines(note.Reason)}
		needsOnlyTime := isUnmetInPlan[note.Key] && !isBlocked[note.Key]
		if note.Label == Pending && needsOnlyTime {
			u.State = plans.Waiting
		}
		unmet = append(unmet, u)
	}
	return unmet
}

// Lines returns a sentence for each note.
func (n Notes) Lines() []string { return lists.Map(n, Note.String) }
