package findings

import (
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// Unread returns a warning for each cause for which parts of a cluster could not be read. It names
// the parts, the brokers with their addresses, and what to try. Every command words them like this.
func Unread(list []state.Unread) []diag.Diagnostic {
	type group struct {
		cause  state.Cause
		what   state.Part
		reason string
	}
	groups := lists.GroupBy(list, func(u state.Unread) group {
		if u.Address != "" { // one broker without an answer takes several parts with it
			return group{cause: u.Cause}
		}
		return group{cause: u.Cause, what: u.What, reason: u.Reason}
	})
	return lists.Map(groups, func(same []state.Unread) diag.Diagnostic {
		return diag.Diagnostic{
			Severity: diag.SeverityWarning,
			Code:     plans.Unread,
			Summary:  phrase.Safe("Cannot read " + partWords(same)),
			Detail:   WhyUnread(same...),
		}
	})
}

// WhyUnread returns the reasons of parts with the same cause, one per line, and what to try.
func WhyUnread(same ...state.Unread) string {
	const shownReasons = 6
	reasons := lists.SortedUnique(lists.Map(same, func(u state.Unread) string { return u.Reason }))
	advice := same[0].Cause.Advice()
	if right, isMissing := same[0].MissingRight(); isMissing {
		if len(same) > 1 {
			right = right.OnAll()
		}
		advice = "Grant it:\n  " + right.GrantCommand("")
	}
	return phrase.Safe(strings.TrimSpace(phrase.Lines(reasons, shownReasons) + "\n" + advice))
}

// partWords names parts, such as "the configs and the log dirs of broker 3".
func partWords(list []state.Unread) string {
	var owners []string
	nouns := map[string][]string{} // by owner
	for _, same := range lists.GroupBy(list, func(u state.Unread) state.Part { return u.What }) {
		owner := ownerWords(same)
		if !slices.Contains(owners, owner) {
			owners = append(owners, owner)
		}
		nouns[owner] = append(nouns[owner], same[0].What.Noun())
	}
	return strings.Join(lists.Map(owners, func(owner string) string { return english.WordSeries(nouns[owner], "and") + owner }), ", and ")
}

// ownerWords returns whose part is unread, such as " of brokers 1, 2", or "" for the cluster's.
func ownerWords(same []state.Unread) string {
	names := slices.Compact(lists.Map(same, func(u state.Unread) string { return u.Name }))
	switch kind := same[0].What.Of(); {
	case kind == "" || names[0] == "":
		return ""
	case kind == "broker":
		return " of " + phrase.Brokers(names)
	default:
		return " of " + phrase.NounAndList(kind, "%q", names)
	}
}
