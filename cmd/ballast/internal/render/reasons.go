package render

import (
	"slices"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/workflow/merge"
	"ballast/workflow/report/drift"
)

// This file joins the changes of one object that are not applied for the same reason, so that it is said once.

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
