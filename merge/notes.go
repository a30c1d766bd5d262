package merge

import (
	"fmt"
	"slices"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/plans"
)

// Notes are what a run does not apply.
type Notes struct {
	Conflicts   []Note // closed without a write, because somebody has changed their live values
	Waiting     []Note // open even if the plan succeeds
	Unreadable  []Note // errors of the configuration; their key has only an address
	Unconfirmed []Note // open in the journal, but git shows no change of them. They are dropped
	Drift       []Note // differences that no merge has asked to remove
}

// Note says why a key is not applied.
type Note struct {
	plans.Key
	Reason string // without a full stop
	Own    bool   // this run has opened the key, or works on it
}

// addErrors adds the errors of single teams, topics and principals.
func (n *Notes) addErrors(base, head *Version) {
	added := lists.Set(lists.Map(ownErrors(base, head), func(d diag.Diagnostic) string { return d.Address }))
	noted := map[string]bool{}
	for _, d := range head.Diagnostics {
		if IsIsolated(d) && !noted[d.Address] {
			noted[d.Address] = true
			reason := d.Summary
			if d.File != "" {
				reason += fmt.Sprintf(" (%s:%d)", d.File, d.Line)
			}
			reason += ". Its changes wait until a merge fixes that"
			n.Unreadable = append(n.Unreadable, Note{Key: plans.Key{Address: plans.Address(d.Address)}, Reason: reason, Own: added[d.Address]})
		}
	}
}

// addUnknown adds the teams, topics and principals whose errors are fixed, but that no applied commit can read.
func (n *Notes) addUnknown(addresses []plans.Address) {
	for _, address := range addresses {
		n.Conflicts = append(n.Conflicts, Note{Key: plans.Key{Address: address}, Own: true,
			Reason: "no applied commit can read it, so this run only creates its missing topics"})
	}
}

// AddDrift adds the ACLs that the principals of a plan have got by hand. With all, it adds every
// difference that the plan leaves alone. drift is a plan for everything.
func (n *Notes) AddDrift(p, drift *plans.Plan, all bool) {
	noted := map[plans.Key]bool{}
	for _, note := range slices.Concat(n.Conflicts, n.Waiting) {
		noted[note.Key] = true
	}
	for e := range drift.Edits() {
		note := Note{Key: e.Key, Reason: fmt.Sprintf("it is %s, declared %s", e.Before, e.After)}
		isSurplus := e.ACL != nil && e.After == plans.Absent
		switch {
		case p.Scope.Covers(&e), !all && (!isSurplus || !p.Scope.Has(e.Address)):
			continue
		case isSurplus:
			note.Reason = "no merge has declared it, so only a plain apply revokes it"
		case e.Change != nil && e.Change.Action == plans.Create && e.Field != plans.FieldExists:
			continue
		case e.Assignment != nil || e.LogDirMove != nil:
			note.Item, note.Reason = "", "some are not placed as declared"
		}
		if !noted[note.Key] {
			noted[note.Key] = true
			n.Drift = append(n.Drift, note)
		}
	}
	for _, d := range drift.Diagnostics { // such as more partitions than are declared
		key := plans.Key{Address: plans.Address(d.Address)}
		isNoted := func(note Note) bool { return note.Address == key.Address }
		if all && IsIsolated(d) && !slices.ContainsFunc(slices.Concat(n.Waiting, n.Unreadable), isNoted) {
			n.Drift = append(n.Drift, Note{Key: key, Reason: d.Summary})
		}
	}
}

// Own returns the notes that make the run fail: those about its own changes.
func (n *Notes) Own() *Notes {
	own := func(notes []Note) []Note {
		return slices.DeleteFunc(slices.Clone(notes), func(n Note) bool { return !n.Own })
	}
	return &Notes{Conflicts: own(n.Conflicts), Waiting: own(n.Waiting), Unreadable: own(n.Unreadable)}
}

// Addresses returns the addresses of the run's own changes that are not applied, sorted.
func (n *Notes) Addresses() []plans.Address {
	own := n.Own()
	var addresses []plans.Address
	for _, note := range slices.Concat(own.Conflicts, own.Waiting, own.Unreadable) {
		addresses = append(addresses, note.Address)
	}
	return plans.Only(addresses...).Addresses
}

// Lines returns a sentence for each note, the most urgent first.
func (n *Notes) Lines() (lines []string) {
	for _, kind := range []struct {
		label string
		notes []Note
	}{
		{"Conflict", n.Conflicts}, {"Pending", n.Waiting}, {"Cannot be read", n.Unreadable}, {"Dropped", n.Unconfirmed}, {"Drift", n.Drift},
	} {
		for _, note := range kind.notes {
			lines = append(lines, fmt.Sprintf("%s: %s: %s.", kind.label, note.Words(), note.Reason))
		}
	}
	return lines
}
