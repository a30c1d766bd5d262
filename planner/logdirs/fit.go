package logdirs

import "ballast/state"

// Fits reports whether a copy can start in a log dir. The copy needs its size times headroom, which is the value of
// disk_headroom. The argument free is the space that is left after all other copies, and can be negative.
func Fits(size, free int64, headroom float64) bool {
	available := max(0, free) // An empty replica fits even where other copies need more space than there is.
	return state.DiskNeeded(size, headroom) <= available
}

// Pack returns the index of the log dir with the least free space in which a copy fits, or -1 if it fits nowhere.
// The list free has the free bytes of each log dir. Pack subtracts size, without headroom, from the chosen entry.
// Callers should start with the largest copy (best-fit decreasing).
func Pack(size int64, free []int64, headroom float64) int {
	best := -1
	for i, bytes := range free {
		isFullestSoFar := best < 0 || bytes < free[best]
		if isFullestSoFar && Fits(size, bytes, headroom) {
			best = i
		}
	}
	if best >= 0 {
		free[best] -= size
	}
	return best
}
