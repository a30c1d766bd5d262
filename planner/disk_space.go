package planner

import (
	"slices"

	"ballast/planner/placement"
	"ballast/planner/schedule"
	"ballast/state"
)

// placementDisk returns the disk space of a broker, or nil if it is unknown.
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
	for i, use := range diskUses(c.topology, topics) {
		b := &c.brokers[i]
		out[i] = schedule.Broker{Free: -1, ReusesSpace: len(b.LogDirs) <= 1 || !c.snapshot.FixedLogDirs}
		free, known := spaceOf(c, b).freeAfterArrivals(use)
		if out[i].ReusesSpace {
			free += use.leaving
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

// brokerSpace is the bytes of a broker's log dirs that accept replicas.
type brokerSpace struct {
	capacity  int64      // as reported, or else as declared; 0 if unknown
	free      state.Size // as reported
	scattered int64      // the part of free outside of the log dir that has most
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

// sumOfLogDirs adds up a size of the log dirs that accept replicas, and also returns the largest.
// If Kafka chooses among them, it gives each the same number of replicas, so each counts as the smallest.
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

// freeAfterArrivals returns the free bytes once the copies in flight have arrived and all replicas
// are in sync, negative if they do not fit. Bytes that have already arrived count once.
func (s brokerSpace) freeAfterArrivals(use diskUse) (free int64, known bool) {
	if !s.free.Known {
		return s.capacity - use.total, s.capacity > 0
	}
	free = s.free.Bytes - use.arriving - s.toRefill(use)
	// If a copy's progress is not reported, used space that no other replica explains is that
	// copy. More than the copy's size must be other data, and then nothing can be concluded.
	unexplained := s.capacity - use.total - free
	if s.capacity > 0 && unexplained > 0 && unexplained <= use.arrivingUnreported {
		free += unexplained
	}
	return free, true
}

// toRefill returns the bytes that replicas out of sync must still fetch. Those without a reported
// size lack at least the bytes that the used space does not explain.
func (s brokerSpace) toRefill(use diskUse) int64 {
	if !s.free.Known || s.capacity == 0 {
		return use.behind
	}
	missing := use.total - use.arriving - use.behind - (s.capacity - s.free.Bytes)
	return use.behind + min(use.behindUnreported, max(0, missing))
}

// isRefilling reports whether a broker lacks more than a tenth of its data, as after it has lost a disk.
func (s brokerSpace) isRefilling(use diskUse) bool { return s.toRefill(use)*10 > use.total }

// diskUse is the bytes of the replicas on one broker.
type diskUse struct {
	total              int64 // all, once the copies in flight have arrived
	arriving           int64 // bytes that copies in flight still lack
	arrivingUnreported int64 // the part of arriving that is of copies without a reported progress
	behind             int64 // bytes that replicas out of sync still lack, if they report their size
	behindUnreported   int64 // bytes of the other replicas out of sync
	leaving            int64 // bytes that moves in flight remove
	deleted            int64 // bytes of topics that the plan deletes
}

// diskUses returns the Use of each broker, without log dirs that accept no replicas.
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
