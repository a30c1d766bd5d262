package config

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/agext/levenshtein"
	"github.com/hashicorp/hcl/v2"
)

// quote quotes a text that a person wrote, and escapes control characters.
func quote(s string) string { return quoteShort(s, 300) }

func quoteShort(s string, maxBytes int) string {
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

// sentence turns the text of an error into a sentence.
func sentence(err error) string {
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

// place returns the start of a range for messages: main.hcl:7.
func place(at hcl.Range) string { return sourceOf(at).place() }

func (s Source) place() string { return fmt.Sprintf("%s:%d", s.File, s.Line) }

// asRange returns the range for a diagnostic about the whole line.
func (s Source) asRange() hcl.Range { return hcl.Range{Filename: s.File, Start: hcl.Pos{Line: s.Line}} }

func sourceOf(at hcl.Range) Source { return Source{File: at.Filename, Line: at.Start.Line} }

// Nearest returns the candidate that was probably meant, or "".
func Nearest(given string, candidates []string) string {
	const maxLength = 100 // the work of a comparison is the product of the lengths
	if len(given) > maxLength {
		return ""
	}
	maxEdits := max(2, len(given)/4)
	if len(given) < 4 {
		maxEdits = 1
	}
	best := ""
	for _, candidate := range slices.Sorted(slices.Values(candidates)) {
		if candidate == given || len(candidate) > maxLength {
			continue
		}
		if edits := levenshtein.Distance(strings.ToLower(given), strings.ToLower(candidate), nil); edits <= maxEdits {
			best = candidate
			maxEdits = edits - 1
		}
	}
	return best
}

// didYouMean suggests the nearest candidate in a sentence, with a space before
// it, or returns "".
func didYouMean(given string, candidates []string) string {
	return suggestion(Nearest(given, candidates))
}

func suggestion(name string) string {
	if name == "" {
		return ""
	}
	return " Did you mean " + quote(name) + "?"
}
