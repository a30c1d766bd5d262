package render

import (
	"strings"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/lists"
)

// This file has the form in which the terminal and a comment share the words of a result, and lays it out for both.

// An outline is a sequence of passages.
type outline []passage

// A passage is a sentence, a list, or advice. Its fields are optional, and are shown in this order.
type passage struct {
	sentence string
	// heading introduces the items. It has no colon.
	heading string
	items   []listItem
	style   listStyle
	// folded is the number of items that are left out, and noun names one of them.
	folded   int
	noun     string
	remedies []diag.Remedy
}

// listItem is an entry of a list, with what to do about it.
type listItem struct {
	text     string
	advice   string
	remedies []diag.Remedy
}

// listStyle says how a terminal shows the items of a list. In a comment, all items have bullets.
type listStyle int

const (
	bulleted listStyle = iota
	wrapped            // The items have no bullet.
	oneLine            // They are not wrapped in a pipe either, so that grep finds whole items.
	verbatim           // They are never wrapped, because they are commands to copy.
)

// sentence returns an outline of one sentence.
func sentence(text string) outline { return outline{{sentence: text}} }

// foldedList returns a list of the first entries, as many as the options show. describe gets the entries that are
// shown, and the index of one. An empty list gives an empty outline.
func foldedList[T any](
	o layout.Options, list passage, entries []T, describe func(shown []T, i int) listItem,
) outline {
	if len(entries) == 0 {
		return nil
	}
	shown := entries[:o.ShownCount(len(entries), layout.FoldItems)]
	for i := range shown {
		list.items = append(list.items, describe(shown, i))
	}
	list.folded = len(entries) - len(shown)
	return outline{list}
}

// writeOutline writes an outline for a terminal.
func writeOutline(t *layout.Writer, indent string, passages outline) {
	for _, p := range passages {
		if p.sentence != "" {
			t.Wrapped(indent, p.sentence)
		}
		itemIndent := indent
		if p.heading != "" {
			t.Wrapped(indent, p.heading+":")
			itemIndent += "  "
		}
		for _, item := range p.items {
			writeItem(t, itemIndent, p.style, item)
		}
		t.Folded(itemIndent, p.folded, p.noun)
		t.Remedies(indent, p.remedies...)
	}
}

func writeItem(t *layout.Writer, indent string, style listStyle, item listItem) {
	switch style {
	case bulleted:
		t.Wrapped(indent+"- ", item.text)
	case wrapped:
		t.Wrapped(indent, item.text)
	case oneLine:
		t.Line("%s%s", indent, item.text)
	case verbatim:
		t.Verbatim("%s%s", indent, item.text)
	}
	if item.advice != "" {
		t.Line("%s  %s", indent, item.advice)
	}
	t.Remedies(indent+"  ", item.remedies...)
}

// outline adds an outline as prose, which the browser wraps.
func (m *markdown) outline(priority priority, o layout.Options, passages outline) {
	var lines []string
	addParagraph := func(text string) {
		if len(lines) > 0 {
			text = "\n" + text
		}
		lines = append(lines, text)
	}
	var repairs layout.Repairs
	remedyLines := func(remedies []diag.Remedy) (lines []string) {
		for _, r := range repairs.WithoutRepeated(lists.Map(remedies, o.Complete)) {
			lines = append(lines, remedyMarkdown(r, asProse)...)
		}
		return lines
	}
	for _, p := range passages {
		if p.sentence != "" {
			addParagraph(asProse(p.sentence))
		}
		if p.heading != "" {
			addParagraph("**" + asProse(p.heading) + ":**")
		}
		for _, item := range p.items {
			texts := lists.Map(NonEmpty(item.text, item.advice), asProse)
			lines = append(lines, "- "+strings.Join(append(texts, remedyLines(item.remedies)...), "<br>"))
		}
		if p.folded > 0 {
			lines = append(lines, "- "+asProse(layout.DescribeFolded(p.folded, p.noun)))
		}
		for _, line := range remedyLines(p.remedies) {
			addParagraph(line)
		}
	}
	m.paragraphs(priority, "\n", lines...)
}

// asProse escapes a text for Markdown, and puts a line break between its lines.
func asProse(text string) string {
	var lines []string
	for line := range strings.Lines(text) {
		lines = append(lines, layout.Prose(truncateTo(2*maxMessageLength, line)))
	}
	return strings.Join(lines, "<br>")
}
