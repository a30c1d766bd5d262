package render

import (
	"slices"

	"ballast/apply"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/workflow"
	"ballast/workflow/merge"
	"ballast/workflow/report/drift"
)

// This file sees to it that each reason for an unapplied change is said once. It refers to a reason that is shown
// elsewhere, and joins the changes of one object that have the same reason.

// These take the place of a reason that is shown elsewhere.
const (
	reasonAbove = "see the reason above"
	reasonBelow = "see the reason below"
)

// shownReasons marks the reasons that an output has in another place.
type shownReasons map[string]bool

// reasonsOf returns the reasons that the notices of some holds give.
func reasonsOf(holds []plans.Hold) shownReasons {
	shown := shownReasons{}
	for _, h := range holds {
		shown[h.Why.Summary] = true
		for _, u := range h.Changes {
			shown[u.Reason] = true
		}
	}
	return shown
}

// noticedHolds returns the holds that a plan shows as notices.
func noticedHolds(p *plans.Plan) []plans.Hold {
	isNoticed := lists.Set(lists.Map(p.Diagnostics, diag.Diagnostic.Key))
	return lists.Filter(p.Holds, func(h plans.Hold) bool { return isNoticed[h.Why.Key()] })
}

func (shown shownReasons) inNotes(notes merge.Notes, reference string) merge.Notes {
	return lists.Map(notes, func(n merge.Note) merge.Note {
		if shown[n.Reason] {
			n.Reason = reference
		}
		return n
	})
}

func (shown shownReasons) inUnmet(unmet []plans.Unmet, reference string) []plans.Unmet {
	return lists.Map(unmet, func(u plans.Unmet) plans.Unmet {
		if shown[u.Reason] {
			u.Reason = reference
		}
		return u
	})
}

// WithoutHeldReasons returns the notes with a reference in place of each reason that the text of the plan has given.
func WithoutHeldReasons(notes merge.Notes, p *plans.Plan) merge.Notes {
	return reasonsOf(noticedHolds(p)).inNotes(notes, reasonAbove)
}

// WithoutShownReasons returns the result of a new plan, with a reference in place of each reason that the plan's text,
// its errors or MergeNotes have given.
func WithoutShownReasons(a workflow.Applied) apply.Result {
	shown := reasonsOf(noticedHolds(a.Plan))
	for _, d := range lists.Filter(a.Plan.Diagnostics, diag.IsError) {
		shown[d.Summary] = true
	}
	for _, n := range a.Notes.Own() {
		shown[phrase.JoinLines(n.Reason)] = true
	}
	a.Result.Remainder = shown.inUnmet(a.Result.Remainder, reasonAbove)
	return a.Result
}

// OnlyWaits reports whether a job has done all that it can, and has left only valid changes that must wait.
func OnlyWaits(a workflow.Applied) bool {
	isHeld, own := reasonsOf(a.Plan.Holds), a.Notes.Own()
	needsCorrection := func(u plans.Unmet) bool { return u.Fails() && u.State != plans.Waiting && !isHeld[u.Reason] }
	return a.Result.Finished && len(own.With(merge.Pending)) == len(own) &&
		!slices.ContainsFunc(a.Result.Remainder, needsCorrection)
}

// joinByReason returns one entry for each address and reason. split returns an entry's key, and all else that is shown
// of the entry. The key of a joined entry is only for display: it names several values, or else the whole object.
func joinByReason[T any](o layout.Options, entries []T, split func(*T) (*plans.Key, string)) []T {
	keyOf := func(entry T) plans.Key {
		key, _ := split(&entry)
		return *key
	}
	likeness := func(entry T) [2]string {
		key, reason := split(&entry)
		return [2]string{string(key.Address), reason}
	}
	isWholeObject := func(k plans.Key) bool { return k.Describe() == k.Address.Describe() }
	return lists.Map(lists.GroupBy(entries, likeness), func(alike []T) T {
		joined, keys := alike[0], lists.Map(alike, keyOf)
		switch key, _ := split(&joined); {
		case len(keys) == 1:
		case slices.ContainsFunc(keys, isWholeObject):
			*key = plans.Key{Address: key.Address}
		default:
			names := phrase.Fold(keys, o.ShownCount(len(keys), layout.FoldSimilar), plans.Key.Name)
			*key = plans.Key{Address: key.Address, Field: plans.FieldConfig, Item: names}
		}
		return joined
	})
}

func joinNotes(o layout.Options, notes merge.Notes) merge.Notes {
	return joinByReason(o, notes, func(n *merge.Note) (*plans.Key, string) { return &n.Key, string(n.Label) + n.Reason })
}

func joinUnmet(o layout.Options, unmet []plans.Unmet) []plans.Unmet {
	readAlike := func(a, b plans.Unmet) bool { return a.State == b.State && a.String() == b.String() }
	return joinByReason(o, slices.CompactFunc(slices.Clone(unmet), readAlike),
		func(u *plans.Unmet) (*plans.Key, string) { return &u.Key, string(u.State) + u.Reason })
}

func joinOpenChanges(o layout.Options, open []drift.OpenChange) []drift.OpenChange {
	return joinByReason(o, open, func(c *drift.OpenChange) (*plans.Key, string) {
		return &c.Key, c.Cause + c.Opened + c.Reason + c.Target + c.Loss
	})
}
