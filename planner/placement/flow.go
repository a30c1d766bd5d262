package placement

import "slices"

// This file solves a min-cost flow problem with convex costs. Its nodes are brokers, and an arc
// moves one unit between two of them. Units are replicas or preferred leaders. Each further unit
// costs a broker more than the one before, so an even placement is the cheapest.
//
// An augmenting path is a series of arcs. Say A has 3 replicas, B has 2 and C has 1, and the
// rules allow none of A's on C. No single move helps, but the path A -> B -> C does: A gives a
// replica to B, and B gives another one to C. Only the ends change their load, so the path costs
//
//	-lastUnit[A] + the costs of its arcs + nextUnit[C]
//
// To augment is to make the moves of a path whose cost is negative. A cycle changes no load, but
// can save copies: an arc that undoes a move has a negative cost. The flow is optimal if no path
// and no cycle is negative. The Bellman-Ford algorithm finds both.

// flow has the costs of the brokers, and the state of the search for paths.
type flow struct {
	nodes    []int16 // the brokers that take part
	nextUnit []cost  // what one more unit costs on each broker
	lastUnit []cost  // what the last unit on each broker costs
	// blocked has the units whose path broke a rule. relaxArcs must leave them out.
	blocked map[int32]bool

	labels  []pathLabel // the cheapest path that gives each broker one more unit
	relaxed bool        // a label has improved in this pass
	visited []int32     // the stamp of the last walk that passed each broker
	stamp   int32       // rises with each walk, so that visited needs no clearing
	path    []arc       // the result of tracePath
}

// arc is one move of a unit.
type arc struct {
	unit     int32
	from, to int16
}

// pathLabel is the last arc of a path, with the cost of the whole path.
type pathLabel struct {
	cost cost
	unit int32 // none if the path begins here
	from int16
}

// flowNetwork has the units that a flow moves. Its arcs are never stored: they change with each move.
type flowNetwork interface {
	// relaxArcs calls flow.relax for each move that the rules allow by itself.
	relaxArcs()
	// move moves a unit, and updates nextUnit and lastUnit of both brokers.
	move(unit int32, to int16)
	// legal reports whether the unit's partition still meets its placement rules.
	legal(unit int32) bool
	// prefers reports whether a unit should go to a rather than to b, at the same cost.
	prefers(unit int32, a, b int16) bool
}

// newFlow returns a flow for a number of brokers. The caller sets its nodes.
func newFlow(brokers int) *flow {
	return &flow{
		nextUnit: make([]cost, brokers),
		lastUnit: make([]cost, brokers),
		labels:   make([]pathLabel, brokers),
		visited:  make([]int32, brokers),
	}
}

// pathCost returns the cost of the cheapest path so far that gives a broker one more unit.
func (f *flow) pathCost(b int16) *cost { return &f.labels[b].cost }

// relax updates the label of an arc's target, if the arc gives it a cheaper path.
func (f *flow) relax(from, to int16, unit int32, arcCost *cost) {
	if pathCost := &f.labels[from].cost; pathCost.plusLess(arcCost, &f.labels[to].cost) {
		f.labels[to] = pathLabel{cost: pathCost.plus(arcCost), unit: unit, from: from}
		f.relaxed = true
	}
}

// optimize moves units until the flow is optimal. It reports whether any moved.
func (f *flow) optimize(n flowNetwork) (moved bool) {
	for f.improve(n) {
		moved = true
	}
	return moved
}

// maxBlocked bounds how often a search begins again without a blocked unit.
const maxBlocked = 100

// improve cancels a negative cycle, or augments along the cheapest paths. It reports whether
// it found one.
func (f *flow) improve(n flowNetwork) bool {
	f.blocked = nil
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
func (f *flow) findShortestPaths(n flowNetwork) int16 {
	// A path can begin at any broker, which then saves the cost of its last unit.
	for _, b := range f.nodes {
		f.labels[b] = pathLabel{cost: new(cost).minus(&f.lastUnit[b]), unit: none}
	}
	for range f.nodes { // a path has fewer arcs than there are nodes
		f.relaxed = false
		n.relaxArcs()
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
func (f *flow) findCycle() int16 {
	firstStamp := f.stamp + 1
	for _, b := range f.nodes {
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
func (f *flow) cheapestEnd(n flowNetwork) int16 {
	best := int16(none)
	var least cost // zero, so that only negative paths count
	for _, b := range f.nodes {
		l := &f.labels[b]
		if l.unit == none {
			continue
		}
		total := l.cost.plus(&f.nextUnit[b])
		winsTie := best != none && total == least && n.prefers(l.unit, b, best)
		if total.less(&least) || winsTie {
			best = b
			least = total
		}
	}
	return best
}

// tracePath sets path to the arcs that lead to a broker, the last one first.
func (f *flow) tracePath(end int16) {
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
func (f *flow) augment(n flowNetwork) bool {
	for _, a := range f.path {
		n.move(a.unit, a.to)
	}
	illegal := slices.IndexFunc(f.path, func(a arc) bool { return !n.legal(a.unit) })
	if illegal < 0 {
		return true
	}
	for _, a := range f.path {
		n.move(a.unit, a.from)
	}
	if f.blocked == nil {
		f.blocked = map[int32]bool{}
	}
	f.blocked[f.path[illegal].unit] = true
	return false
}

// augmentDisjointPaths augments along all other paths that gain something and share no broker
// with an earlier one. That saves a search for each.
func (f *flow) augmentDisjointPaths(n flowNetwork) {
	f.stamp++
	f.stampPath()
	for _, b := range f.nodes {
		l := &f.labels[b]
		gains := l.unit != none && l.cost.plusLess(&f.nextUnit[b], &cost{})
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
func (f *flow) stampPath() {
	for _, a := range f.path {
		f.visited[a.from] = f.stamp
		f.visited[a.to] = f.stamp
	}
}
