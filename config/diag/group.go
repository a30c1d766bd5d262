package diag

import (
	"fmt"
	"strconv"
	"strings"

	"ballast/internal/lists"
)

// minTopicsInGroup is how many topics Group needs to form a group.
const minTopicsInGroup = 3

// minTopicsOfOneLine is how many topics are enough for a group if one source line affects all of them.
const minTopicsOfOneLine = 2

// maxDifferentErrors is how many different errors with the same code are shown separately. More are grouped.
const maxDifferentErrors = 10

// Similar is a diagnostic to show, with the other topics that have the same problem.
type Similar struct {
	Diagnostic
	// Others are the other topics or principals, sorted. It is empty if the diagnostic is not grouped.
	Others []string
	// Plural describes all topics of the group with a plural verb, such as "will span fewer racks". It is "" if the
	// diagnostics of the group differ only in the name of the topic.
	Plural string
}

// Group joins diagnostics that differ only in the name of their topic or principal. It also joins these, although
// their texts differ:
//   - errors with the same code, if they have more than maxDifferentErrors different texts,
//   - warnings whose Code has a Plural,
//   - warnings about clients (the kind Clients) that come from the same source line, and can be turned off.
//
// It works in two steps. First, chooseKeyFunc decides which diagnostics count as alike. Then joinAlike makes a group of
// those that are alike, if they are about enough topics. Groups are in the order of their first members.
func Group(all []Diagnostic) (groups []Similar) {
	keyOf := chooseKeyFunc(all)
	for _, alike := range lists.GroupBy(all, keyOf) {
		groups = append(groups, joinAlike(alike, keyOf(alike[0]))...)
	}
	return groups
}

// joinAlike joins diagnostics that have the same key. It leaves them separate if they are about too few topics.
func joinAlike(alike []Diagnostic, key groupKey) []Similar {
	firstTopic := subjectOf(alike[0])
	topics := lists.SortedUnique(lists.Map(alike, subjectOf))
	if len(topics) < key.minTopics() {
		return lists.Map(alike, ungrouped)
	}
	// One topic can have several diagnostics with this key. Show all those of the first topic. Only the last one gets
	// the names of the other topics, so that these names are printed once, at the end.
	shown := lists.Filter(alike, func(d Diagnostic) bool { return subjectOf(d) == firstTopic })
	last := len(shown) - 1
	group := Similar{
		Diagnostic: shown[last],
		Others:     lists.Filter(topics, func(topic string) bool { return topic != firstTopic }),
	}
	if countWordings(alike) > 1 {
		group.Plural = key.plural
	}
	return append(lists.Map(shown[:last], ungrouped), group)
}

// subjectOf returns the topic of a diagnostic, or else the principal that a warning is about, or "".
func subjectOf(d Diagnostic) string {
	if principal, found := strings.CutPrefix(d.Address, "principal."); found && d.Topic == "" && !IsError(d) {
		return principal
	}
	return d.Topic
}

func ungrouped(d Diagnostic) Similar { return Similar{Diagnostic: d} }

// wording is what a diagnostic says, without the name of its topic.
type wording struct {
	severity               Severity
	codes, summary, detail string
	isOfPrincipal          bool
}

func wordingOf(d Diagnostic) wording {
	name := strconv.Quote(subjectOf(d))
	return wording{
		severity: d.Severity,
		codes:    fmt.Sprint(d.Codes()),
		summary:  strings.ReplaceAll(d.Summary, name, `""`),
		detail:   strings.ReplaceAll(d.FullDetail(), name, `""`),

		isOfPrincipal: subjectOf(d) != d.Topic,
	}
}

// countWordings returns how many different wordings the diagnostics have.
func countWordings(list []Diagnostic) int { return len(lists.Set(lists.Map(list, wordingOf))) }

// groupKey has what the members of a group have in common.
type groupKey struct {
	// wording has "" for the parts that can differ between the members.
	wording
	plural string
	// line is set if one source line causes all members.
	line Source
}

// minTopics returns how many topics are needed to form a group with this key.
func (k groupKey) minTopics() int {
	if k.line != (Source{}) {
		return minTopicsOfOneLine
	}
	return minTopicsInGroup
}

// exactKey joins only diagnostics with the same wording.
func exactKey(d Diagnostic) groupKey { return groupKey{wording: wordingOf(d)} }

// codeKey joins diagnostics with the same severity and codes, whatever their texts say.
func codeKey(d Diagnostic, plural string) groupKey {
	return groupKey{
		wording: wording{severity: d.Severity, codes: fmt.Sprint(d.Codes())},
		plural:  plural,
	}
}

// lineKey joins diagnostics that come from the same source line, and whose wordings differ only in the detail.
func lineKey(d Diagnostic) groupKey {
	return groupKey{
		wording: wording{severity: d.Severity, codes: fmt.Sprint(d.Codes()), summary: wordingOf(d).summary},
		plural:  "will be affected in the same way",
		line:    Source{File: d.File, Line: d.Line},
	}
}

// looseKey returns the key of the widest group that a diagnostic can be part of.
func looseKey(d Diagnostic) groupKey {
	if d.Topic == "" {
		return exactKey(d)
	}
	code := Lookup(d.Code)
	isIgnorableClientWarning := code.Kind == Clients && code.Off != Never
	switch {
	case IsError(d) && d.Waits:
		return codeKey(d, "wait for a similar reason")
	case IsError(d):
		return codeKey(d, "have errors of this kind")
	case code.Plural != "":
		return codeKey(d, code.Plural)
	case isIgnorableClientWarning && d.File != "":
		return lineKey(d)
	}
	return exactKey(d)
}

// chooseKeyFunc returns the function that gives each diagnostic its key. A group shows the texts of only one
// topic, so the looseKey hides information. A diagnostic therefore gets its exactKey, except in these cases:
//   - An error gets its looseKey if the errors with that key have too many different texts to show them all.
//   - A warning gets its looseKey if another warning has that key too. A warning that is alone on its source line
//     keeps its exactKey, and so can still join equal warnings from other lines.
//
// For example, 4 errors with the same code and different texts keep their exact keys, so each text is shown. With 40
// different texts, they all get the same loose key and can form one group.
func chooseKeyFunc(all []Diagnostic) func(Diagnostic) groupKey {
	joinsLoosely := map[groupKey]bool{}
	for _, alike := range lists.GroupBy(all, looseKey) {
		key := looseKey(alike[0])
		if key.severity == SeverityError {
			joinsLoosely[key] = countWordings(alike) > maxDifferentErrors
		} else {
			joinsLoosely[key] = len(alike) > 1
		}
	}
	return func(d Diagnostic) groupKey {
		if key := looseKey(d); joinsLoosely[key] {
			return key
		}
		return exactKey(d)
	}
}
