package wildcard

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// MatchAny reports whether one of the globs matches.
func MatchAny(globs []string, s string) bool {
	return slices.ContainsFunc(globs, func(g string) bool { return Match(g, s) })
}

// Match reports whether a pattern matches the whole text. A * matches any number of
// characters, and a ? matches one.
func Match(pattern, s string) bool {
	// A leading * makes match try each position of the text. Most texts lack what follows it, which is quick to see.
	if rest, hasStar := strings.CutPrefix(pattern, "*"); hasStar {
		literal, _, _ := strings.Cut(rest, "*")
		if literal, _, _ = strings.Cut(literal, "?"); !strings.Contains(s, literal) {
			return false
		}
	}
	return match(pattern, s, literalText)
}

// These are the values of match's parameter textHasWildcards.
const (
	literalText  = false
	wildcardText = true
)

// match reports whether a pattern matches the whole text. If textHasWildcards is set, a ? in the text also
// matches any character.
func match(pattern, text string, textHasWildcards bool) bool {
	var p, i int // These are byte offsets in the pattern and in the text.
	// star is the index of the last * in the pattern so far. starEnd is the end of the text that this *
	// matches.
	star := -1
	starEnd := 0
	for i < len(text) {
		hasPatternLeft := p < len(pattern)
		textAllowsAny := textHasWildcards && text[i] == '?'
		switch {
		case hasPatternLeft && pattern[p] == '*':
			star = p
			starEnd = i
			p++
		case hasPatternLeft && (pattern[p] == '?' || textAllowsAny):
			p += firstRuneLen(pattern[p:])
			i += firstRuneLen(text[i:])
		case hasPatternLeft && pattern[p] == text[i]: // Equal characters have equal bytes, so compare byte by byte.
			p++
			i++
		case star >= 0: // This is a mismatch. Give the last * one more character, and continue after that *.
			starEnd += firstRuneLen(text[starEnd:])
			p = star + 1
			i = starEnd
		default:
			return false
		}
	}
	// The text is used up. Only stars can match the empty rest.
	return strings.Trim(pattern[p:], "*") == ""
}

func firstRuneLen(s string) int {
	_, size := utf8.DecodeRuneInString(s)
	return size
}

// Overlap reports whether some text matches both globs.
func Overlap(a, b string) bool {
	// A glob without a star has a fixed length, so it can serve as the text that the other glob must match.
	if !strings.Contains(a, "*") {
		return match(b, a, wildcardText)
	}
	if !strings.Contains(b, "*") {
		return match(a, b, wildcardText)
	}
	// Both globs have a star, which can match the whole middle of the other glob. So only the parts before the
	// first star and after the last one must agree.
	x, y := []rune(a), []rune(b)
	startsAgree := agreeUpToStar(x, y)
	slices.Reverse(x)
	slices.Reverse(y)
	endsAgree := agreeUpToStar(x, y)
	return startsAgree && endsAgree
}

// agreeUpToStar reports whether two globs can match the same characters, up to the first * in either of them. Both
// globs must have a *.
func agreeUpToStar(a, b []rune) bool {
	for i := 0; a[i] != '*' && b[i] != '*'; i++ {
		allowsAny := a[i] == '?' || b[i] == '?'
		if a[i] != b[i] && !allowsAny {
			return false
		}
	}
	return true
}
