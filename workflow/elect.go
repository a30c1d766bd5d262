package workflow

import (
	"strconv"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/internal/wildcard"
	"ballast/state"
)

// ChooseTopics returns the set of topics that match the globs of `ballast elect -topic`. Without globs, it
// chooses all topics. A glob that matches no topic is an error.
func ChooseTopics(snap *state.Snapshot, globs []string) (map[string]bool, error) {
	chosen := map[string]bool{}
	names := make([]string, len(snap.Topics))
	for i, t := range snap.Topics {
		names[i] = t.Name
		chosen[t.Name] = len(globs) == 0
	}
	for _, glob := range globs {
		found := false
		for _, name := range names {
			if wildcard.Match(glob, name) {
				found = true
				chosen[name] = true
			}
		}
		if !found {
			return nil, diag.Fail("No topic matches "+strconv.Quote(glob),
				"%sCheck the name, or leave out -topic for all topics.", phrase.DidYouMeanAs("%q", glob, names))
		}
	}
	return chosen, nil
}
