package render

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"ballast/merge"
	"ballast/plans"
)

// MergeNotes writes what `apply -changed` does not apply. It folds nothing: a conflict is
// reported only once.
func MergeNotes(w io.Writer, notes merge.Notes, o Options) error {
	return write(w, o, func(t *text) {
		lines := notes.Lines()
		for _, line := range lines {
			t.line("%s", oneLine(line))
		}
		if len(lines) > 0 {
			t.blank()
		}
	})
}

// ClosedKeys writes the merged changes that `cancel` has stopped.
func ClosedKeys(w io.Writer, keys []plans.Key, o Options) error {
	if len(keys) == 0 {
		return nil
	}
	return write(w, o, func(t *text) {
		t.line("These merged changes are drift now. No merge starts them again:")
		n := t.shownCount(len(keys), foldTopics)
		for _, key := range keys[:n] {
			t.line("  %s", key.Words())
		}
		t.folded("  ", len(keys)-n, "key")
	})
}

// keyLines returns a line for each key of a pull request. Each begins with "+", "-", "~" or "!".
// It folds those that neither revoke, delete nor conflict.
func (o Options) keyLines(keys []plans.KeyChange) []string {
	var lines []string
	for i, k := range keys {
		if isQuiet := !k.Revokes() && k.Loss == "" && k.Conflict == ""; isQuiet && i >= foldTopics && !o.Full {
			return append(lines, "  … and "+more(len(keys)-i, "key"))
		}
		line := keyLine(&k)
		if k.Loss != "" {
			line = "-" + line[1:] + "; deletes " + k.Loss
		}
		lines = append(lines, shorten(oneLine(line), maxDiffLine))
		if k.Conflict != "" {
			lines = append(lines, shorten(oneLine("!   likely conflict: in the snapshot, "+k.Conflict), maxDiffLine))
		}
	}
	return lines
}

func keyLine(k *plans.KeyChange) string {
	switch {
	case k.Revokes():
		return "- " + k.Words() + " is revoked"
	case k.Field == plans.FieldACL:
		return "+ " + k.Words() + " is granted"
	case k.Field == plans.FieldExists && k.After == plans.Present:
		return "+ " + k.Words() + " is declared"
	case k.Field == plans.FieldExists && k.After == plans.Absent:
		return "- " + k.Words() + " is declared absent"
	case k.After == "":
		return "~ " + k.Words() + " is no longer declared"
	case k.Before == "":
		return fmt.Sprintf("+ %s = %s", k.Words(), k.After)
	case k.Before == k.After:
		return "~ " + k.Words() + " runs again, because blocks that it depends on change"
	}
	return fmt.Sprintf("~ %s: %s -> %s", k.Words(), k.Before, k.After)
}

// shownKeys returns the keys of a pull request, without those that its changed blocks show.
func shownKeys(p *plans.Plan) []plans.KeyChange {
	return slices.DeleteFunc(slices.Clone(p.ReviewedKeys()), func(k plans.KeyChange) bool {
		return k.Key == plans.ThrottleKey || (k.Key == plans.BalanceKey && k.Before != k.After)
	})
}

func (t *text) reviewedKeys(p *plans.Plan) {
	keys := shownKeys(p)
	if len(keys) == 0 {
		return
	}
	t.line("%s", t.paint(bold, "This merge changes:"))
	t.blank()
	for _, line := range t.keyLines(keys) {
		t.line("  %s", t.paint(map[byte]style{'+': green, '-': red, '!': yellow, '~': plain, ' ': dim}[line[0]], line))
	}
	t.blank()
}

func (b *markdown) reviewedKeys(p *plans.Plan) {
	if keys := shownKeys(p); len(keys) > 0 {
		b.line("**This merge changes:**\n")
		b.WriteString(fenced("diff", strings.Join(Options{}.keyLines(keys), "\n"), markdownDiffBytes/2) + "\n")
	}
}

// keyTable returns the keys of a pull request for a page, if there are any.
func keyTable(p *plans.Plan) []titledTable {
	rows := newTable(left("key"))
	for _, line := range (Options{Full: true}).keyLines(shownKeys(p)) {
		rows.add(line)
	}
	if len(rows.Rows) == 0 {
		return nil
	}
	return []titledTable{{Title: "This merge changes", Table: rows}}
}
