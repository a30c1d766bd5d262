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

// This file escapes untrusted text, such as topic names and config values, for terminals, Markdown and JSON.

// Raw is text that must not be escaped again, such as the result of Paint or Code.
type Raw string

// FormatEscaped formats a line and escapes its arguments. Arguments of the types Raw, int, int32, int64 and float64 are
// used as they are. Any other argument becomes an escaped string, so its verb must suit a string, as %s does.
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

// EscapeMarkdown escapes text so that Markdown shows it literally on one line. It writes risky punctuation as HTML
// entities, such as &#42; for *. That keeps the text from producing inline markup, HTML or links.
func EscapeMarkdown(text string) string {
	text = phrase.OneLine(strings.ReplaceAll(text, "\n", " "))
	// GitHub turns www.example.com into a link, so the dots of such a text are escaped too. URLs and e-mail addresses
	// need no such check, because their : and @ are escaped.
	couldBecomeLink := strings.Contains(strings.ToLower(text), "www.")
	var b strings.Builder
	isWordAt := func(i int) bool { return i >= 0 && i < len(text) && isAlphanumeric(text[i]) }
	for i, r := range text {
		isText := unicode.IsLetter(r) || unicode.IsDigit(r) || r > unicode.MaxASCII
		isHarmless := strings.ContainsRune(` -,()/%?;'+"=`, r) || (r == '.' && !couldBecomeLink) ||
			(r == ':' && !strings.HasPrefix(text[i:], ":/")) ||
			(r == '_' && isWordAt(i-1) && isWordAt(i+1)) ||
			(r == '>' && strings.HasSuffix(text[:i], " -"))
		if isText || isHarmless {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, "&#%d;", r)
		}
	}
	return b.String()
}

func isAlphanumeric(c byte) bool {
	return c <= unicode.MaxASCII && (unicode.IsLetter(rune(c)) || unicode.IsDigit(rune(c)))
}

// codeInProse matches text in backticks, and the words that GitHub would turn into a mention or a link even if they
// are escaped.
var codeInProse = regexp.MustCompile("`[^`]{1,200}`|" + `[^\s"]*(@|#\d|://|(?i:www\.))[^\s"]*`)

// Prose is like EscapeMarkdown, for a line of a message. It formats as code what the message has in backticks, and a
// command or HCL at its end.
func Prose(line string) string {
	sentence, toCopy := phrase.CutCode(strings.ReplaceAll(line, "\n", " "))
	var b strings.Builder
	end := 0
	for _, match := range codeInProse.FindAllStringIndex(sentence, -1) {
		b.WriteString(EscapeMarkdown(sentence[end:match[0]]))
		if end > 0 && match[0] == end {
			b.WriteByte(' ') // The backticks of two spans must not touch.
		}
		end = match[1]
		b.WriteString(string(Code(strings.Trim(sentence[match[0]:end], "`"))))
	}
	return b.String() + EscapeMarkdown(sentence[end:]) + string(Code(toCopy))
}

var plainCode = regexp.MustCompile(`^[\w .,:=/"'{}-]+$`)

// Code formats a name as code in Markdown. For an unusual name it uses an HTML element, because nothing can be
// escaped within backticks.
func Code(name string) Raw {
	if name == "" {
		return ""
	}
	if plainCode.MatchString(name) && !codeInProse.MatchString(name) {
		return Raw("`" + name + "`")
	}
	return Raw("<code>" + EscapeMarkdown(name) + "</code>")
}

// Visible returns a writer that escapes control and format characters in the form \u001b. A terminal does not
// interpret that, but JSON and JavaScript read it back as the same character. Line feeds, tabs and carriage
// returns are not escaped.
func Visible(w io.Writer) io.Writer { return &visible{w: w} }

type visible struct {
	w io.Writer
	// rest has the first bytes of a UTF-8 character that was split at the end of the previous chunk.
	rest []byte
	// buffer is reused for each chunk.
	buffer []byte
}

// countPrintableASCII returns how many bytes at the start of a text are printable ASCII.
func countPrintableASCII(text []byte) int {
	for i, b := range text {
		if b < ' ' || b > '~' {
			return i
		}
	}
	return len(text)
}

// Write escapes p in chunks, so that a large plan is never copied as a whole.
func (v *visible) Write(p []byte) (written int, err error) {
	const chunkBytes = 64 << 10
	for chunk := range slices.Chunk(p, chunkBytes) {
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
	// Go on while text starts with a complete character. An incomplete one waits in v.rest for the next chunk.
	for utf8.FullRune(text) {
		// This fast path handles most of a document, which can be 100 MB long.
		if n := countPrintableASCII(text); n > 0 {
			out = append(out, text[:n]...)
			text = text[n:]
			continue
		}
		r, n := utf8.DecodeRune(text)
		// Cc and Cf are the Unicode categories of control and format characters.
		isHarmless := strings.ContainsRune("\n\t\r", r) || !unicode.In(r, unicode.Cc, unicode.Cf)
		if isHarmless {
			out = append(out, text[:n]...)
		} else {
			// JSON allows only four digits after \u. So a character above U+FFFF is written as two UTF-16 units.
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

// MarkdownLimit is the maximum length of a pull request comment, in bytes. GitHub allows 65,536 characters.
// The rest is for the title, the marker and the link that a CI job adds.
const MarkdownLimit = 63_000

var manyBackticks = regexp.MustCompile("`{20,}")

// Fenced returns text as a Markdown code block, cut to about maxBytes. The fence is longer than any run of
// backticks in the text, so the text cannot end the block. If the text is cut, the block ends with the sentence
// toSeeAll, which says where to find the rest. Fenced does not escape control characters.
func Fenced(language, text string, maxBytes int, toSeeAll string) string {
	// Very long runs of backticks are shortened, or the fences alone could exceed maxBytes.
	text = manyBackticks.ReplaceAllString(text, "``…")
	fence := "```"
	for strings.Contains(text, fence) {
		fence += "`"
	}
	text = strings.TrimRight(text, "\n") + "\n"
	cutNotice := ""
	available := maxBytes - 2*len(fence) // One fence opens the block, and one closes it.
	if len(text) > available {
		cutNotice = "… cut for length. " + toSeeAll + "\n"
		text = wholeLinesWithin(text, available-len(cutNotice))
	}
	return fence + language + "\n" + text + cutNotice + fence + "\n"
}

// wholeLinesWithin returns as many lines from the start of text as fit into maxBytes, with their line feeds. The text
// must be longer than maxBytes.
func wholeLinesWithin(text string, maxBytes int) string {
	fitting := text[:max(0, maxBytes)]
	endOfLastLine := strings.LastIndexByte(fitting, '\n') + 1
	return fitting[:endOfLastLine]
}
