package state

// This file defines three separate margins of free disk space:
//   - The headroom depends on the copy. With a headroom of 1.2, a copy of 100 GB needs 120 GB of free space.
//   - The reserve is 10 % of the disk. A disk with less free space counts as nearly full.
//   - The minimum is 5 % of the disk. Ordinary copies must leave that much free.

// DiskNeeded returns the free bytes that a disk must have before a replica of the given size is
// copied to it. The headroom is the value of the attribute disk_headroom, a multiple of the
// replica's size. A headroom below 1 counts as 1.
func DiskNeeded[Bytes int64 | float64](size Bytes, headroom float64) Bytes {
	return Bytes(float64(size) * max(1, headroom))
}

// LargestCopy returns the size of the largest replica that fits into the given free space. It is
// the inverse of DiskNeeded.
func LargestCopy(free int64, headroom float64) int64 {
	return int64(float64(free) / max(1, headroom))
}

// DiskReserve returns the free bytes below which a disk is nearly full: a tenth of its capacity.
func DiskReserve(capacity int64) int64 { return capacity / 10 }

// MinFreePercent is the part of a log dir that copies must leave free, unless they are urgent or tiny.
const MinFreePercent = 5

// MinFree returns MinFreePercent of a capacity, in bytes. A headroom of 1 or less turns this minimum off, and
// MinFree then returns 0.
func MinFree(capacity int64, headroom float64) int64 {
	if headroom <= 1 {
		return 0
	}
	return capacity / 100 * MinFreePercent
}

// TinyGrowth returns the bytes that a disk can receive in one plan without becoming noticeably fuller: 0.5 % of its
// capacity.
func TinyGrowth(capacity int64) int64 { return capacity / 200 }
