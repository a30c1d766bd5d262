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

// This file joins the findings that one edit of the configuration causes into one warning. The rules that decide
// whether to warn are listed in findings.go and change_warnings.go.
//
// For example, a user lowers the replication factor of the topic "orders". One finding is about the new factor. Another
// finding says that the topic would now refuse writes if a broker failed. The plan shows both in one warning.

// redundancy is a value of Finding.edit. It stands for a change of a topic's replication factor or
// min.insync.replicas. The two count as one edit, because they take effect together.
const redundancy = "redundancy"

// editID identifies one edit of the configuration. Findings with the same editID share a warning.
type editID struct {
	address plans.Address
	topic   string
	edit    string // This is a value of Finding.edit, such as "partitions".
}

// Warnings converts the findings of a plan to warnings. Findings about the same edit become one warning, which keeps
// all their codes.
func Warnings(found []Finding, ignored config.IgnoredWarnings) []diag.Diagnostic {
	// Only the findings about the failure of a broker, a rack or a site have newlyAffected topics, so this sort moves
	// those findings to the end. Among equally serious findings, joinFindings shows the first in full. That is then the
	// finding about the edit itself.
	byNewlyAffected := func(a, b Finding) int { return cmp.Compare(len(a.newlyAffected), len(b.newlyAffected)) }
	sorted := slices.SortedStableFunc(slices.Values(found), byNewlyAffected)
	return lists.Map(groupByEdit(sorted, ignored), joinFindings)
}

// groupByEdit returns one group of findings for each warning, in the order of the groups' first findings.
func groupByEdit(found []Finding, ignored config.IgnoredWarnings) (groups [][]Finding) {
	groupIndex := map[editID]int{}
	for _, f := range found {
		id, isCausedByEdit := f.causingEdit()
		// A finding that the configuration turns off stays alone, so that hiding it hides no other finding.
		if !isCausedByEdit || ignored.Has(f.Code, f.Topic()) {
			groups = append(groups, []Finding{f})
			continue
		}
		if i, hasGroup := groupIndex[id]; hasGroup {
			groups[i] = append(groups[i], f)
			continue
		}
		groupIndex[id] = len(groups)
		groups = append(groups, []Finding{f})
	}
	return groups
}

// causingEdit returns the edit that causes the finding, or false if the finding belongs to no single edit.
func (f *Finding) causingEdit() (editID, bool) {
	if f.isNewRiskToOneTopic() {
		topic := f.newlyAffected[0]
		return editID{address: plans.TopicAddress(topic), topic: topic, edit: redundancy}, true
	}
	return editID{address: f.Address, topic: f.Topic(), edit: f.edit}, f.edit != ""
}

// isNewRiskToOneTopic reports whether the finding is about a possible failure, such as that of broker 2, and the plan
// newly exposes exactly one topic to that failure. Such a finding counts as a result of that topic's redundancy edit.
// A finding that exposes several topics does not fit into the warning about any one of them.
func (f *Finding) isNewRiskToOneTopic() bool { return len(f.newlyAffected) == 1 }

// joinFindings turns a group of findings into one warning. The warning shows the most serious finding in full. Each
// other finding adds its code, its remedies, and one line with the sentences that the warning does not have yet.
func joinFindings(group []Finding) diag.Diagnostic {
	// A lower Kind is more serious.
	slices.SortStableFunc(group, func(a, b Finding) int { return cmp.Compare(a.Kind(), b.Kind()) })
	mostSerious, others := group[0], group[1:]
	warning := mostSerious.Warning()
	aboutClients := lists.Filter(group, func(f Finding) bool { return f.Kind() == diag.Clients })
	warning.TopicIdle = len(aboutClients) > 0 && lists.All(aboutClients, func(f Finding) bool { return f.isTopicIdle })
	// The warning has the full text of mostSerious, so the sentences of its short form count as said.
	said := slices.Clone(mostSerious.shortForm())
	for _, f := range others {
		if !slices.Contains(warning.Codes(), f.Code) {
			warning.OtherCodes = append(warning.OtherCodes, f.Code)
		}
		unsaid := lists.Filter(f.shortForm(), func(sentence string) bool { return !slices.Contains(said, sentence) })
		warning.Detail = strings.TrimSpace(warning.Detail + "\n" + joinSentences(unsaid...))
		said = append(said, unsaid...)
		warning.Remedies = slices.Concat(warning.Remedies, f.remediesWhenJoined())
	}
	return warning
}

// shortForm returns the sentences that stand for the finding in the warning of another finding.
func (f *Finding) shortForm() []string {
	if f.isNewRiskToOneTopic() {
		return []string{f.Summary + "."}
	}
	return f.addition
}

// remediesWhenJoined returns the remedies that the finding adds to the warning of another finding. It leaves out the
// advice to declare ignore_warning for this finding's code, because the warning would remain.
func (f *Finding) remediesWhenJoined() []diag.Remedy {
	ignoreWarningBlock := howToTurnOff(f.Code)[0].Declare
	return lists.Filter(f.Remedies, func(r diag.Remedy) bool { return r.Declare != ignoreWarningBlock })
}
