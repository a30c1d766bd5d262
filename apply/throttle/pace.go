package throttle

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"ballast/apply/internal/delay"
	"ballast/internal/phrase"
	"ballast/state"
)

// Limit is what keeps the copies of a run from going faster.
type Limit string

// The limits.
const (
	ByThrottle  Limit = "throttle"   // the throttle of the configuration, which some broker has reached
	BySlowStart Limit = "slow_start" // the rate is still rising
	ByProducers Limit = "producers"  // the write delay of some brokers
	ByGate      Limit = "gate"       // a gate blocks a move, and no other move is ready to start
)

// Pace is how fast the copies of a run are at one moment, and why.
type Pace struct {
	// Rate is in bytes per second, over the last seconds.
	Rate float64 `json:"rate"`
	// WriteDelay is the slowest broker's delay. It is nil if it is not measured.
	WriteDelay *float64 `json:"write_delay_seconds,omitempty"`
	// LimitedBy is "" if none of the limits applies.
	LimitedBy Limit `json:"limited_by,omitempty"`
	// Slowed is set for ByProducers.
	Slowed []state.BrokerID `json:"slowed_brokers,omitempty"`
	// Gate is set for ByGate. It is the gate's name.
	Gate string `json:"gate,omitempty"`
	// Behind has the copies that do not catch up with their leader.
	Behind []state.TopicPartition `json:"falling_behind,omitempty"`
	// AtLowestRate has the brokers that have copied at the lowest rate for a minute or more.
	AtLowestRate []state.BrokerID `json:"lowest_rate_brokers,omitempty"`
	// Down has the brokers that are down, and without which some copies in progress cannot continue.
	Down []state.BrokerID `json:"down_brokers,omitempty"`
}

// String returns words such as "42 MB/s, write delay 31 ms, limited by the throttle".
func (p Pace) String() string {
	parts := []string{phrase.Bytes(int64(p.Rate)) + "/s", p.Delay(), p.Reason(), p.Waiting()}
	return strings.Join(slices.DeleteFunc(parts, func(part string) bool { return part == "" }), ", ")
}

// Delay returns words such as "write delay 31 ms", or "" if it is not measured.
func (p Pace) Delay() string {
	if p.WriteDelay == nil {
		return ""
	}
	return "write delay " + milliseconds(*p.WriteDelay)
}

// Waiting returns words such as "waiting for broker 5 (down)", or "" if no copy needs a broker that is down.
func (p Pace) Waiting() string {
	if len(p.Down) == 0 {
		return ""
	}
	return "waiting for " + phrase.Brokers(p.Down) + " (down)"
}

// Reason returns words such as "limited by the throttle", or "" if no limit is known.
func (p Pace) Reason() string {
	switch p.LimitedBy {
	case ByThrottle:
		return "limited by the throttle"
	case BySlowStart:
		return "speeding up"
	case ByProducers:
		return "slowed for the producers of " + phrase.Brokers(p.Slowed)
	case ByGate:
		return "other moves wait for " + cmp.Or(awaitedAtGate[p.Gate], "the gate "+p.Gate)
	}
	return ""
}

// awaitedAtGate says what a move waits for at each gate. It has the gates of docs/explanations/runs.md. A pace that a
// newer version has written to the journal can name others.
var awaitedAtGate = map[string]string{
	"disk":             "disk space",
	"foreign_move":     "a running move",
	"in_sync":          "replicas to catch up",
	"keeps_records":    "a new plan",
	"leader":           "a partition to get a leader",
	"metadata":         "brokers that are behind",
	"min_isr":          "a partition below its min ISR",
	"min_isr_change":   "enough in-sync replicas",
	"min_isr_hold":     "enough in-sync replicas",
	"offline":          "a partition to get a leader",
	"own_move":         "a running move",
	"pause":            "the pause to end",
	"replicas_changed": "a new plan",
	"stall":            "a stalled copy",
	"takeover":         "an earlier move",
	"targets_alive":    "a broker that is down",
	"throttle":         "the throttle to take effect",
	"topic_still":      "a running move",
	"under_replicated": "replicas to catch up",
	"unknown":          "brokers to respond",
	"window":           "the next window",
	"writable":         "a new plan",
}

// Limit returns what limits the copies that run now. Brokers can have different limits, so it returns the first of
// [ByProducers], [BySlowStart] and [ByThrottle] that applies to any broker. With ByProducers, it also returns the
// brokers. It returns "" if none of the three applies, as when links or disks are the bottleneck.
func (r *Rates) Limit() (limit Limit, slowed []state.BrokerID) {
	var isAnyRising, isAnyAtMaxRate bool
	for id, b := range r.brokers {
		switch {
		case b.usableRate() == 0: // It copies nothing.
		case r.isKeptBelowMaxRate(b) && !b.isCalm():
			slowed = append(slowed, id)
		case r.isKeptBelowMaxRate(b) && b.isRising:
			isAnyRising = true
		case r.copiesAtMaxRate(id):
			isAnyAtMaxRate = true
		}
	}
	switch {
	case len(slowed) > 0:
		slices.Sort(slowed)
		return ByProducers, slowed
	case isAnyRising:
		return BySlowStart, nil
	case isAnyAtMaxRate:
		return ByThrottle, nil
	}
	return "", nil
}

// copiesAtMaxRate reports whether a broker's rate is the max rate, and its measured throughput comes close to it.
// For example, with a max rate of 100 MB/s, a broker that copies only 20 MB/s is limited by something else.
func (r *Rates) copiesAtMaxRate(id state.BrokerID) bool {
	// Kafka delivers about 0.75 of a throttle. This fraction leaves a small margin below that.
	const minFractionOfMaxRate = 0.7
	throughput, _ := r.throughput(id, quotaWindow) // It is 0 until there are enough measurements.
	return r.Of(id) == r.maxRate && throughput >= minFractionOfMaxRate*float64(r.maxRate)
}

// HoldsBackCopies reports whether the rate that [Rates.Steer] has chosen keeps any copy below the max rate.
func (r *Rates) HoldsBackCopies() bool {
	return slices.ContainsFunc(slices.Collect(maps.Values(r.brokers)), r.isKeptBelowMaxRate)
}

// isKeptBelowMaxRate reports whether a broker's rate is below the max rate, and its copies would use a higher one.
func (r *Rates) isKeptBelowMaxRate(b *broker) bool {
	// A copy between brokers gains from a higher rate only on the broker that is its bottleneck. A move between log dirs
	// involves no other broker, so it can always use the whole rate.
	wouldUseHigherRate := b.isBottleneck || b.movesLogDir
	return b.rate < float64(r.maxRate) && wouldUseHigherRate
}

// AtLowestRate returns the brokers whose write delay has kept their copies at the lowest rate for at least
// the given time.
func (r *Rates) AtLowestRate(now time.Time, atLeast time.Duration) (ids []state.BrokerID) {
	for id, b := range r.brokers {
		if !b.lowestSince.IsZero() && now.Sub(b.lowestSince) >= atLeast {
			ids = append(ids, id)
		}
	}
	slices.Sort(ids)
	return ids
}

// AllAtLowestRate reports whether no broker copies much faster than the lowest rate.
func (r *Rates) AllAtLowestRate() bool {
	for _, b := range r.brokers {
		if b.usableRate() > recoveredRate {
			return false
		}
	}
	return true
}

// WorstReading returns the highest write delay of a broker since its rate has last recovered. It is the zero Reading
// for a broker that has not copied.
func (r *Rates) WorstReading(id state.BrokerID) delay.Reading {
	if b := r.brokers[id]; b != nil {
		return b.worst
	}
	return delay.Reading{}
}

// Report sums up the write delay of the slowest broker during the copies of a run. All numbers are in seconds.
// Create it with Before set to the delay before the copies. Add fills in the other fields.
type Report struct {
	Before        float64          `json:"before_seconds"`
	Mean          float64          `json:"mean_seconds"`
	Highest       float64          `json:"highest_seconds"`
	Seconds       float64          `json:"measured_seconds"` // how long the delay was measured
	SlowedSeconds float64          `json:"slowed_seconds"`   // how long it limited the copies
	Slowed        []state.BrokerID `json:"slowed_brokers,omitempty"`
}

// Add counts a delay that has lasted for the given time, and the brokers that were slowed because of it.
func (r *Report) Add(writeDelay, lasted time.Duration, slowed []state.BrokerID) {
	r.Highest = max(r.Highest, writeDelay.Seconds())
	r.Seconds += lasted.Seconds()
	if r.Seconds > 0 { // This is a running mean, weighted by time.
		r.Mean += (writeDelay.Seconds() - r.Mean) * lasted.Seconds() / r.Seconds
	}
	if len(slowed) > 0 {
		r.SlowedSeconds += lasted.Seconds()
		r.Slowed = state.Union(r.Slowed, slowed...)
		slices.Sort(r.Slowed)
	}
}

// Advice returns a sentence that says how to copy faster, if the write delay has limited most of the copying. Otherwise
// it returns "".
func (r *Report) Advice() string {
	if r.SlowedSeconds <= r.Seconds/2 {
		return ""
	}
	return "To copy faster, at the price of slower writes, raise max_write_delay in the apply block."
}

// noticeableDelay is the delay in seconds from which single writes can take a second.
const noticeableDelay = 0.1

// String returns one to four sentences.
func (r *Report) String() string {
	s := fmt.Sprintf("Measured write delay: %s before the copies, %s on average during them, and up to %s.",
		milliseconds(r.Before), milliseconds(r.Mean), milliseconds(r.Highest))
	if r.Highest >= noticeableDelay {
		s += " Single writes were not measured, and can take ten times longer."
	}
	if len(r.Slowed) > 0 {
		s += fmt.Sprintf(" Copies were slowed for the producers of %s, %.0f %% of the time.",
			phrase.Brokers(r.Slowed), 100*r.SlowedSeconds/max(r.Seconds, 1))
	}
	return strings.TrimSpace(s + " " + r.Advice())
}

func milliseconds(seconds float64) string { return fmt.Sprintf("%.0f ms", 1000*seconds) }
