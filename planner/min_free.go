package planner

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/logdirs"
	"ballast/planner/plans"
	"ballast/state"
)

// A copy can fit, and still leave its log dir so full that producers fill it within minutes. This file refuses such
// copies if they can wait, and leaves them out if they are repairs that writes do not need. Placement and package
// logdirs have already tried to avoid them.

// overfilledDir is a log dir that a plan takes below state.MinFree.
type overfilledDir struct {
	*logdirs.Dir
	layout *layout
	// copies has the replicas that arrive from other brokers, or from other log dirs.
	copies []*logdirs.Replica
}

// overfilledDirs returns the log dirs that the plan's copies take below state.MinFree. Urgent copies count too.
func overfilledDirs(layouts []*layout) (dirs []overfilledDir) {
	for _, l := range layouts {
		for _, dir := range lists.Filter(l.Dirs, l.Overfills) {
			arrives := func(r *logdirs.Replica) bool { return r.To == dir && r.From != dir && r.Size > 0 }
			dirs = append(dirs, overfilledDir{Dir: dir, layout: l, copies: lists.Filter(l.Replicas, arrives)})
		}
	}
	return dirs
}

// receiversIn returns, for each partition, the brokers that get a new replica in one of the log dirs.
func receiversIn(dirs []overfilledDir) map[state.TopicPartition][]state.BrokerID {
	receivers := map[state.TopicPartition][]state.BrokerID{}
	for _, dir := range dirs {
		for _, r := range dir.copies {
			if !r.Moves() {
				receivers[r.TopicPartition] = append(receivers[r.TopicPartition], dir.layout.owner.ID)
			}
		}
	}
	return receivers
}

// checkMinFree refuses the plan if an overfilled log dir gets more than a tiny amount of copies that can wait.
func checkMinFree(c *clusterModel, disks *diskPlan, sim *simulation, r *diagnostics) {
	dirs := overfilledDirs(disks.layouts)
	if len(dirs) == 0 {
		return
	}
	canWait := partitionsThatCanWait(c, sim.moves)
	dirs = lists.Filter(dirs, func(dir overfilledDir) bool {
		return dir.layout.BreaksReserve(dir.Dir, dir.bytesThatCanWait(canWait))
	})
	if len(dirs) == 0 {
		return
	}
	fullest := slices.MaxFunc(dirs, func(a, b overfilledDir) int { return cmp.Compare(a.percentUsed(), b.percentUsed()) })
	largest := slices.MaxFunc(fullest.copies, func(a, b *logdirs.Replica) int { return cmp.Compare(a.Size, b.Size) })
	detail := fullest.describe() + " " + describeLargestCopy(largest.TopicPartition, largest.Size)
	brokers := slices.Compact(lists.Map(dirs, func(dir overfilledDir) state.BrokerID { return dir.layout.owner.ID }))
	if others := state.Without(brokers, []state.BrokerID{fullest.layout.owner.ID}); len(others) > 0 {
		detail += fmt.Sprintf(" The plan would also leave too little on %s.", phrase.Brokers(others))
	}
	refusal := diskFullError(c, disks, sim, fullest.layout.owner, detail)
	refusal.Remedies = append(refusal.Remedies, plans.UseReserve)
	r.list = append(r.list, refusal)
}

// reduceRepairsInReserve takes copies away from the repairs that break a reserve, and reports whether there are any.
// Placement cannot prevent them all, because it follows pins, and does not choose the log dirs.
func reduceRepairsInReserve(c *clusterModel, topics []*topicModel, layouts []*layout) (reduced bool) {
	dirs := overfilledDirs(layouts)
	if len(dirs) == 0 {
		return false
	}
	canWait := partitionsThatCanWait(c, scheduledMoves(c, topics))
	inReserve := receiversIn(dirs)
	isForWrites := func(tp state.TopicPartition, to state.BrokerID) bool {
		t := topicNamed(topics, tp.Topic)
		if first := t.assignment(tp.Partition).FirstStage; first != nil && !slices.Contains(first, to) {
			return false
		}
		if repair := t.rules.Partitions[tp.Partition].Repair; repair != nil {
			return len(inReserve[tp]) <= repair.ForWrites
		}
		return copiesForWrites(c, t, &t.live.Partitions[tp.Partition]) > 0
	}
	for _, dir := range dirs {
		ordinary := dir.bytesThatCanWait(canWait)
		if dir.layout.BreaksReserve(dir.Dir, ordinary) {
			continue // Those copies must give way first. See checkMinFree.
		}
		repairs := lists.Filter(dir.copies, func(r *logdirs.Replica) bool {
			return !r.Moves() && !canWait[r.TopicPartition] && !isForWrites(r.TopicPartition, dir.layout.owner.ID)
		})
		for _, r := range repairs {
			ordinary += r.Size
		}
		relieved := *dir.Dir        // This gets back the space of the copies that are taken away.
		for _, r := range repairs { // The largest comes first.
			if !dir.layout.BreaksReserve(&relieved, ordinary) {
				break
			}
			reduceRepair(topicNamed(topics, r.Topic), assignmentOf(topics, r.TopicPartition))
			relieved.Reserved -= r.Size
			ordinary -= r.Size
			reduced = true
		}
	}
	return reduced
}

// partitionsThatCanWait returns the partitions that have a copy which can wait.
func partitionsThatCanWait(c *clusterModel, moves []*move) map[state.TopicPartition]bool {
	canWait := lists.Filter(moves, func(m *move) bool { return len(causesThatCanWait(c, m)) > 0 })
	return lists.Set(lists.Map(canWait, (*move).partition))
}

// bytesThatCanWait returns the size of the copies to this log dir that can wait. A copy between two log dirs of one
// broker can always wait. A copy from another broker is evaluated by its partition: if any copy of the partition can
// wait, all of them count, even an urgent one.
func (d overfilledDir) bytesThatCanWait(hasCopyThatCanWait map[state.TopicPartition]bool) (bytes int64) {
	for _, replica := range d.copies {
		isBetweenLogDirs := replica.Moves()
		if isBetweenLogDirs || hasCopyThatCanWait[replica.TopicPartition] {
			bytes += replica.Size
		}
	}
	return bytes
}

func (d overfilledDir) percentUsed() float64 {
	freeFraction := float64(d.FreeAfterPlan()) / float64(d.Total)
	return 100 * (1 - freeFraction)
}

func (d overfilledDir) describe() string {
	disk := "its disk"
	if len(d.layout.Dirs) > 1 {
		disk = fmt.Sprintf("log dir %q", d.Path)
	}
	return fmt.Sprintf("The copies would fill %s to %.1f %% (%s free), but a change that can wait must leave %d %% free.",
		disk, d.percentUsed(), phrase.Bytes(max(0, d.FreeAfterPlan())), state.MinFreePercent)
}

// causesThatCanWait returns the cause of each copy of a move that can wait. A cause is the address of the block that
// asks for the copy, such as "broker.2" for the block that drains broker 2. The result is nil if the partition is
// empty, or if its size is unknown. A copy can wait unless it is urgent:
//
//   - If the move removes offline replicas, only the copies that replace them are urgent. With broker 3 dead and
//     broker 2 draining, [1 2 3] -> [1 4 5] has one urgent copy and one that can wait.
//   - If the move removes no offline replica, all its copies are urgent in an emergency. An emergency move restores
//     writes, or relieves a disk that is about to fill.
func causesThatCanWait(c *clusterModel, m *move) []plans.Address {
	a := m.assignment
	p := &m.topic.live.Partitions[a.Partition]
	removed := state.Without(a.StartsFrom(), a.After)
	removedOnline := c.online(p, removed)
	removedOffline := state.Without(removed, removedOnline)
	copies := state.CountWithout(a.After, a.StartsFrom()) // This covers both stages.
	onlyRepairs := copies <= len(removedOffline)
	isUrgentAsWhole := len(removedOffline) == 0 && m.Urgency().IsEmergency()
	if m.Space() == 0 || onlyRepairs || isUrgentAsWhole {
		return nil
	}
	return withoutRepairs(a.ChargedTo(m.topic.name), removedOffline)
}

// withoutRepairs takes the causes of a move, one for each copy, and deletes those of the copies that replace offline
// replicas. It recognizes such a copy by its cause, which is the broker block that removes the offline replica.
//
// For example, brokers 2 and 3 drain, and broker 3 is dead. The move [1 2 3] -> [1 4 5] then has the causes "broker.2"
// and "broker.3". Only "broker.2" remains.
func withoutRepairs(causes []plans.Address, removedOffline []state.BrokerID) []plans.Address {
	repairCauses := lists.Map(removedOffline, plans.BrokerAddress)
	return slices.DeleteFunc(causes, func(cause plans.Address) bool { return slices.Contains(repairCauses, cause) })
}
