package merge

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/hclfile"
	"ballast/internal/lists"
	"ballast/planner/plans"
)

// IsIsolated reports whether a diagnostic is an error that affects only one topic, one principal or one
// team's folder. The rest of the configuration can be applied in spite of it.
func IsIsolated(d diag.Diagnostic) bool {
	return diag.IsError(d) && slices.Contains([]string{"topic", "principal", "team"}, addressOf(d).Block())
}

func addressOf(d diag.Diagnostic) plans.Address { return plans.Address(d.Address) }

// addressesWithErrors returns the addresses of a plan's errors. An error of the whole plan has the address "".
func addressesWithErrors(p *plans.Plan) map[plans.Address]bool {
	errs := lists.Filter(p.Diagnostics, diag.IsError)
	return lists.Set(lists.Map(errs, addressOf))
}

// SharedErrors returns the errors that make a whole configuration unusable.
func SharedErrors(l *config.Loaded) []diag.Diagnostic {
	errs := lists.Filter(l.Diagnostics, diag.IsError)
	if l.Desired == nil {
		return errs // No part of the configuration is usable, so even isolated errors count.
	}
	return slices.DeleteFunc(errs, IsIsolated)
}

// ownErrors returns the head's isolated errors (see IsIsolated) that are blamed on the commits since the base.
//
// An error is old if the base had an error at the same address, or may have hidden this one. Any other error is new.
// A new error is always blamed on the commits. An old error is blamed on them only if they change the folder of the
// team that owns the error's address, because the error hides what that change would do.
func ownErrors(base, head *Version) []diag.Diagnostic {
	hadError := lists.Set(lists.Map(lists.Filter(base.Diagnostics, IsIsolated), addressOf))
	isBaseUnusable := len(SharedErrors(base.Loaded)) > 0
	return lists.Filter(head.Diagnostics, func(d diag.Diagnostic) bool {
		if !IsIsolated(d) {
			return false
		}
		address := addressOf(d)
		team := address.Team(head.Desired) // It is "" if no team owns the address.
		// If the team as a whole or the whole base was broken, that may have hidden this error. So it counts as old.
		mayHaveBeenHidden := hadError[plans.TeamAddress(team)] || (isBaseUnusable && team != "")
		isNew := !hadError[address] && !mayHaveBeenHidden
		hasFolderChanged := base.folders[team] != head.folders[team] // Without a team, both values are "".
		return isNew || hasFolderChanged
	})
}

// newWarnings returns the head's warnings that are outside of the plan's scope. It leaves out those that the base
// has too, and those in shown, which the plan already reports.
//
// For example, a block that has no effect changes no setting, so it is outside of the scope. Its author must
// still see the warning about it.
func newWarnings(base, head *Version, scope plans.Scope, shown []diag.Diagnostic) []diag.Diagnostic {
	identify := func(d diag.Diagnostic) [3]string { return [3]string{d.Address, d.File, d.Summary} }
	isKnown := lists.Set(lists.Map(slices.Concat(base.Diagnostics, shown), identify))
	return lists.Filter(head.Diagnostics, func(d diag.Diagnostic) bool {
		isOutsideScope := d.Address != "" && !scope.Has(addressOf(d))
		return d.Severity == diag.SeverityWarning && isOutsideScope && !isKnown[identify(d)]
	})
}

// reasonOf formats an error as the Reason of a Note.
func reasonOf(d diag.Diagnostic) string {
	return strings.TrimRight(strings.TrimSuffix(d.Summary, ".")+". "+d.FullDetail(), ". \n")
}

// isOldUnreadFile reports whether a warning is about a file that ballast does not read, and is not new. That means
// that the base has the same warning. For a team's file, the team's folder must also be unchanged.
func isOldUnreadFile(d diag.Diagnostic, base, head *Version) bool {
	folder, _, _ := strings.Cut(strings.TrimPrefix(d.File, hclfile.TeamsFolder), "/")
	isSame := func(old diag.Diagnostic) bool { return old.Code == d.Code && old.File == d.File }
	// If folder is not the name of a team, neither map has it, and it counts as untouched.
	isUntouched := base.folders[folder] == head.folders[folder]
	return d.Code == CodeFileNotRead && isUntouched && slices.ContainsFunc(base.Diagnostics, isSame)
}

// isNewVoidGlob reports whether a warning is about a policy's new glob that no topic name can match.
func isNewVoidGlob(d diag.Diagnostic, base, head *Version) bool {
	isSame := func(other diag.Diagnostic) bool { return other.Summary == d.Summary }
	return d.Code == config.CodePolicyUnused &&
		slices.ContainsFunc(head.Diagnostics, isSame) && !slices.ContainsFunc(base.Diagnostics, isSame)
}
