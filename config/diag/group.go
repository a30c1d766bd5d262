package diag

import (
	"strconv"
	"strings"

	"ballast/internal/lists"
)

// minTopicsInGroup is the smallest number of topics that share a Similar.
const minTopicsInGroup = 3

// Similar is a diagnostic that stands for those of other topics, too.
type Similar struct {
	Diagnostic
	// Others are the other topics, sorted. It is empty if the diagnostic stands alone.
	Others []string
	// Plural is "" if the whole text is true for the other topics. Otherwise, it says what they have in common.
	Plural string
}

// Group joins the diagnostics that are equal but for the name of their topic. It also joins the warnings whose
// Code has a Plural. Each group has the place of its first member.
func Group(all []Diagnostic) (groups []Similar) {
	for _, alike := range lists.GroupBy(all, groupKey) {
		first := alike[0]
		rest := lists.Filter(alike, func(d Diagnostic) bool { return d.Topic != first.Topic })
		others := lists.SortedUnique(lists.Map(rest, func(d Diagnostic) string { return d.Topic }))
		isGroup := 1+len(others) >= minTopicsInGroup
		for _, d := range alike {
			if !isGroup || d.Topic == first.Topic {
				groups = append(groups, Similar{Diagnostic: d})
			}
		}
		if isGroup {
			last := &groups[len(groups)-1]
			last.Others = others
			if len(lists.GroupBy(alike, textWithoutTopic)) > 1 {
				last.Plural = Lookup(first.Code).Plural
			}
		}
	}
	return groups
}

// groupKey is equal for the diagnostics that Group can join.
func groupKey(d Diagnostic) [3]string {
	text := ""
	if d.Topic == "" || d.Severity == SeverityError || Lookup(d.Code).Plural == "" {
		text = textWithoutTopic(d)
	}
	return [3]string{string(d.Severity), strings.Join(d.Codes(), " "), text}
}

func textWithoutTopic(d Diagnostic) string {
	return strings.ReplaceAll(d.Summary+"\n"+d.Detail, strconv.Quote(d.Topic), `""`)
}
