package placement

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// Leveling spreads each topic evenly, so it gives a small disk as many copies as a large one. This file makes the one
// exception: it takes copies away from a disk that would end much fuller than the others. It only changes the targets
// of copies that are needed anyway. So it never starts a move, and does not touch new partitions or choose leaders.

// maxAboveMean limits how much fuller than the others a disk can end, as a fraction of its capacity. If the disks that
// could take a copy end 60 % full on average, a disk above 70 % is too full for that copy.
const maxAboveMean = 0.1

// spareFullerDisks sends copies to emptier disks until no disk is too full, or no other broker can take its copies.
func (l *leveler) spareFullerDisks(choices []openChoice) {
	const maxRounds = 8
	copies := lists.Filter(choices, openChoice.isRedirectable)
	// Sort by size per traffic, the highest first. Such copies free the most space for the traffic that they add to
	// the receiver, whose network may be no faster.
	// Adding negligibleRate avoids a division by 0.
	sortHeaviestFirst(copies, func(c *openChoice) (float64, int32) {
		return float64(c.Size) / float64(c.WriteRate+negligibleRate), c.firstSlot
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
	copiesData := c.bytes() > 0 && !c.wasOn(*c.broker)
	return copiesData && !c.topic.EvenReplicas
}

// redirectCopies is one round of spareFullerDisks. It reports whether any copy got another target.
func (l *leveler) redirectCopies(copies []openChoice) (redirected bool) {
	// To save time, skip the disks that cannot be too full. If the emptiest disk ends 40 % full, every mean is
	// at least 40 %. So no disk up to 50 % is too full.
	lowestLimit := l.leastUsed() + maxAboveMean
	for i := range copies {
		c := &copies[i]
		from := *c.broker
		if d := &l.disks[from]; !d.growsNoticeably() || d.usedWith(0) <= lowestLimit {
			continue
		}
		if to := l.emptierTarget(c); to != none {
			l.put(c, to)
			l.redirected = append(l.redirected, redirectedCopy{partition: c.partition, from: from, to: to})
			redirected = true
		}
	}
	return redirected
}

// emptierTarget returns another broker for a copy whose present target ends too full, and otherwise none. Among the
// brokers that would not end too full with the copy, it takes the one that keeps the topic most even.
func (l *leveler) emptierTarget(c *openChoice) int16 {
	used := l.disks[*c.broker].usedWith(0)
	canTake := func(b int16) bool { return l.disks[b].hasCapacity() && l.canPut(*c, b) }
	// To save time, first look for one much emptier broker. Few brokers are, so the slow canTake rarely runs here.
	isMuchEmptier := func(b int16) bool { return l.disks[b].isBelow(used-maxAboveMean) && canTake(b) }
	if !slices.ContainsFunc(c.topic.Eligible, isMuchEmptier) {
		return none
	}
	targets := lists.Filter(c.topic.Eligible, canTake)
	limit := l.meanUsed(append(targets, *c.broker)) + maxAboveMean
	if used <= limit {
		return none
	}
	usedWithCopy := func(b int16) float64 { return l.disks[b].usedWith(c.bytes()) }
	targets = slices.DeleteFunc(targets, func(b int16) bool { return usedWithCopy(b) > limit })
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

// meanUsed returns the fraction of the brokers' total capacity that is used after the plan.
func (m *model) meanUsed(brokers []int16) float64 {
	var free, capacity float64
	for _, b := range brokers {
		free += float64(m.disks[b].freeAtEnd)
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
// The capacity must be known.
func (d *disk) usedWith(added int64) float64 {
	return 1 - float64(d.freeAtEnd-added)/float64(d.Capacity)
}

// isBelow reports whether the disk ends less full than the given fraction. It is false if the capacity is unknown.
func (d *disk) isBelow(fraction float64) bool { return d.hasCapacity() && d.usedWith(0) < fraction }

// growsNoticeably reports whether the disk is known to receive more than a tiny part of its capacity. Only such a
// disk gives copies away. Redirecting tiny copies saves almost no space, and can put a busy topic on one broker.
func (d *disk) growsNoticeably() bool {
	return d.hasCapacity() && d.arriving > state.TinyGrowth(d.Capacity)
}

// redirectedCopy is a copy that spareFullerDisks has sent to another broker.
type redirectedCopy struct {
	*partition
	from, to int16
}

// addSpared records in the solution the redirected copies that no later step has changed.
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
			UsedWithCopy: m.disks[c.from].usedWith(c.bytes()),
			Receiver:     c.to,
			ReceiverUsed: m.disks[c.to].usedWith(0),
		})
	}
}
