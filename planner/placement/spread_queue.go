package placement

import (
	"math/bits"
)

// The spreader (see spread.go) often needs the cheapest replica that a broker could give to a group
// of brokers. This file keeps those replicas in priority queues, so that the spreader does not have
// to scan all partitions for each move. A replica is identified by its slot (see model.go).

// queue has the replicas that one broker could give to one brokerGroup, the cheapest first.
//
// An entry becomes outdated if its replica moves, or if the rules no longer let the replica go to the group. The entry
// is deleted only when it reaches the front. A later move in the same partition can make the rules allow the replica
// again, so spreader.move then queues the partition's replicas anew.
type queue struct {
	entries entryHeap
	// head caches the result of findHead while headValid is true. invalidateHeads must be called when the broker's
	// costs change, when the broker gets a new entry, and when flow.blocked changes.
	head      candidate
	headValid bool
}

// candidate is the replica that a broker would give to a group first.
type candidate struct {
	// slot is none if the broker has no replica for the group.
	slot int32
	// cost is the cost of moving the replica.
	cost cost
	// gain is the cost that the broker saves by having one replica less, minus the cost of the move.
	gain cost
}

// queue returns the queue of the replicas that broker b could give to the group with index g.
func (s *spreader) queue(g int, b int16) *queue { return &s.queues[g*len(s.Brokers)+int(b)] }

// resetQueues provides empty queues for the topic, and reuses their memory. The queues still have the cached heads of
// the previous topic. The caller must drop those heads, which prepare does by calling updateCosts for each broker.
func (s *spreader) resetQueues() {
	n := len(s.topic.groups) * len(s.Brokers)
	for len(s.queues) < n {
		s.queues = append(s.queues, queue{})
	}
	for i := range n {
		s.queues[i].entries = s.queues[i].entries[:0]
	}
}

// enqueueAll queues every replica of a partition.
func (s *spreader) enqueueAll(p *partition) {
	for i := range p.brokers {
		s.enqueue(p, p.firstSlot+int32(i))
	}
}

// enqueue queues a replica for the groups that it can go to, if it can move at all.
func (s *spreader) enqueue(p *partition, slot int32) {
	b := s.brokerOf[slot]
	// A replica that was on b before the plan needs an extra copy to move. A replica that is new on b must be copied
	// or created anyway, so it can go to another broker for free.
	moveAddsCopy := p.wasOn(b)
	mustStay := moveAddsCopy && !s.topic.mustBeEven
	// A replica can still be on a broker that is not eligible, for example while that broker is down. Leave it there.
	isKeptAsException := !p.allows(b)
	if mustStay || isKeptAsException {
		return
	}
	e := entry{key: sortKey(p.moveCost(b), slot), slot: slot}
	s.invalidateHeads(b)
	for g := range s.topic.groups {
		if s.canGive(g, b, slot) {
			s.queue(g, b).entries.push(e)
		}
	}
}

// sortKey packs a result of moveCost into one number that sorts like that cost. The low bits are a
// hash of the slot, which puts equal costs in an arbitrary order. Otherwise every broker would give
// away the same partitions first, and all their replicas would move together.
func sortKey(c cost, slot int32) uint64 {
	// moveCost has rounded the bytes to a power of two, so their bit length sorts exactly like the bytes.
	sizeClass := uint64(bits.Len64(uint64(c[copiedBytes])))
	tie := hash(uint64(slot)) >> 32
	return uint64(c[changeCount])<<63 | // bit 63: the count is either 0 or 1
		sizeClass<<48 | // bits 48 to 62: at most 64
		uint64(c[disruption])<<32 | // bits 32 to 47: at most 7
		tie // bits 0 to 31
}

// canGive reports whether the replica in a slot is still on the given broker, and the rules let it move to
// group g.
func (s *spreader) canGive(g int, from int16, slot int32) bool {
	to := &s.topic.groups[g]
	return s.brokerOf[slot] == from && s.rulesAllow(s.partitionAt(slot), from, to.rack, to.rank)
}

// head returns the replica that a broker would give to a group first.
func (s *spreader) head(g int, from int16) *candidate {
	q := s.queue(g, from)
	if !q.headValid {
		s.findHead(g, from)
	}
	return &q.head
}

// findHead drops the outdated entries at the front of a queue. It then caches the cheapest entry
// that is not in flow.blocked. A replica is blocked if its move broke a rule together with other moves.
func (s *spreader) findHead(g int, from int16) {
	q := s.queue(g, from)
	for len(q.entries) > 0 && !s.canGive(g, from, q.entries[0].slot) {
		q.entries.pop()
	}
	q.headValid = true
	q.head.slot = none
	if len(q.entries) > 0 {
		q.head.slot = q.entries[0].slot
		if s.flow.blocked[q.head.slot] {
			q.head.slot = s.scanQueue(g, from, none)
		}
	}
	if q.head.slot != none {
		q.head.cost = s.partitionAt(q.head.slot).moveCost(from)
		savedByOneReplicaLess := &s.flow.lastUnit[from]
		q.head.gain = savedByOneReplicaLess.minus(&q.head.cost)
	}
}

// scanQueue returns the cheapest slot of a queue that the flow has not blocked, or none. The target
// broker must also accept the replica, unless target is none. scanQueue reads the whole queue,
// but is seldom needed.
func (s *spreader) scanQueue(g int, from, target int16) int32 {
	best := entry{slot: none}
	for _, e := range s.queue(g, from).entries {
		isCheaper := best.slot == none || e.key < best.key
		if !isCheaper || s.flow.blocked[e.slot] || !s.canGive(g, from, e.slot) {
			continue
		}
		if target == none || s.accepts(s.partitionAt(e.slot), from, target) {
			best = e
		}
	}
	return best.slot
}

// invalidateHeads drops the cached heads of a broker's queues.
func (s *spreader) invalidateHeads(b int16) {
	for g := range s.topic.groups {
		s.queue(g, b).headValid = false
	}
}

// entry is a replica in a queue.
type entry struct {
	key  uint64
	slot int32
}

// entryHeap is a binary min-heap, ordered by key. It does not use container/heap, which would
// allocate for each entry.
type entryHeap []entry

func (q *entryHeap) push(e entry) {
	h := append(*q, e)
	for i := len(h) - 1; i > 0; {
		parent := (i - 1) / 2
		if h[parent].key <= h[i].key {
			break
		}
		h[parent], h[i] = h[i], h[parent]
		i = parent
	}
	*q = h
}

// pop removes the first entry.
func (q *entryHeap) pop() {
	h := *q
	last := len(h) - 1
	h[0] = h[last]
	h = h[:last]
	for i := 0; ; {
		least := i
		for child := 2*i + 1; child <= 2*i+2 && child < len(h); child++ {
			if h[child].key < h[least].key {
				least = child
			}
		}
		if least == i {
			break
		}
		h[i], h[least] = h[least], h[i]
		i = least
	}
	*q = h
}
