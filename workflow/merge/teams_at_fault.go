package merge

import (
	"iter"
	"slices"
)

// TeamsAtFault finds the teams that cause an error which does not say whose change is wrong, such as a full disk.
// Call it after the joint plan of all teams has failed. It yields each team at fault with its errors.
//
// The function try plans the changes of some teams, and reports whether that has failed. The search halves each group
// that fails, so it needs few plans even for many teams. If a group fails but neither half does, the search yields no
// team of that group.
//
// The order of the calls is fixed, so try can have side effects. For example, b is at fault among [a b c d]. The
// search tries [a b], [a] and [b], and yields b. It tries [c d] only after the caller's loop has handled b.
func TeamsAtFault[E any](teams []string, try func(teams []string) (errs E, failed bool)) iter.Seq2[string, E] {
	return func(yield func(string, E) bool) {
		groups := halves(teams)
		for len(groups) > 0 {
			group := groups[0]
			groups = groups[1:]
			errs, failed := try(group)
			if !failed {
				continue
			}
			if len(group) > 1 {
				// The halves go to the front, so that this group is finished before the next group is tried.
				groups = append(halves(group), groups...)
				continue
			}
			if !yield(group[0], errs) {
				return
			}
		}
	}
}

// halves splits a list in the middle. It returns no empty half: [a b c] gives [a b] and [c], and [a] gives only [a].
func halves(teams []string) [][]string {
	if len(teams) == 0 {
		return nil
	}
	largerHalf := (len(teams) + 1) / 2
	return slices.Collect(slices.Chunk(teams, largerHalf))
}
