package placement

import (
	"cmp"
	"maps"
	"math/bits"
	"slices"
)

// evenOutReceivedBytes lets brokers of a rack that receive about as many copies exchange them,
// until they also receive about as many bytes. Then none of them holds up the run. Only copies
// of the same topic are exchanged, so no count changes.
func (m *model) evenOutReceivedBytes() {
	e := exchanger{model: m, received: make([]int64, len(m.Brokers)), incoming: make([][]incomingCopy, len(m.Brokers))}
	for i := range m.partitions {
		p := &m.partitions[i]
		for j, b := range p.brokers {
			if !p.fixed && !p.isNew() && !p.wasOn(b) {
				e.received[b] += p.bytes()
				c := incomingCopy{bytes: p.bytes(), topic: int32(p.topic.index), slot: p.firstSlot + int32(j)}
				e.incoming[b] = append(e.incoming[b], c)
			}
		}
	}
	peers := map[int][]int16{} // by the magnitude of their number of copies, and rack
	for _, b := range m.usable {
		slices.SortFunc(e.incoming[b], incomingCopy.compare)
		key := bits.Len(uint(len(e.incoming[b])))*m.rackCount + int(m.rackOf[b])
		peers[key] = append(peers[key], b)
	}
	for _, key := range slices.Sorted(maps.Keys(peers)) {
		e.evenOut(peers[key])
	}
}

// exchanger exchanges copies between brokers.
type exchanger struct {
	*model
	received []int64          // by broker: bytes
	incoming [][]incomingCopy // by broker, sorted
}

// incomingCopy is a replica that a broker receives.
type incomingCopy struct {
	bytes int64
	topic int32
	slot  int32
}

func (a incomingCopy) compare(b incomingCopy) int {
	if a.topic != b.topic {
		return cmp.Compare(a.topic, b.topic)
	}
	return cmp.Or(cmp.Compare(a.bytes, b.bytes), cmp.Compare(a.slot, b.slot))
}

// evenOut has the heaviest broker exchange copies with the lightest that it can, until they are
// close or no exchange helps.
func (e *exchanger) evenOut(brokers []int16) {
	for len(brokers) > 1 {
		slices.SortStableFunc(brokers, func(a, b int16) int {
			return cmp.Compare(float64(e.received[a])/e.weight(a), float64(e.received[b])/e.weight(b))
		})
		heaviest := brokers[len(brokers)-1]
		lighter := brokers[:len(brokers)-1]
		if !slices.ContainsFunc(lighter, func(light int16) bool { return e.exchange(heaviest, light) }) {
			brokers = lighter
		}
	}
}

// gap returns how many bytes should go from a heavy broker to a light one. It is 0 if they
// differ by less than 5 %.
func (e *exchanger) gap(heavy, light int16) int64 {
	both := float64(e.received[heavy] + e.received[light])
	fair := both * e.weight(heavy) / (e.weight(heavy) + e.weight(light))
	gap := int64(float64(e.received[heavy]) - fair)
	if gap <= e.received[heavy]/40 { // the gap is half of the difference
		return 0
	}
	return gap
}

// exchange swaps copies of two brokers until they are close, and reports whether it swapped any.
func (e *exchanger) exchange(heavy, light int16) (swapped bool) {
	if e.gap(heavy, light) == 0 {
		return false
	}
	for _, small := range slices.Clone(e.incoming[light]) {
		gap := e.gap(heavy, light)
		if gap == 0 {
			break
		}
		if large, ok := e.counterpart(small, gap, heavy, light); ok {
			e.redirect(large, heavy, light)
			e.redirect(small, light, heavy)
			swapped = true
		}
	}
	return swapped
}

// counterpart looks for a copy to the heavy broker that is larger than small by just the gap.
// Up to twice the gap still helps; more would only make the other broker the heavy one.
func (e *exchanger) counterpart(small incomingCopy, gap int64, heavy, light int16) (best incomingCopy, ok bool) {
	const neighbours = 3 // on each side of the ideal size
	copies := e.incoming[heavy]
	ideal := incomingCopy{bytes: small.bytes + gap, topic: small.topic}
	at, _ := slices.BinarySearchFunc(copies, ideal, incomingCopy.compare)
	leastMiss := gap
	for _, c := range copies[max(0, at-neighbours):min(len(copies), at+neighbours)] {
		miss := max(c.bytes-ideal.bytes, ideal.bytes-c.bytes)
		isCloser := c.topic == small.topic && miss < leastMiss
		if isCloser && e.canRedirect(c, heavy, light) && e.canRedirect(small, light, heavy) {
			best = c
			leastMiss = miss
		}
	}
	return best, leastMiss < gap
}

func (e *exchanger) canRedirect(c incomingCopy, from, to int16) bool {
	p := e.partitionAt(c.slot)
	return !p.wasOn(to) && e.canMove(p, from, to) && e.hasRoom(p, from, to, atPeak)
}

// redirect sends a copy to another broker.
func (e *exchanger) redirect(c incomingCopy, from, to int16) {
	at, _ := slices.BinarySearchFunc(e.incoming[from], c, incomingCopy.compare)
	e.incoming[from] = slices.Delete(e.incoming[from], at, at+1)
	at, _ = slices.BinarySearchFunc(e.incoming[to], c, incomingCopy.compare)
	e.incoming[to] = slices.Insert(e.incoming[to], at, c)
	e.received[from] -= c.bytes
	e.received[to] += c.bytes
	p := e.partitionAt(c.slot)
	e.assign(p, int(c.slot-p.firstSlot), to)
}
