package state

// This file defines three separate margins of free disk space:
//   - The headroom depends on the copy. With a headroom of 1.2, a copy of 100 GB needs 120 GB of free space.
//   - NearlyFullBelow is 10 % of the disk. A disk with less free space counts as nearly full.
//   - MinFree is 5 % of the disk. Ordinary copies must leave that much free. The documents call this the reserve.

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

// NearlyFullBelow returns the free bytes below which a disk is nearly full: a tenth of its capacity.
func NearlyFullBelow(capacity int64) int64 { return capacity / 10 }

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

// Filling is what a plan does to a log dir, in bytes.
type Filling struct {
	// Capacity is 0 if it is unknown. Free is the space that is left in the end.
	Capacity, Free int64
	// Growth is the size of the replicas that arrive, minus that of the replicas that leave.
	Growth int64
	// Ordinary is the size of the arriving replicas that neither restore writes nor relieve a disk that is about to fill.
	Ordinary int64
}

// BreaksReserve reports whether more than a tiny amount of ordinary copies makes the log dir noticeably fuller, and
// leaves it less than MinFree. The planner and the gates of apply both follow this rule.
func (f Filling) BreaksReserve(headroom float64) bool {
	minFree := MinFree(f.Capacity, headroom)
	return minFree > 0 && f.Free < minFree && min(f.Growth, f.Ordinary) > TinyGrowth(f.Capacity)
}
