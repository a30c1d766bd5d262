package merge

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/plans"
)

// IsIsolated reports whether a diagnostic is an error of one topic, principal or team's folder.
func IsIsolated(d diag.Diagnostic) bool {
	kind, _, _ := strings.Cut(d.Address, ".")
	return d.Severity == diag.SeverityError && slices.Contains([]string{"topic", "principal", "team"}, kind)
}

// SharedErrors returns the errors that keep a whole configuration from being used.
func SharedErrors(l *config.Loaded) []diag.Diagnostic {
	return slices.DeleteFunc(slices.Clone(l.Diagnostics), func(d diag.Diagnostic) bool {
		return d.Severity != diag.SeverityError || (IsIsolated(d) && l.Desired != nil)
	})
}

// ownErrors returns the errors of the head that the commits since the base answer for. These are the
// errors of what the base could read, and all those of the teams whose folders have changed: nobody can
// see what such a change does. If the top folder of the base has errors, only the latter are known.
func ownErrors(base, head *Version) []diag.Diagnostic {
	hadErrors := map[string]bool{}
	for _, d := range lists.Filter(base.Diagnostics, IsIsolated) {
		hadErrors[d.Address] = true
	}
	isUnusable := len(SharedErrors(base.Loaded)) > 0
	return lists.Filter(head.Diagnostics, func(d diag.Diagnostic) bool {
		if !IsIsolated(d) {
			return false
		}
		team := plans.Address(d.Address).Team(head.Desired)
		wasBroken := hadErrors[d.Address] || hadErrors[string(plans.TeamAddress(team))] || (isUnusable && team != "")
		return !wasBroken || base.folders[team] != head.folders[team]
	})
}

// newWarnings returns the warnings of the head's files that the base does not have, and that a plan leaves out
// because they are outside of its scope. A block that has no effect changes no key, so only its warning can tell
// the author.
func newWarnings(base, head *Version, scope plans.Scope, shown []diag.Diagnostic) []diag.Diagnostic {
	identify := func(d diag.Diagnostic) [3]string { return [3]string{d.Address, d.File, d.Summary} }
	isKnown := lists.Set(lists.Map(slices.Concat(base.Diagnostics, shown), identify))
	return lists.Filter(head.Diagnostics, func(d diag.Diagnostic) bool {
		return d.Severity == diag.SeverityWarning && d.Address != "" && !scope.Has(plans.Address(d.Address)) && !isKnown[identify(d)]
	})
}

// reasonOf returns an error as the Reason of a Note.
func reasonOf(d diag.Diagnostic) string {
	return strings.TrimRight(strings.TrimSuffix(d.Summary, ".")+". "+d.Detail, ". \n")
}
