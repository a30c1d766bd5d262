package diag

import (
	"strconv"
	"strings"

	"ballast/internal/lists"
)

// minTopicsInGroup is how many topics Group needs to form a group. Two are enough if one source line affects both.
const minTopicsInGroup = 3

// maxDifferentErrors is how many different errors with the same code are shown separately. More are grouped.
const maxDifferentErrors = 10

// Similar is a diagnostic that also represents similar diagnostics of other topics.
type Similar struct {
	Diagnostic
	// Others are the other topics, sorted. It is empty if the diagnostic is not grouped.
	Others []string
	// Plural is "" if the whole text is true for the other topics. Otherwise, it says what the topics have in common.
	Plural string
}

// Group joins diagnostics that differ only in the name of their topic. It also joins three kinds whose texts
// differ: warnings whose Code has a Plural, client warnings that one source line causes, and more than
// maxDifferentErrors errors with the same code. Groups are in the order of their first members.
func Group(all []Diagnostic) (groups []Similar) {
	keyOf := groupKeys(all)
	for _, alike := range lists.GroupBy(all, keyOf) {
		first := alike[0]
		rest := lists.Filter(alike, func(d Diagnostic) bool { return d.Topic != first.Topic })
		others := lists.SortedUnique(lists.Map(rest, func(d Diagnostic) string { return d.Topic }))
		sharesLine := len(others) > 0 && keyOf(first).line != Source{}
		isGroup := 1+len(others) >= minTopicsInGroup || sharesLine
		for _, d := range alike {
			if !isGroup || d.Topic == first.Topic {
				groups = append(groups, Similar{Diagnostic: d})
			}
		}
		if isGroup {
			last := &groups[len(groups)-1]
			last.Others = others
			if textsDiffer := len(lists.GroupBy(alike, exactKey)) > 1; textsDiffer {
				last.Plural = keyOf(first).plural
			}
		}
	}
	return groups
}

// groupKey has what the members of a group have in common.
type groupKey struct {
	severity                       Severity
	codes, summary, detail, plural string
	line                           Source
}

// groupKeys returns a function that gives the key of each of the diagnostics.
func groupKeys(all []Diagnostic) func(Diagnostic) groupKey {
	texts := map[groupKey]map[groupKey]bool{}
	members := map[groupKey]int{}
	for _, d := range all {
		key := looseKey(d)
		if texts[key] == nil {
			texts[key] = map[groupKey]bool{}
		}
		texts[key][exactKey(d)] = true
		members[key]++
	}
	return func(d Diagnostic) groupKey {
		key := looseKey(d)
		isOneOfFewErrors := d.Severity == SeverityError && len(texts[key]) <= maxDifferentErrors
		if members[key] == 1 || isOneOfFewErrors {
			return exactKey(d)
		}
		return key
	}
}

func exactKey(d Diagnostic) groupKey {
	name := strconv.Quote(d.Topic)
	return groupKey{
		severity: d.Severity,
		codes:    strings.Join(d.Codes(), " "),
		summary:  strings.ReplaceAll(d.Summary, name, `""`),
		detail:   strings.ReplaceAll(d.FullDetail(), name, `""`),
	}
}

// looseKey is like exactKey, without the parts that can differ within a group.
func looseKey(d Diagnostic) groupKey {
	key := exactKey(d)
	if d.Topic == "" {
		return key
	}
	code := Lookup(d.Code)
	switch {
	case d.Severity == SeverityError:
		key.summary, key.detail, key.plural = "", "", "have errors of this kind"
	case code.Plural != "":
		key.summary, key.detail, key.plural = "", "", code.Plural
	case code.Kind == Clients && code.Off != Never && d.File != "":
		key.detail, key.plural, key.line = "", "will be affected in the same way", Source{File: d.File, Line: d.Line}
	}
	return key
}
