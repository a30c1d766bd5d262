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
	// If there is a source but no value, the old value exists. It is shown below as "unknown".
	if hasOldValue := k.Before != nil || k.BeforeSource != ""; !hasOldValue {
		return after
	}
	if showsAsDiff(k) {
		return inlineDiff(*k.Before, *k.After)
	}
	words := valueWithSource(k.Name, k.Before, k.BeforeSource) + " -> " + after
	if k.Pins && k.Before != nil { // Both sides show the same value, so say what changes.
		return words + " (now set on the topic)"
	}
	return words
}

// showsAsDiff reports whether the old and the new value are both known and long, and differ from each other.
func showsAsDiff(k plans.ConfigChange) bool {
	isLong := func(value *string) bool { return value != nil && len(*value) > longValue }
	keepsValue := k.Pins || state.SameOverride(k.Before, k.After) // Only the source changes, which a diff would hide.
	return isLong(k.Before) && isLong(k.After) && !keepsValue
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

// configValue formats a value, and cuts off a very long one. A nil value is unknown.
func configValue(v *string) string {
	const maxWidth = 3 * longValue // This is a rough limit, in terminal columns.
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
