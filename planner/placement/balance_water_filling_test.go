package placement

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

// Each of two racks must carry a load of 60. The first rack has only one broker. In the second
// rack, one broker already has a load of 20.
func TestTheLowestLevelRisesWithinTheBoundsOfRacks(t *testing.T) {
	brokers := []waterFillBroker{{share: 1e3}, {share: 1e3}, {share: 1e3, load: 20}}
	rack := waterFillNode{minLoad: 60, maxLoad: 60, perBroker: 60}
	root := waterFillNode{minLoad: 120, maxLoad: 120, children: []waterFillNode{rack, rack}}
	for i, rack := range []int{0, 1, 1} {
		root.children[rack].addBroker(&brokers[i])
	}
	waterFill([]waterFillNode{root})
	for i, want := range []float64{60, 40, 40} {
		assert.InDelta(t, want, brokers[i].load, 0.01, "broker %d", i)
	}
}

// Two pools share broker 1, so the first must give way to the second. Brokers 3 and 4 are too full to get anything.
func TestPoolsThatShareABrokerEndAtOneLevel(t *testing.T) {
	brokers := []waterFillBroker{
		{share: 100}, {share: 100}, {share: 100}, {share: 100, load: 500}, {share: 100, load: 500},
	}
	poolOn := func(racks ...[]int) waterFillNode {
		root := waterFillNode{minLoad: 150, maxLoad: 150}
		for _, members := range racks {
			rack := waterFillNode{maxLoad: 150, perBroker: 150}
			for _, b := range members {
				rack.addBroker(&brokers[b])
			}
			root.children = append(root.children, rack)
		}
		return root
	}
	waterFill([]waterFillNode{poolOn([]int{0, 1, 3}, []int{4}), poolOn([]int{1, 2, 3}, []int{4})})
	for i, want := range []float64{100, 100, 100, 500, 500} {
		assert.InDelta(t, want, brokers[i].load, 0.1, "broker %d", i)
	}
}
