package throttle

import (
	"fmt"
	"slices"
	"time"

	"ballast/internal/phrase"
	"ballast/state"
)

// Limit is what keeps the copies of a run from going faster.
type Limit string

// The limits.
const (
	ByCeiling   Limit = "ceiling"    // the throttle of the configuration
	BySlowStart Limit = "slow_start" // the rate is still rising
	ByProducers Limit = "producers"  // the write delay of some brokers
	ByGate      Limit = "gate"       // all other moves wait for a gate
)

// Pace is how fast the copies of a run are at one moment, and why.
type Pace struct {
	Rate       float64                `json:"rate"`                          // bytes per second over the last seconds
	WriteDelay *float64               `json:"write_delay_seconds,omitempty"` // of the slowest broker; nil if it is not measured
	LimitedBy  Limit                  `json:"limited_by,omitempty"`          // "" without a throttle
	Slowed     []state.BrokerID       `json:"slowed_brokers,omitempty"`      // of ByProducers
	Gate       string                 `json:"gate,omitempty"`                // of ByGate: its name
	Behind     []state.TopicPartition `json:"falling_behind,omitempty"`      // copies that do not catch up with their leader
}

// String returns words such as "42 MB/s, write delay 31ms, limited by the throttle".
func (p Pace) String() string {
	s := phrase.Bytes(int64(p.Rate)) + "/s"
	if p.WriteDelay != nil {
		s += ", write delay " + milliseconds(*p.WriteDelay)
	}
	switch p.LimitedBy {
	case ByCeiling:
		s += ", limited by the throttle"
	case BySlowStart:
		s += ", speeding up"
	case ByProducers:
		s += ", slowed for the producers of " + phrase.Brokers(p.Slowed)
	case ByGate:
		s += ", other moves wait for the gate " + p.Gate
	}
	return s
}

// Limit returns what limits the copies that run now. With [ByProducers], it also returns the brokers.
func (r *Rates) Limit() (Limit, []state.BrokerID) {
	slowed := r.slowed()
	if len(slowed) == 0 {
		return ByCeiling, nil
	}
	slowed = slices.DeleteFunc(slowed, func(id state.BrokerID) bool { return r.brokers[id].isStarting() })
	if len(slowed) == 0 {
		return BySlowStart, nil
	}
	return ByProducers, slowed
}

// Report is how the write delay of the slowest broker behaved during the copies of a run.
type Report struct {
	Before        float64          `json:"before_seconds"`
	Mean          float64          `json:"mean_seconds"`
	Highest       float64          `json:"highest_seconds"`
	Seconds       float64          `json:"measured_seconds"` // for how long it was measured
	SlowedSeconds float64          `json:"slowed_seconds"`   // for how long it limited the copies
	Slowed        []state.BrokerID `json:"slowed_brokers,omitempty"`
}

// Add counts a delay that has lasted for some time, and the brokers that were slowed for it.
func (r *Report) Add(delay, lasted time.Duration, slowed []state.BrokerID) {
	r.Highest = max(r.Highest, delay.Seconds())
	if r.Seconds += lasted.Seconds(); r.Seconds > 0 {
		r.Mean += (delay.Seconds() - r.Mean) * lasted.Seconds() / r.Seconds
	}
	if len(slowed) > 0 {
		r.SlowedSeconds += lasted.Seconds()
		r.Slowed = append(r.Slowed, state.Without(slowed, r.Slowed)...)
		slices.Sort(r.Slowed)
	}
}

// String returns one or two sentences.
func (r *Report) String() string {
	s := fmt.Sprintf("Write delay: %s before the copies, %s on average during them, and %s at worst.",
		milliseconds(r.Before), milliseconds(r.Mean), milliseconds(r.Highest))
	if len(r.Slowed) > 0 {
		s += fmt.Sprintf(" Copies were slowed for the producers of %s, %.0f %% of the time.",
			phrase.Brokers(r.Slowed), 100*r.SlowedSeconds/max(r.Seconds, 1))
	}
	return s
}

func milliseconds(seconds float64) string { return fmt.Sprintf("%.0f ms", 1000*seconds) }
