package placement

import "math"

// This file finds the most even load that the rules would allow if partitions could be split into
// arbitrary pieces (a fractional relaxation). The balancer uses the result as each broker's
// reachable load. The method is water-filling: load always goes to the allowed brokers with the
// lowest level.
//
// A broker's share is the load that it should have. Its level is its load divided by its share. For example, a broker
// with a load of 120 GB and a share of 100 GB is at level 1.2.

// waterFillBroker is the share and the load of a broker, for one measure.
type waterFillBroker struct{ share, load float64 }

// waterFillNode is a part of the cluster that carries the load of one pool. A pool is a group of partitions
// with the same rules; see loadPool. The root is the whole cluster, and the leaves are racks. Sites are in between,
// if there are any.
type waterFillNode struct {
	// minLoad and maxLoad limit the load that the node gets. They are equal in the root,
	// which must take the whole load of the pool.
	minLoad, maxLoad float64
	children         []waterFillNode

	// Only a rack has these fields.
	brokers []*waterFillBroker
	// added has the part of each broker's load that comes from this pool. The next sweep of waterFill replaces that
	// part, and leaves the rest of the load alone.
	added []float64
	// perBroker is the most that one broker can get: the load of one replica of each of the pool's partitions.
	perBroker float64
}

// addBroker adds to a rack a broker that can carry the pool's load. The broker's share must be
// positive.
func (n *waterFillNode) addBroker(b *waterFillBroker) {
	n.brokers = append(n.brokers, b)
	n.added = append(n.added, 0)
}

func (n waterFillNode) isEmpty() bool { return len(n.brokers)+len(n.children) == 0 }

// waterFill adds the load of pools to their brokers. The argument has the root of each pool's tree. The
// function redistributes one pool at a time while the others stay fixed, and repeats that until the loads converge
// (coordinate descent).
func waterFill(roots []waterFillNode) {
	const maxSweeps = 20
	// A sweep adds up the largest change that each pool makes on one broker, as a fraction of that broker's share.
	// The loads have converged once the sum is below this limit.
	const converged = 0.001
	for range maxSweeps {
		change := 0.0
		for i := range roots {
			poolLoad := roots[i].maxLoad
			change += roots[i].distribute(poolLoad)
		}
		if change < converged {
			return
		}
	}
}

// distribute replaces the load that the node has added to its brokers with a new amount. It returns
// the largest change on one broker, as a fraction of its share.
func (n *waterFillNode) distribute(amount float64) (change float64) {
	// Find the level at which the node takes the whole amount. Each child or broker then gets its intake at that level.
	level := findLevel(amount, n.intake)
	for i := range n.children {
		// A child's bounds can give it more or less than this level asks for. So each child finds a level of its own.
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
func (n *waterFillNode) brokerIntake(i int, level float64) float64 {
	otherLoad := n.brokers[i].load - n.added[i]
	missing := level*n.brokers[i].share - otherLoad
	return clamp(missing, 0, n.perBroker)
}

// intake returns how much of the pool's load brings all brokers of the node up to a level, as far as
// the bounds of its children allow.
func (n *waterFillNode) intake(level float64) (sum float64) {
	for i := range n.children {
		sum += n.children[i].boundedIntake(level)
	}
	for i := range n.brokers {
		sum += n.brokerIntake(i, level)
	}
	return sum
}

// boundedIntake is like intake, but limits the result to the node's own bounds.
func (n *waterFillNode) boundedIntake(level float64) float64 {
	return clamp(n.intake(level), n.minLoad, n.maxLoad)
}

// findLevel returns the level at which the function intake reaches the given amount. It uses bisection, so
// that function must never fall as the level rises. If no level reaches the amount, the result is highestLevel.
func findLevel(amount float64, intake func(level float64) float64) float64 {
	// Levels are near 1 in an even cluster, so this upper end is only a generous guess.
	const highestLevel = 1 << 16
	// Halving that range 40 times finds the level to within 2^-24.
	const steps = 40
	low, high := 0.0, float64(highestLevel)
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
