package waterfill

import (
	"math"
	"testing"
)

// Each of two racks must carry 60. The first has one broker. One of the second has 20 already.
func TestTheLowestLevelRisesWithinTheBoundsOfRacks(t *testing.T) {
	vessels := []Vessel{{Share: 1e3}, {Share: 1e3}, {Share: 1e3, Load: 20}}
	rack := Rack{Least: 60, Most: 60, PerBroker: 60}
	basin := Basin{Total: 120, Racks: []Rack{rack, rack}}
	for i, rack := range []int{0, 1, 1} {
		basin.Racks[rack].Add(&vessels[i])
	}
	Fill([]Basin{basin})
	for i, want := range []float64{60, 40, 40} {
		if math.Abs(vessels[i].Load-want) > 0.01 {
			t.Errorf("broker %d gets %g, want %g", i, vessels[i].Load, want)
		}
	}
}
