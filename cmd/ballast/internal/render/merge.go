package render

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/workflow/merge"
)

// This file shows the settings that a pull request or its merge changes. A key (plans.Key) identifies one such
// setting, such as the retention.ms of a topic. A plans.KeyChange is a key with its old and its new value.

// MergeNotes writes a line for each change that `apply -changed` does not apply, such as a conflict. It writes:
//  1. all notes that are not in the second list, such as those about this merge
//  2. the changes that earlier merges left open (merged, but not yet applied), the newest first
//
// The second list is shortened, so that one team cannot flood the CI logs of all others.
func MergeNotes(w io.Writer, notes merge.Notes, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		earlier := lists.Filter(notes, isOfEarlierMerge)
		slices.SortStableFunc(earlier, func(a, b merge.Note) int { return b.Opened.Compare(a.Opened) })
		shown := t.ShownCount(len(earlier), layout.FoldTopics)
		others := slices.DeleteFunc(slices.Clone(notes), isOfEarlierMerge)
		for _, note := range slices.Concat(others, earlier[:shown]) {
			t.Line("%s", phrase.OneLine(note.String()))
		}
		t.Folded("", len(earlier)-shown, "open change")
		if len(earlier) > 0 {
			t.Command("To check the open changes of earlier merges", phrase.DriftCommand)
		}
		if len(notes) > 0 {
			t.Blank()
		}
	})
}

// isOfEarlierMerge reports whether a note is about a change that an earlier merge left open, and that this run is not
// responsible for. An example is another team's change that has been in conflict since last week.
func isOfEarlierMerge(n merge.Note) bool {
	isOpenChange := !n.Opened.IsZero()
	isOfThisRun := n.Own // The change is new in this run, or this run's plan includes it.
	return isOpenChange && !isOfThisRun
}

// CancelledChanges writes the merged changes that `ballast cancel` has stopped.
func CancelledChanges(w io.Writer, keys []plans.Key, o layout.Options) error {
	if len(keys) == 0 {
		return nil
	}
	return layout.Write(w, o, func(t *layout.Writer) {
		t.Line("These merged changes are cancelled. No job starts them again:")
		n := t.ShownCount(len(keys), layout.FoldTopics)
		for _, key := range keys[:n] {
			t.Line("  %s", key.Words())
		}
		t.Folded("  ", len(keys)-n, "change")
	})
}

// changeLine is a line in the list of the settings that a pull request changes.
type changeLine struct {
	text string
	// keys are the changes that the line stands for.
	keys []plans.KeyChange
	// isCut is true if the text was shortened, or if characters in it were escaped. The Markdown comment
	// then does not count an ACL in this line as shown.
	isCut bool
}

// keyLines returns a line for each setting that a pull request changes. Each line begins with "+", "-", "~"
// or "!".
//
// Without -full, a count replaces the end of a long list. The cut is made only at a low-risk change (see isLowRisk).
// So the risky changes must come first in keys, as in plans.Review.Keys.
func keyLines(o layout.Options, keys []plans.KeyChange) []changeLine {
	var lines []changeLine
	remaining := len(keys)
	for i, alike := range groupAlike(o, keys) {
		k := alike[0]
		isPastLimit := i >= layout.FoldTopics && !o.Full
		if isPastLimit && isLowRisk(&k) {
			return append(lines, changeLine{text: "  … and " + more(remaining, "change")})
		}
		remaining -= len(alike)
		line := keyLine(&k)
		if len(alike) > 1 {
			line += "; the same for " + phrase.NounAndList("topic", "%q", lists.Map(alike[1:], topicOfKey))
		}
		if k.Loss != "" {
			line = withLoss(line, &k)
		}
		text := shorten(phrase.OneLine(line), maxDiffLine)
		lines = append(lines, changeLine{text: text, keys: alike, isCut: text != line})
		if k.Conflict != "" {
			conflict := phrase.OneLine("!   likely conflict: in the snapshot, " + k.Conflict)
			lines = append(lines, changeLine{text: shorten(conflict, maxDiffLine)})
		}
	}
	return lines
}

// withLoss changes the sign of a line to "-", and appends which records the change deletes.
func withLoss(line string, k *plans.KeyChange) string {
	withoutSign := line[1:]
	if k.Field == plans.FieldConsent { // An attribute such as max_bytes only permits another change to delete records.
		return "-" + withoutSign + "; lets a pending change delete " + k.Loss
	}
	return "-" + withoutSign + "; deletes " + k.Loss
}

// isLowRisk reports whether a change has a low risk: it revokes nothing, deletes nothing and has no conflict.
func isLowRisk(k *plans.KeyChange) bool { return !k.Revokes() && k.Loss == "" && k.Conflict == "" }

func topicOfKey(k plans.KeyChange) string {
	name, _ := k.Address.Topic()
	return name
}

// groupAlike returns a group of changes for each line. Most groups have one change. But an edit of a defaults block
// can change the retention.ms of 200 topics in the same way, and these changes then form one group.
func groupAlike(o layout.Options, keys []plans.KeyChange) [][]plans.KeyChange {
	const minTopics = 6 // Fewer topics with the same change get a line each.
	topicCount := map[plans.KeyChange]int{}
	for _, k := range keys {
		if canShareLine(o, &k) {
			topicCount[withoutTopic(k)]++
		}
	}
	return lists.GroupBy(keys, func(k plans.KeyChange) plans.KeyChange {
		if canShareLine(o, &k) && topicCount[withoutTopic(k)] >= minTopics {
			return withoutTopic(k)
		}
		return k
	})
}

// canShareLine reports whether a change can share its line with the same change of other topics. Only a low-risk
// change of a topic's setting can. With -full, each change has its own line.
func canShareLine(o layout.Options, k *plans.KeyChange) bool {
	_, isTopic := k.Address.Topic()
	isTopicSetting := isTopic && k.Field != plans.FieldExists
	return isTopicSetting && isLowRisk(k) && !o.Full
}

// withoutTopic returns a change without the name of its topic, so that the same change of two topics compares equal.
func withoutTopic(k plans.KeyChange) plans.KeyChange {
	k.Address = ""
	return k
}

// keyLine words one change. The first byte of the result is always a sign: "+", "-" or "~".
func keyLine(k *plans.KeyChange) string {
	switch {
	case k.Field == plans.FieldAbsent:
		return absentPrincipalLine(k)
	case k.Field == plans.FieldACL, k.Deny:
		return aclLine(k)
	case k.Field == plans.FieldExists && k.After == plans.Present:
		return "+ " + k.Words() + " is declared"
	case k.Field == plans.FieldExists && k.After == plans.Absent:
		return "- " + k.Words() + " is declared absent"
	default:
		return settingLine(k)
	}
}

// absentPrincipalLine words the addition or the removal of an absent_principal block.
func absentPrincipalLine(k *plans.KeyChange) string {
	if k.Revokes() {
		return "- " + k.Words() + " is declared absent: it loses all ALLOW rules and quotas, but keeps its password"
	}
	return "~ " + k.Words() + " is no longer declared absent"
}

// aclLine words the addition or the removal of an ACL. The sign shows the effect on access, so a new DENY rule gets
// "-", and a removed DENY rule gets "+".
func aclLine(k *plans.KeyChange) string {
	if k.Deny {
		if k.Revokes() {
			return "- " + k.Words() + " is added"
		}
		return "+ " + k.Words() + " is removed, which widens access"
	}
	if k.Revokes() {
		return "- " + k.Words() + " is revoked"
	}
	return "+ " + k.Words() + " is granted"
}

// settingLine words a change from the value k.Before to the value k.After. A value is "" if it is not declared.
func settingLine(k *plans.KeyChange) string {
	if k.After == "" {
		return "~ " + k.Words() + " is no longer declared"
	}
	if rules := changedRules(k); len(rules) > 0 {
		return "~ " + k.Address.Words() + ": " + strings.Join(rules, ", ")
	}
	if k.Before == "" {
		return fmt.Sprintf("+ %s = %s", k.Words(), k.After)
	}
	if k.Before == k.After { // For example, the balance block is unedited, but a broker has a new weight.
		return "~ " + k.Words() + " runs again, because blocks that it depends on change"
	}
	return fmt.Sprintf("~ %s: %s -> %s", k.Words(), k.Before, k.After)
}

// shownKeys returns the changes for the list of the settings that a pull request changes.
func shownKeys(p *plans.Plan) []plans.KeyChange {
	return slices.DeleteFunc(slices.Clone(p.ReviewedKeys()), isLeftToBlockDiff)
}

// isLeftToBlockDiff reports whether a change is an edit of the throttle or of the balance block. The list of settings
// omits these edits, because the diff of changed blocks already shows them.
//
// The balance can also change without an edit of its block. For example, a new weight of a broker makes the balance
// run again. Before and After are then equal. The diff does not show that effect, so the list must show it.
func isLeftToBlockDiff(k plans.KeyChange) bool {
	isEditOfBalance := k.Key == plans.BalanceKey && k.Before != k.After
	return isEditOfBalance || k.Key == plans.ThrottleKey
}

// markStyles has the style of a line of changes by its first character.
var markStyles = map[byte]layout.Style{
	'+': layout.Green,
	'-': layout.Red,
	'!': layout.Yellow,
	'~': layout.Plain,
	' ': layout.Dim,
}

// writeReviewedKeys writes the settings that a pull request changes, for the terminal.
func writeReviewedKeys(t *layout.Writer, p *plans.Plan) {
	keys := shownKeys(p)
	if len(keys) == 0 {
		return
	}
	t.Line("%s", t.Paint(layout.Bold, "This merge changes:"))
	t.Blank()
	for _, line := range keyLines(t.Options, keys) {
		t.Line("  %s", t.Paint(markStyles[line.text[0]], line.text))
	}
	t.Blank()
}

// keyTable returns the settings that a pull request changes as a table for the HTML page, or no table if there
// are none.
func keyTable(p *plans.Plan) []layout.TitledTable {
	rows := layout.NewTable(layout.Left("change"))
	for _, line := range keyLines(layout.Options{Full: true}, shownKeys(p)) {
		rows.Add(line.text)
	}
	if len(rows.Rows) == 0 {
		return nil
	}
	return []layout.TitledTable{{Title: "This merge changes", Table: rows}}
}
