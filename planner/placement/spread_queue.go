package placement

import (
	"math/bits"
)

// queue has the replicas that one broker could give to one group, the cheapest first. Deletion
// is lazy: the entry of a replica that has moved stays until it comes first.
type queue struct {
	entries   entryHeap
	head      candidate // cached until the broker's load or queue changes
	headValid bool
}

// candidate is the replica that a broker would give to a group first.
type candidate struct {
	slot int32 // none if the broker has no such replica
	cost cost  // what it costs to move the replica
	gain cost  // what its broker saves without it, minus that cost
}

// queue returns what broker b could give to the group with index g.
func (s *spreader) queue(g int, b int16) *queue { return &s.queues[g*len(s.ofTopic)+int(b)] }

// resetQueues provides empty queues for the topic, and reuses their memory.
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
	mustStay := !s.topic.mustBeEven && p.wasOn(b)
	if mustStay || !p.allows(b) {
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

// sortKey packs the cost of a move into one number. Equal costs get an arbitrary order, or all
// replicas of the same partitions would move together.
func sortKey(c cost, slot int32) uint64 {
	sizeClass := bits.Len64(uint64(c[copiedBytes]))
	return uint64(c[changeCount])<<63 | uint64(sizeClass)<<48 | uint64(c[disruption])<<32 | hash(uint64(slot))>>32
}

// canGive reports whether a replica is on a broker, and the rules let it move to a group.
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

// findHead drops outdated entries of a queue, and caches the first that is not blocked.
func (s *spreader) findHead(g int, from int16) {
	q := s.queue(g, from)
	for len(q.entries) > 0 && !s.canGive(g, from, q.entries[0].slot) {
		q.entries.pop()
	}
	q.headValid = true
	q.head.slot = none
	if len(q.entries) > 0 {
		q.head.slot = q.entries[0].slot
	}
	if s.flow.blocked[q.head.slot] {
		q.head.slot = s.scanQueue(g, from, none)
	}
	if q.head.slot != none {
		q.head.cost = s.partitionAt(q.head.slot).moveCost(from)
		q.head.gain = s.flow.lastUnit[from].minus(&q.head.cost)
	}
}

// scanQueue returns the cheapest slot of a queue that is not blocked, or none. If a target is
// given, that broker must accept the replica. It is slow, but seldom needed.
func (s *spreader) scanQueue(g int, from, to int16) int32 {
	best := entry{slot: none}
	for _, e := range s.queue(g, from).entries {
		isCheaper := best.slot == none || e.key < best.key
		if !isCheaper || s.flow.blocked[e.slot] || !s.canGive(g, from, e.slot) {
			continue
		}
		if to == none || s.accepts(s.partitionAt(e.slot), from, to) {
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

// entryHeap is a binary min-heap by key. container/heap would allocate each entry.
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
		for child := 2*i + 1; child <= 2*i+2 && child < last; child++ {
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
