package phrase

import (
	"fmt"
	"slices"
	"strings"

	"github.com/agext/levenshtein"
)

// Nearest returns the candidate that is most similar to a mistyped word, or "" if none is similar enough. It
// ignores case, and never returns the word itself. Of equally similar candidates, it returns the first in sort order.
func Nearest(given string, candidates []string) string {
	const maxLength = 100 // The work of a comparison is the product of the two lengths.
	if len(given) > maxLength {
		return ""
	}
	best := ""
	editsToBeat := maxTypos(given) + 1
	for _, candidate := range slices.Sorted(slices.Values(candidates)) {
		if candidate == given || len(candidate) > maxLength {
			continue
		}
		edits := levenshtein.Distance(strings.ToLower(given), strings.ToLower(candidate), nil)
		if edits < editsToBeat {
			best, editsToBeat = candidate, edits
		}
	}
	return best
}

// maxTypos returns how many characters of a word can be wrong, missing or extra for a candidate to still count as
// similar. Longer words can have more. The numbers are rough choices.
func maxTypos(word string) int {
	if len(word) < 4 {
		return 1
	}
	return max(2, len(word)/4)
}

// DidYouMean returns ` Did you mean "NAME"?` for the nearest candidate, or "" if there is none. The leading
// space lets callers append it to a sentence.
func DidYouMean(given string, candidates []string) string {
	return Suggestion(Nearest(given, candidates))
}

// DidYouMeanAs is like DidYouMean, but puts the space last, so that the hint can start a text. The name is
// printed with the given format, such as "-%s" for a flag.
func DidYouMeanAs(format, given string, candidates []string) string {
	nearest := Nearest(given, candidates)
	if nearest == "" {
		return ""
	}
	return fmt.Sprintf("Did you mean "+format+"? ", nearest)
}

// Suggestion returns the sentence of DidYouMean for a given name. It returns "" if the name is "".
func Suggestion(name string) string {
	if name == "" {
		return ""
	}
	return " Did you mean " + Quote(name) + "?"
}
