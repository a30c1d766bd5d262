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
// changes no broker's load, but can undo earlier moves. An arc that undoes a move has a negative
// cost, because less data has to be copied. The flow is optimal if no path and no cycle has a
// negative cost. The Bellman-Ford algorithm finds both.
//
// A cost has several parts, which are compared in order of priority. See the type cost.

// flow has the costs of the brokers, and the state of the search for paths.
type flow struct {
	// nodes lists the brokers that take part.
	nodes []int16
	// nextUnit is the cost of one more unit on each broker, and lastUnit the cost of its last unit.
	// The flowNetwork keeps both up to date.
	nextUnit []cost
	lastUnit []cost
	// blocked has the units whose move broke a rule together with other moves (see augment).
	blocked map[int32]bool

	// labels has, for each broker, the cheapest known path that gives it one more unit.
	labels []pathLabel
	// relaxed is true if a label has improved in the current pass of Bellman-Ford.
	relaxed bool
	// reachedByWalk belongs to findCycle. It has the number of the walk that reached each broker, or 0 if no walk did.
	reachedByWalk []int
	// onUsedPath belongs to augmentDisjointPaths. It marks the brokers of the paths whose moves were made.
	onUsedPath []bool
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
	// It must skip the units in flow.blocked. A unit can only be blocked after isLegal has returned false for it.
	relaxArcs()
	// move moves a unit, and updates nextUnit and lastUnit of both brokers.
	move(unit int32, to int16)
	// isLegal reports whether the unit's partition still meets its placement rules.
	isLegal(unit int32) bool
}

// newFlow returns a flow for a number of brokers. The caller sets its nodes.
func newFlow(brokers int) *flow {
	return &flow{
		nextUnit:      make([]cost, brokers),
		lastUnit:      make([]cost, brokers),
		labels:        make([]pathLabel, brokers),
		reachedByWalk: make([]int, brokers),
		onUsedPath:    make([]bool, brokers),
	}
}

// pathCost returns the cost of the cheapest path so far that gives a broker one more unit.
func (f *flow) pathCost(b int16) *cost { return &f.labels[b].cost }

// shortensPath reports whether an arc gives its target a cheaper path than the target has so far.
func (f *flow) shortensPath(from, to int16, arcCost *cost) bool {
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
//
// If the moves break a rule together, augment blocks one of their units, and improve searches again without that
// unit. So false means that the last search found nothing negative, or that maxBlocked searches have failed.
func (f *flow) improve(n flowNetwork) bool {
	f.blocked = nil
	for range maxBlocked {
		if cycleMember := f.findShortestPaths(n); cycleMember != none {
			f.tracePath(cycleMember)
			if f.augment(n) {
				return true
			}
			continue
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
	}
	return false
}

// findShortestPaths runs Bellman-Ford, which labels each broker with the cheapest path to it. If it
// finds a negative cycle, it returns a broker on that cycle. Otherwise it returns none, and the
// labels form no cycle.
func (f *flow) findShortestPaths(n flowNetwork) int16 {
	var zero cost
	// A path can begin at any broker, which then saves the cost of its last unit.
	for _, b := range f.nodes {
		f.labels[b] = pathLabel{cost: zero.minus(&f.lastUnit[b]), unit: none}
	}
	// A path has fewer arcs than there are nodes, so the labels are final before the last pass. If that pass still
	// improves a label, there is a negative cycle. Looking for a cycle after every pass can find it sooner.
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

// findCycle returns a broker on a cycle of labels, or none if there is no cycle. Such a cycle is always negative,
// because relax sets a label only if that lowers the label's cost.
//
// It walks backwards along the labels from each broker. A walk that meets its own trail has found a cycle. A walk
// that meets an earlier walk can stop, because the earlier walk found no cycle from there on.
func (f *flow) findCycle() int16 {
	clear(f.reachedByWalk)
	for i, start := range f.nodes {
		walk := i + 1
		b := start
		for f.reachedByWalk[b] == 0 && f.labels[b].hasArc() {
			f.reachedByWalk[b] = walk
			b = f.labels[b].from
		}
		if f.reachedByWalk[b] == walk {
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

// augmentDisjointPaths augments along each further negative path of the last search that shares no broker with a
// used path. That saves one search per path. The caller must just have made the moves of f.path.
//
// For example, moves along A -> B change the load of only A and B. So the labels of the path C -> D still show what
// C and D gain. The two paths could move replicas of the same partition, but augment checks the rules again.
func (f *flow) augmentDisjointPaths(n flowNetwork) {
	clear(f.onUsedPath)
	f.markPathUsed()
	for _, end := range f.nodes {
		if f.onUsedPath[end] || !f.endsNegativePath(end) {
			continue
		}
		f.tracePath(end)
		// The end was tested above. The remaining brokers of the path are the sources of its arcs.
		overlaps := slices.ContainsFunc(f.path, func(a arc) bool { return f.onUsedPath[a.from] })
		if !overlaps && f.augment(n) {
			f.markPathUsed()
		}
	}
}

// endsNegativePath reports whether the cheapest path to a broker, plus the broker's next unit, costs less than zero.
func (f *flow) endsNegativePath(b int16) bool {
	var zero cost
	l := &f.labels[b]
	return l.hasArc() && l.cost.plusLess(&f.nextUnit[b], &zero)
}

// markPathUsed adds the brokers of f.path to f.onUsedPath.
func (f *flow) markPathUsed() {
	for _, a := range f.path {
		f.onUsedPath[a.from] = true
		f.onUsedPath[a.to] = true
	}
}
