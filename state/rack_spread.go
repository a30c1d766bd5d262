// Package rackspread defines rack_spread = "even", for all that place, import or judge replicas.
package state

// EvenSpread returns the fewest and the most of a partition's replicas that each of some racks holds.
func EvenSpread(replicas, racks int) (least, most int) {
	return replicas / racks, (replicas + racks - 1) / racks
}

// IsEvenSpread reports whether a partition is spread evenly over some racks, and the racks that it is in.
// It takes the rack of each replica. A replica without one is never spread evenly.
func IsEvenSpread(ofReplicas []string, racks map[string]bool) bool {
	held := map[string]int{}
	for rack := range racks {
		held[rack] = 0
	}
	for _, rack := range ofReplicas {
		held[rack]++
	}
	for rack, n := range held {
		if least, most := EvenSpread(len(ofReplicas), len(held)); rack == "" || n < least || n > most {
			return false
		}
	}
	return true
}
