package render

import (
	"cmp"
	"io"
	"math"
	"slices"
	"strings"
	"unicode/utf8"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// This file has what the comments of a review and of a result share: their size limit, and their notices.

const (
	// commentWidth is how many columns of a code block fit into a comment of 780 pixels.
	commentWidth = 86
	// maxMessageLength is counted in characters.
	maxMessageLength = 600
)

// priority says which parts of a comment get space first.
type priority int

const (
	// vital is for errors, losses of data, changes of access and ballast's own settings.
	vital priority = iota
	normal
	// optional is for what is folded, and for a footnote. These parts come last. The others keep their order.
	optional
)

// markdown builds a comment for a pull request, of at most layout.MarkdownLimit bytes.
type markdown struct {
	// toSeeAll is the sentence that follows a part that was cut.
	toSeeAll string
	parts    []commentPart
}

type commentPart struct {
	priority priority
	// within returns the part as Markdown that ends with a line feed, cut to about maxBytes.
	within func(maxBytes int) string
}

// paragraphs adds texts that are already escaped, with a separator between them. It skips empty ones.
func (m *markdown) paragraphs(p priority, separator string, texts ...string) {
	if texts = NonEmpty(texts...); len(texts) == 0 {
		return
	}
	m.parts = append(m.parts, commentPart{p, func(maxBytes int) string {
		for i, text := range texts {
			if maxBytes -= len(text) + len(separator); maxBytes < 0 {
				return strings.Join(texts[:i], separator) + "\n\n… cut for length. " + m.toSeeAll + "\n"
			}
		}
		return strings.Join(texts, separator) + "\n"
	}})
}

// diff adds a code block below a heading, which can be "". It adds nothing if there are no lines.
func (m *markdown) diff(p priority, heading string, lines []string) {
	if len(lines) > 0 {
		m.parts = append(m.parts, commentPart{p, func(maxBytes int) string {
			return heading + layout.Fenced("diff", strings.Join(lines, "\n"), maxBytes, m.toSeeAll)
		}})
	}
}

// fold adds a code block that is shown only after a click on its summary. It adds nothing for an empty text.
func (m *markdown) fold(summary, language, text string) {
	if text != "" {
		m.parts = append(m.parts, commentPart{optional, func(maxBytes int) string {
			block := layout.Fenced(language, text, maxBytes, m.toSeeAll)
			return "<details><summary>" + summary + "</summary>\n\n" + block + "\n</details>\n"
		}})
	}
}

// writeDocument writes a comment as a document. Its first line says what it is, so that -report replaces no other file.
func writeDocument(w io.Writer, kind, comment string) error {
	_, err := io.WriteString(w, "<!-- "+layout.EscapeMarkdown(shorten(kind, 100))+" -->\n"+comment)
	return err
}

// text returns the comment.
//
// Parts of equal priority share the space evenly, and a short one leaves its rest to the others. So a flood of grants
// cannot push out a loss of data. If even a vital part is cut, the comment says so below the title.
func (m *markdown) text(cluster, title string) string {
	head := "### " +
		layout.Prose(shorten(cmp.Or(cluster, "ballast"), 50)+": "+truncateTo(maxMessageLength, title)) + "\n"
	// Each part can show its beginning, and has a margin for its heading and for the notice that it was cut.
	const minBytes, margin = 700, 250
	left := layout.MarkdownLimit - len(head) - (len(m.parts)+1)*(minBytes+margin)
	isOptional := func(p commentPart) bool { return p.priority == optional }
	last := lists.Filter(m.parts, isOptional)
	m.parts = append(slices.DeleteFunc(m.parts, isOptional), last...)
	texts := lists.Map(m.parts, func(p commentPart) string { return p.within(math.MaxInt32) })
	isVitalCut := false
	for _, level := range []priority{vital, normal, optional} {
		var indexes []int
		for i, p := range m.parts {
			if p.priority == level {
				indexes = append(indexes, i)
			}
		}
		slices.SortStableFunc(indexes, func(a, b int) int { return cmp.Compare(len(texts[a]), len(texts[b])) })
		for done, i := range indexes {
			share := left / (len(indexes) - done)
			if len(texts[i]) > share+minBytes+margin {
				texts[i] = m.parts[i].within(share + minBytes)
				isVitalCut = isVitalCut || level == vital
			}
			left -= len(texts[i]) - minBytes - margin
		}
	}
	if isVitalCut {
		head += "\n**This comment is too long to show all errors and risky changes.** " + m.toSeeAll + "\n"
	}
	return strings.Join(slices.Insert(texts, 0, head), "\n")
}

// maxNotices is how many errors, and how many warnings, a comment shows unfolded.
const maxNotices = 8

// notices adds errors or warnings, as the noun says. It joins similar ones, and folds the end of a long list.
func (m *markdown) notices(p priority, noun string, list []diag.Diagnostic, o layout.Options) {
	if !o.Full {
		list = MergeSimilar(list)
	}
	n := o.ShownCount(len(list), maxNotices)
	m.paragraphs(p, "\n\n", lists.Map(list[:n], func(d diag.Diagnostic) string { return noticeMarkdown(d, o) })...)
	m.fold(more(len(list)-n, noun), "text", asText(o, func(t *layout.Writer) {
		for _, d := range list[n:] {
			writeNotice(t, d)
		}
	}))
}

// noticeMarkdown returns a notice with its advice. A team can influence the detail, so that is set off as a quotation,
// where no line can pass for one of ballast's.
func noticeMarkdown(d diag.Diagnostic, o layout.Options) string {
	label, beforeDetail, beforeRemedy := noticeLabel(d), "\n> ", "\n>\n> "
	if diag.ReadsAsError(d) {
		beforeRemedy = "\n\n"
	}
	if isConflict(d) { // Its detail has the first way on, and only quoted values.
		label, beforeDetail = "Conflict", "\n\n"
	}
	text := "**" + label + ":** " + layout.Prose(truncateTo(maxMessageLength, d.Summary)) +
		layout.Prose(sourceSuffix(shorten(d.File, 100), d.Line))
	if d.Detail != "" {
		maxLength := 2 * maxMessageLength * len(d.Codes()) // A combined notice has one message per code.
		text += beforeDetail + proseLines(strings.Split(truncateTo(maxLength, d.Detail), "\n"))
	}
	text += layout.Prose(codeSuffix(d))
	for _, r := range d.Remedies {
		text += beforeRemedy + strings.Join(remedyMarkdown(o.Complete(r), layout.Prose), "<br>")
	}
	return text
}

// remedyMarkdown returns the instructions of a remedy. escape turns a sentence into Markdown. A declaration of several
// lines stays with its sentence, and all its lines are code.
func remedyMarkdown(r diag.Remedy, escape func(string) string) (instructions []string) {
	for _, line := range r.Lines(0) {
		if last := len(instructions) - 1; last >= 0 && strings.HasPrefix(line, "  ") {
			instructions[last] += "<br>" + string(layout.Code(strings.TrimSpace(line)))
		} else {
			instructions = append(instructions, escape(line))
		}
	}
	return instructions
}

// proseLines returns lines as one paragraph of Markdown.
func proseLines(lines []string) string { return strings.Join(lists.Map(lines, layout.Prose), "<br>") }

// asText returns what draw writes, without empty lines at its ends.
func asText(o layout.Options, draw func(*layout.Writer)) string {
	var b strings.Builder
	_ = layout.Write(&b, o, draw) // A strings.Builder never fails.
	return strings.Trim(b.String(), "\n")
}

// forComment returns options that do not depend on the terminal.
func forComment(o layout.Options) layout.Options {
	return layout.Options{Width: commentWidth, Full: o.Full, CompleteRemedy: o.CompleteRemedy}
}

// truncateTo escapes the control characters of a message, and cuts it to a length. The length counts characters, not
// columns, so that a message full of zero-width characters is cut, too.
func truncateTo(length int, message string) string {
	text := []rune(phrase.Safe(strings.TrimSpace(message)))
	if len(text) > length {
		const ellipsis = " …"
		return string(text[:length-utf8.RuneCountInString(ellipsis)]) + ellipsis
	}
	return string(text)
}
