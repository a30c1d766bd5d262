package planner

import (
	"slices"

	"ballast/config"
	"ballast/planner/placement"
	"ballast/planner/schedule"
	"ballast/state"
)

// This file works out how much disk space each broker has for the copies of a plan.

// placementDisk returns the disk space of a broker for package placement, or nil if it is unknown.
func placementDisk(c *clusterModel, b *brokerModel, use diskUse) *placement.Disk {
	space := spaceOf(c, b)
	free, known := space.freeAfterArrivals(use)
	if !known {
		return nil
	}
	if space.capacity > 0 {
		free = min(free, space.capacity-use.total)
	}
	disk := &placement.Disk{Capacity: space.capacity, Free: free, Released: use.leaving, Scattered: space.scattered}
	disk.Cordoned = b.cordonedCapacity()
	if c.config.Balance.Uses(config.ByDisk) {
		disk.NeededSoon = spaceNeededSoon(c, b.ID)
	}
	if c.config.Apply.ReclaimFirst {
		disk.Free += use.deleted
	} else {
		disk.Released += use.deleted
	}
	return disk
}

// scheduleBrokers returns the disk space that the copies of a plan can count on, per broker.
func scheduleBrokers(c *clusterModel, topics []*topicModel) []schedule.Broker {
	out := make([]schedule.Broker, len(c.brokers))
	cancelled := freedByCancels(c.topology, topics)
	for i, use := range diskUses(c.topology, topics) {
		b := &c.brokers[i]
		out[i] = schedule.Broker{Free: -1, ReusesSpace: len(b.LogDirs) <= 1 || !c.snapshot.FixedLogDirs}
		free, known := spaceOf(c, b).freeAfterArrivals(use)
		if out[i].ReusesSpace {
			free += use.leaving + cancelled[i]
		}
		if out[i].ReusesSpace && c.config.Apply.ReclaimFirst {
			free += use.deleted
		}
		if known {
			out[i].Free = max(0, free)
		}
	}
	return out
}

// freedByCancels returns the bytes that each broker gains, by index, because the plan cancels moves in flight.
// They are negative for a broker that such a move would have relieved.
func freedByCancels(topo *topology, topics []*topicModel) []int64 {
	freed := make([]int64, len(topo.brokers))
	for _, t := range topics {
		for i := range t.assignments() {
			a := &t.change.Assignments[i]
			if a.Origin == nil {
				continue
			}
			p := &t.live.Partitions[a.Partition]
			for _, id := range p.Adding {
				freed[topo.broker(id).index] += p.Size.Bytes
			}
			for _, id := range p.Removing {
				freed[topo.broker(id).index] -= p.Size.Bytes
			}
		}
	}
	return freed
}

// brokerSpace is the size in bytes of those log dirs of a broker that accept replicas.
type brokerSpace struct {
	// capacity is what the broker reports, or else what its block declares. It is 0 if it is unknown.
	capacity int64
	// free is what the broker reports.
	free state.Size
	// scattered is the free space outside of the log dir that has the most. One large replica cannot use it.
	scattered int64
}

// spaceOf returns the disk space of a broker.
func spaceOf(c *clusterModel, b *brokerModel) brokerSpace {
	capacity, _ := sumOfLogDirs(c, b, func(d state.LogDir) state.Size { return d.Total })
	free, mostFree := sumOfLogDirs(c, b, func(d state.LogDir) state.Size { return d.Usable })
	if !capacity.Known {
		capacity.Bytes = b.disk
	}
	return brokerSpace{capacity: capacity.Bytes, free: free, scattered: free.Bytes - mostFree}
}

// sumOfLogDirs adds up one size of the log dirs that accept replicas, and also returns the largest of these sizes.
// If ballast cannot choose log dirs, Kafka gives each the same number of replicas. Then every log dir counts only
// as much as the smallest.
func sumOfLogDirs(c *clusterModel, b *brokerModel, size func(state.LogDir) state.Size) (sum state.Size, largest int64) {
	var sizes []int64
	for _, dir := range b.LogDirs {
		if !dir.AcceptsReplicas() {
			continue
		}
		if !size(dir).Known {
			return state.Size{}, 0
		}
		sizes = append(sizes, size(dir).Bytes)
		sum = state.KnownSize(sum.Bytes + size(dir).Bytes)
	}
	switch {
	case len(sizes) == 0:
		return state.Size{}, 0
	case c.snapshot.FixedLogDirs:
		smallest := slices.Min(sizes)
		return state.KnownSize(smallest * int64(len(sizes))), smallest
	}
	return sum, slices.Max(sizes)
}

// freeAfterArrivals returns the free bytes once the copies in flight are complete and all replicas are in sync.
// The result is negative if they do not fit. Bytes that have already arrived are not subtracted again.
func (s brokerSpace) freeAfterArrivals(use diskUse) (free int64, known bool) {
	if !s.free.Known {
		return s.capacity - use.total, s.capacity > 0
	}
	free = s.free.Bytes - use.arriving - s.toRefill(use)
	// If a copy reports no progress, the used space that no other replica explains is taken as the part that has
	// arrived. If that space exceeds the copy's size, the disk also holds other data, and nothing can be
	// concluded.
	unexplained := s.capacity - use.total - free
	if s.capacity > 0 && unexplained > 0 && unexplained <= use.arrivingUnreported {
		free += unexplained
	}
	return free, true
}

// toRefill returns the bytes that the replicas which are out of sync must still fetch. For replicas that report no
// size, it estimates that from how much less space is used than all replicas need.
func (s brokerSpace) toRefill(use diskUse) int64 {
	if !s.free.Known || s.capacity == 0 {
		return use.behind
	}
	missing := use.total - use.arriving - use.behind - (s.capacity - s.free.Bytes)
	return use.behind + min(use.behindUnreported, max(0, missing))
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
				if !slices.Contains(p.Offline, id) && (dir == nil || dir.AcceptsReplicas()) {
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
	switch lags := b.ReplicaState(p) == state.Lagging; {
	case lags && reported:
		u.behind += p.LeftToCopy(b.ID)
	case lags:
		u.behindUnreported += p.Size.Bytes
	default:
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
