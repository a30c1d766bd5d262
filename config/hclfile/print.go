package hclfile

import (
	"bufio"
	"fmt"
	"io"
	"maps"
	"strings"

	"github.com/mattn/go-runewidth"

	"ballast/config/diag"
	"ballast/internal/phrase"
)

// PrintOptions say how diagnostics are printed.
type PrintOptions struct {
	Color bool
	// Width is the number of columns at which lines are wrapped. With 0, they are not wrapped.
	Width int
	// WrapsSummary also wraps the first line of a diagnostic. Leave it off for a pipe, so that grep finds whole lines.
	// It needs a Width above 0.
	WrapsSummary bool
}

// Print writes diagnostics with the source lines that they point at. The map of files is keyed by
// Diagnostic.File. It fails only if the writer does.
func Print(w io.Writer, diags []diag.Diagnostic, files map[string]*File, o PrintOptions) error {
	out := bufio.NewWriter(w)
	parsed := maps.Clone(files)
	for _, d := range diags {
		if f := parsed[d.File]; f != nil && f.isDropped {
			parsed[d.File] = Parse(f.Name, f.Src) // DropBody has discarded the syntax tree, which names the blocks.
		}
		printDiagnostic(out, d, parsed[d.File], o)
	}
	return out.Flush()
}

// PrintDiagnostics writes the diagnostics that Format returned for a text. It fails only if the writer does.
func PrintDiagnostics(w io.Writer, diags []diag.Diagnostic, name string, src []byte, o PrintOptions) error {
	return Print(w, diags, map[string]*File{name: Parse(name, src)}, o)
}

// printDiagnostic writes one diagnostic. f is nil if its file is unknown; describeBlockAt and isPrintable allow that.
//
// The hcl library's own writer is not used, because it scans the whole file each time and cannot mark a range
// without colour.
func printDiagnostic(out io.Writer, d diag.Diagnostic, f *File, o PrintOptions) {
	printHeadline(out, d, o)
	switch {
	case d.File != "" && d.Line > 0:
		where := f.describeBlockAt(d.Line) // This is "", or a text such as `, in topic "orders"`.
		// Name the topic too, unless the block's label already does. A defaults or for_each block covers many topics.
		quotedTopic := phrase.QuoteShort(d.Topic, maxShownLabel)
		if d.Topic != "" && !strings.Contains(where, quotedTopic) {
			where += ", for topic " + quotedTopic
		}
		fmt.Fprintf(out, "\n  on %s line %d%s", phrase.OneLine(d.File), d.Line, where)
		if f.isPrintable(d.Line) { // A line that could hold a secret is not shown.
			fmt.Fprintln(out, ":")
			printSource(out, d, f, o)
		} else {
			fmt.Fprintln(out)
		}
	case d.File != "":
		fmt.Fprintf(out, "\n  on %s\n", phrase.OneLine(d.File))
	case d.Topic != "":
		fmt.Fprintf(out, "\n  topic %s\n", phrase.Quote(d.Topic))
	}
	if d.FullDetail() != "" {
		fmt.Fprintln(out)
	}
	if d.Detail != "" {
		fmt.Fprintln(out, wrapAndIndent(phrase.Safe(d.Detail), o.Width))
	}
	for _, r := range d.Remedies {
		lines := r.Lines(max(o.Width-len(indentation), 0))
		fmt.Fprintln(out, indent(strings.Join(lines, "\n")))
	}
	fmt.Fprintln(out)
}

// These escape sequences style text in a terminal.
const (
	ansiRed       = "\x1b[31m"
	ansiYellow    = "\x1b[33m"
	ansiBold      = "\x1b[1m"
	ansiUnderline = "\x1b[4m"
	ansiReset     = "\x1b[0m"
)

// styled returns a text in a style, if colours are on.
func (o PrintOptions) styled(style, text string) string {
	if !o.Color {
		return text
	}
	return style + text + ansiReset
}

func printHeadline(out io.Writer, d diag.Diagnostic, o PrintOptions) {
	severity := o.styled(ansiRed, "Error:")
	if d.Waits {
		severity = o.styled(ansiYellow, "Waiting:")
	} else if d.Severity == diag.SeverityWarning {
		severity = o.styled(ansiYellow, "Warning:")
	}
	summary := d.Summary
	if len(d.Clusters) > 0 {
		summary += " (" + phrase.NounAndList("cluster", "%q", d.Clusters) + ")"
	}
	if !diag.ReadsAsError(d) && d.IsFinding() {
		summary += " [" + strings.Join(diag.Names(d.Codes()), ", ") + "]"
	}
	summary = phrase.Safe(summary)
	if o.WrapsSummary {
		summary = strings.Join(phrase.Wrap(summary, o.Width-len("Warning: ")), "\n  ")
	}
	fmt.Fprintln(out, severity, o.styled(ansiBold, summary))
}

// sourceMargin is as wide as the line number before a source line, which is printed like "     12: ".
const sourceMargin = "         "

// printSource writes a line of the source with its marked part, and the values
// of the variables in it.
func printSource(out io.Writer, d diag.Diagnostic, f *File, o PrintOptions) {
	text := f.line(d.Line)
	var from, to int // The marked part is text[from:to]. It is empty if the diagnostic has no mark.
	hasMark := d.At.End.Byte > 0
	if hasMark {
		lineStart := f.lineStarts[d.Line-1]
		clampToLine := func(offset int) int { return min(max(offset, 0), len(text)) }
		from = clampToLine(d.At.Start.Byte - lineStart)
		to = clampToLine(d.At.End.Byte - lineStart)
	}
	show := func(part []byte) string { return phrase.Safe(strings.ReplaceAll(string(part), "\t", "  ")) }
	before, marked, after := o.fitSourceLine(show(text[:from]), show(text[from:to]), show(text[to:]))
	fmt.Fprintf(out, "  %5d: %s%s%s\n", d.Line, before, o.styled(ansiUnderline, marked), after)
	if hasMark && !o.Color {
		padding := strings.Repeat(" ", runewidth.StringWidth(before))
		carets := strings.Repeat("^", max(1, runewidth.StringWidth(marked)))
		fmt.Fprintln(out, sourceMargin+padding+carets)
	}
	printValues(out, d, f)
}

// fitSourceLine shortens the three parts of a source line, so that the line fits into the width. The text before the
// mark gets at most half of the columns, so that the start of the mark is always visible. The marked text can use all
// remaining columns, and the text after the mark gets what is left.
func (o PrintOptions) fitSourceLine(before, marked, after string) (string, string, string) {
	columns := o.Width - len(sourceMargin)
	if o.Width == 0 || columns < minColumns {
		columns = fallbackColumns
	}
	if width := runewidth.StringWidth(before); width > columns/2 {
		excess := width - columns/2
		before = runewidth.TruncateLeft(before, excess, "…")
	}
	marked = runewidth.Truncate(marked, columns-runewidth.StringWidth(before), "…")
	after = runewidth.Truncate(after, max(0, columns-runewidth.StringWidth(before+marked)), "…")
	return before, marked, after
}

// printValues writes the values of the variables in a failed expression. With for_each, one block declares
// many topics, and the values show which of them failed.
func printValues(out io.Writer, d diag.Diagnostic, f *File) {
	if d.Expression == nil {
		return
	}
	written := map[string]bool{}
	for _, t := range d.Expression.Variables() {
		v, diags := t.TraverseAbs(d.Ctx)
		// The objects var and local are never shown as a whole, because they can include a password.
		isWholeObject := len(t) == 1 && (t.RootName() == "var" || t.RootName() == "local")
		if diags.HasErrors() || !v.IsWhollyKnown() || isWholeObject {
			continue
		}
		value := strings.Join(strings.Fields(ValueText(v)), " ")
		line := fmt.Sprintf("with %s as %s", t.SourceRange().SliceBytes(f.Src), runewidth.Truncate(value, 45, "…"))
		if !written[line] {
			fmt.Fprintln(out, sourceMargin+phrase.Safe(line))
		}
		written[line] = true
	}
}

const (
	indentation = "  "
	// minColumns is the narrowest space that text is fitted into.
	minColumns = 20
	// fallbackColumns limits a source line if PrintOptions.Width is 0 or too narrow.
	fallbackColumns = 200
)

func wrapAndIndent(text string, width int) string {
	if width > minColumns {
		text = strings.Join(phrase.Wrap(text, width-len(indentation)), "\n")
	}
	return indent(text)
}

func indent(text string) string {
	return indentation + strings.ReplaceAll(text, "\n", "\n"+indentation)
}
