package wildcard

import (
	"slices"
	"strings"
)

// MatchAny reports whether one of the globs matches.
func MatchAny(globs []string, s string) bool {
	return slices.ContainsFunc(globs, func(g string) bool { return Match(g, s) })
}

// Match reports whether a pattern matches the whole text. A * matches any number of
// characters, and a ? matches one.
func Match(pattern, s string) bool { return match(pattern, s, literalText) }

// These are the values of match's parameter textHasWildcards.
const (
	literalText  = false
	wildcardText = true
)

// match reports whether a pattern matches the whole text. If textHasWildcards is set, a ? in the text also
// matches any character. After a mismatch, it lets the last * match one more character, and tries again.
func match(pattern, text string, textHasWildcards bool) bool {
	var p, i int
	// star is the index of the last * in the pattern so far. starEnd is the end of the text that this *
	// matches.
	star := -1
	starEnd := 0
	for i < len(text) {
		isWildcard := textHasWildcards && text[i] == '?'
		switch {
		case p < len(pattern) && pattern[p] == '*':
			star = p
			starEnd = i
			p++
		case p < len(pattern) && (pattern[p] == '?' || pattern[p] == text[i] || isWildcard):
			p++
			i++
		case star >= 0:
			starEnd++
			p = star + 1
			i = starEnd
		default:
			return false
		}
	}
	return strings.Trim(pattern[p:], "*") == ""
}

// Overlap reports whether some text matches both globs.
func Overlap(a, b string) bool {
	if !strings.Contains(a, "*") {
		return match(b, a, wildcardText)
	}
	if !strings.Contains(b, "*") {
		return match(a, b, wildcardText)
	}
	// Both globs have a star, which can match the whole middle of the other glob. So only the parts before the
	// first star and after the last one must agree.
	head := min(strings.Index(a, "*"), strings.Index(b, "*"))
	tail := min(len(a)-strings.LastIndex(a, "*"), len(b)-strings.LastIndex(b, "*")) - 1
	return match(a[:head], b[:head], wildcardText) && match(a[len(a)-tail:], b[len(b)-tail:], wildcardText)
}
