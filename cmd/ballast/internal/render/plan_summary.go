package render

import (
	"cmp"
	"fmt"

	"github.com/dustin/go-humanize/english"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
)

// This file sums up a plan in one line.

// describeCluster returns the label of a cluster, or its id if it has none.
func describeCluster(c plans.Cluster) string { return quoteIfNeeded(cmp.Or(c.Name, c.ID)) }

// summary returns the last line of a plan with the given objects: its title, or why it changes nothing.
func summary(p *plans.Plan, objects []*object) string {
	if p.Review != nil || !p.Empty() || !p.CanApply() {
		return "Plan: " + planTitle(p, objects) + "." + titleNotes(p)
	}
	var line string
	switch { // The most important reason comes first.
	case showsErrors(p):
		line = "Plan: nothing could be planned."
	case p.LeavesLostReplicas():
		line = "Plan: no lost replica can be repaired now. Read the warning about disk space."
	case len(p.Steps) > 0 && len(p.InFlight) > 0: // A plan without changes can have steps that only wait.
		line = "No changes beyond the moves in progress. Apply waits for them."
	case p.IsIncomplete():
		line = "No changes are possible now."
	case p.LeavesClientsFailing():
		line = "No changes, but clients are failing. Read the warnings."
	case p.HasUnread():
		line = "No changes in the parts that could be read."
	case p.Scope.Limited && p.Summary.TopicsUnchanged == 0:
		// describeUnchanged would say "No topics are declared", but there can be declared topics outside of the scope.
		line = "No changes."
	default:
		line = "No changes. " + describeUnchanged(p)
	}
	if waiting := describeWaiting(p); waiting != "" {
		line += " " + waiting + "."
	}
	return line + sideEffects(p) + refusalSuffix(p)
}

// titleNotes returns the sentences that follow a plan's title. Each begins with a space.
func titleNotes(p *plans.Plan) string {
	if p.Review != nil || !p.CanApply() { // The title has the errors.
		return sideEffects(p)
	}
	return sideEffects(p) + refusalSuffix(p)
}

// sideEffects returns sentences about the topics that a plan touches although no block names them. Each sentence begins
// with a space.
func sideEffects(p *plans.Plan) (line string) {
	if names := p.MovesUndeclared; len(names) > 0 {
		noun := english.PluralWord(len(names), "undeclared topic", "")
		line += " It moves the " + noun + " " + phrase.Few("%q", names) + "."
	}
	if p.CreatesJournal {
		line += fmt.Sprintf(" The run will create topic %q for the journal.", p.Journal.Topic)
	}
	return line
}

// refusalSuffix says that apply would refuse the plan or leave out a part of it. Otherwise, it returns "".
func refusalSuffix(p *plans.Plan) string {
	switch {
	case len(plans.ChangesWithoutConsent(p))+len(plans.ValueChangesWithoutConsent(p)) > 0:
		return " Without allow_data_loss, apply will refuse."
	case showsErrors(p): // The plan can be applied, so its errors concern only a part of it.
		leftOut := lists.Map(lists.Filter(p.Diagnostics, diag.ReadsAsError), func(d diag.Diagnostic) string {
			return d.LeftOut
		})
		return " Left out because of errors: " + phrase.Few("%s", lists.SortedUnique(leftOut)) + "."
	case len(unmetWithoutHold(p)) > 0:
		unmet := lists.Map(unmetWithoutHold(p), plans.Address.Describe)
		return " Apply cannot make all the declared changes to " + phrase.Few("%s", unmet) + "."
	}
	return ""
}

func describeUnchanged(p *plans.Plan) string {
	s := p.Summary
	if s.TopicsUnchanged == 0 {
		return "No topics are declared."
	}
	line := english.Plural(s.TopicsUnchanged, "topic matches its declaration", "topics match their declarations") + "."
	if p.UndeclaredLeftAlone > 0 {
		line += " " + english.Plural(p.UndeclaredLeftAlone, "undeclared topic is", "undeclared topics are") + " left alone."
	}
	return line
}
