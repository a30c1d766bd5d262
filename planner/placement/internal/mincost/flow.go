package mincost

import "slices"

// none stands for no broker or no unit.
const none = -1

// Flow has the costs of the brokers, and the memory of the search.
type Flow struct {
	Nodes    []int16        // the brokers that take part
	NextUnit []Cost         // by broker: what one more unit costs there
	LastUnit []Cost         // by broker: what its last unit costs
	Blocked  map[int32]bool // units whose path broke a rule; RelaxArcs must leave them out

	labels  []label // by broker: the cheapest path that gives it one more unit
	relaxed bool    // a label has improved in this pass
	visited []int32 // by broker: the stamp of the last walk that passed it
	stamp   int32   // rises with each walk, so that visited needs no clearing
	path    []arc   // see tracePath
}

// arc is one move of a unit.
type arc struct {
	unit     int32
	from, to int16
}

// label is the last arc of a path, with the cost of the whole path.
type label struct {
	cost Cost
	unit int32 // none if the path begins here
	from int16
}

// Network has the units that a flow moves. Its arcs are never stored: they change with each move.
type Network interface {
	// RelaxArcs calls Flow.Relax for each move that the rules allow by itself.
	RelaxArcs()
	// Move moves a unit, and updates NextUnit and LastUnit of both brokers.
	Move(unit int32, to int16)
	// Legal reports whether the unit's partition still meets its placement rules.
	Legal(unit int32) bool
	// Prefers reports whether a unit should go to a rather than to b, at the same cost.
	Prefers(unit int32, a, b int16) bool
}

// NewFlow returns a flow for so many brokers, without nodes.
func NewFlow(brokers int) *Flow {
	return &Flow{
		NextUnit: make([]Cost, brokers),
		LastUnit: make([]Cost, brokers),
		labels:   make([]label, brokers),
		visited:  make([]int32, brokers),
	}
}

// PathCost returns the cost of the cheapest path so far that gives a broker one more unit.
func (f *Flow) PathCost(b int16) *Cost { return &f.labels[b].cost }

// Relax updates the label of an arc's target, if the arc gives it a cheaper path.
func (f *Flow) Relax(from, to int16, unit int32, arcCost *Cost) {
	if pathCost := &f.labels[from].cost; pathCost.PlusLess(arcCost, &f.labels[to].cost) {
		f.labels[to] = label{cost: pathCost.Plus(arcCost), unit: unit, from: from}
		f.relaxed = true
	}
}

// Optimize moves units until the flow is optimal. It reports whether any moved.
func (f *Flow) Optimize(n Network) (moved bool) {
	for f.improve(n) {
		moved = true
	}
	return moved
}

// maxBlocked bounds how often a search begins again without a blocked unit.
const maxBlocked = 100

// improve cancels a negative cycle, or augments along the cheapest paths. It reports whether
// it found one.
func (f *Flow) improve(n Network) bool {
	f.Blocked = nil
	for range maxBlocked {
		if onCycle := f.findShortestPaths(n); onCycle != none {
			f.tracePath(onCycle)
			if f.augment(n) {
				return true
			}
			continue
		}
		end := f.cheapestEnd(n)
		if end == none {
			return false
		}
		f.tracePath(end)
		if f.augment(n) {
			f.augmentDisjointPaths(n)
			return true
		}
	}
	return false
}

// findShortestPaths labels each broker with the cheapest path to it. If it finds a negative
// cycle, it returns a broker on it, and otherwise none.
func (f *Flow) findShortestPaths(n Network) int16 {
	// A path can begin at any broker, which then saves the cost of its last unit.
	for _, b := range f.Nodes {
		f.labels[b] = label{cost: new(Cost).Minus(&f.LastUnit[b]), unit: none}
	}
	for range f.Nodes { // a path has fewer arcs than there are nodes
		f.relaxed = false
		n.RelaxArcs()
		if !f.relaxed {
			break
		}
		if b := f.findCycle(); b != none {
			return b
		}
	}
	return none
}

// findCycle returns a broker that the labels lead back to, or none.
func (f *Flow) findCycle() int16 {
	firstStamp := f.stamp + 1
	for _, b := range f.Nodes {
		f.stamp++
		for f.visited[b] < firstStamp && f.labels[b].unit != none {
			f.visited[b] = f.stamp
			b = f.labels[b].from
		}
		if f.visited[b] == f.stamp {
			return b
		}
	}
	return none
}

// cheapestEnd returns the broker at the end of the path that gains most, or none.
func (f *Flow) cheapestEnd(n Network) int16 {
	best := int16(none)
	var least Cost // zero, so that only negative paths count
	for _, b := range f.Nodes {
		l := &f.labels[b]
		if l.unit == none {
			continue
		}
		total := l.cost.Plus(&f.NextUnit[b])
		winsTie := best != none && total == least && n.Prefers(l.unit, b, best)
		if total.Less(&least) || winsTie {
			best = b
			least = total
		}
	}
	return best
}

// tracePath sets path to the arcs that lead to a broker, the last one first.
func (f *Flow) tracePath(end int16) {
	f.path = f.path[:0]
	for b := end; f.labels[b].unit != none; {
		l := &f.labels[b]
		f.path = append(f.path, arc{unit: l.unit, from: l.from, to: b})
		b = l.from
		if b == end {
			return
		}
	}
}

// augment moves the units of path. Each move is legal by itself, but two of the same
// partition can break a rule together. Then it undoes all, blocks one of these units for the next
// search, and returns false.
func (f *Flow) augment(n Network) bool {
	for _, a := range f.path {
		n.Move(a.unit, a.to)
	}
	illegal := slices.IndexFunc(f.path, func(a arc) bool { return !n.Legal(a.unit) })
	if illegal < 0 {
		return true
	}
	for _, a := range f.path {
		n.Move(a.unit, a.from)
	}
	if f.Blocked == nil {
		f.Blocked = map[int32]bool{}
	}
	f.Blocked[f.path[illegal].unit] = true
	return false
}

// augmentDisjointPaths augments along all other paths that gain something and share no broker
// with an earlier one. That saves a search for each.
func (f *Flow) augmentDisjointPaths(n Network) {
	f.stamp++
	f.stampPath()
	for _, b := range f.Nodes {
		l := &f.labels[b]
		gains := l.unit != none && l.cost.PlusLess(&f.NextUnit[b], &Cost{})
		if !gains || f.visited[b] == f.stamp {
			continue
		}
		f.tracePath(b)
		overlaps := slices.ContainsFunc(f.path, func(a arc) bool { return f.visited[a.from] == f.stamp })
		if !overlaps && f.augment(n) {
			f.stampPath()
		}
	}
}

// stampPath marks the brokers of path as visited.
func (f *Flow) stampPath() {
	for _, a := range f.path {
		f.visited[a.from] = f.stamp
		f.visited[a.to] = f.stamp
	}
}
