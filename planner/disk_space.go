package planner

import (
	"cmp"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/logdirs"
	"ballast/planner/placement"
	"ballast/state"
)

// This file works out how much disk space each broker has for the copies of a plan. A log dir is open if it accepts
// new replicas, and closed otherwise.

// placementDisk returns the disk space of a broker for package placement, or nil if it is unknown. The
// layout is nil if the broker has only one log dir.
func placementDisk(c *clusterModel, b *brokerModel, use diskUse, l *layout) *placement.Disk {
	space := spaceOf(c, b)
	free, known := space.freeAfterArrivals(use)
	if !known {
		return nil
	}
	if space.capacity > 0 {
		free = min(free, space.capacity-use.total)
	}
	disk := &placement.Disk{Capacity: space.capacity, Free: free, Released: use.leaving}
	if l != nil {
		l.Place() // The replicas of draining log dirs get their space first.
		disk.LogDirs = lists.Map(l.OpenDirs(), (*logdirs.Dir).FreeAtEnd)
		disk.LogDirCapacities = lists.Map(l.OpenDirs(), func(d *logdirs.Dir) int64 { return d.Total })
	}
	disk.Cordoned = b.cordonedCapacity()
	if c.config.Balance.Uses(config.ByDisk) {
		disk.NeededSoon = spaceNeededSoon(c, b.ID)
	}
	if deletesBeforeCopies := c.config.Apply.ReclaimFirst; deletesBeforeCopies {
		disk.Free += use.deleted
	} else {
		disk.Released += use.deleted
		disk.Deleted = use.deleted
	}
	return disk
}

// placementLogDirs returns the log dir of each replica of an existing partition, on brokers with several log dirs.
// Dir is -1 if copies cannot count on the space that the replica would free. That is so if its log dir is closed or
// unknown, or if ballast cannot choose log dirs.
func placementLogDirs(c *clusterModel, p *state.Partition) (out []placement.ReplicaDir) {
	for _, id := range p.Target() {
		b := c.broker(id)
		if len(b.LogDirs) <= 1 {
			continue
		}
		replica := placement.ReplicaDir{Broker: b.index, Dir: -1}
		path := cmp.Or(p.Future[id].Path, p.LogDirs.On(id)) // A move between log dirs counts as ended.
		// Placement numbers only the log dirs that accept replicas.
		var openIndex int16
		for _, dir := range b.LogDirs {
			if !dir.AcceptsReplicas() {
				continue
			}
			if dir.Path == path && !c.snapshot.FixedLogDirs {
				replica.Dir = openIndex
			}
			openIndex++
		}
		out = append(out, replica)
	}
	return out
}

// reserveUnlocated reserves the space for data that the broker must still fetch, but whose log dir or size it does
// not report. Each log dir takes a part, in proportion to its free space. If ballast cannot choose log dirs, each is
// instead left with an equal part of the broker's free space.
func (l *layout) reserveUnlocated(space brokerSpace) {
	freeOnBroker, known := space.freeAfterArrivals(l.use)
	if !known {
		return
	}
	open := l.OpenDirs()
	if l.Fixed {
		for _, d := range open {
			d.Reserved = d.FreeAtEnd() - freeOnBroker/int64(len(open))
		}
		return
	}
	// freeOnBroker accounts for all data. freeInDirs accounts only for data whose log dir is known.
	var freeInDirs, totalWeight int64
	weightOf := func(d *logdirs.Dir) int64 { return max(1, d.FreeAtStart()) }
	for _, d := range open {
		freeInDirs += d.Total - l.before(d).used - l.before(d).leftToCopy
		totalWeight += weightOf(d)
	}
	unlocated := freeInDirs - freeOnBroker
	// A negative amount gives the log dirs extra space. Trust that only if the broker reports its free space.
	if unlocated <= 0 && !space.free.Known {
		return
	}
	for _, d := range open {
		share := float64(weightOf(d)) / float64(totalWeight)
		d.Reserved = int64(share * float64(unlocated))
	}
}

// freeAtStart returns the free bytes of all open log dirs before the plan's first move, or -1 if they are unknown.
func (l *layout) freeAtStart() (free int64) {
	if !l.hasOpenDir() {
		return -1
	}
	for _, d := range l.OpenDirs() {
		if isSizeUnknown := d.Total == 0; isSizeUnknown {
			return -1
		}
		free += d.FreeAtStart()
	}
	return max(0, free)
}

// brokerSpace is the size in bytes of those log dirs of a broker that accept replicas.
type brokerSpace struct {
	// capacity is what the broker reports, or else what its block declares. It is 0 if it is unknown.
	capacity int64
	// free is what the broker reports.
	free state.Size
}

// spaceOf returns the disk space of a broker.
func spaceOf(c *clusterModel, b *brokerModel) brokerSpace {
	capacity := sumOfLogDirs(c, b, func(d state.LogDir) state.Size { return d.Total })
	free := sumOfLogDirs(c, b, func(d state.LogDir) state.Size { return d.Usable })
	if !capacity.Known {
		capacity.Bytes = b.disk
	}
	return brokerSpace{capacity: capacity.Bytes, free: free}
}

// sumOfLogDirs adds up a size, such as the free bytes, over the log dirs that accept replicas.
// If ballast cannot choose log dirs, Kafka gives each the same number of replicas. Then every log dir counts only
// as much as the smallest.
func sumOfLogDirs(c *clusterModel, b *brokerModel, size func(state.LogDir) state.Size) (sum state.Size) {
	var sizes []int64
	for _, dir := range b.LogDirs {
		if !dir.AcceptsReplicas() {
			continue
		}
		if !size(dir).Known {
			return state.Size{}
		}
		sizes = append(sizes, size(dir).Bytes)
		sum = state.KnownSize(sum.Bytes + size(dir).Bytes)
	}
	if len(sizes) > 0 && c.snapshot.FixedLogDirs {
		return state.KnownSize(slices.Min(sizes) * int64(len(sizes)))
	}
	return sum
}

// freeAfterArrivals returns the free bytes once the copies in flight are complete and all replicas are in sync.
// The result is negative if they do not fit. Bytes that have already arrived are not subtracted again.
func (s brokerSpace) freeAfterArrivals(use diskUse) (free int64, known bool) {
	if !s.free.Known {
		return s.capacity - use.total, s.capacity > 0
	}
	free = s.free.Bytes - use.arriving - s.toRefill(use)
	// Correct for copies that report no progress. They were subtracted in full, so a part that is already on the disk
	// counts twice. For example, if 4 GB of a 10 GB copy have arrived, free is 4 GB below what the replica sizes
	// predict. Add that gap back. The copy cannot explain a gap above 10 GB, so then free stays as it is.
	expectedFree := s.capacity - use.total
	unexplained := expectedFree - free
	mayHaveArrived := 0 < unexplained && unexplained <= use.arrivingUnreported
	if s.capacity > 0 && mayHaveArrived {
		free += unexplained
	}
	return free, true
}

// toRefill returns the bytes that the replicas which are out of sync must still fetch. Some of them may report no
// size. If the disk holds less than expected, those replicas are assumed to lack the difference.
func (s brokerSpace) toRefill(use diskUse) int64 {
	if !s.free.Known || s.capacity == 0 {
		return use.behind
	}
	expectedUse := use.total - use.arriving - use.behind
	actualUse := s.capacity - s.free.Bytes
	missing := max(0, expectedUse-actualUse)
	return use.behind + min(missing, use.behindUnreported)
}

// isRefilling reports whether a broker lacks more than a tenth of its data, as after it has lost a disk.
func (s brokerSpace) isRefilling(use diskUse) bool { return s.toRefill(use)*10 > use.total }

// diskUse adds up the bytes of the replicas on one broker.
type diskUse struct {
	// total is the size of all replicas, once the copies in flight are complete.
	total int64
	// arriving is what the copies in flight still lack.
	arriving int64
	// arrivingUnreported is the part of arriving that belongs to copies which report no progress.
	arrivingUnreported int64
	// behind is what the replicas out of sync still lack, as far as they report their size.
	behind int64
	// behindUnreported is the full size of the replicas out of sync that report no size.
	behindUnreported int64
	// leaving is the size of the replicas that moves in flight remove.
	leaving int64
	// deleted is the size of the replicas whose topics the plan deletes.
	deleted int64
}

// diskUses returns the diskUse of each broker, by index. Replicas in log dirs that accept no new ones do not
// count.
func diskUses(topo *topology, topics []*topicModel) []diskUse {
	uses := make([]diskUse, len(topo.brokers))
	for _, t := range topics {
		for i := range t.livePartitions() {
			p := &t.live.Partitions[i]
			for _, id := range p.Replicas {
				at := topo.broker(id).index
				dir := topo.brokers[at].LogDir(p.LogDirs.On(id))
				inClosedDir := dir != nil && !dir.AcceptsReplicas()
				if !slices.Contains(p.Offline, id) && !inClosedDir {
					uses[at].add(p, &topo.brokers[at].Broker, t.isDeleted())
				}
			}
		}
	}
	return uses
}

// add counts the replica of a partition on a broker.
func (u *diskUse) add(p *state.Partition, b *state.Broker, deleted bool) {
	u.total += p.Size.Bytes
	copied, reported := p.Copied[b.ID]
	lags := b.ReplicaState(p) == state.Lagging
	switch {
	case lags && reported:
		u.behind += p.LeftToCopy(b.ID)
	case lags:
		u.behindUnreported += p.Size.Bytes
	default: // LeftToCopy is 0 for a replica that is in sync.
		u.arriving += p.LeftToCopy(b.ID)
		if copied == 0 {
			u.arrivingUnreported += p.LeftToCopy(b.ID)
		}
	}
	if slices.Contains(p.Removing, b.ID) {
		u.leaving += p.Size.Bytes
	} else if deleted {
		u.deleted += p.Size.Bytes
	}
}
