package phrase

import (
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"
)

// Quote quotes a text that a person wrote, for a message. It escapes control characters, and shortens a very
// long text.
func Quote(s string) string { return QuoteShort(s, 300) }

// QuoteShort is like Quote, but cuts the text after maxBytes bytes.
func QuoteShort(s string, maxBytes int) string {
	if len(s) > maxBytes {
		s = strings.ToValidUTF8(s[:maxBytes], "") + "…" // The cut can split a character. ToValidUTF8 drops that part.
	}
	return strconv.Quote(s)
}

// Safe escapes the characters that could move the cursor, change colours or reverse the text
// on a terminal. It keeps line feeds.
func Safe(text string) string {
	var b strings.Builder
	for _, r := range text {
		if r == '\n' || strconv.IsPrint(r) {
			b.WriteRune(r)
		} else {
			b.WriteString(escapeRune(r))
		}
	}
	return b.String()
}

// escapeRune returns Go's escape sequence for an unprintable character, such as \t or \x1b.
func escapeRune(r rune) string { return strings.Trim(strconv.QuoteRune(r), "'") }

// OneLine is like Safe, but also escapes line feeds, so that a name cannot add forged lines to a message.
func OneLine(name string) string { return strings.ReplaceAll(Safe(name), "\n", `\n`) }

// JoinLines puts a message on one line, with a space in place of each line break and its indent.
func JoinLines(message string) string { return lineBreak.ReplaceAllString(message, " ") }

var lineBreak = regexp.MustCompile(`\s*\n\s*`)

// Capitalize returns a text with its first letter in upper case.
func Capitalize(text string) string {
	_, size := utf8.DecodeRuneInString(text)
	return strings.ToUpper(text[:size]) + text[size:]
}

// Sentence returns the text of an error with a capital first letter. It adds a period, unless the text is
// empty or already ends with "." or "?".
func Sentence(err error) string {
	s := Capitalize(err.Error())
	if s != "" && !strings.ContainsAny(s[len(s)-1:], ".?") {
		s += "."
	}
	return s
}
