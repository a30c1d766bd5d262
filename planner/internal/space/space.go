package space

import (
	"slices"

	"ballast/planner/internal/model"
	"ballast/planner/internal/topology"
	"ballast/planner/placement"
	"ballast/planner/schedule"
	"ballast/state"
)

// ForPlacement returns the disk space of a broker, or nil if it is unknown.
func ForPlacement(c *model.Cluster, b *topology.Broker, use Use) *placement.Disk {
	space := Of(c, b)
	free, known := space.FreeAfterArrivals(use)
	if !known {
		return nil
	}
	if space.Capacity > 0 {
		free = min(free, space.Capacity-use.Held)
	}
	disk := &placement.Disk{Capacity: space.Capacity, Free: free, Released: use.leaving, Scattered: space.scattered}
	disk.Cordoned = b.CordonedCapacity()
	if c.Config.Apply.ReclaimFirst {
		disk.Free += use.deleted
	} else {
		disk.Released += use.deleted
	}
	return disk
}

// ForSchedule returns the disk space that the copies of a plan can count on, per broker.
func ForSchedule(c *model.Cluster, topics []*model.Topic) []schedule.Broker {
	out := make([]schedule.Broker, len(c.Brokers))
	for i, use := range Uses(c.Topology, topics) {
		b := &c.Brokers[i]
		out[i] = schedule.Broker{Free: -1, Frees: len(b.LogDirs) <= 1 || !c.Snapshot.FixedLogDirs}
		free, known := Of(c, b).FreeAfterArrivals(use)
		if out[i].Frees {
			free += use.leaving
		}
		if out[i].Frees && c.Config.Apply.ReclaimFirst {
			free += use.deleted
		}
		if known {
			out[i].Free = max(0, free)
		}
	}
	return out
}

// Broker is the bytes of a broker's log dirs that accept replicas.
type Broker struct {
	Capacity  int64      // as reported, or else as declared; 0 if unknown
	Free      state.Size // as reported
	scattered int64      // the part of free outside of the log dir that has most
}

// Of returns the disk space of a broker.
func Of(c *model.Cluster, b *topology.Broker) Broker {
	capacity, _ := sumOfLogDirs(c, b, func(d state.LogDir) state.Size { return d.Total })
	free, mostFree := sumOfLogDirs(c, b, func(d state.LogDir) state.Size { return d.Usable })
	if !capacity.Known {
		capacity.Bytes = b.Disk
	}
	return Broker{Capacity: capacity.Bytes, Free: free, scattered: free.Bytes - mostFree}
}

// sumOfLogDirs adds up a size of the log dirs that accept replicas, and also returns the largest.
// If Kafka chooses among them, it gives each the same number of replicas, so each counts as the smallest.
func sumOfLogDirs(c *model.Cluster, b *topology.Broker, size func(state.LogDir) state.Size) (sum state.Size, largest int64) {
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
	case c.Snapshot.FixedLogDirs:
		smallest := slices.Min(sizes)
		return state.KnownSize(smallest * int64(len(sizes))), smallest
	}
	return sum, slices.Max(sizes)
}

// FreeAfterArrivals returns the free bytes once the copies in flight have arrived and all replicas
// are in sync, negative if they do not fit. Bytes that have already arrived count once.
func (s Broker) FreeAfterArrivals(use Use) (free int64, known bool) {
	if !s.Free.Known {
		return s.Capacity - use.Held, s.Capacity > 0
	}
	free = s.Free.Bytes - use.arriving - s.toRefill(use)
	// If a copy's progress is not reported, used space that no other replica explains is that
	// copy. More than the copy's size must be other data, and then nothing can be concluded.
	unexplained := s.Capacity - use.Held - free
	if s.Capacity > 0 && unexplained > 0 && unexplained <= use.unreported {
		free += unexplained
	}
	return free, true
}

// toRefill returns the bytes that replicas out of sync must still fetch. Those without a reported
// size lack at least the bytes that the used space does not explain.
func (s Broker) toRefill(use Use) int64 {
	if !s.Free.Known || s.Capacity == 0 {
		return use.behind
	}
	missing := use.Held - use.arriving - use.behind - (s.Capacity - s.Free.Bytes)
	return use.behind + min(use.lagging, max(0, missing))
}

// IsRefilling reports whether a broker lacks more than a tenth of its data, as after it has lost a disk.
func (s Broker) IsRefilling(use Use) bool { return s.toRefill(use)*10 > use.Held }

// Use is the bytes of the replicas on one broker.
type Use struct {
	Held       int64 // all, once the copies in flight have arrived
	arriving   int64 // that copies in flight still lack
	unreported int64 // the part of arriving that is of copies without a reported progress
	behind     int64 // that replicas out of sync still lack, as far as they report their size
	lagging    int64 // of the other replicas out of sync
	leaving    int64 // that moves in flight remove
	deleted    int64 // of topics that the plan deletes
}

// Uses returns the Use of each broker, without log dirs that accept no replicas.
func Uses(topo *topology.Topology, topics []*model.Topic) []Use {
	uses := make([]Use, len(topo.Brokers))
	for _, t := range topics {
		for i := range t.LivePartitions() {
			p := &t.Live.Partitions[i]
			for _, id := range p.Replicas {
				at := topo.Broker(id).Index
				dir := topo.Brokers[at].LogDir(p.LogDirs.On(id))
				if !slices.Contains(p.Offline, id) && (dir == nil || dir.AcceptsReplicas()) {
					uses[at].add(p, &topo.Brokers[at].Broker, t.IsDeleted())
				}
			}
		}
	}
	return uses
}

// add counts the replica of a partition on a broker.
func (u *Use) add(p *state.Partition, b *state.Broker, deleted bool) {
	u.Held += p.Size.Bytes
	copied, reported := p.Copied[b.ID]
	switch lags := b.ReplicaState(p) == state.Lagging; {
	case lags && reported:
		u.behind += p.LeftToCopy(b.ID)
	case lags:
		u.lagging += p.Size.Bytes
	default:
		u.arriving += p.LeftToCopy(b.ID)
		if copied == 0 {
			u.unreported += p.LeftToCopy(b.ID)
		}
	}
	if slices.Contains(p.Removing, b.ID) {
		u.leaving += p.Size.Bytes
	} else if deleted {
		u.deleted += p.Size.Bytes
	}
}
