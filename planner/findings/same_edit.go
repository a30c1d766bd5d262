package findings

import (
	"cmp"
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// This file joins the findings that one edit causes into one warning. The rules that decide whether to warn
// are listed in findings.go and change_warnings.go.

// redundancy is a value of Finding.edit. It stands for a change of a topic's replication factor or
// min.insync.replicas. The two count as one edit, because they take effect together.
const redundancy = "redundancy"

// Warnings converts the findings of a plan to warnings. Findings about the same edit become one warning, which keeps
// all their codes. A finding that the configuration turns off stays separate, so that hiding it hides no other finding.
func Warnings(found []Finding, ignored config.IgnoredWarnings) []diag.Diagnostic {
	type edit struct {
		address     plans.Address
		topic, name string
	}
	var groups [][]Finding
	groupIndex := map[edit]int{}
	// A finding that puts topics at risk can join the group of another finding, so it must come after that finding.
	byTopicsAtRisk := func(a, b Finding) int { return cmp.Compare(len(a.newlyAffected), len(b.newlyAffected)) }
	found = slices.SortedStableFunc(slices.Values(found), byTopicsAtRisk)
	for _, f := range found {
		key := edit{address: f.Address, topic: f.Topic(), name: f.edit}
		if len(f.newlyAffected) == 1 {
			// The plan puts only one topic at risk, so the finding joins the warning about that topic's redundancy.
			key = edit{address: plans.TopicAddress(f.newlyAffected[0]), topic: f.newlyAffected[0], name: redundancy}
			f.addition = []string{f.Summary + "."} // joinFindings adds this sentence to that warning.
		}
		isCausedByEdit := key.name != ""
		staysSeparate := !isCausedByEdit || ignored.Has(f.Code, f.Topic())
		i, hasGroup := groupIndex[key]
		switch {
		case staysSeparate:
			groups = append(groups, []Finding{f})
		case hasGroup:
			groups[i] = append(groups[i], f)
		default:
			groupIndex[key] = len(groups)
			groups = append(groups, []Finding{f})
		}
	}
	return lists.Map(groups, joinFindings)
}

// joinFindings returns the most serious finding as a warning. Each other finding adds a line, without the sentences
// that the warning already has.
func joinFindings(found []Finding) diag.Diagnostic {
	mostSeriousFirst := func(a, b Finding) int { return cmp.Compare(a.Kind(), b.Kind()) }
	slices.SortStableFunc(found, mostSeriousFirst)
	warning := found[0].Warning()
	said := slices.Clone(found[0].addition) // These sentences would only repeat the warning.
	for _, f := range found[1:] {
		if !slices.Contains(warning.Codes(), f.Code) {
			warning.OtherCodes = append(warning.OtherCodes, f.Code)
		}
		unsaid := lists.Filter(f.addition, func(sentence string) bool { return !slices.Contains(said, sentence) })
		warning.Detail = strings.TrimSpace(warning.Detail + "\n" + joinSentences(unsaid...))
		said = append(said, unsaid...)
		// Leave out the advice to turn off a joined finding, since the warning would remain.
		turnOff := howToTurnOff(f.Code)[0]
		useful := lists.Filter(f.Remedies, func(r diag.Remedy) bool { return r.Declare != turnOff.Declare })
		warning.Remedies = slices.Concat(warning.Remedies, useful)
	}
	return warning
}
