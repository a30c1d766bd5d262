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
// layout is nil if the broker has only one log dir. Otherwise placementDisk changes the layout, by calling Place.
func placementDisk(c *clusterModel, b *brokerModel, use diskUse, l *layout) *placement.Disk {
	space := spaceOf(c, b)
	free, known := space.freeAfterArrivals(use)
	if !known {
		return nil
	}
	if space.capacity > 0 {
		// The broker can report more free space than the partition sizes leave, for example if its replicas are smaller
		// than those sizes. Placement gets the lower figure.
		free = min(free, space.capacity-use.total)
	}
	disk := &placement.Disk{Capacity: space.capacity, Free: free, Released: use.leaving + use.deleted}
	if l != nil {
		l.Place() // The replicas of draining log dirs get their space first.
		disk.LogDirs = lists.Map(l.OpenDirs(), (*logdirs.Dir).FreeForCopies)
		disk.LogDirCapacities = lists.Map(l.OpenDirs(), func(d *logdirs.Dir) int64 { return d.Total })
	}
	disk.Cordoned = b.cordonedCapacity()
	if c.scopedConfig.Balance.Uses(config.ByDisk) {
		disk.NeededSoon = spaceNeededSoon(c, b.ID)
	}
	return disk
}

// placementLogDirs returns the log dir of each replica of an existing partition, on brokers with several log dirs.
// Dir is -1 if the log dir is closed or unknown, or if ballast cannot choose log dirs. If such a replica moves away,
// placement does not count on its space for a copy.
func placementLogDirs(c *clusterModel, p *state.Partition) (out []placement.ReplicaDir) {
	for _, id := range p.Target() {
		b := c.broker(id)
		if len(b.LogDirs) <= 1 {
			continue
		}
		replica := placement.ReplicaDir{Broker: b.index, Dir: -1}
		// If the replica is moving between log dirs, use its destination.
		path := cmp.Or(p.Future[id].Path, p.LogDirs.On(id))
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

// reserveUnlocated sets Reserved for each open log dir, so that the free space of the log dirs adds up to that of the
// whole broker. The two can differ, because the broker may have to fetch data whose log dir or size is unknown.
//
// For example, two log dirs have 60 GB and 40 GB free, and a copy of 10 GB will arrive in one of them. The broker has
// 90 GB free, so the log dirs reserve 6 GB and 4 GB.
func (l *layout) reserveUnlocated(space brokerSpace) {
	freeOnBroker, known := space.freeAfterArrivals(l.use)
	if !known {
		return
	}
	if l.Fixed {
		l.reserveToEqualize(freeOnBroker)
		return
	}
	freeInDirs := l.freeAfterLocatedArrivals()
	switch {
	case freeInDirs > freeOnBroker:
		l.reserveInProportion(freeInDirs - freeOnBroker)
	case space.free.Known:
		// The log dirs may have too little free space, because they subtract the whole of a copy that reports no progress.
		// The broker's report can show that a part of that copy is already on the disk. A negative reserve gives that
		// space back. Without a report, freeOnBroker is only an estimate, so the log dirs keep their lower figure.
		l.reserveInProportion(freeInDirs - freeOnBroker) // The amount is negative or 0.
	}
}

// freeAfterLocatedArrivals returns the free bytes of the open log dirs, once the data whose log dir is known has
// arrived. The plan's own moves do not count.
func (l *layout) freeAfterLocatedArrivals() (free int64) {
	for _, d := range l.OpenDirs() {
		free += d.Total - l.before(d).used - l.before(d).leftToCopy
	}
	return free
}

// reserveToEqualize leaves each open log dir with an equal share of the broker's free space. It is for brokers on
// which ballast cannot choose log dirs. It expects Reserved to be 0.
func (l *layout) reserveToEqualize(freeOnBroker int64) {
	open := l.OpenDirs()
	for _, d := range open {
		equalShare := freeOnBroker / int64(len(open))
		d.Reserved = d.FreeForCopies() - equalShare // From now on, FreeForCopies returns equalShare.
	}
}

// reserveInProportion divides the bytes to reserve among the open log dirs, in proportion to their free space.
func (l *layout) reserveInProportion(bytes int64) {
	open := l.OpenDirs()
	weightOf := func(d *logdirs.Dir) int64 { return max(1, d.FreeAtStart()) }
	var totalWeight int64
	for _, d := range open {
		totalWeight += weightOf(d)
	}
	for _, d := range open {
		share := float64(weightOf(d)) / float64(totalWeight)
		d.Reserved = int64(share * float64(bytes))
	}
}

// freeAtStart returns the free bytes of all open log dirs before the plan's first move, or -1 if they are unknown.
func (l *layout) freeAtStart() (free int64) {
	if !l.hasOpenDir() {
		return -1
	}
	for _, d := range l.OpenDirs() {
		if d.Total == 0 { // The capacity is unknown.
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
	freeByReplicaSizes := s.capacity - use.total
	if !s.free.Known {
		return freeByReplicaSizes, s.capacity > 0
	}
	freeByReport := s.free.Bytes - use.arriving - s.toRefill(use)
	if s.capacity > 0 && use.unreportedCopiesExplain(freeByReplicaSizes-freeByReport) {
		return freeByReplicaSizes, true
	}
	return freeByReport, true
}

// unreportedCopiesExplain reports whether copies without a reported progress can explain a gap. The gap is the free
// space that the sizes of the replicas leave, minus the free space that follows from the broker's report.
//
// Say that 4 GB of such a copy of 10 GB have arrived. The reported free space already lacks these 4 GB, and u.arriving
// still has all 10 GB. So 4 GB are subtracted twice, and that is the gap. This copy cannot explain a gap of 30 GB.
// Something else then uses the disk, such as data that is not Kafka's, and only the report shows that use.
func (u *diskUse) unreportedCopiesExplain(gap int64) bool {
	return 0 < gap && gap <= u.arrivingUnreported
}

// toRefill returns the bytes that the out-of-sync replicas must still fetch.
//
// Some of these replicas may report no size. The use of the disk shows how much they lack. For example, the disk
// would hold 100 GB if they were complete, but holds 95 GB. Then they lack 5 GB, but at most their full size.
func (s brokerSpace) toRefill(use diskUse) int64 {
	if !s.free.Known || s.capacity == 0 { // The use of the disk is unknown.
		return use.behind
	}
	usedIfComplete := use.total - use.arriving - use.behind // This has the replicas without a size at their full size.
	usedNow := s.capacity - s.free.Bytes
	missing := max(0, usedIfComplete-usedNow)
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

// diskUses returns the diskUse of each broker, by index. Offline replicas and replicas in closed log dirs do not count.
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
		if copied == 0 { // The copy reports either no size or 0 bytes.
			u.arrivingUnreported += p.LeftToCopy(b.ID)
		}
	}
	if slices.Contains(p.Removing, b.ID) {
		u.leaving += p.Size.Bytes
	} else if deleted {
		u.deleted += p.Size.Bytes
	}
}
