package layout

import (
	"fmt"
	"io"
	"regexp"
	"slices"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"ballast/internal/phrase"
)

// Raw is text that is already escaped, by Paint, Code or OneLine, or that needs no escaping.
type Raw string

// FormatEscaped formats a line and escapes every value that is not Raw.
func FormatEscaped(escape func(string) string, format string, args []any) string {
	safe := make([]any, len(args))
	for i, arg := range args {
		switch arg := arg.(type) {
		case Raw, int, int32, int64, float64:
			safe[i] = arg
		case string:
			safe[i] = escape(arg)
		default:
			safe[i] = escape(fmt.Sprint(arg))
		}
	}
	return fmt.Sprintf(format, safe...)
}

// OneLine is [phrase.Safe] for text on a single line: a line feed becomes \n.
func OneLine(text string) string { return strings.ReplaceAll(phrase.Safe(text), "\n", `\n`) }

// EscapeMarkdown escapes text so that Markdown shows it on one line and acts on nothing
// in it: no markup, HTML, mention, issue number or link.
func EscapeMarkdown(text string) string {
	text = OneLine(strings.ReplaceAll(text, "\n", " "))
	link := strings.Contains(strings.ToLower(text), "www.")
	var b strings.Builder
	for _, r := range text {
		isText := unicode.IsLetter(r) || unicode.IsDigit(r) || r > unicode.MaxASCII
		isHarmless := strings.ContainsRune(" -,()/%?;'+", r) || (r == '.' && !link)
		if isText || isHarmless {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, "&#%d;", r)
		}
	}
	return b.String()
}

// Code sets a name as code in Markdown. An element is used because a backtick
// cannot be escaped within backticks.
func Code(name string) Raw {
	if name == "" {
		return ""
	}
	return Raw("<code>" + EscapeMarkdown(name) + "</code>")
}

// Visible returns a writer that escapes control and format characters as \u001b, which
// JSON and JavaScript read back as the same character.
func Visible(w io.Writer) io.Writer { return &visible{w: w} }

type visible struct {
	w      io.Writer
	rest   []byte // the beginning of a character
	buffer []byte // reused for each chunk
}

// printableASCII returns how many bytes at the start of a text are printable ASCII.
func printableASCII(text []byte) int {
	for i, b := range text {
		if b < ' ' || b > '~' {
			return i
		}
	}
	return len(text)
}

// Write escapes p in chunks, so that a large plan is never copied as a whole.
func (v *visible) Write(p []byte) (written int, err error) {
	for chunk := range slices.Chunk(p, 64<<10) {
		if err := v.writeChunk(chunk); err != nil {
			return written, err
		}
		written += len(chunk)
	}
	return written, nil
}

func (v *visible) writeChunk(p []byte) error {
	text := p
	if len(v.rest) > 0 {
		text = append(v.rest, p...)
	}
	out := v.buffer[:0]
	for utf8.FullRune(text) {
		if n := printableASCII(text); n > 0 { // most of a document, which can have 100 MB
			out = append(out, text[:n]...)
			text = text[n:]
			continue
		}
		r, n := utf8.DecodeRune(text)
		if strings.ContainsRune("\n\t\r", r) || !unicode.In(r, unicode.Cc, unicode.Cf) {
			out = append(out, text[:n]...)
		} else {
			for _, unit := range utf16.Encode([]rune{r}) {
				out = fmt.Appendf(out, `\u%04x`, unit)
			}
		}
		text = text[n:]
	}
	v.rest = slices.Clone(text)
	v.buffer = out
	_, err := v.w.Write(out)
	return err
}

// MarkdownLimit is how long a comment on GitHub can be, in characters. Comments are
// measured in bytes, which is stricter.
const MarkdownLimit = 65_536

var manyBackticks = regexp.MustCompile("`{20,}")

// Fenced returns text as a code block of about maxBytes at most. The fence is longer
// than any in the text.
func Fenced(language, text string, maxBytes int) string {
	text = manyBackticks.ReplaceAllString(text, "``…") // otherwise the fences alone could exceed the limit
	fence := "```"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	text = strings.TrimRight(text, "\n") + "\n"
	if available := maxBytes - 2*len(fence); len(text) > available {
		const cut = "… cut for length. The whole plan: ballast show PLAN_FILE\n"
		text = text[:max(0, available-len(cut))]
		text = text[:strings.LastIndexByte(text, '\n')+1] + cut
	}
	return fence + language + "\n" + text + fence + "\n"
}
