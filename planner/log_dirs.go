package planner

import (
	"cmp"
	"math"
	"slices"

	"ballast/config"
	"ballast/internal/wildcard"
	"ballast/planner/internal/model"
	"ballast/planner/internal/topology"
	"ballast/planner/logdirs"
	"ballast/plans"
	"ballast/state"
)

// This file is the last stage of placement: it gives brokers with several log dirs to package
// logdirs. log_dir_warnings.go has the diagnostics.

// layout is what the log dirs of one broker hold.
type layout struct {
	logdirs.Broker
	owner    *topology.Broker
	stored   map[*logdirs.Dir]int64 // bytes of the replicas that are there now
	stays    []state.TopicPartition // replicas in draining log dirs that cannot be moved
	unplaced []*logdirs.Replica     // copies that fit into no log dir
	inFlight []plans.LogDirMove
}

// newLayouts returns the log dirs of some brokers, by broker index, with the replicas that
// they have after the plan; nil for the other brokers. Nothing is placed or moved yet.
func newLayouts(c *model.Cluster, topics []*model.Topic, wanted func(*topology.Broker) bool) []*layout {
	chosen := c.Where(wanted)
	if len(chosen) == 0 {
		return nil
	}
	layouts := make([]*layout, len(c.Brokers))
	for _, at := range chosen {
		layouts[at] = newLayout(c, &c.Brokers[at])
	}
	for _, t := range topics {
		for i := range t.LivePartitions() {
			p := &t.Live.Partitions[i]
			for _, id := range p.Replicas {
				if l := layouts[c.Broker(id).Index]; l != nil {
					addReplica(c, l, t, p)
				}
			}
		}
		for _, a := range t.Assignments() {
			addArrivals(c, layouts, t, &a)
		}
	}
	for _, at := range chosen {
		l := layouts[at]
		for i, d := range l.Dirs {
			d.Used += l.usedBefore(i)
		}
	}
	return layouts
}

func newLayout(c *model.Cluster, b *topology.Broker) *layout {
	l := &layout{owner: b, stored: map[*logdirs.Dir]int64{}}
	l.Headroom = max(1, c.Config.Apply.DiskHeadroom)
	l.ByShare = c.Config.Balance.Uses(config.ByDisk)
	for _, d := range b.LogDirs {
		dir := &logdirs.Dir{Path: d.Path, Closed: !d.AcceptsReplicas(), Drains: b.LogDirBlocks.At(d.Path).Drain}
		switch {
		case d.Total.Known && d.Usable.Known:
			dir.Total = d.Total.Bytes
		case !d.Offline:
			dir.Total = b.Disk / int64(len(b.LogDirs))
		}
		l.Dirs = append(l.Dirs, dir)
	}
	return l
}

// usedBefore returns the bytes that are in use now in the log dir with an index.
func (l *layout) usedBefore(i int) int64 {
	if d := l.owner.LogDirs[i]; d.Total.Known && d.Usable.Known {
		return d.Total.Bytes - d.Usable.Bytes
	}
	return l.stored[l.Dirs[i]]
}

// dir returns the log dir with a path, or nil.
func (l *layout) dir(path string) *logdirs.Dir {
	for _, d := range l.Dirs {
		if d.Path == path {
			return d
		}
	}
	return nil
}

// addReplica adds a replica that a broker has now. Copies in flight count as complete.
func addReplica(c *model.Cluster, l *layout, t *model.Topic, p *state.Partition) {
	id := l.owner.ID
	dir := l.dir(l.owner.LogDirOf(p))
	if dir == nil || slices.Contains(p.Offline, id) {
		return
	}
	tp := state.TopicPartition{Topic: t.Name, Partition: p.ID}
	size := p.Size.Bytes
	l.stored[dir] += size - p.LeftToCopy(id)
	dir.Used += p.LeftToCopy(id)
	future := l.dir(p.Future[id].Path)
	switch {
	case t.IsDeleted():
		if c.Config.Apply.ReclaimFirst {
			dir.Used -= size
		}
	case !keeps(t, p, id):
		dir.Used -= size
		dir.Leaving += size
	case future != nil:
		left := max(0, size-p.Future[id].Bytes)
		dir.Used -= size
		dir.Leaving += size
		future.Used += left
		move := l.move(tp, dir, future, state.Size{Bytes: left, Known: p.Size.Known})
		move.InFlight = true
		l.inFlight = append(l.inFlight, move)
	case dir.Drains && t.Role != model.RoleDeclared && wildcard.MatchAny(c.Config.Unmanaged.Exclude, t.Name):
		l.stays = append(l.stays, tp)
	default:
		movable := p.Size.Known && balanceCanMove(c, t)
		l.Replicas = append(l.Replicas, &logdirs.Replica{TopicPartition: tp, Size: size, From: dir, To: dir, Movable: movable})
	}
}

// keeps reports whether a replica stays on its broker, as far as that is decided.
func keeps(t *model.Topic, p *state.Partition, id state.BrokerID) bool {
	return !slices.Contains(p.Removing, id) && (t.After == nil || slices.Contains(t.After[p.ID], id))
}

// addArrivals adds the new replicas of an assignment. Those of a new partition are left to
// Kafka, unless the broker has a log dir that they must avoid.
func addArrivals(c *model.Cluster, layouts []*layout, t *model.Topic, a *plans.Assignment) {
	tp := state.TopicPartition{Topic: t.Name, Partition: a.Partition}
	for _, id := range state.Without(a.After, a.Before) {
		l := layouts[c.Broker(id).Index]
		isNew := len(a.Before) == 0
		if l == nil || (isNew && !slices.ContainsFunc(l.owner.LogDirs, mustBeAvoided)) {
			continue
		}
		replica := &logdirs.Replica{TopicPartition: tp, Movable: true}
		if !isNew {
			replica.Size = t.Live.Partitions[a.Partition].Size.Bytes
		}
		l.Replicas = append(l.Replicas, replica)
	}
}

func mustBeAvoided(d state.LogDir) bool { return d.Cordoned || d.NearlyFull() }

func (l *layout) move(tp state.TopicPartition, from, to *logdirs.Dir, size state.Size) plans.LogDirMove {
	move := plans.LogDirMove{TopicPartition: tp, Broker: l.owner.ID, From: from.Path, To: to.Path, Cause: plans.BalanceAddress}
	if from.Drains {
		move.Cause = plans.BrokerAddress(l.owner.ID)
	}
	if size.Known {
		move.Bytes = &size.Bytes
	}
	return move
}

// placeInLogDirs chooses the log dirs of copies, empties draining log dirs, and evens out the
// others. It sets the log dirs of the plan's assignments and its moves between log dirs.
func placeInLogDirs(c *model.Cluster, topics []*model.Topic, p *plans.Plan, ours func(state.AlterLogDir) bool) []*layout {
	layouts := newLayouts(c, topics, func(b *topology.Broker) bool { return b.Alive && (len(b.LogDirs) > 1 || b.DrainsLogDir()) })
	layouts = slices.DeleteFunc(layouts, func(l *layout) bool { return l == nil })
	var balanced []*logdirs.Broker
	for _, l := range layouts {
		for _, r := range placeIn(c, l) {
			if r.From == nil {
				l.unplaced = append(l.unplaced, r)
			} else {
				l.stays = append(l.stays, r.TopicPartition)
			}
		}
		if balancesLogDirs(c, l, p) {
			balanced = append(balanced, &l.Broker)
		}
	}
	if len(balanced) > 0 {
		logdirs.Balance(balanced, c.Config.Balance.Tolerance, copyBudgetLeft(c, p))
	}
	for _, l := range layouts {
		recordLayout(c, l, topics, p)
		for _, move := range l.inFlight {
			isOurs := ours != nil && ours(move.Request())
			if move.Cause != plans.BalanceAddress || (isOurs && c.Config.Balance != nil) {
				p.LogDirMoves = append(p.LogDirMoves, move)
			}
		}
	}
	slices.SortFunc(p.LogDirMoves, plans.CompareLogDirMoves)
	return layouts
}

// placeIn places the replicas of a layout, and returns those that have no place. If the cluster
// does not let ballast choose, it returns all replicas in draining log dirs.
func placeIn(c *model.Cluster, l *layout) []*logdirs.Replica {
	if !c.Snapshot.FixedLogDirs {
		return l.Place()
	}
	return slices.DeleteFunc(slices.Clone(l.Replicas), func(r *logdirs.Replica) bool { return r.From == nil || !r.From.Drains })
}

// balancesLogDirs reports whether the plan evens out the log dirs of a broker.
func balancesLogDirs(c *model.Cluster, l *layout, p *plans.Plan) bool {
	balancing := c.Config.Balance.Uses(config.ByDisk) && p.Balance != nil && len(p.Balance.PausedFor) == 0
	return balancing && !c.Snapshot.FixedLogDirs && !l.owner.Drains
}

// copyBudgetLeft returns the bytes of max_copy that the balance between brokers has not used.
func copyBudgetLeft(c *model.Cluster, p *plans.Plan) int64 {
	if c.Config.Balance.MaxCopy == nil {
		return math.MaxInt64
	}
	return *c.Config.Balance.MaxCopy - p.Balance.Bytes
}

// recordLayout writes the decisions for one broker into the plan.
func recordLayout(c *model.Cluster, l *layout, topics []*model.Topic, p *plans.Plan) {
	for _, r := range l.Replicas {
		switch {
		case r.Moves():
			p.LogDirMoves = append(p.LogDirMoves, l.move(r.TopicPartition, r.From, r.To, c.Snapshot.Partition(r.TopicPartition).Size))
		case r.From == nil && r.To != nil:
			a := assignmentOf(topics, r.TopicPartition)
			a.LogDirs = append(a.LogDirs, state.ReplicaDir{Broker: l.owner.ID, Path: r.To.Path})
		}
	}
}

// assignmentOf returns the assignment of a partition that the plan changes.
func assignmentOf(topics []*model.Topic, tp state.TopicPartition) *plans.Assignment {
	at, _ := slices.BinarySearchFunc(topics, tp.Topic, func(t *model.Topic, name string) int { return cmp.Compare(t.Name, name) })
	return topics[at].Change.Assignment(tp.Partition)
}

// summarizeLogDirs adds the log dirs to the plan's brokers.
func summarizeLogDirs(c *model.Cluster, layouts []*layout, p *plans.Plan) {
	for _, l := range layouts {
		b := &p.Brokers[c.Broker(l.owner.ID).Index]
		for i, d := range l.Dirs {
			b.LogDirs = append(b.LogDirs, plans.LogDir{
				Path:       d.Path,
				TotalBytes: d.Total,
				UsedBefore: max(0, l.usedBefore(i)),
				UsedAfter:  max(0, d.Used),
				Offline:    l.owner.LogDirs[i].Offline,
				Closed:     slices.Contains(l.owner.EmptiedDirs, d.Path),
			})
		}
	}
}

// findOverflow marks the replicas in draining log dirs that fit into no other log dir of their
// broker.
func findOverflow(c *model.Cluster, topics []*model.Topic) {
	for _, l := range newLayouts(c, topics, (*topology.Broker).DrainsLogDir) {
		if l == nil {
			continue
		}
		l.owner.Overflow = map[*state.Partition]bool{}
		for _, r := range placeIn(c, l) {
			l.owner.Overflow[c.Snapshot.Partition(r.TopicPartition)] = true
		}
	}
}
