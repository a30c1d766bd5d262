package phrase

import (
	"fmt"
	"slices"
	"strings"

	"github.com/agext/levenshtein"
)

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

// DidYouMean suggests the nearest candidate in a sentence, with a space before
// it, or returns "".
func DidYouMean(given string, candidates []string) string {
	return Suggestion(Nearest(given, candidates))
}

// DidYouMeanAs is DidYouMean for the start of a text, with a format for the name such as "-%s".
func DidYouMeanAs(format, given string, candidates []string) string {
	nearest := Nearest(given, candidates)
	if nearest == "" {
		return ""
	}
	return fmt.Sprintf("Did you mean "+format+"? ", nearest)
}

// Suggestion is DidYouMean for a name that is already chosen, or "".
func Suggestion(name string) string {
	if name == "" {
		return ""
	}
	return " Did you mean " + Quote(name) + "?"
}
