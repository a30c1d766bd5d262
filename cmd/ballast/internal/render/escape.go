package render

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"

	"ballast/internal/phrase"
)

// raw is text that is already escaped, by paint, code or oneLine, or that needs no escaping.
type raw string

// formatEscaped formats a line and escapes every value that is not raw.
func formatEscaped(escape func(string) string, layout string, args []any) string {
	safe := make([]any, len(args))
	for i, arg := range args {
		switch arg := arg.(type) {
		case raw, int, int32, int64, float64:
			safe[i] = arg
		case string:
			safe[i] = escape(arg)
		default:
			safe[i] = escape(fmt.Sprint(arg))
		}
	}
	return fmt.Sprintf(layout, safe...)
}

// oneLine is Safe for text on a single line: a line feed becomes \n.
func oneLine(text string) string { return strings.ReplaceAll(phrase.Safe(text), "\n", `\n`) }

// quoteIfNeeded quotes a name only if it could be misread without quotes.
func quoteIfNeeded(name string) string {
	switch {
	case name == "":
		return "-"
	case strings.IndexFunc(name, func(r rune) bool { return !strconv.IsPrint(r) || unicode.IsSpace(r) || r == '"' }) >= 0:
		return strconv.Quote(name)
	}
	return name
}

// escapeMarkdown escapes text so that Markdown shows it on one line and acts on nothing
// in it: no markup, HTML, mention, issue number or link.
func escapeMarkdown(text string) string {
	text = oneLine(strings.ReplaceAll(text, "\n", " "))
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

// code sets a name as code in Markdown. An element is used because a backtick
// cannot be escaped within backticks.
func code(name string) raw {
	if name == "" {
		return ""
	}
	return raw("<code>" + escapeMarkdown(name) + "</code>")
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
