package throttle

import (
	"fmt"
	"testing"
	"time"

	"ballast/state"
)

func TestAPaceSaysWhatLimitsIt(t *testing.T) {
	for want, p := range map[string]Pace{
		"":                                       {},
		", write delay 31 ms":                    {WriteDelay: new(0.031)},
		", limited by the throttle":              {LimitedBy: ByCeiling},
		", speeding up":                          {LimitedBy: BySlowStart},
		", slowed for the producers of broker 4": {LimitedBy: ByProducers, Slowed: []state.BrokerID{4}},
		", other moves wait for the gate disk":   {LimitedBy: ByGate, Gate: "disk"},
	} {
		if p.Rate = 42 * mb; p.String() != "42 MB/s"+want {
			t.Error(p)
		}
	}
}

func TestTheReportKeepsTheWorstDelayAndEachSlowedBroker(t *testing.T) {
	var r Report
	r.Add(900*time.Millisecond, 0, nil)
	if want := "Write delay: 0 ms before the copies, 0 ms on average during them, and 900 ms at worst."; r.String() != want {
		t.Error(r.String())
	}
	r.Add(0, time.Second, []state.BrokerID{4, 5})
	r.Add(0, time.Second, []state.BrokerID{2, 4})
	if r.Highest != 0.9 || r.SlowedSeconds != 2 || fmt.Sprint(r.Slowed) != "[2 4 5]" {
		t.Errorf("%+v", r)
	}
}
