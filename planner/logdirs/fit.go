package logdirs

import "ballast/state"

// Fits reports whether a copy can start in a log dir. The free bytes must not include those that other copies
// need, and can be negative. The headroom is the value of disk_headroom. An empty replica always fits.
func Fits(size, free int64, headroom float64) bool {
	return state.DiskNeeded(size, headroom) <= max(0, free)
}

// Pack subtracts a copy from the fullest log dir in which it fits, and returns the index of that log dir, or -1.
// The list has the free bytes of each log dir. Callers should start with the largest copy (best-fit decreasing).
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
