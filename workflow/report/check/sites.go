package check

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/internal/phrase"
)

// racksOfSites returns the rack of each broker in the named sites, so a rack can appear more than once. It returns
// an error if a site is not declared or has no brokers. A live broker without a known site is an error too, because
// that broker might belong to one of the named sites. A broker that is down needs no site, because it has stopped
// already.
func (all brokers) racksOfSites(declared config.Sites, names []string) (racks []string, err error) {
	for _, name := range names {
		if declared.Named(name) == nil {
			sites := cmp.Or(phrase.List("%q", declared.Names()), "none")
			return nil, fmt.Errorf("the configuration has no site %q\nIts sites: %s", name, sites)
		}
		hasBrokers := false
		for _, id := range slices.Sorted(maps.Keys(all)) {
			b := all[id]
			site := declared.Of(b.rack)
			if site == name {
				racks = append(racks, b.rack)
				hasBrokers = true
			} else if site == "" && b.alive {
				return nil, fmt.Errorf("broker %d has no known site, so ballast cannot tell whether it is part of site %q\n"+
					"Add the broker's rack to a site block", id, name)
			}
		}
		if !hasBrokers {
			ownRacks := phrase.List("%q", declared.Named(name).Racks)
			return nil, fmt.Errorf("no broker is known to be in site %q\nIts racks: %s", name, ownRacks)
		}
	}
	return racks, nil
}
