package layout

import (
	"bufio"
	"io"
	"slices"
	"strings"

	"github.com/mattn/go-runewidth"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// DefaultWidth is the width of text that does not go to a terminal.
const DefaultWidth = 100

// These limits say how many items of a long list are shown, unless Options.Full is set. Leaving out the other
// items is called folding.
//
// The first three limits work together in a plan. Suppose that a plan changes the retention of 100 topics in the same
// way. That is more than FoldTopics, so only FoldSimilar of these topics are shown in detail. One summary stands for
// the other 97. The plan shows at most FoldKinds such summaries, one for each kind of change.
const (
	// FoldTopics limits the topics, or other main entries of a report, that are shown in detail.
	FoldTopics = 25
	// FoldSimilar limits the examples that are shown of a group of similar items.
	FoldSimilar = 3
	// FoldKinds limits the kinds of change that get a summary.
	FoldKinds = 50
	// FoldNames limits the names in a sentence or a table cell.
	FoldNames = 10
	// FoldPartitions limits the partitions of one topic.
	FoldPartitions = 5
	// FoldBrokers limits lists of brokers and log dirs, and the rows of every table that Writer.Tables writes.
	FoldBrokers = 20
	// FoldItems limits the lines of all other lists.
	FoldItems = 10
)

// Options say how text is written. The zero Options are for a pipe.
type Options struct {
	// Width is the terminal's number of columns. It is 0 for a pipe.
	Width int
	// Color turns on ANSI colours.
	Color bool
	// Full turns off folding, and shows all columns of tables.
	Full bool
	// Quiet shows only warnings and the summary.
	Quiet bool

	// ErrorsElsewhere leaves out the errors of a plan, because the caller prints them with their source lines.
	ErrorsElsewhere bool

	// CompleteRemedy fits a remedy to the situation, for instance by adding the flags and the directory of this run.
	// If it is nil, remedies are shown as they are.
	CompleteRemedy func(diag.Remedy) diag.Remedy
}

// Complete returns a remedy in the form that the user can follow.
func (o Options) Complete(r diag.Remedy) diag.Remedy {
	if o.CompleteRemedy == nil {
		return r
	}
	return o.CompleteRemedy(r)
}

// Mention returns a command in backticks, for use in a sentence. The result includes the flags and the directory of
// this run.
//
// Use Mention only for read-only commands, such as `ballast status`. Advise any other command through a diag.Remedy,
// because the tests check that following a remedy solves the problem.
func (o Options) Mention(command phrase.Command) string {
	return "`" + o.Complete(diag.Remedy{Command: command}).Command.String() + "`"
}

// LineWidth returns the number of columns at which text is wrapped: Width or DefaultWidth, but at least 40.
func (o Options) LineWidth() int {
	if o.Width <= 0 {
		return DefaultWidth
	}
	return max(o.Width, 40)
}

// Style is the ANSI sequence of a colour. In plans, green marks additions, red marks removals, and yellow
// marks changes.
type Style string

// These are the styles that Paint accepts.
const (
	Plain   Style = ""
	Bold    Style = "\x1b[1m"
	Dim     Style = "\x1b[2m"
	Red     Style = "\x1b[31m"
	Green   Style = "\x1b[32m"
	Yellow  Style = "\x1b[33m"
	BoldRed Style = "\x1b[1;31m"
	reset         = "\x1b[0m"
)

// Paint escapes text and colours it.
func (o Options) Paint(s Style, text string) Raw {
	text = phrase.OneLine(text)
	if !o.Color || s == Plain || text == "" {
		return Raw(text)
	}
	return Raw(string(s) + text + reset)
}

// Writer writes escaped text to a terminal or a pipe. Its methods return no errors. The function Write, which
// creates the Writer, returns the first error at the end.
type Writer struct {
	Options
	w       *bufio.Writer
	repairs Repairs
}

// Write calls draw with a Writer for w. Then it flushes the Writer, and returns the first write error.
func Write(w io.Writer, o Options, draw func(*Writer)) error {
	t := &Writer{Options: o, w: bufio.NewWriterSize(w, 1<<16)}
	draw(t)
	return t.w.Flush()
}

// Line formats a line and escapes its arguments. On a terminal, it wraps a long line between words and indents
// the rest. In a pipe, it does not wrap, so that grep finds whole lines.
func (t *Writer) Line(format string, args ...any) {
	line := FormatEscaped(phrase.OneLine, format, args)
	isPipe := t.Width <= 0
	if isPipe || Width(line) <= t.LineWidth() {
		t.w.WriteString(line + "\n")
		return
	}
	words := strings.TrimLeft(line, " ")
	indent := line[:len(line)-len(words)]
	hanging := indent + "  "
	lines := phrase.Wrap(words, t.LineWidth()-len(hanging))
	t.w.WriteString(indent + strings.Join(lines, "\n"+hanging) + "\n")
}

// Blank writes an empty line.
func (t *Writer) Blank() { t.w.WriteByte('\n') }

// Verbatim is like Line, but never wraps. It is for text such as a command to copy.
func (t *Writer) Verbatim(format string, args ...any) {
	t.w.WriteString(FormatEscaped(phrase.OneLine, format, args) + "\n")
}

// Remedies writes each remedy after passing it through Complete. It writes each repair only once.
func (t *Writer) Remedies(indent string, remedies ...diag.Remedy) {
	for _, r := range t.repairs.WithoutRepeated(lists.Map(remedies, t.Complete)) {
		for _, line := range r.Lines(t.LineWidth() - len(indent)) {
			t.Verbatim("%s%s", indent, line)
		}
	}
}

// Repairs remembers the remedies for lost replicas that a text has shown, since several problems can share one.
type Repairs struct{ shown []string }

// WithoutRepeated returns the remedies without the repairs that were shown, and counts the others as shown.
func (s *Repairs) WithoutRepeated(remedies []diag.Remedy) (toShow []diag.Remedy) {
	for _, r := range remedies {
		if r.Repairs {
			repair := r.Declare + r.Command.String()
			if slices.Contains(s.shown, repair) {
				continue
			}
			s.shown = append(s.shown, repair)
		}
		toShow = append(toShow, r)
	}
	return toShow
}

// Command writes a remedy that has only a command. The purpose can start with an indent.
func (t *Writer) Command(purpose string, command phrase.Command) {
	words := strings.TrimLeft(purpose, " ")
	indent := strings.TrimSuffix(purpose, words)
	t.Remedies(indent, diag.Remedy{Purpose: words, Command: command})
}

// Wrapped writes a message after a mark, such as an indent or a bullet. It wraps the message, even in a pipe, and
// aligns the further lines with the message's first word.
func (t *Writer) Wrapped(mark, message string) {
	indent := strings.Repeat(" ", runewidth.StringWidth(mark))
	t.Painted(Plain, Raw(phrase.OneLine(mark)), indent, message)
}

// Paragraph writes a wrapped message in a colour.
func (t *Writer) Paragraph(s Style, message string) { t.Painted(s, "", "", message) }

// Painted writes a message in a colour, and wraps it even in a pipe. The first line begins with firstPrefix, and all
// further lines with indent. The indent must consist of spaces, because it is not escaped.
func (t *Writer) Painted(s Style, firstPrefix Raw, indent, message string) {
	prefixWidth := max(Width(string(firstPrefix)), len(indent))
	// Wrap needs escaped text. Paint escapes each line again, which changes nothing.
	lines := phrase.Wrap(phrase.Safe(message), t.LineWidth()-prefixWidth)
	prefix := firstPrefix
	for _, line := range lines {
		t.Verbatim("%s%s", prefix, t.Paint(s, line))
		prefix = Raw(indent)
	}
}

// ShownCount returns how many of n items are shown. A list that is only one item over the limit is shown whole,
// because "1 more" would take as much space as that item.
func (o Options) ShownCount(n, limit int) int {
	if o.Full || n <= limit+1 {
		return n
	}
	return limit
}

// List joins names into one text, and folds a long list.
func (o Options) List(names []string) string {
	return phrase.Fold(names, o.ShownCount(len(names), FoldNames), func(name string) string { return name })
}

// Folded writes a line that says that n items were left out. It writes nothing if n is 0.
func (t *Writer) Folded(indent string, n int, noun string) {
	if n > 0 {
		t.Line("%s%s", indent, DescribeFolded(n, noun))
	}
}

// DescribeFolded says that n items were left out.
func DescribeFolded(n int, noun string) string {
	return "… " + phrase.Count(n, "more "+noun) + "; use -full to see all"
}
