package planner

import (
	"cmp"
	"math"
	"slices"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/logdirs"
	"ballast/planner/plans"
	"ballast/state"
)

// This file counts what each log dir holds, and lets package logdirs choose the log dir of each replica. That is the
// last stage of placement. markReplicasThatFitNoLogDir and placementBrokers also use the layouts, before placement.

// layout is what the log dirs of one broker hold. If a broker reports no log dirs, Dirs has a single log dir whose
// path is "", which stands for the broker's whole disk.
type layout struct {
	logdirs.Broker
	owner *brokerModel
	// use has the sizes of the broker's replicas, summed over the log dirs that accept replicas.
	use diskUse
	// choosesDirs is set if the broker runs, and has several log dirs or a draining one. Otherwise no replica can
	// change its log dir, so Broker.Replicas lists only the new replicas. If choosesDirs is set, the broker has
	// reported its log dirs, so Dirs is indexed like owner.LogDirs. Fixed can still forbid every choice.
	choosesDirs bool
	// present has the content of each log dir before the plan, indexed like Dirs.
	present []dirContent
	// growth is how many bytes each log dir gains or loses through deletions and moves, before package logdirs places
	// any replica. newLayouts adds it to the present content to get Dir.Used.
	growth map[*logdirs.Dir]int64
	// stays lists the replicas in draining log dirs that cannot be moved.
	stays []state.TopicPartition
	// inFlight are the moves between log dirs that are already running.
	inFlight []plans.LogDirMove
}

// dirContent is what a log dir holds before the plan.
type dirContent struct {
	replicas int
	// used is the bytes in use, and leftToCopy is what the replicas must still fetch.
	used, leftToCopy int64
}

// newLayouts returns the layouts of the wanted brokers. The result is indexed like the brokers, and has nil for the
// others. The caller must still choose the log dirs of the replicas, with the layout's method Place.
func newLayouts(c *clusterModel, topics []*topicModel, wanted func(*brokerModel) bool) []*layout {
	layouts := make([]*layout, len(c.brokers))
	chosen := c.brokersWhere(wanted)
	if len(chosen) == 0 {
		return layouts
	}
	uses := diskUses(c.topology, topics)
	for _, at := range chosen {
		layouts[at] = newLayout(c, &c.brokers[at], uses[at])
	}
	for _, t := range topics {
		for i := range t.livePartitions() {
			p := &t.live.Partitions[i]
			for _, id := range p.Replicas {
				if l := layouts[c.broker(id).index]; l != nil {
					addReplica(c, l, t, p)
				}
			}
		}
		for i := range t.assignments() {
			addArrivals(c, layouts, t, &t.change.Assignments[i])
		}
	}
	for _, at := range chosen {
		l := layouts[at]
		// So far, present counts only the replicas. Correct it first, because Used and the reserve build on it.
		l.useReportedSizes()
		for i, d := range l.Dirs {
			d.Used = l.present[i].used + l.present[i].leftToCopy + l.growth[d]
		}
		l.reserveUnlocated(spaceOf(c, &c.brokers[at]))
	}
	return layouts
}

// newLayout returns the layout of a broker, without any replicas yet.
func newLayout(c *clusterModel, b *brokerModel, use diskUse) *layout {
	l := &layout{owner: b, use: use, choosesDirs: b.Alive && (len(b.LogDirs) > 1 || b.drainsLogDir())}
	l.Headroom = max(1, c.scopedConfig.Apply.DiskHeadroom)
	l.ByShare = c.scopedConfig.Balance.Uses(config.ByDisk)
	l.Fixed = c.snapshot.FixedLogDirs && len(b.LogDirs) > 1
	for _, d := range b.LogDirs {
		dir := &logdirs.Dir{Path: d.Path, Closed: !d.AcceptsReplicas(), Drains: b.logDirBlocks.At(d.Path).Drain}
		if !d.Offline {
			dir.Total = b.disk / int64(len(b.LogDirs))
		}
		l.Dirs = append(l.Dirs, dir)
	}
	if len(l.Dirs) == 0 {
		l.Dirs = []*logdirs.Dir{{Total: b.disk}}
	}
	l.present = make([]dirContent, len(l.Dirs))
	l.growth = map[*logdirs.Dir]int64{}
	return l
}

// useReportedSizes corrects the capacity and the present use of each log dir whose free space the broker reports.
// Unlike the sum of the replicas, the reported sizes also cover data that is not Kafka's. Call it after
// all replicas have been added.
//
// The corrected use is the capacity minus the free space. So the free space is always right, but the use can be
// negative if the capacity is only an estimate: 100 GB of capacity with 120 GB free give a use of -20 GB.
func (l *layout) useReportedSizes() {
	for i, reported := range l.owner.LogDirs {
		if !reported.Usable.Known {
			continue
		}
		d, free := l.Dirs[i], reported.Usable.Bytes
		shareOfBrokerDisk := d.Total // newLayout has divided the broker's disk evenly among its log dirs.
		replicasPlusFree := l.present[i].used + free
		// Take the best capacity that is known.
		d.Total = cmp.Or(reported.Total.Bytes, shareOfBrokerDisk, replicasPlusFree)
		if d.Total == 0 {
			d.Total = 1 // The log dir is full, but 0 would mean that the capacity is unknown and that everything fits.
		}
		l.present[i].used = d.Total - free
	}
}

// before returns what a log dir holds before the plan.
func (l *layout) before(d *logdirs.Dir) *dirContent { return &l.present[slices.Index(l.Dirs, d)] }

// dirOf returns the log dir that has the broker's replica of a partition, or nil if it is unknown or has failed.
// If the broker reports no log dirs, the unknown path "" selects the log dir that stands for the whole disk.
func (l *layout) dirOf(p *state.Partition) *logdirs.Dir {
	if slices.Contains(p.Offline, l.owner.ID) {
		return nil
	}
	return l.dir(l.owner.LogDirOf(p))
}

// destinationOf returns the log dir to which the broker is already moving its replica of a partition, or nil. Call it
// only if choosesDirs is set. Every log dir then has a path, so the "" of a replica that is not moving matches none.
func (l *layout) destinationOf(p *state.Partition) *logdirs.Dir {
	return l.dir(p.Future[l.owner.ID].Path)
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

// addReplica adds a replica that a broker has now. One that is still being copied has its full size after the plan.
func addReplica(c *clusterModel, l *layout, t *topicModel, p *state.Partition) {
	id := l.owner.ID
	dir := l.dirOf(p)
	if dir == nil {
		return
	}
	size := p.Size.Bytes
	content := l.before(dir)
	content.replicas++
	content.used += size - p.LeftToCopy(id)
	content.leftToCopy += p.LeftToCopy(id)

	switch {
	case t.isDeleted():
		l.growth[dir] -= size // A deletion waits for no move, so copies can use its space.
	case !staysOnBroker(t, p, id):
		l.growth[dir] -= size // The replica is gone after the plan.
		dir.Leaving += size   // But it takes its space until its move ends.
		if l.gainsSpaceFrom(t.assignment(p.ID)) {
			dir.Freed += size // The move is the plan's own, so copies can wait for it and then use the space.
		}
	case l.choosesDirs:
		addStayingReplica(c, l, t, p, dir)
	}
}

// addStayingReplica adds a replica that stays on its broker, but may change its log dir. The replica is in dir now.
func addStayingReplica(c *clusterModel, l *layout, t *topicModel, p *state.Partition, dir *logdirs.Dir) {
	tp := state.TopicPartition{Topic: t.name, Partition: p.ID}
	destination := l.destinationOf(p)
	switch {
	case destination != nil:
		l.addRunningDirMove(tp, p, dir, destination)
	case dir.Drains && t.isOnExcludeList(c.scopedConfig):
		l.stays = append(l.stays, tp)
	default:
		movable := p.Size.Known && balanceCanMove(c.scopedConfig, t)
		replica := &logdirs.Replica{TopicPartition: tp, Size: p.Size.Bytes, From: dir, To: dir, Movable: movable}
		replica.Growth = t.growthOf(p.ID)
		l.Replicas = append(l.Replicas, replica)
	}
}

// addRunningDirMove adds a replica that is already moving from one log dir of the broker to another.
func (l *layout) addRunningDirMove(tp state.TopicPartition, p *state.Partition, from, to *logdirs.Dir) {
	size := p.Size.Bytes
	// The old log dir holds the whole replica until the move ends, and none of it after the plan.
	l.growth[from] -= size
	from.Leaving += size
	// The new log dir already holds the copied part, and grows by the rest.
	leftToCopy := max(0, size-p.Future[l.owner.ID].Bytes)
	copied := size - leftToCopy
	l.before(to).used += copied
	l.growth[to] += leftToCopy

	move := l.move(tp, from, to, state.Size{Bytes: leftToCopy, Known: p.Size.Known})
	move.InFlight = true
	l.inFlight = append(l.inFlight, move)
}

// staysOnBroker reports whether a replica stays on its broker. Before placement has run, only moves in flight
// remove replicas.
func staysOnBroker(t *topicModel, p *state.Partition, id state.BrokerID) bool {
	if slices.Contains(p.Removing, id) {
		// A move in flight is removing the replica. It stays only if the plan replaces that move with one that keeps it.
		a := t.assignment(p.ID)
		if a == nil {
			return false
		}
		cancelsMove := a.Origin != nil
		replacesMove := cancelsMove || a.Retargets
		return replacesMove && slices.Contains(a.After, id)
	}
	isBeforePlacement := t.after == nil
	return isBeforePlacement || slices.Contains(t.after[p.ID], id)
}

// gainsSpaceFrom reports whether copies can use the space of a replica that an assignment takes off the broker.
// They cannot if Kafka chooses their log dirs, since they may land in another one. The assignment can be nil.
func (l *layout) gainsSpaceFrom(a *plans.Assignment) bool {
	kafkaChoosesDirs := l.Fixed
	if a == nil || kafkaChoosesDirs {
		return false
	}
	return slices.Contains(a.StartsFrom(), l.owner.ID) && !slices.Contains(a.After, l.owner.ID)
}

// addArrivals adds the new replicas of an assignment to the layouts. It skips those of a new partition, whose log
// dirs Kafka can choose, unless the broker has a log dir that must be avoided, or the topic's added partitions will be
// large. Kafka ignores how full its log dirs are.
func addArrivals(c *clusterModel, layouts []*layout, t *topicModel, a *plans.Assignment) {
	tp := state.TopicPartition{Topic: t.name, Partition: a.Partition}
	for _, id := range state.Without(a.After, a.Before) {
		l := layouts[c.broker(id).index]
		if l == nil {
			continue
		}
		isNewPartition := len(a.Before) == 0
		growth := t.growthOf(a.Partition)
		allAdded := float64(growth) * float64(len(t.after)-len(t.livePartitions()))
		isLarge := isNewPartition && l.choosesDirs && slices.ContainsFunc(l.owner.LogDirs, func(d state.LogDir) bool {
			return d.Total.Known && allAdded > float64(state.TinyGrowth(d.Total.Bytes))
		})
		if isNewPartition && !isLarge && !slices.ContainsFunc(l.owner.LogDirs, mustBeAvoided) {
			continue
		}
		if !l.hasOpenDir() {
			// No log dir accepts replicas, for example because all have failed. Counting the copy would fail the whole
			// plan for lack of space.
			continue
		}
		replica := &logdirs.Replica{TopicPartition: tp, Growth: growth, IsAdded: isLarge, Movable: !isLarge}
		if !isNewPartition {
			p := &t.live.Partitions[a.Partition]
			if keepsPresentReplica(t, p, id) {
				continue // Nothing is copied, and addReplica has already counted the replica.
			}
			replica.Size = p.Size.Bytes
		}
		l.Replicas = append(l.Replicas, replica)
	}
}

// growthOf returns the placement.Partition.Growth of a partition, or 0 before placement.
func (t *topicModel) growthOf(partition int32) int64 {
	if t.rules == nil || int(partition) >= len(t.rules.Partitions) {
		return 0
	}
	return t.rules.Partitions[partition].Growth
}

// keepsPresentReplica reports whether a broker has a replica of a partition now, and keeps it.
//
// That can be true although the broker is not in the assignment's Before, because Before is the target of a move in
// flight. For example, [1 2] -> [2 3] is in flight, and the plan replaces it with a move to [1 2]. Before is [2 3] and
// After is [1 2]. So broker 1 looks new, but it still has its replica.
func keepsPresentReplica(t *topicModel, p *state.Partition, id state.BrokerID) bool {
	return slices.Contains(p.Replicas, id) && staysOnBroker(t, p, id)
}

func (l *layout) hasOpenDir() bool {
	return slices.ContainsFunc(l.Dirs, func(d *logdirs.Dir) bool { return !d.Closed })
}

func mustBeAvoided(d state.LogDir) bool { return d.Cordoned || d.NearlyFull() }

// move returns the plan's entry for a move between two log dirs. Its Cause is the broker's block if the move empties a
// draining log dir, and the balance block otherwise.
func (l *layout) move(tp state.TopicPartition, from, to *logdirs.Dir, size state.Size) plans.LogDirMove {
	move := plans.LogDirMove{TopicPartition: tp, Broker: l.owner.ID, From: from.Path, To: to.Path}
	move.Cause = plans.BalanceAddress
	if from.Drains {
		move.Cause = plans.BrokerAddress(l.owner.ID)
	}
	if size.Known {
		move.Bytes = &size.Bytes
	}
	return move
}

// placeInLogDirs chooses the log dirs of copies, empties draining log dirs, and evens out the others. It sets
// p.LogDirMoves, and the log dirs, stages and turns of each assignment. The function ours, which can be nil, reports
// whether ballast started a running move between log dirs. The result says how the copies get their disk space.
func placeInLogDirs(c *clusterModel, topics []*topicModel, p *plans.Plan, ours func(state.AlterLogDir) bool) *diskPlan {
	layouts := newLayouts(c, topics, func(*brokerModel) bool { return true })
	var balanced []*logdirs.Broker
	for _, l := range layouts {
		l.Place()
		if l.choosesDirs && balancesLogDirs(c, l, p) {
			balanced = append(balanced, &l.Broker)
		}
	}
	if len(balanced) > 0 {
		logdirs.Balance(balanced, c.scopedConfig.Balance.Tolerance, copyBudgetLeft(c, p))
	}
	planFirstStages(c, topics, layouts)
	// To make all copies fit, orderForSpace can send some to other log dirs. Apply runs the moves between log dirs
	// after the copies. So DropMovesWithoutSpace must come after orderForSpace.
	disks := orderForSpace(c, topics, layouts)
	p.LogDirMoves = nil
	for _, l := range withChoiceOfDirs(layouts) {
		l.DropMovesWithoutSpace()
		recordLayout(c, l, topics, p)
		for _, move := range l.inFlight {
			if awaitsDirMove(c, move, ours) {
				p.LogDirMoves = append(p.LogDirMoves, move)
			}
		}
	}
	slices.SortFunc(p.LogDirMoves, plans.CompareLogDirMoves)
	return disks
}

// awaitsDirMove reports whether apply waits for a move between log dirs that is already running. It does if the move
// empties a draining log dir, or if ballast started the move and the configuration has a balance block.
func awaitsDirMove(c *clusterModel, move plans.LogDirMove, ours func(state.AlterLogDir) bool) bool {
	isOurs := ours != nil && ours(move.Request())
	servesDrain := move.Cause == plans.BrokerAddress(move.Broker) // See layout.move.
	servesBalance := isOurs && c.scopedConfig.Balance != nil
	return servesDrain || servesBalance
}

// withChoiceOfDirs returns the layouts that have choosesDirs set. The plan shows the log dirs of only these.
func withChoiceOfDirs(layouts []*layout) []*layout {
	return lists.Filter(layouts, func(l *layout) bool { return l.choosesDirs })
}

// balancesLogDirs reports whether the plan evens out the log dirs of a broker.
func balancesLogDirs(c *clusterModel, l *layout, p *plans.Plan) bool {
	balancing := c.scopedConfig.Balance.Uses(config.ByDisk) && p.Balance != nil && len(p.Balance.PausedFor) == 0
	return balancing && !c.snapshot.FixedLogDirs && !l.owner.drains
}

// copyBudgetLeft returns the bytes of max_copy that the balance between brokers has not used. Call it only
// if the plan balances, so that p.Balance is set.
func copyBudgetLeft(c *clusterModel, p *plans.Plan) int64 {
	if c.scopedConfig.Balance.MaxCopy == nil {
		return math.MaxInt64
	}
	return *c.scopedConfig.Balance.MaxCopy - p.Balance.Bytes
}

// recordLayout writes the decisions for one broker into the plan. It adds to l.stays the replicas that could not
// leave a draining log dir.
func recordLayout(c *clusterModel, l *layout, topics []*topicModel, p *plans.Plan) {
	for _, r := range l.Replicas {
		switch {
		case r.Moves():
			size := c.snapshot.Partition(r.TopicPartition).Size
			p.LogDirMoves = append(p.LogDirMoves, l.move(r.TopicPartition, r.From, r.To, size))
		case r.From != nil && r.From.Drains: // The replica should move, but cannot.
			l.stays = append(l.stays, r.TopicPartition)
		case r.From == nil && r.To != nil && !l.Fixed: // The replica arrives, and ballast can choose its log dir.
			a := assignmentOf(topics, r.TopicPartition)
			a.LogDirs = append(a.LogDirs, state.ReplicaDir{Broker: l.owner.ID, Path: r.To.Path})
		}
	}
}

// assignmentOf returns the assignment of a partition that the plan changes.
func assignmentOf(topics []*topicModel, tp state.TopicPartition) *plans.Assignment {
	return topicNamed(topics, tp.Topic).change.Assignment(tp.Partition)
}

// topicNamed returns a topic that the sorted list is known to have.
func topicNamed(topics []*topicModel, name string) *topicModel {
	byName := func(t *topicModel, name string) int { return cmp.Compare(t.name, name) }
	at, _ := slices.BinarySearchFunc(topics, name, byName)
	return topics[at]
}

// summarizeLogDirs adds the log dirs to the plan's brokers.
func summarizeLogDirs(c *clusterModel, layouts []*layout, p *plans.Plan) {
	for _, l := range withChoiceOfDirs(layouts) {
		b := &p.Brokers[c.broker(l.owner.ID).index]
		for i, d := range l.Dirs {
			// d.Closed would also cover log dirs that the cluster has closed.
			isClosedByConfig := slices.Contains(l.owner.emptiedDirs, d.Path)
			b.LogDirs = append(b.LogDirs, plans.LogDir{
				Path:       d.Path,
				TotalBytes: d.Total,
				UsedBefore: max(0, l.present[i].used), // See useReportedSizes for why a use can be negative.
				UsedAfter:  max(0, d.Used),
				Offline:    l.owner.LogDirs[i].Offline,
				Closed:     isClosedByConfig,
			})
		}
	}
}

// markReplicasThatFitNoLogDir marks the replicas in draining log dirs that fit into no other log dir of their broker,
// or would overfill one. It runs before placement, which then moves them to other brokers.
func markReplicasThatFitNoLogDir(c *clusterModel, topics []*topicModel) {
	canLeaveBroker := func(r *logdirs.Replica) bool {
		t := topicNamed(topics, r.Topic)
		eligible := c.ids(c.eligible(t.want))
		eligibleWithoutReplica := state.Without(eligible, t.live.Partitions[r.Partition].Target())
		return t.planned() && !t.isPinned(r.Partition) && len(eligibleWithoutReplica) > 0
	}
	for _, l := range newLayouts(c, topics, (*brokerModel).drainsLogDir) {
		if l == nil {
			continue
		}
		l.owner.overflow = map[*state.Partition]bool{}
		unplaced := l.Place()
		for _, r := range append(unplaced, l.DropOverfillingMoves(canLeaveBroker)...) {
			l.owner.overflow[c.snapshot.Partition(r.TopicPartition)] = true
		}
	}
}
