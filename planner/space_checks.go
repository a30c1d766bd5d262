package planner

import (
	"fmt"
	"slices"
	"strings"

	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/logdirs"
	"ballast/planner/plans"
	"ballast/state"
)

// This file checks that the copies of a plan fit on the disks, and decides what happens to those that do not.

// diskPlan says how the copies of a plan get their disk space.
type diskPlan struct {
	// layouts is indexed like the brokers.
	layouts []*layout
	// moves has the moves that take or free space on a broker that is short of disk space.
	moves map[*plans.Assignment]*logdirs.Move
	// blocked has the moves that never fit, the most urgent first.
	blocked []*move
}

// orderForSpace decides in which order copies get space on the tight brokers, and records it in each assignment's
// DiskTurn. A broker is tight if it lacks the space to start all of its copies at once.
func orderForSpace(c *clusterModel, topics []*topicModel, layouts []*layout) *diskPlan {
	disks := &diskPlan{layouts: layouts, moves: map[*plans.Assignment]*logdirs.Move{}}
	copies := map[state.TopicPartition][]logdirs.Copy{} // It has only the copies that arrive on tight brokers.
	isTight := lists.Map(layouts, (*layout).IsTight)
	for i, l := range layouts {
		for _, r := range l.Replicas {
			isFromOtherBroker := r.From == nil
			if isTight[i] && isFromOtherBroker && r.Size > 0 {
				copies[r.TopicPartition] = append(copies[r.TopicPartition], logdirs.Copy{Broker: &l.Broker, Replica: r})
			}
		}
	}
	if len(copies) == 0 {
		return disks
	}
	var moves []*move
	for _, m := range scheduledMoves(c, topics) {
		m.Disks = &logdirs.Move{Size: m.Space(), Urgency: int(m.Urgency()), Copies: copies[m.partition()]}
		// Record where the move frees space on tight brokers, since other copies can use that space afterwards.
		for _, from := range m.From {
			l := layouts[from]
			dir := l.dirOf(&m.topic.live.Partitions[m.assignment.Partition])
			if dir != nil && isTight[from] && l.gainsSpaceFrom(m.assignment) {
				m.Disks.Frees = append(m.Disks.Frees, logdirs.Location{Broker: &l.Broker, Dir: dir})
			}
		}
		if len(m.Disks.Copies)+len(m.Disks.Frees) > 0 {
			moves = append(moves, m)
		}
	}
	logdirs.Order(lists.Map(moves, func(m *move) *logdirs.Move { return m.Disks }))
	for _, m := range moves {
		disks.moves[m.assignment] = m.Disks
		m.assignment.DiskTurn = m.Disks.Turn
	}
	disks.blocked = lists.Filter(moves, func(m *move) bool { return m.Disks.BlockedBy != nil })
	return disks
}

// leaveOutBlocked marks the moves to leave out of the plan, and reports whether it marked any. If so, planTopics places
// the replicas again. Only two kinds of moves can be left out:
//   - A move for the balance that never fits, or that overfills a log dir, goes into topicModel.skipsBalance.
//   - A repair that never fits goes into topicModel.awaitsSpace, unless the partition is pinned.
func (d *diskPlan) leaveOutBlocked(c *clusterModel, topics []*topicModel) (marked bool) {
	copiesForBalance := func(t *topicModel, partition int32) bool { return t.balanced[partition].Copies > 0 }
	needsRepair := func(t *topicModel, partition int32) bool {
		return repairOf(c, t, &t.live.Partitions[partition]) != nil
	}
	isPinned := func(t *topicModel, partition int32) bool { return t.rules.Partitions[partition].Pin != nil }
	for _, dir := range d.overfilled() {
		for _, r := range dir.copies {
			isFromOtherBroker := r.From == nil
			t := topicNamed(topics, r.Topic)
			if isFromOtherBroker && copiesForBalance(t, r.Partition) {
				t.skipsBalance = append(t.skipsBalance, r.Partition)
				marked = true
			}
		}
	}
	for _, m := range d.blocked {
		t, id := m.topic, m.assignment.Partition
		switch {
		case copiesForBalance(t, id):
			t.skipsBalance = append(t.skipsBalance, id)
			marked = true
		case needsRepair(t, id) && !isPinned(t, id):
			markAwaitingSpace(t, []int32{id})
			marked = true
		}
	}
	return marked
}

// diskFull is the code of the error about copies for which a broker has too little space.
const diskFull = "disk_full"

// checkDiskSpace refuses a plan whose copies do not fit, or leave too little space free.
func checkDiskSpace(c *clusterModel, disks *diskPlan, sim *simulation, r *diagnostics) {
	if len(disks.blocked) > 0 {
		failDiskFull(c, disks, sim, r)
	} else {
		checkMinFree(c, disks, sim, r)
	}
}

// failDiskFull reports the first broker that lacks the disk space for its copies, even after all other moves have freed
// space.
func failDiskFull(c *clusterModel, disks *diskPlan, sim *simulation, r *diagnostics) {
	first := disks.blocked[0]
	full := disks.layoutOfBroker(first.Disks.BlockedBy)
	var bytes int64
	var names []state.TopicPartition
	largest := first
	for _, m := range sim.copiesTo(full.owner) {
		bytes += m.Space()
		names = append(names, m.partition())
		if m.Space() > largest.Space() {
			largest = m
		}
	}
	detail := fmt.Sprintf("%s, but the plan copies %s to it (disk_headroom = %g): %s.",
		describeFree(spaceOf(c, full.owner), full.use), phrase.Bytes(bytes), full.Headroom, phrase.List("%s", names))
	if len(names) > 1 {
		detail += " " + describeLargestCopy(largest.partition(), largest.Space())
	}
	if len(full.Dirs) > 1 {
		detail += fmt.Sprintf(" A replica must fit into one log dir, and none has %s left for %s.",
			phrase.Bytes(state.DiskNeeded(first.Space(), full.Headroom)), first.partition())
	}
	r.list = append(r.list, diskFullError(c, disks, sim, full.owner, detail))
}

// layoutOfBroker returns the layout that contains b. Every logdirs.Broker of a disk plan is part of a layout.
func (d *diskPlan) layoutOfBroker(b *logdirs.Broker) *layout {
	return d.layouts[slices.IndexFunc(d.layouts, func(l *layout) bool { return &l.Broker == b })]
}

// describeLargestCopy names the copy that takes the most space on a full disk, so that the user knows what to change.
func describeLargestCopy(partition state.TopicPartition, bytes int64) string {
	return fmt.Sprintf("The largest copy is %s (%s).", partition, phrase.Bytes(bytes))
}

// diskFullError returns the error about a broker with too little space. It adds advice to the given detail.
func diskFullError(c *clusterModel, disks *diskPlan, sim *simulation, b *brokerModel, detail string) diag.Diagnostic {
	var blockedByRackRule []*topicModel
	for _, m := range sim.copiesTo(b) {
		isListed := slices.Contains(blockedByRackRule, m.topic)
		if !isListed && fitsWithoutRackRule(c, disks.layouts, m.topic, m.assignment.Partition, 1) {
			blockedByRackRule = append(blockedByRackRule, m.topic)
		}
	}
	advice, remedies := fewerRacksAdvice(blockedByRackRule)
	summary := fmt.Sprintf("Broker %d has too little disk space for this plan", b.ID)
	detail = strings.TrimSpace(detail + " Free some space, or allow other brokers. " + advice)
	return newDiagnostic(diag.SeverityError, diskFull, "", diag.Source{}, summary, detail, remedies...)
}

// copiesTo returns the moves that need space on a broker.
func (sim *simulation) copiesTo(b *brokerModel) []*move {
	return lists.Filter(sim.moves, func(m *move) bool { return m.Space() > 0 && slices.Contains(m.To, int32(b.index)) })
}

// describeFree says how much space a broker has now, and how much data it must still fetch.
func describeFree(space brokerSpace, use diskUse) string {
	if !space.free.Known {
		return fmt.Sprintf("Its replicas leave %s of its declared disk free", phrase.Bytes(space.capacity-use.total))
	}
	words := fmt.Sprintf("It has %s free", phrase.Bytes(space.free.Bytes))
	if after, _ := space.freeAfterArrivals(use); after < space.free.Bytes {
		words += fmt.Sprintf(" and must still fetch %s for the replicas that it has", phrase.Bytes(space.free.Bytes-after))
	}
	return words
}

// fitsWithoutRackRule reports whether dropping a partition's rack rule could make room for the given number of copies.
// Each copy needs an eligible broker that, after the plan, has free space and no replica of the partition.
func fitsWithoutRackRule(c *clusterModel, layouts []*layout, t *topicModel, partition int32, copies int) bool {
	p := &t.rules.Partitions[partition]
	others := lists.Filter(c.eligible(t.want), func(at int16) bool {
		l := layouts[at]
		hasRoom := func(d *logdirs.Dir) bool {
			keepsReserve := d.FreeForCopies()-p.Size >= state.DiskReserve(d.Total)
			return keepsReserve && logdirs.Fits(p.Size, d.FreeForCopies(), l.Headroom)
		}
		return !slices.Contains(t.after[partition], l.owner.ID) && slices.ContainsFunc(l.OpenDirs(), hasRoom)
	})
	rackBounds := boundsOf(c.topology, t, p, int(p.RF))
	followsRackRule := rackBounds != nil && p.Pin == nil
	return followsRackRule && len(others) >= copies
}

// fewerRacksAdvice says how the given topics can do without the rack of a full broker, or returns "".
func fewerRacksAdvice(topics []*topicModel) (string, []diag.Remedy) {
	if len(topics) == 0 {
		return "", nil
	}
	var names []string
	for _, t := range topics {
		names = append(names, t.name)
	}
	slices.Sort(names)
	advice := "Other racks have space, but the rack rule keeps the copies out."
	isUndeclared := func(t *topicModel) bool { return t.want == nil }
	if slices.ContainsFunc(topics, isUndeclared) {
		advice += " Undeclared topics follow defaults with unmanaged { replicas = \"place\" }."
	}
	if slices.ContainsFunc(topics, func(t *topicModel) bool { return t.want != nil && t.want.Replicas.PerRack != nil }) {
		advice += " First remove their per_rack."
	}
	return advice, []diag.Remedy{{
		Purpose: "To place them in fewer racks for now",
		In:      "defaults, or in " + phrase.List("%q", names),
		Declare: `replicas { rack_spread = "none" }`,
	}}
}
