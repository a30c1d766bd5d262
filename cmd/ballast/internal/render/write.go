package render

import (
	"bufio"
	"io"
	"regexp"
	"strings"

	"github.com/mattn/go-runewidth"
	"github.com/mitchellh/go-wordwrap"

	"ballast/internal/phrase"
)

// DefaultWidth is the width of text that does not go to a terminal.
const DefaultWidth = 100

// Options say how text is written. The zero Options are for a pipe.
type Options struct {
	Width int  // in columns; 0 is DefaultWidth
	Color bool // use ANSI colours
	Full  bool // show full lists
	Quiet bool // show only warnings and the summary

	// ErrorsElsewhere leaves out the errors of a plan. The caller prints them
	// with the lines of the configuration.
	ErrorsElsewhere bool

	// CompleteCommands adds the flags and the directory that the commands in a piece of advice
	// need, such as "To continue: ballast apply -resume". If it is nil, they get none.
	CompleteCommands func(advice string) string
}

func (o Options) complete(advice string) string {
	if o.CompleteCommands == nil {
		return advice
	}
	return o.CompleteCommands(advice)
}

func (o Options) width() int {
	if o.Width <= 0 {
		return DefaultWidth
	}
	return max(o.Width, 40)
}

// style is an ANSI sequence. Green is added, red is removed, yellow changes.
type style string

const (
	plain   style = ""
	bold    style = "\x1b[1m"
	dim     style = "\x1b[2m"
	red     style = "\x1b[31m"
	green   style = "\x1b[32m"
	yellow  style = "\x1b[33m"
	boldRed style = "\x1b[1;31m" // bold red
	reset         = "\x1b[0m"
)

// paint escapes text and colours it.
func (o Options) paint(s style, text string) raw {
	text = oneLine(text)
	if !o.Color || s == plain || text == "" {
		return raw(text)
	}
	return raw(string(s) + text + reset)
}

// text writes to a terminal or a pipe. The writer keeps the first error until
// it is flushed.
type text struct {
	Options
	w *bufio.Writer
}

func newWriter(w io.Writer) *bufio.Writer { return bufio.NewWriterSize(w, 1<<16) }

// write runs draw and returns the first error of writing.
func write(w io.Writer, o Options, draw func(*text)) error {
	t := &text{Options: o, w: newWriter(w)}
	draw(t)
	return t.w.Flush()
}

// line writes a line. All values are escaped. On a terminal, a line that is too long continues
// below with an indent, since the terminal would break it inside a word. In a pipe it stays
// one line, for grep.
func (t *text) line(layout string, args ...any) {
	line := formatEscaped(oneLine, layout, args)
	if t.Width <= 0 || width(line) <= t.width() {
		t.w.WriteString(line + "\n")
		return
	}
	words := strings.TrimLeft(line, " ")
	indent := line[:len(line)-len(words)]
	hanging := indent + "  "
	t.w.WriteString(indent + strings.Join(wrap(words, t.width()-len(hanging)), "\n"+hanging) + "\n")
}

func (t *text) blank() { t.w.WriteByte('\n') }

// verbatim is line for text that must not be wrapped, such as a command to copy.
func (t *text) verbatim(layout string, args ...any) {
	t.w.WriteString(formatEscaped(oneLine, layout, args) + "\n")
}

// advice writes what to do. It is not wrapped, so that a command in it can be copied.
func (t *text) advice(indent, advice string) {
	t.verbatim("%s%s", indent, t.complete(advice))
}

// wrapped writes a message of any length behind an indent or a mark, and its further
// lines below its start.
func (t *text) wrapped(mark, message string) {
	t.painted(plain, raw(oneLine(mark)), strings.Repeat(" ", runewidth.StringWidth(mark)), message)
}

// paragraph writes a wrapped message in a colour.
func (t *text) paragraph(s style, message string) { t.painted(s, "", "", message) }

// painted writes a wrapped message in a colour. Its first line begins with first, and the
// others with next.
func (t *text) painted(s style, first raw, next, message string) {
	for _, line := range wrap(phrase.Safe(message), t.width()-max(width(string(first)), len(next))) {
		t.verbatim("%s%s", first, t.paint(s, line))
		first = raw(next)
	}
}

// shownCount returns how many of n items are shown. A single item over the limit is shown,
// because "1 more" would take as much space.
func (o Options) shownCount(n, limit int) int {
	if o.Full || n <= limit+1 {
		return n
	}
	return limit
}

// list joins names, and folds a long list.
func (o Options) list(names []string) string {
	return phrase.Fold(names, o.shownCount(len(names), foldNames), func(name string) string { return name })
}

// folded writes how many items were left out, if any.
func (t *text) folded(indent string, n int, noun string) {
	if n > 0 {
		t.line("%s… %s; -full shows all", indent, more(n, noun))
	}
}

// suggestedCommand matches a command in backticks, or from a colon to the end of the line.
var suggestedCommand = regexp.MustCompile("`ballast [^`\n]*`|: ballast (apply|cancel|plan|status|throttle)\\b.*")

// wrap breaks escaped text at spaces into lines of at most width columns. A suggested command
// stays on one line, so that it can be copied.
func wrap(text string, width int) []string {
	const keptSpace = "\x00" // escaped text has no control characters
	text = suggestedCommand.ReplaceAllStringFunc(text, func(command string) string {
		return strings.ReplaceAll(command, " ", keptSpace)
	})
	text = wordwrap.WrapString(strings.TrimRight(text, "\n"), uint(max(width, 1)))
	return strings.Split(strings.ReplaceAll(text, keptSpace, " "), "\n")
}
