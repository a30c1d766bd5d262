package placement

import (
	"math"
	"testing"
)

// Each of two racks must carry a load of 60. The first rack has only one broker. In the second
// rack, one broker already has a load of 20.
func TestTheLowestLevelRisesWithinTheBoundsOfRacks(t *testing.T) {
	brokers := []waterFillBroker{{share: 1e3}, {share: 1e3}, {share: 1e3, load: 20}}
	rack := waterFillNode{least: 60, most: 60, perBroker: 60}
	root := waterFillNode{least: 120, most: 120, children: []waterFillNode{rack, rack}}
	for i, rack := range []int{0, 1, 1} {
		root.children[rack].addBroker(&brokers[i])
	}
	waterFill([]waterFillNode{root})
	for i, want := range []float64{60, 40, 40} {
		if math.Abs(brokers[i].load-want) > 0.01 {
			t.Errorf("broker %d gets %g, want %g", i, brokers[i].load, want)
		}
	}
}
