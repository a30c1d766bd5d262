package state

// DiskNeeded returns the free bytes that a copy needs before it starts. headroom is the attribute
// disk_headroom, a multiple of the copy's size. Below 1 it counts as 1.
func DiskNeeded[Bytes int64 | float64](size Bytes, headroom float64) Bytes {
	return Bytes(float64(size) * max(1, headroom))
}

// LargestCopy is the reverse of Needed: it returns the size of the largest copy that fits.
func LargestCopy(free int64, headroom float64) int64 {
	return int64(float64(free) / max(1, headroom))
}

// DiskReserve returns the free bytes below which a disk is nearly full: a tenth of its capacity.
func DiskReserve(capacity int64) int64 { return capacity / 10 }
