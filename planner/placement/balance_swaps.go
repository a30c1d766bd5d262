package placement

import (
	"cmp"
	"slices"
)

// If no single step of the balance search helps, two brokers can still swap: each gives the other a
// replica, a leadership or both. A swap shifts only the difference between the loads of two
// partitions, so it is finer than a step. A swap within one topic also keeps the counts that
// EvenReplicas and EvenLeaders require.

// These constants limit the search for swaps in each round.
const (
	// maxSwappers is how many brokers look for a swap. They are those with the highest penalties.
	maxSwappers = 16
	// maxPartners is how many other brokers each of them tries.
	maxPartners = 12
	// heavySwapItems is how many of its heaviest partitions each broker offers.
	heavySwapItems = 24
	// sampledSwapItems is roughly how many other partitions each broker offers, as a sample.
	sampledSwapItems = 16
)

// halfSwap is the step that one of the two brokers contributes to a swap.
type halfSwap struct {
	step
	// moved is the load that the step gives to the other broker.
	moved loads
	// addedCost is the result of step.cost. It includes no penalties.
	addedCost float64
	// addedSpreadCost is how the step changes the cost of its topic's uneven leaders.
	addedSpreadCost float64
}

// swap is two steps in opposite directions. A broker gives load to its partner in one, and gets
// load from it in the other.
type swap struct {
	give, get halfSwap
	partner   int16
	// delta is the change of the total cost, including penalties. A swap gains if delta is negative.
	delta float64
}

// swapAll lets the brokers that are furthest outside of their bands make their best swap.
func (b *balancer) swapAll() {
	penalties := make([]float64, len(b.Brokers))
	var outside []int16
	for _, broker := range b.usable {
		for m := range b.constraints[broker] {
			c := &b.constraints[broker][m]
			penalties[broker] += c.penalty(c.load)
		}
		if penalties[broker] > 0 {
			outside = append(outside, broker)
		}
	}
	if len(outside) == 0 {
		return
	}
	slices.SortStableFunc(outside, func(x, y int16) int { return cmp.Compare(penalties[y], penalties[x]) })
	items := b.swappableItems()
	for _, broker := range outside[:min(len(outside), maxSwappers)] {
		if s := b.bestSwap(broker, items); s.partner != none {
			b.takeSwap(broker, s)
		}
	}
}

// swappableItems returns, indexed by broker, the items (partitions) that the broker offers for swaps in this round.
// Trying all pairs of items would take too long. So a broker offers its heaviest items, and a sample of the lighter
// ones.
func (b *balancer) swappableItems() [][]*item {
	out := make([][]*item, len(b.Brokers))
	for i := range b.items { // The heaviest items come first.
		it := &b.items[i]
		if b.onlyFreeSteps && !b.isChanged[it.index] {
			continue // Any step would add a copy or an election to an item that the plan does not change yet.
		}
		// The seed has the item in its high bits and the round in its low bits, so each round samples other items.
		seed := uint64(i)<<16 + uint64(b.round)
		draw := uint32(hash(seed))
		for _, broker := range it.brokers {
			isAmongHeaviest := len(out[broker]) < heavySwapItems
			if isAmongHeaviest || b.isInSample(broker, draw) {
				out[broker] = append(out[broker], it)
			}
		}
	}
	return out
}

// isInSample reports whether a broker offers one of its lighter items. The argument draw is the item's pseudo-random
// number. For example, a broker with 184 replicas has 24 heavy ones and 160 lighter ones. Each lighter one has a chance
// of 16 in 160, so the sample has about sampledSwapItems items.
func (b *balancer) isInSample(broker int16, draw uint32) bool {
	lighterCount := uint32(max(1, b.replicas[broker]-heavySwapItems))
	return draw%lighterCount < sampledSwapItems
}

// bestSwap returns the swap of a broker that gains most. If no swap gains, the result's partner is
// none. items is the result of swappableItems.
func (b *balancer) bestSwap(broker int16, items [][]*item) swap {
	best := swap{partner: none, delta: -roundingError}
	// Only maxPartners brokers are tried, so vary the first one by broker and by round.
	seed := b.round<<16 + int32(broker)
	pieces := rotated(b.usable, seed)
	partners := slices.Concat(pieces[0], pieces[1])
	partnersTried := 0
	for _, partner := range partners {
		if partnersTried == maxPartners {
			break
		}
		if partner == broker {
			continue
		}
		gives := b.halfSwaps(items[broker], broker, partner)
		if len(gives) == 0 {
			continue
		}
		partnersTried++
		for _, get := range b.halfSwaps(items[partner], partner, broker) {
			for i := range gives {
				give := &gives[i]
				delta := b.swapDelta(broker, partner, give, &get)
				if delta < best.delta && b.canCombine(give.step, get.step) {
					best = swap{give: *give, get: get, partner: partner, delta: delta}
				}
			}
		}
	}
	return best
}

// swapDelta returns how a swap changes the total cost. That is the sum of three parts: the cost of the two steps, the
// change in the cost of uneven leaders, and the change in the penalties of the two brokers.
func (b *balancer) swapDelta(broker, partner int16, give, get *halfSwap) float64 {
	delta := give.addedCost + get.addedCost
	if !tradesLeadersOfOneTopic(give.step, get.step) {
		delta += give.addedSpreadCost + get.addedSpreadCost
	}
	for _, m := range b.Balance.Measures {
		netLoadToPartner := give.moved[m] - get.moved[m]
		delta += b.transferPenalty(m, broker, partner, netLoadToPartner)
	}
	return delta
}

// tradesLeadersOfOneTopic reports whether both steps of a swap move a leadership of the same topic. For example,
// broker 1 gives the leadership of orders-0 to broker 2, and gets that of orders-5. Each broker then leads as many of
// the topic's partitions as before, so the spread of the topic's leaders does not change.
func tradesLeadersOfOneTopic(x, y step) bool {
	return x.topic == y.topic && x.movesLeader() && y.movesLeader()
}

// tradesReplicasOfOneTopic reports whether both steps of a swap move a replica of the same topic. Each broker then
// has as many of the topic's replicas as before, so the spread of the topic's replicas does not change.
func tradesReplicasOfOneTopic(x, y step) bool {
	return x.topic == y.topic && x.movesReplica() && y.movesReplica()
}

// halfSwaps returns the allowed steps by which one broker can give load to another, at most one for each item. A step
// moves the giver's replica, and also the leadership if the giver has it. If the receiver already has a replica of the
// item, only the leadership can move.
func (b *balancer) halfSwaps(items []*item, from, to int16) (out []halfSwap) {
	for _, it := range items {
		if !has(it.brokers, from) {
			continue // An earlier swap of this round has moved the replica.
		}
		newLeader := it.leader
		if it.leader == from {
			newLeader = to
		}
		var s step
		if has(it.brokers, to) {
			s = it.leaderStep(newLeader)
		} else {
			s = step{item: it, from: from, to: to, newLeader: newLeader}
		}
		changesSomething := s.movesReplica() || s.movesLeader()
		if !changesSomething || !b.isAllowed(s) {
			continue
		}
		half := halfSwap{step: s, addedCost: s.cost()}
		if s.movesLeader() {
			half.addedSpreadCost = b.spreadDelta(it, from, loses) + b.spreadDelta(it, to, gets)
		}
		for m := range Measure(measureCount) {
			source, target := s.endpoints(m)
			if movesLoad := source != target; movesLoad {
				half.moved[m] = it.load[m]
			}
		}
		out = append(out, half)
	}
	return out
}

// canCombine reports whether the two steps of a swap fit in the budget, and keep their topics spread.
func (b *balancer) canCombine(x, y step) bool {
	if x.addedBytes()+y.addedBytes() > b.budget-b.spent {
		return false
	}
	replicasSpread := tradesReplicasOfOneTopic(x, y) || (b.keepsReplicasSpread(x) && b.keepsReplicasSpread(y))
	leadersSpread := tradesLeadersOfOneTopic(x, y) || (b.keepsLeadersSpread(x) && b.keepsLeadersSpread(y))
	return replicasSpread && leadersSpread
}

// takeSwap carries out a swap, and records in both partitions which measure it improved most.
func (b *balancer) takeSwap(broker int16, s swap) {
	change := func(m Measure) float64 {
		return b.transferPenalty(m, broker, s.partner, s.give.moved[m]-s.get.moved[m])
	}
	mostImproved := slices.MinFunc(b.Balance.Measures, func(x, y Measure) int {
		return cmp.Compare(change(x), change(y))
	})
	for _, half := range [2]step{s.give.step, s.get.step} {
		half.item.balancedFor = mostImproved
		b.takeStep(half)
	}
}
