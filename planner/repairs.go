package planner

import (
	"maps"
	"math"
	"slices"

	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/placement"
	"ballast/planner/plans"
	"ballast/state"
)

// This file says which parts of a repair are of use if disk space is short, and reports what is left.
// placement/repairs.go hands out the space.

// repairOf describes a partition's repair, or returns nil if it needs none. A repair replaces a replica that is
// on a failed log dir, or on a broker that is down and is being drained.
func repairOf(c *clusterModel, t *topicModel, p *state.Partition) *placement.Repair {
	if len(p.ISR) == len(p.Replicas) {
		return nil
	}
	before := p.Target()
	lost := lists.Filter(before, func(id state.BrokerID) bool {
		b := c.broker(id)
		return (b.drains && !b.Alive) || b.replacesFailed(p)
	})
	if len(lost) == 0 {
		return nil
	}
	refused := lists.Filter(before, func(id state.BrokerID) bool { return c.broker(id).isRefusedInLists() })
	r := &placement.Repair{
		Live:         c.countOnline(p, before),
		Replaced:     c.indexes(lost),
		Placeholders: c.indexes(state.Without(lost, refused)),
		MinCopies:    max(1, len(refused)),
		MaxCopies:    t.maxCopiesThatFit[p.ID],
	}
	forWrites := copiesForWrites(c, t, p)
	lowersFactor := t.want != nil && t.changesFactor(p.ID) &&
		t.want.ReplicationFactor > 0 && t.want.ReplicationFactor < len(before)
	switch {
	case t.isPinned(p.ID), lowersFactor, state.CountWithout(refused, lost) > 0, forWrites > len(lost):
		r.MinCopies = math.MaxInt
	case !c.keepsMovesOpen():
	case forWrites > 0: // Only writes are worth a move that stays open.
		r.MinCopies = max(r.MinCopies, forWrites)
	default:
		r.MinCopies = len(lost)
	}
	if forWrites > 0 {
		r.ForWrites = max(forWrites, r.MinCopies)
	}
	return r
}

// copiesForWrites returns how many more copies a partition needs to accept writes with acks=all. It counts on the
// copies in progress, and on a lower min ISR in the same plan. It returns 0 without a leader or a known min ISR.
func copiesForWrites(c *clusterModel, t *topicModel, p *state.Partition) int {
	minISR := leaderMinISR(c, t, p)
	if p.Leader == state.NoLeader || c.snapshot.Writable(p, minISR) {
		return 0
	}
	change := plans.Change{Config: c.configs.changes(t)}
	arriving := c.countOnline(p, state.Without(state.Without(p.Adding, p.Removing), p.ISR))
	return max(0, change.MinISRDuringMoves(minISR)-len(p.ISR)-arriving)
}

// keepsMovesOpen reports whether Kafka is known to be older than 4.3, so that a move which keeps a dead broker never
// ends. Cordons came with the same release, so the brokers' configs show that.
func (c *clusterModel) keepsMovesOpen() bool {
	for i := range c.brokers {
		if _, isRead := c.brokers[i].Config[state.MinISRConfig]; isRead {
			_, hasCordons := c.brokers[i].Config[state.CordonConfig]
			return !hasCordons
		}
	}
	return !c.snapshot.CapsMinISR() // Kafka caps the min ISR since 3.7.
}

// reduceRepair makes the next placement give a repair fewer copies than its assignment has.
func reduceRepair(t *topicModel, a *plans.Assignment) {
	copies := a.Copies() - 1
	if r := t.rules.Partitions[a.Partition].Repair; r == nil || copies < r.MinCopies {
		copies = 0
	}
	if t.maxCopiesThatFit == nil {
		t.maxCopiesThatFit = map[int32]int{}
	}
	t.maxCopiesThatFit[a.Partition] = copies
}

// awaitSpace sets t.awaitsSpace after a round of placement, which has not completed the repairs in unrepaired.
// It changes the rules of those partitions to what they get.
func awaitSpace(c *clusterModel, t *topicModel, unrepaired []int32) {
	for _, id := range unrepaired {
		p, rules := &t.live.Partitions[id], &t.rules.Partitions[id]
		if state.CountWithout(t.after[id], p.Target()) == 0 {
			*rules = frozenPartition(c.topology, t, p)
			t.after[id] = c.ids(rules.Replicas)
		} else {
			rules.RF, rules.Stays = int16(len(rules.Replicas)), rules.Replicas
		}
	}
	if len(unrepaired)+len(t.maxCopiesThatFit) == 0 {
		return
	}
	t.awaitsSpace = lists.Set(unrepaired)
	for id, copies := range t.maxCopiesThatFit {
		if copies == 0 {
			t.awaitsSpace[id] = true
		}
	}
}

// unrepairedFacts returns the partitions whose repair does not fit as a whole, and what would help.
func unrepairedFacts(c *clusterModel, topics []*topicModel, layouts []*layout) (facts findings.Unrepaired) {
	var blockedByRacks []*topicModel // These topics have a copy that would fit without their rack rule.
	for _, t := range topics {
		for _, id := range slices.Sorted(maps.Keys(t.awaitsSpace)) {
			tp, p := state.TopicPartition{Topic: t.name, Partition: id}, &t.live.Partitions[id]
			after, repair := t.after[id], repairOf(c, t, p)
			missing := len(lists.Filter(after, func(id state.BrokerID) bool {
				b := c.broker(id)
				isExpectedBack := b.isDown() && repair != nil
				return !b.ReplicaState(p).Online() && !isExpectedBack
			}))
			if missing == 0 {
				continue // Only another change lacks the space, which Plan.Unmet says.
			}
			facts.Partitions = append(facts.Partitions, tp)
			facts.Bytes += p.Size.Bytes * int64(missing)
			copies := state.CountWithout(after, p.Target())
			if copies < copiesForWrites(c, t, p) {
				facts.Unwritable = append(facts.Unwritable, tp)
			}
			if copies > 0 {
				facts.InPart++
			}
			if (copies > 0 && c.keepsMovesOpen()) || plans.IsOpenRepair(c.snapshot, p) {
				facts.KeepsMovesOpen = true
			}
			usefulCopies := missing
			if repair != nil {
				usefulCopies = min(missing, repair.MinCopies)
			}
			if t.planned() && !slices.Contains(blockedByRacks, t) && fitsWithoutRackRule(c, layouts, t, id, usefulCopies) {
				blockedByRacks = append(blockedByRacks, t)
			}
			facts.FitsWithoutHeadroom = facts.FitsWithoutHeadroom || fitsWithoutHeadroom(c, layouts, t, p)
		}
	}
	facts.RackAdvice, facts.RackRemedies = fewerRacksAdvice(blockedByRacks)
	return facts
}

// fitsWithoutHeadroom reports whether disk_headroom = 1 could make room for another copy of a partition.
func fitsWithoutHeadroom(c *clusterModel, layouts []*layout, t *topicModel, p *state.Partition) bool {
	size, headroom := p.Size.Bytes, c.scopedConfig.Apply.DiskHeadroom
	for _, at := range c.eligible(t.want) {
		for _, dir := range layouts[at].OpenDirs() {
			free, needed := dir.FreeForCopies(), max(state.DiskNeeded(size, headroom), size+state.MinFree(dir.Total, headroom))
			if size <= free && free < needed && !slices.Contains(t.after[p.ID], c.brokers[at].ID) {
				return true
			}
		}
	}
	return false
}
