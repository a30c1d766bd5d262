package render

import (
	"fmt"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/mattn/go-runewidth"
	"github.com/sergi/go-diff/diffmatchpatch"

	"ballast/planner/plans"
	"ballast/state"
)

// This file formats the old and new values of topic configs.

// longValue is the length above which two values are shown as a diff instead of in full.
const longValue = 60

// describeConfigChange returns a config's change, such as "7 days (default) -> 14 days". A new topic has only the new
// value. If both values are long and they differ, it returns their diff.
func describeConfigChange(action plans.Action, k *plans.ConfigChange) string {
	after := readableValue(k.Name, k.After, k.AfterSource)
	switch {
	case action == plans.Create:
		return after
	case showsAsDiff(k):
		return inlineDiff(*k.Before, *k.After)
	case k.Before == nil && k.BeforeSource == "":
		return "unset -> " + after
	}
	words := readableValue(k.Name, k.Before, k.BeforeSource) + " -> " + after
	if k.Pins && k.Before != nil { // Both sides show the same value, so say what changes.
		return words + " (now set on the topic)"
	}
	return words
}

// showsAsDiff reports whether the old and the new value are both known and long, and differ from each other.
func showsAsDiff(k *plans.ConfigChange) bool {
	isLong := func(value *string) bool { return value != nil && len(*value) > longValue }
	keepsValue := k.Pins || state.SameOverride(k.Before, k.After) // Only the source changes, which a diff would hide.
	return isLong(k.Before) && isLong(k.After) && !keepsValue
}

// readableValue formats a value with readable units and its source, such as "7 days (default)". If the units round the
// value, the exact one follows: "1.0 MB (1048588, default)".
func readableValue(name string, v *string, source state.ConfigSource) string {
	if v == nil || plans.FormatConfigValue(name, *v) == *v {
		return withNotes(configValue(v), "", source)
	}
	words, exact := plans.FormatConfigValue(name, *v), ""
	bytes, err := humanize.ParseBytes(words)
	if strings.HasPrefix(words, "about ") || (err == nil && fmt.Sprint(bytes) != *v) {
		exact = *v
	}
	return withNotes(words, exact, source)
}

// exactValue is like readableValue, but begins with the value as Kafka has it: "604800000 (7 days, default)".
func exactValue(name, value string, source state.ConfigSource) string {
	words := plans.FormatConfigValue(name, value)
	if words == value {
		words = ""
	}
	return withNotes(configValue(&value), words, source)
}

// withNotes adds another spelling of a value, unless that is "", and its source, unless that is the topic itself.
func withNotes(value, spelling string, source state.ConfigSource) string {
	notes := NonEmpty(spelling)
	if source != state.SourceTopic && source != "" {
		notes = append(notes, quoteIfNeeded(string(source)))
	}
	if len(notes) == 0 {
		return value
	}
	return value + " (" + strings.Join(notes, ", ") + ")"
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
