package placement

import "math"

// This file finds the most even load that the rules allow if partitions could be split at will
// (a fractional relaxation). The method is water-filling: load always goes to the allowed brokers with
// the lowest level. A broker's level is its load divided by its share.

// fillBroker is the share and the load of a broker, for one measure.
type fillBroker struct{ share, load float64 }

// fillNode is a part of the cluster that carries the load of one loadPool. The root is the whole
// cluster, and the leaves are racks. Sites are in between, if there are any.
type fillNode struct {
	least, most float64 // the bounds for the load that the node gets; equal in the root
	children    []fillNode

	// Only a rack has these fields.
	brokers   []*fillBroker
	added     []float64 // what the pool has added to the load of each of the brokers
	perBroker float64   // the most that one broker can get: a replica of each partition
}

// addBroker adds a broker that can carry the load to a rack. Its share must be positive.
func (n *fillNode) addBroker(b *fillBroker) {
	n.brokers = append(n.brokers, b)
	n.added = append(n.added, 0)
}

func (n fillNode) isEmpty() bool { return len(n.brokers)+len(n.children) == 0 }

// waterFill adds the load of some pools to their brokers. It distributes one pool after the other,
// again and again, until the loads converge (coordinate descent).
func waterFill(roots []fillNode) {
	const maxSweeps = 20
	const converged = 0.001 // as a fraction of a share
	for range maxSweeps {
		change := 0.0
		for i := range roots {
			change += roots[i].distribute(roots[i].most)
		}
		if change < converged {
			return
		}
	}
}

// distribute replaces the load that the node has added to its brokers with a new amount. It returns
// the largest change on one broker, as a fraction of its share.
func (n *fillNode) distribute(amount float64) (change float64) {
	level := findLevel(amount, n.intake)
	for i := range n.children {
		child := &n.children[i]
		change = max(change, child.distribute(child.boundedIntake(level)))
	}
	for i, b := range n.brokers {
		more := n.brokerIntake(i, level) - n.added[i]
		n.added[i] += more
		b.load += more
		change = max(change, math.Abs(more)/b.share)
	}
	return change
}

// brokerIntake returns how much of the pool's load brings a broker up to a level.
func (n *fillNode) brokerIntake(i int, level float64) float64 {
	otherLoad := n.brokers[i].load - n.added[i]
	return min(max(0, level*n.brokers[i].share-otherLoad), n.perBroker)
}

// intake returns how much of the pool's load brings all brokers of the node up to a level, as far as
// the bounds of its children allow.
func (n *fillNode) intake(level float64) (sum float64) {
	for i := range n.children {
		sum += n.children[i].boundedIntake(level)
	}
	for i := range n.brokers {
		sum += n.brokerIntake(i, level)
	}
	return sum
}

// boundedIntake is intake within the node's own bounds.
func (n *fillNode) boundedIntake(level float64) float64 {
	return min(max(n.intake(level), n.least), n.most)
}

// findLevel returns the level at which a rising function reaches amount, by bisection.
func findLevel(amount float64, intake func(level float64) float64) float64 {
	const steps = 40
	low, high := 0.0, float64(1<<16)
	for range steps {
		middle := (low + high) / 2
		if intake(middle) < amount {
			low = middle
		} else {
			high = middle
		}
	}
	return high
}
