// Package mincost solves a min-cost flow problem with convex costs. Its nodes are brokers, and an arc
// moves one unit between two of them. Units are replicas or preferred leaders.
// Each further unit costs a broker more than the one before, so an even
// placement is the cheapest.
//
// An augmenting path is a series of arcs. Say A has 3 replicas, B has 2 and C has 1, and the
// rules allow none of A's on C. No single move helps, but the path A -> B -> C does: A gives a
// replica to B, and B gives another one to C. Only the ends change their load, so the path costs
//
//	-LastUnit[A] + the costs of its arcs + NextUnit[C]
//
// To augment is to make the moves of a path whose cost is negative. A cycle changes no load, but
// can save copies: an arc that undoes a move has a negative cost. The flow is optimal if no path
// and no cycle is negative. The Bellman-Ford algorithm finds both.
//
// The caller provides the units and their arcs as a [Network]. Read flow.go first.
package mincost
