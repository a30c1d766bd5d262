package phrase

import (
	"strconv"
	"strings"
)

// Quote quotes a text that a person wrote, and escapes control characters.
func Quote(s string) string { return QuoteShort(s, 300) }

// QuoteShort is Quote for a text that is cut after some bytes.
func QuoteShort(s string, maxBytes int) string {
	if len(s) > maxBytes {
		s = strings.ToValidUTF8(s[:maxBytes], "") + "…"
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
			b.WriteString(strings.Trim(strconv.QuoteRune(r), "'"))
		}
	}
	return b.String()
}

// Sentence turns the text of an error into a sentence.
func Sentence(err error) string {
	s := err.Error()
	if s == "" {
		return ""
	}
	s = strings.ToUpper(s[:1]) + s[1:]
	if !strings.ContainsAny(s[len(s)-1:], ".?") {
		s += "."
	}
	return s
}
