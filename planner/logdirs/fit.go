package logdirs

import "ballast/state"

// Fits reports whether a copy can start in a log dir. The argument free is the space that is left after all other
// copies, and can be negative. The headroom is the value of disk_headroom. An empty replica always fits.
func Fits(size, free int64, headroom float64) bool {
	return state.DiskNeeded(size, headroom) <= max(0, free)
}

// Pack chooses the fullest log dir in which a copy fits, and returns its index, or -1 if the copy fits nowhere.
// The list free has the free bytes of each log dir. Pack subtracts size from the chosen entry.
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
