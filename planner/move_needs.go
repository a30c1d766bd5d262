package planner

import (
	"cmp"
	"maps"
	"slices"
	"sort"
	"time"

	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/planner/schedule"
	"ballast/state"
)

// This file finds the facts that make a move urgent: partitions that refuse writes, and disks that are about
// to fill. schedule/urgency.go turns them into an order. The file also tracks the repairs that lack disk space.

// needOf returns how urgently a partition needs a move. The arguments live and liveAfter count its online replicas
// before and after the move.
func needOf(c *clusterModel, t *topicModel, p *state.Partition, live, liveAfter int) schedule.Need {
	n := schedule.Need{Live: live, LiveAfter: liveAfter}
	if n.IsRepair() && p.Leader != state.NoLeader {
		n.Unwritable = !c.snapshot.Writable(p, c.configs.minISR(t.live.Config))
	}
	return n
}

// repairOf returns how urgent a partition's repair is, or nil if it needs none. A repair replaces a replica that is
// on a failed log dir, or on a broker that is down and is being drained.
func repairOf(c *clusterModel, t *topicModel, p *state.Partition) *schedule.Need {
	needsReplacement := func(id state.BrokerID) bool {
		b := c.broker(id)
		isGoneForGood := b.drains && !b.Alive
		return isGoneForGood || b.replacesFailed(p)
	}
	isFullyInSync := len(p.ISR) == len(p.Replicas)
	if isFullyInSync || !slices.ContainsFunc(p.Target(), needsReplacement) {
		return nil
	}
	online, onlineAfterRepair := c.countOnline(p, p.Target()), len(p.Target())
	return new(needOf(c, t, p, online, onlineAfterRepair))
}

// markAwaitingSpace notes the partitions whose repair does not fit. This plan leaves them as they are.
func markAwaitingSpace(t *topicModel, unrepaired []int32) {
	for _, id := range unrepaired {
		if t.awaitsSpace == nil {
			t.awaitsSpace = map[int32]bool{}
		}
		t.awaitsSpace[id] = true
	}
}

// spaceNeededSoon returns how many bytes must be free on a broker's disk, so that the disk does not fill during a large
// copy. The result is at least the disk's reserve. It is 0 if the disk does not fill soon, or has enough free space.
func spaceNeededSoon(c *clusterModel, id state.BrokerID) int64 {
	const largeCopyDuration = 2 * time.Hour
	d := c.forecast().Broker(id)
	if fullIn, fills := d.FullIn(); !fills || fullIn > runMargin*largeCopyDuration {
		return 0
	}
	maxNeeded := d.Capacity / 4 // Even a very high write rate asks for no more than this.
	duringCopy := min(d.WrittenIn(largeCopyDuration), maxNeeded)
	needed := max(state.DiskReserve(d.Capacity), duringCopy)
	if free := d.Capacity - d.Planned; needed > free {
		return needed
	}
	return 0
}

// runMargin is a safety factor for a run's estimated duration. A disk is urgent if it fills within runMargin times
// that duration.
const runMargin = 2

// fillingDisk is a disk that would fill during the run, with the moves that take replicas off it.
type fillingDisk struct {
	*state.Disk
	fullIn time.Duration
	moves  []*move
}

// relieveDisksFirst marks moves as urgent if they keep a disk from filling during the run, and simulates the run again.
// It marks the smallest moves first, and only as many as the disk needs.
func (sim *simulation) relieveDisksFirst(c *clusterModel) {
	horizon := cappedDuration(runMargin * sim.Seconds)
	sim.filling = fillingDisks(c, sim.moves, horizon)
	if len(sim.filling) == 0 {
		return
	}
	for _, d := range sim.filling {
		slices.SortStableFunc(d.moves, func(a, b *move) int { return cmp.Compare(a.Bytes, b.Bytes) })
		excessBytes := d.UsedAt(horizon) - d.Capacity
		fullInSeconds := max(1, int64(d.fullIn.Seconds())) // 0 would mean that the disk does not fill.
		for _, m := range d.moves {
			if excessBytes < 0 {
				break
			}
			// DiskFullIn makes a move urgent. It may already be set for a disk that fills sooner.
			if m.DiskFullIn == 0 {
				m.DiskFullIn = fullInSeconds
			}
			excessBytes -= m.Space()
		}
	}
	slices.SortStableFunc(sim.moves, func(a, b *move) int { return schedule.Compare(&a.Move, &b.Move) })
	scheduled := lists.Map(sim.moves, func(m *move) *schedule.Move { return &m.Move })
	sim.Simulation = schedule.Simulate(scheduled, plans.LimitsOf(c.config.Apply), sim.brokers)
}

// cappedDuration converts simulated seconds to a time.Duration of at most state.ForecastPeriod.
func cappedDuration(seconds float64) time.Duration {
	return time.Duration(min(seconds, state.ForecastPeriod.Seconds())) * time.Second
}

// fillingDisks returns the disks that lose replicas, and would otherwise fill within the given time. They are sorted by
// the time until they are full.
func fillingDisks(c *clusterModel, moves []*move, within time.Duration) (filling []*fillingDisk) {
	fillingByDisk := map[*state.Disk]*fillingDisk{}
	hasEnoughSpace := map[*state.Disk]bool{} // This saves repeating the search in FullIn.
	for _, m := range moves {
		for _, from := range m.From {
			id := c.brokers[from].ID
			p := &m.topic.live.Partitions[m.assignment.Partition]
			disk := c.forecast().LogDir(id, p.LogDirs.On(id))
			if disk == nil || !c.brokers[from].Alive || hasEnoughSpace[disk] {
				continue
			}
			d := fillingByDisk[disk]
			if d == nil {
				fullIn, fills := disk.FullIn()
				if !fills || fullIn > within {
					hasEnoughSpace[disk] = true
					continue
				}
				d = &fillingDisk{Disk: disk, fullIn: fullIn}
				fillingByDisk[disk] = d
				filling = append(filling, d)
			}
			if m.Space() > 0 {
				d.moves = append(d.moves, m)
			}
		}
	}
	slices.SortStableFunc(filling, func(a, b *fillingDisk) int { return cmp.Compare(a.fullIn, b.fullIn) })
	return filling
}

// markRelief marks the assignments that free space on a filling disk, so that apply starts them early.
func (sim *simulation) markRelief() {
	for _, d := range sim.filling {
		for _, m := range d.moves {
			m.assignment.DiskFullIn = m.DiskFullIn
		}
	}
}

// lateRelief returns the disks that fill before the moves that free their space have ended.
func (sim *simulation) lateRelief() (late []findings.LateRelief) {
	if len(sim.filling) == 0 {
		return nil
	}
	ended := map[*move]time.Duration{}
	for i, m := range sim.moves {
		ended[m] = cappedDuration(sim.Ended[i])
	}
	for _, d := range sim.filling {
		// Go through the moves in the order in which they end. Just before each end, test whether the disk is full.
		var freedBytes, departedWriteRate int64 // Both are sums over the moves that have ended earlier.
		isFull := func(at time.Duration) bool {
			// Producers no longer write to the replicas that have left.
			notWritten := min(d.WrittenIn(at), departedWriteRate*int64(at.Seconds()))
			return d.UsedAt(at)-freedBytes-notWritten >= d.Capacity
		}
		byEnd := func(a, b *move) int { return cmp.Compare(ended[a], ended[b]) }
		for _, m := range slices.SortedStableFunc(slices.Values(d.moves), byEnd) {
			if isFull(ended[m]) {
				isFullAtSecond := func(seconds int) bool { return isFull(cappedDuration(float64(seconds))) }
				firstFullSecond := sort.Search(int(ended[m].Seconds()), isFullAtSecond)
				fullIn := cappedDuration(float64(firstFullSecond))
				late = append(late, findings.LateRelief{Disk: d.Disk, FullIn: fullIn, RelievedIn: ended[m]})
				break
			}
			freedBytes += m.Space()
			departedWriteRate += m.WriteRate
		}
	}
	return late
}

// unrepairedFacts returns the partitions whose repair does not fit, and what would help.
func unrepairedFacts(c *clusterModel, topics []*topicModel, layouts []*layout) (facts findings.Unrepaired) {
	var heldByRacks []*topicModel // These topics have a repair that would fit without their rack rule.
	for _, t := range topics {
		for _, id := range slices.Sorted(maps.Keys(t.awaitsSpace)) {
			tp, p := state.TopicPartition{Topic: t.name, Partition: id}, &t.live.Partitions[id]
			need := repairOf(c, t, p)
			facts.Partitions = append(facts.Partitions, tp)
			missing := need.LiveAfter - need.Live
			facts.Bytes += p.Size.Bytes * int64(missing)
			if need.Unwritable {
				facts.Unwritable = append(facts.Unwritable, tp)
			}
			isListed := slices.Contains(heldByRacks, t)
			if t.planned() && !isListed && fitsWithoutRackRule(c, layouts, t, id, missing) {
				heldByRacks = append(heldByRacks, t)
			}
		}
	}
	facts.RackAdvice, facts.RackRemedies = fewerRacksAdvice(heldByRacks)
	return facts
}
