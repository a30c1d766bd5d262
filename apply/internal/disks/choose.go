package disks

import (
	"cmp"
	"math"
	"slices"
	"sort"

	"ballast/internal/lists"
)

// This file chooses the log dir of a copy. If space is tight, the order of the copies matters, so logdirs.Order gives
// each copy a turn. A copy must leave enough space for the waiting copies with earlier turns.

// Copy is a new replica that needs a log dir.
type Copy struct {
	Replica
	// Size is in bytes.
	Size int64
	// Turn is the copy's position in the order in which copies get disk space. See plans.Assignment.DiskTurn.
	Turn int
	// IsEmergency lets the copy use the reserve and the space kept for waiting copies, except for other emergencies.
	IsEmergency bool
}

// keptSpace is a running total of the bytes that the waiting copies into a log dir need. For example, copies that need
// 10 GB in turn 1 and 5 GB in turn 2 give the totals 10 GB and 15 GB.
type keptSpace struct {
	turn        int   // the turn of the last copy in the total
	all         int64 // the bytes for all copies up to that one
	emergencies int64 // the part of those bytes that is for copies with IsEmergency
}

const (
	// logDirMoveTurn is the turn of a move between log dirs. Such a move gets space after all planned copies.
	logDirMoveTurn = math.MaxInt - 1
	// unplannedTurn is the turn of a copy that tries another log dir than the planned one. It gets space last.
	unplannedTurn = math.MaxInt
)

// KeepSpaceFor keeps space in the planned log dirs of waiting copies. It replaces the earlier list, and sorts
// waiting by turn. If any copy waits, it also keeps space for the plan's moves between log dirs.
func (d *Disks) KeepSpaceFor(waiting []Copy) {
	d.kept = map[*LogDir][]keptSpace{}
	if len(waiting) == 0 {
		return
	}
	slices.SortFunc(waiting, func(a, b Copy) int { return cmp.Compare(a.Turn, b.Turn) })
	for _, c := range waiting {
		d.keep(d.plannedDir(c.Replica), c)
	}
	for _, m := range d.spec.Plan.LogDirMoves {
		d.keep(d.Dir(m.Broker, m.To), Copy{Size: m.Size().Bytes, Turn: logDirMoveTurn})
	}
}

// keep appends the next running total of a log dir. The calls must be in the order of the copies' turns.
func (d *Disks) keep(dir *LogDir, c Copy) {
	var sum keptSpace
	if totals := d.kept[dir]; len(totals) > 0 {
		sum = totals[len(totals)-1]
	}
	sum.turn = c.Turn
	sum.all += d.withHeadroom(c.Size)
	if c.IsEmergency {
		sum.emergencies += d.withHeadroom(c.Size)
	}
	d.kept[dir] = append(d.kept[dir], sum)
}

// keptBefore returns the space that a log dir keeps for the copies with earlier turns than the given one.
func (d *Disks) keptBefore(dir *LogDir, turn int) keptSpace {
	totals := d.kept[dir]
	earlierCopies := sort.Search(len(totals), func(i int) bool { return totals[i].turn >= turn })
	if earlierCopies == 0 {
		return keptSpace{}
	}
	return totals[earlierCopies-1]
}

// plannedDir returns the log dir that the plan has for a new replica, or nil.
func (d *Disks) plannedDir(r Replica) *LogDir {
	if dirs := d.Dirs[r.Broker]; len(dirs) == 1 {
		return dirs[0]
	}
	return d.Dir(r.Broker, d.spec.Assignment(r.TopicPartition).LogDirs.On(r.Broker))
}

// Choose returns the log dir for a new copy, and whether the copy can start there now. It prefers the planned log dir.
// If that is too full, it takes another with space that no waiting copy needs. It returns nil if no log dir accepts
// replicas.
func (d *Disks) Choose(c Copy) (dir *LogDir, canStart bool) {
	open := lists.Filter(d.Dirs[c.Broker], (*LogDir).Open)
	if len(open) == 0 {
		return nil, false
	}
	planned := d.plannedDir(c.Replica)
	if !d.CanChoose(c.Broker) {
		// The broker has one log dir, or Kafka picks any of them. The copy must fit into the one with the least space.
		fullest := slices.MinFunc(open, d.compareUnclaimed)
		return fullest, d.hasSpace(fullest, c, c.Turn)
	}
	if planned == nil || !planned.Open() {
		// The plan has no usable log dir for the copy. It takes the one with the most space, and keeps its turn there.
		emptiest := slices.MaxFunc(open, d.compareUnclaimed)
		return emptiest, d.hasSpace(emptiest, c, c.Turn)
	}
	if d.hasSpace(planned, c, c.Turn) && d.keepsReserve(planned, c) {
		return planned, true
	}
	// In another log dir than planned, the copy comes last: it must not take the space of the copies planned there.
	spare := lists.Filter(open, func(other *LogDir) bool {
		return d.hasSpace(other, c, unplannedTurn) && d.canSpare(other, c)
	})
	if len(spare) == 0 {
		return planned, false
	}
	return slices.MaxFunc(spare, d.compareUnclaimed), true
}

// hasSpace reports whether a copy fits into a log dir, and leaves space for the waiting copies of earlier turns.
func (d *Disks) hasSpace(dir *LogDir, c Copy, turn int) bool {
	kept := d.keptBefore(dir, turn)
	if c.IsEmergency {
		return d.fitsBeside(dir, c.Size, kept.emergencies)
	}
	return d.fitsBeside(dir, c.Size, kept.all)
}
