package placement

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// Leveling spreads each topic evenly, so it gives a small disk as many copies as a large one. This file makes the one
// exception: it takes copies away from a disk that would end much fuller than the others. It only changes the targets
// of copies that are needed anyway. So it never starts a move, and does not touch new topics or choose leaders.
//
// Here, a replica of a partition that is added to a topic counts as a copy, too. How full a disk ends includes
// Partition.Growth.

// MaxAboveMean limits how much fuller than the others a disk can end, as a fraction of its capacity. If the disks that
// could take a copy end 60 % full on average, a disk above 70 % is too full for that copy.
const MaxAboveMean = 0.1

// spareFullerDisks sends copies to emptier disks until no disk is too full, or no other broker can take its copies.
// It also stops after a few rounds.
func (l *leveler) spareFullerDisks(choices []openChoice) {
	const maxRounds = 8
	copies := lists.Filter(choices, openChoice.isRedirectable)
	// A redirected copy takes its write traffic along, and a larger disk does not imply a faster network. So start with
	// the copies that have the most bytes per traffic. Adding negligibleRate avoids a division by 0. firstSlot serves
	// as the partition's id, which breaks ties.
	sortHeaviestFirst(copies, func(c *openChoice) (float64, int32) {
		return float64(c.laterBytes()) / float64(c.WriteRate+negligibleRate), c.firstSlot
	})
	for range roundsFor(len(copies), maxRounds) {
		if !l.redirectCopies(copies) {
			return
		}
	}
}

// isRedirectable reports whether a choice is a copy whose target can depend on how full the disks are. A topic with
// EvenReplicas must stay even, or the next plan would move its replicas back.
func (c openChoice) isRedirectable() bool {
	bringsData := max(c.bytes(), c.Growth) > 0 && !c.wasOn(*c.broker)
	return bringsData && !c.topic.EvenReplicas
}

// redirectCopies is one round of spareFullerDisks. It reports whether any copy got another target.
func (l *leveler) redirectCopies(copies []openChoice) (redirected bool) {
	// To save time, skip the disks that cannot be too full. If the emptiest disk ends 40 % full, every mean is
	// at least 40 %. So no disk up to 50 % is too full.
	lowestLimit := l.leastUsed() + MaxAboveMean
	for i := range copies {
		c := &copies[i]
		from := *c.broker
		d := &l.disks[from]
		if !d.growsNoticeably(c) {
			continue
		}
		to := int16(none)
		if d.usedWith(0) > lowestLimit {
			to = l.emptierTarget(c)
		}
		if to == none && c.isNew() {
			to = l.reliefForNearlyFull(c)
		}
		if to != none {
			l.put(c, to)
			l.redirected = append(l.redirected, redirectedCopy{partition: c.partition, from: from, to: to})
			redirected = true
		}
	}
	return redirected
}

// emptierTarget returns another broker for a copy whose present target ends too full. Among the brokers that would
// not end too full with the copy, it takes the one that keeps the topic most even. It returns the constant none if the
// copy needs no other broker, or if there is no such broker.
func (l *leveler) emptierTarget(c *openChoice) int16 {
	used := l.disks[*c.broker].usedWith(0) // This includes the copy.
	if !l.hasMuchEmptierTarget(c, used) {
		return none
	}
	targets := lists.Filter(c.topic.Eligible, func(b int16) bool { return l.canTakeCopy(c, b) })
	limit := l.meanUsed(append(targets, *c.broker)) + MaxAboveMean
	if used <= limit {
		return none
	}
	return l.mostEvenTarget(c, targets, limit)
}

// reliefForNearlyFull returns a broker that ends noticeably emptier for a replica of an added partition, if its present
// target ends nearly full. Otherwise it returns none. Real copies need no such rule, because pressure guides them.
func (l *leveler) reliefForNearlyFull(c *openChoice) int16 {
	d := &l.disks[*c.broker]
	if d.usedWith(state.NearlyFullBelow(d.Capacity)) <= 1 {
		return none
	}
	limit := d.usedWith(-state.TinyGrowth(d.Capacity))
	canTake := func(b int16) bool { return l.disks[b].isBelow(limit) && l.canTakeCopy(c, b) }
	return l.mostEvenTarget(c, lists.Filter(c.topic.Eligible, canTake), limit)
}

// mostEvenTarget returns the target that keeps the topic most even, among those whose used fraction stays within the
// limit with the copy. It returns none if there is no such target.
func (l *leveler) mostEvenTarget(c *openChoice, targets []int16, limit float64) int16 {
	usedWithCopy := func(b int16) float64 { return l.disks[b].usedWith(c.laterBytes()) }
	targets = lists.Filter(targets, func(b int16) bool { return usedWithCopy(b) <= limit })
	if len(targets) == 0 {
		return none
	}
	return slices.MinFunc(targets, func(a, b int16) int {
		return cmp.Or(
			cmp.Compare(l.topicSkewChange(c, a), l.topicSkewChange(c, b)),
			cmp.Compare(usedWithCopy(a), usedWithCopy(b)),
		)
	})
}

// hasMuchEmptierTarget reports whether a copy could go to a disk that ends more than MaxAboveMean below used, which is
// how full the copy's present target ends. Without such a disk, the present target cannot be too full. For example, a
// disk at 70 % is too full only if the mean is below 60 %, and then some disk is below 60 % too.
//
// This test only saves time. It calls the slow canTakeCopy for few brokers, whereas the mean needs it for all.
func (l *leveler) hasMuchEmptierTarget(c *openChoice, used float64) bool {
	return slices.ContainsFunc(c.topic.Eligible, func(b int16) bool {
		return l.disks[b].isBelow(used-MaxAboveMean) && l.canTakeCopy(c, b)
	})
}

// canTakeCopy reports whether a copy can go to broker b, and the capacity of b's disk is known.
func (l *leveler) canTakeCopy(c *openChoice, b int16) bool {
	d := &l.disks[b]
	if c.isNew() { // It needs no space yet. A disk that is tight today can be the one that the topic's data leaves.
		return d.hasCapacity() && !d.fillsSoon() && l.canMove(c.partition, *c.broker, b)
	}
	return d.hasCapacity() && l.canPut(*c, b)
}

// meanUsed returns the fraction of the brokers' total capacity that is used after the plan.
func (m *model) meanUsed(brokers []int16) float64 {
	var free, capacity float64
	for _, b := range brokers {
		free += float64(m.disks[b].freeAtEnd) - m.disks[b].growth
		capacity += float64(m.disks[b].Capacity)
	}
	return 1 - free/capacity
}

// leastUsed returns the fraction of the emptiest usable disk that is used after the plan.
func (m *model) leastUsed() float64 {
	least := 1.0
	for _, b := range m.usable {
		if d := &m.disks[b]; d.isBelow(least) {
			least = d.usedWith(0)
		}
	}
	return least
}

func (d *disk) hasCapacity() bool { return d.Disk != nil && d.Capacity > 0 }

// usedWith returns the fraction of the disk that is used after the plan, with the given number of extra bytes on it.
// The copies that are planned for the disk so far are already counted. The capacity must be known.
func (d *disk) usedWith(added int64) float64 {
	return 1 - (float64(d.freeAtEnd-added)-d.growth)/float64(d.Capacity)
}

// isBelow reports whether the disk ends less full than the given fraction. It is false if the capacity is unknown.
func (d *disk) isBelow(fraction float64) bool { return d.hasCapacity() && d.usedWith(0) < fraction }

// growsNoticeably reports whether the disk is known to receive more than a tiny part of its capacity. Only such a
// disk gives copies away. Redirecting tiny copies saves almost no space, and can put a busy topic on one broker.
// It counts the added partitions if c is one of them, and otherwise the real copies.
func (d *disk) growsNoticeably(c *openChoice) bool {
	if c.isNew() {
		return d.hasCapacity() && d.added > float64(state.TinyGrowth(d.Capacity))
	}
	return d.hasCapacity() && d.arriving > state.TinyGrowth(d.Capacity)
}

// redirectedCopy is a copy that spareFullerDisks has sent to another broker.
type redirectedCopy struct {
	*partition
	from, to int16
}

// addSpared records in the solution the redirected copies that no later step has changed. For each copy, it notes
// how full the first target would have ended with the copy, and how full the new target ends.
func (s *Solution) addSpared(m *model) {
	for _, c := range m.redirected {
		stillApplies := has(c.brokers, c.to) && !has(c.brokers, c.from)
		if !stillApplies {
			continue
		}
		t := &s.Topics[c.topic.index]
		t.Spared = append(t.Spared, SparedDisk{
			Partition:    c.id,
			Broker:       c.from,
			UsedWithCopy: m.disks[c.from].usedWith(c.laterBytes()),
			Receiver:     c.to,
			ReceiverUsed: m.disks[c.to].usedWith(0),
		})
	}
}
