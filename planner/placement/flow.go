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
// To augment along a path means to make its moves, which is done if its cost is negative. A cycle
// changes no broker's load, but can save copies, because an arc that undoes a move has a negative
// cost. The flow is optimal if no path and no cycle has a negative cost. The Bellman-Ford algorithm
// finds both.

// flow has the costs of the brokers, and the state of the search for paths.
type flow struct {
	// nodes lists the brokers that take part.
	nodes []int16
	// nextUnit is the cost of one more unit on each broker, and lastUnit the cost of its last unit.
	// The flowNetwork keeps both up to date.
	nextUnit []cost
	lastUnit []cost
	// blocked has the units whose move broke a rule together with other moves (see augment). relaxArcs must skip them.
	blocked map[int32]bool

	// labels has, for each broker, the cheapest known path that gives it one more unit.
	labels []pathLabel
	// relaxed is true if a label has improved in the current pass of Bellman-Ford.
	relaxed bool
	// visited marks brokers with the current stamp. Raising stamp starts a new set of marks, so the list never
	// needs to be cleared. findCycle uses one stamp per walk, and augmentDisjointPaths one for all used paths.
	visited []int32
	stamp   int32
	// path is the result of tracePath.
	path []arc
}

// arc is one move of a unit.
type arc struct {
	unit     int32
	from, to int16
}

// pathLabel has the last arc of a path, and the cost of the whole path. The previous arc is in
// flow.labels[from].
type pathLabel struct {
	cost cost
	// unit is none if the path begins at this broker, and so has no arc.
	unit int32
	from int16
}

func (l *pathLabel) hasArc() bool { return l.unit != none }

// flowNetwork provides the units that a flow moves. spreader implements it for replicas, and
// leaderChooser for leaders. Arcs are computed on demand, because every move changes them.
type flowNetwork interface {
	// relaxArcs calls flow.relax for each move that the rules would allow if it were the only move.
	relaxArcs()
	// move moves a unit, and updates nextUnit and lastUnit of both brokers.
	move(unit int32, to int16)
	// isLegal reports whether the unit's partition still meets its placement rules.
	isLegal(unit int32) bool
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

// shortensPath reports whether an arc gives its target a cheaper path than the target has so far.
func (f *flow) shortensPath(from, to int16, arcCost *cost) bool {
	// pathCost(from) + arcCost < pathCost(to)
	return f.labels[from].cost.plusLess(arcCost, &f.labels[to].cost)
}

// relax updates the label of an arc's target, if the arc gives it a cheaper path.
func (f *flow) relax(from, to int16, unit int32, arcCost *cost) {
	if f.shortensPath(from, to, arcCost) {
		f.labels[to] = pathLabel{cost: f.pathCost(from).plus(arcCost), unit: unit, from: from}
		f.relaxed = true
	}
}

// optimize moves units until the flow is optimal, or until improve gives up. It reports whether any moved.
func (f *flow) optimize(n flowNetwork) (moved bool) {
	for f.improve(n) {
		moved = true
	}
	return moved
}

// maxBlocked limits how often improve blocks a unit and searches again before it gives up.
const maxBlocked = 100

// improve makes the moves of a negative cycle if there is one, and otherwise those of the cheapest
// negative paths. It reports whether it moved anything.
func (f *flow) improve(n flowNetwork) bool {
	f.blocked = nil
	for range maxBlocked {
		if onCycle := f.findShortestPaths(n); onCycle != none {
			f.tracePath(onCycle)
			if f.augment(n) {
				return true
			}
			continue // augment has blocked a unit, so search again without that unit.
		}
		end := f.cheapestEnd()
		if end == none {
			return false
		}
		f.tracePath(end)
		if f.augment(n) {
			f.augmentDisjointPaths(n)
			return true
		}
		// Here too, augment has blocked a unit, and the next search goes without it.
	}
	return false
}

// findShortestPaths runs Bellman-Ford, which labels each broker with the cheapest path to it. If it
// finds a negative cycle, it returns a broker on that cycle. Otherwise it returns none.
func (f *flow) findShortestPaths(n flowNetwork) int16 {
	var zero cost
	// A path can begin at any broker, which then saves the cost of its last unit.
	for _, b := range f.nodes {
		f.labels[b] = pathLabel{cost: zero.minus(&f.lastUnit[b]), unit: none}
	}
	// A path has fewer arcs than there are nodes, so one pass per node is enough.
	for range f.nodes {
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

// findCycle follows the labels backwards from each broker. It returns a broker on a cycle, or none
// if there is no cycle.
func (f *flow) findCycle() int16 {
	firstStamp := f.stamp + 1 // Lower stamps are left over from earlier calls.
	for _, start := range f.nodes {
		f.stamp++ // Each walk has its own stamp.
		b := start
		// The walk ends where the path begins, or at a broker that this call has already visited.
		for f.visited[b] < firstStamp && f.labels[b].hasArc() {
			f.visited[b] = f.stamp
			b = f.labels[b].from
		}
		visitedByThisWalk := f.visited[b] == f.stamp
		if visitedByThisWalk {
			return b
		}
	}
	return none
}

// cheapestEnd returns the broker at the end of the path with the most negative cost, or none if no
// path is negative.
func (f *flow) cheapestEnd() int16 {
	best := int16(none)
	// least starts at zero, so that only negative paths count.
	var least cost
	for _, b := range f.nodes {
		l := &f.labels[b]
		if !l.hasArc() {
			continue
		}
		total := l.cost.plus(&f.nextUnit[b])
		if total.less(&least) {
			best = b
			least = total
		}
	}
	return best
}

// tracePath sets f.path to the arcs of the path or cycle that ends at a broker, the last arc first.
func (f *flow) tracePath(end int16) {
	f.path = f.path[:0]
	for b := end; f.labels[b].hasArc(); {
		l := &f.labels[b]
		f.path = append(f.path, arc{unit: l.unit, from: l.from, to: b})
		b = l.from
		if closesCycle := b == end; closesCycle {
			return
		}
	}
}

// augment makes the moves of f.path, and reports whether it could. Each move is legal by itself,
// but two moves of the same partition can break a rule together. In that case augment undoes all
// moves, and blocks one of the offending units for the next search.
func (f *flow) augment(n flowNetwork) bool {
	for _, a := range f.path {
		n.move(a.unit, a.to)
	}
	illegal := slices.IndexFunc(f.path, func(a arc) bool { return !n.isLegal(a.unit) })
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

// augmentDisjointPaths reuses the labels of the last search. It augments along each further negative
// path that shares no broker with a path already used. That saves one search per path.
func (f *flow) augmentDisjointPaths(n flowNetwork) {
	f.stamp++ // From here on, a broker has the current stamp if it is on a path that was used.
	f.stampPath()
	for _, b := range f.nodes {
		l := &f.labels[b]
		var zero cost
		endsNegativePath := l.hasArc() && l.cost.plusLess(&f.nextUnit[b], &zero)
		if !endsNegativePath || f.visited[b] == f.stamp {
			continue
		}
		f.tracePath(b)
		overlaps := slices.ContainsFunc(f.path, func(a arc) bool { return f.visited[a.from] == f.stamp })
		if !overlaps && f.augment(n) {
			f.stampPath()
		}
	}
}

// stampPath marks the brokers of f.path as visited.
func (f *flow) stampPath() {
	for _, a := range f.path {
		f.visited[a.from] = f.stamp
		f.visited[a.to] = f.stamp
	}
}
