package layout

import (
	"bufio"
	"io"
	"strings"

	"github.com/mattn/go-runewidth"
	"github.com/mitchellh/go-wordwrap"

	"ballast/internal/phrase"
)

// DefaultWidth is the width of text that does not go to a terminal.
const DefaultWidth = 100

// How much of a long document is shown, unless Options.Full is set.
const (
	FoldTopics     = 25 // topics in detail
	FoldSimilar    = 3  // topics in detail that change alike, if there are more than FoldTopics
	FoldKinds      = 50 // kinds of change of further topics
	FoldNames      = 10 // names in a sentence or a cell
	FoldPartitions = 12 // partitions of a topic
	FoldBrokers    = 20
	FoldItems      = 10 // lines of other lists
)

// Options say how text is written. The zero Options are for a pipe.
type Options struct {
	Width int  // in columns; 0 is DefaultWidth
	Color bool // use ANSI colours
	Full  bool // show full lists
	Quiet bool // show only warnings and the summary

	// ErrorsElsewhere leaves out the errors of a plan. The caller prints them
	// with the lines of the configuration.
	ErrorsElsewhere bool

	// CompleteCommand adds the flags and the directory of this run to a command such as
	// "ballast apply -resume". If it is nil, commands are shown as they are.
	CompleteCommand func(command string) string
}

// Complete returns a command in the form that the user can paste.
func (o Options) Complete(command string) string {
	if o.CompleteCommand == nil {
		return command
	}
	return o.CompleteCommand(command)
}

// CompleteAdvice completes the commands in a text that another package has written.
func (o Options) CompleteAdvice(advice string) string {
	return phrase.CompleteCommands(advice, o.Complete)
}

// LineWidth returns the columns of a line: Width or its default, and at least 40.
func (o Options) LineWidth() int {
	if o.Width <= 0 {
		return DefaultWidth
	}
	return max(o.Width, 40)
}

// Style is an ANSI sequence. Green is added, red is removed, yellow changes.
type Style string

// The styles.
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
	text = OneLine(text)
	if !o.Color || s == Plain || text == "" {
		return Raw(text)
	}
	return Raw(string(s) + text + reset)
}

// Writer writes to a terminal or a pipe. It keeps the first error until
// it is flushed.
type Writer struct {
	Options
	w *bufio.Writer
}

// Write runs draw and returns the first error of writing.
func Write(w io.Writer, o Options, draw func(*Writer)) error {
	t := &Writer{Options: o, w: bufio.NewWriterSize(w, 1<<16)}
	draw(t)
	return t.w.Flush()
}

// Line writes a line. All values are escaped. On a terminal, a line that is too long continues
// below with an indent, since the terminal would break it inside a word. In a pipe it stays
// one line, for grep.
func (t *Writer) Line(format string, args ...any) {
	line := FormatEscaped(OneLine, format, args)
	if t.Width <= 0 || Width(line) <= t.LineWidth() {
		t.w.WriteString(line + "\n")
		return
	}
	words := strings.TrimLeft(line, " ")
	indent := line[:len(line)-len(words)]
	hanging := indent + "  "
	t.w.WriteString(indent + strings.Join(wrap(words, t.LineWidth()-len(hanging)), "\n"+hanging) + "\n")
}

// Blank writes an empty line.
func (t *Writer) Blank() { t.w.WriteByte('\n') }

// Verbatim is Line for text that must not be wrapped, such as a command to copy.
func (t *Writer) Verbatim(format string, args ...any) {
	t.w.WriteString(FormatEscaped(OneLine, format, args) + "\n")
}

// Advice writes what to do. It is not wrapped, so that a command in it can be copied.
func (t *Writer) Advice(indent, advice string) {
	t.Verbatim("%s%s", indent, t.CompleteAdvice(advice))
}

// Command writes a completed command after a label. The line is not wrapped, so that it can be copied.
func (t *Writer) Command(label, command string) { t.Verbatim("%s%s", label, t.Complete(command)) }

// Wrapped writes a message of any length behind an indent or a mark, and its further
// lines below its start.
func (t *Writer) Wrapped(mark, message string) {
	t.Painted(Plain, Raw(OneLine(mark)), strings.Repeat(" ", runewidth.StringWidth(mark)), message)
}

// Paragraph writes a wrapped message in a colour.
func (t *Writer) Paragraph(s Style, message string) { t.Painted(s, "", "", message) }

// Painted writes a wrapped message in a colour. Its first line begins with first, and the
// others with next.
func (t *Writer) Painted(s Style, first Raw, next, message string) {
	for _, line := range wrap(phrase.Safe(message), t.LineWidth()-max(Width(string(first)), len(next))) {
		t.Verbatim("%s%s", first, t.Paint(s, line))
		first = Raw(next)
	}
}

// ShownCount returns how many of n items are shown. A single item over the limit is shown,
// because "1 more" would take as much space.
func (o Options) ShownCount(n, limit int) int {
	if o.Full || n <= limit+1 {
		return n
	}
	return limit
}

// List joins names, and folds a long list.
func (o Options) List(names []string) string {
	return phrase.Fold(names, o.ShownCount(len(names), FoldNames), func(name string) string { return name })
}

// Folded writes how many items were left out, if any.
func (t *Writer) Folded(indent string, n int, noun string) {
	if n > 0 {
		t.Line("%s… %s; -full shows all", indent, phrase.Count(n, "more "+noun))
	}
}

// wrap breaks escaped text at spaces into lines of at most width columns. A suggested command
// stays on one line, so that it can be copied.
func wrap(text string, width int) []string {
	const keptSpace = "\x00" // escaped text has no control characters
	text = phrase.ReplaceCommands(text, func(command string) string {
		return strings.ReplaceAll(command, " ", keptSpace)
	})
	text = strings.ReplaceAll(text, ": ballast"+keptSpace, ":"+keptSpace+"ballast"+keptSpace) // A command stays with its label.
	text = wordwrap.WrapString(strings.TrimRight(text, "\n"), uint(max(width, 1)))
	return strings.Split(strings.ReplaceAll(text, keptSpace, " "), "\n")
}
