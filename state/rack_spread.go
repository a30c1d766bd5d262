package state

// This file defines rack_spread = "even", for all packages that place, import or judge replicas.

// EvenSpread returns the fewest and the most of a partition's replicas that each rack holds, if they are
// spread evenly over a number of racks. The same holds for sites.
func EvenSpread(replicas, racks int) (least, most int) {
	return replicas / racks, (replicas + racks - 1) / racks
}

// IsEvenSpread reports whether a partition is spread evenly over sites, and evenly over the racks within
// each. ofReplicas has the rack of each replica. These racks count, and so do those in racks. siteOf returns
// the site of a rack, or "" without sites. A replica without a rack is never spread evenly.
func IsEvenSpread(ofReplicas []string, racks map[string]bool, siteOf func(rack string) string) bool {
	inSite := map[string]int{}
	inRack := map[string]map[string]int{}
	add := func(rack string, replicas int) {
		site := siteOf(rack)
		if inRack[site] == nil {
			inRack[site] = map[string]int{}
		}
		inSite[site] += replicas
		inRack[site][rack] += replicas
	}
	for rack := range racks {
		add(rack, 0)
	}
	for _, rack := range ofReplicas {
		if rack == "" {
			return false
		}
		add(rack, 1)
	}
	for site, held := range inRack {
		if !isEven(held, inSite[site]) {
			return false
		}
	}
	return isEven(inSite, len(ofReplicas))
}

// isEven reports whether a number of replicas is spread evenly over the racks or sites in held.
func isEven(held map[string]int, replicas int) bool {
	for _, n := range held {
		if least, most := EvenSpread(replicas, len(held)); n < least || n > most {
			return false
		}
	}
	return true
}
