package render

import (
	"fmt"
	"strings"

	"github.com/mattn/go-runewidth"
	"github.com/sergi/go-diff/diffmatchpatch"

	"ballast/planner/plans"
	"ballast/state"
)

// This file formats the old and new values of topic configs.

// longValue is the length above which two values are shown as a diff instead of in full.
const longValue = 60

// configWords returns "OLD -> NEW" for a config, or only the new value if there is no old one. If both
// values are long and they differ, it returns their diff.
func configWords(k plans.ConfigChange) string {
	after := valueWithSource(k.Name, k.After, k.AfterSource)
	if k.Pins && k.Before != nil { // The value stays the same, but the topic no longer inherits it.
		after += " (now set on the topic)"
	}
	isLong := func(value *string) bool { return value != nil && len(*value) > longValue }
	onlySourceChanges := k.Pins || state.SameOverride(k.Before, k.After)
	switch {
	case k.Before == nil && k.BeforeSource == "":
		return after
	case isLong(k.Before) && isLong(k.After) && !onlySourceChanges:
		return inlineDiff(*k.Before, *k.After)
	}
	return valueWithSource(k.Name, k.Before, k.BeforeSource) + " -> " + after
}

// valueWithSource formats a value with readable units and its source, such as "604800000 (7 days, default)".
// The source is left out if it is the topic itself.
func valueWithSource(name string, v *string, source state.ConfigSource) string {
	var notes []string
	if v != nil {
		if words := plans.ConfigWords(name, *v); words != *v {
			notes = append(notes, words)
		}
	}
	if source != state.SourceTopic && source != "" {
		notes = append(notes, quoteIfNeeded(string(source)))
	}
	if len(notes) == 0 {
		return configValue(v)
	}
	return configValue(v) + " (" + strings.Join(notes, ", ") + ")"
}

func configValue(v *string) string {
	const maxWidth = 3 * longValue
	switch {
	case v == nil:
		return "unknown"
	case *v == "":
		return `""`
	case runewidth.StringWidth(*v) > maxWidth:
		start := runewidth.Truncate(*v, maxWidth, "")
		return fmt.Sprintf("%q… (%d characters)", start, len([]rune(*v)))
	}
	return quoteIfNeeded(*v)
}

// inlineDiff shows the difference between two long values in one line, as [-removed-] and {+added+}. It
// shortens the equal parts.
func inlineDiff(before, after string) string {
	const contextChars = 24
	d := diffmatchpatch.New()
	var b strings.Builder
	for _, part := range d.DiffCleanupSemantic(d.DiffMain(before, after, false)) {
		switch part.Type {
		case diffmatchpatch.DiffDelete:
			b.WriteString("[-" + part.Text + "-]")
		case diffmatchpatch.DiffInsert:
			b.WriteString("{+" + part.Text + "+}")
		default:
			b.WriteString(shorten(part.Text, contextChars))
		}
	}
	return b.String()
}

// shorten cuts out the middle of a long text, and keeps the given number of characters at each end.
func shorten(s string, keep int) string {
	const minCut = 4 // Cutting fewer characters saves too little.
	r := []rune(s)
	if middle := len(r) - 2*keep; middle >= minCut {
		return string(r[:keep]) + "…" + string(r[len(r)-keep:])
	}
	return s
}
