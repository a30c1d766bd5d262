package throttle

import (
	"math"
	"time"

	"ballast/apply/delay"
	"ballast/apply/temporary"
	"ballast/state"
)

// broker is the gate's state of one broker. Like congestion control in TCP, the gate cuts a rate
// by a factor when writes wait too long. It then returns quickly to just below the rate that was
// too high, and passes it slowly.
type broker struct {
	rate    float64   // for its backlog; +Inf if only the ceiling limits it
	used    float64   // the part of rate that its copies have got
	tooHigh float64   // the rate before the last cut; 0 if there was none
	cutAt   time.Time // of that cut
	grownAt time.Time
}

const (
	firstRate = 2 * minRate
	cutFactor = 0.7
	// cutEvery leaves time for a cut to reach the brokers, and for their queues to drain.
	cutEvery = 2 * time.Second
	// severe is the multiple of its limit at which a single delay causes a cut.
	severe = 3

	growEvery = time.Second
	// A rate grows by approach times its distance from the rate that was too high, within these bounds.
	approach, slowestGrowth, fastestGrowth = 0.25, 0.005, 0.6

	// achievedOver is the least time over which the achieved rate is measured.
	achievedOver = 3 * time.Second
	// achievedMargin allows for the bursts in which bytes arrive.
	achievedMargin = 1.2
)

// Copied is how many bytes each broker has received and sent in a run, up to a moment.
type Copied struct {
	At             time.Time
	Received, Sent map[state.BrokerID]int64
}

// StartSlowly makes all brokers start at a low rate, which [Rates.Steer] then raises. Without
// it they start at the ceiling.
func (r *Rates) StartSlowly() {
	r.slowStart = true
	clear(r.brokers)
	clear(r.windows)
}

// NoteCopied adds a measurement of the copies. A cut starts from the rate that a broker has really
// achieved, which can be far below its throttle.
func (r *Rates) NoteCopied(c Copied) {
	r.copied = append(r.copied, c)
	for len(r.copied) > 2 && c.At.Sub(r.copied[1].At) >= achievedOver {
		r.copied = r.copied[1:]
	}
}

// achieved returns the most that a broker can have copied per second lately, or +Inf if that is unknown.
func (r *Rates) achieved(id state.BrokerID) float64 {
	if len(r.copied) < 2 {
		return math.Inf(1)
	}
	first, last := r.copied[0], r.copied[len(r.copied)-1]
	bytes := max(last.Received[id]-first.Received[id], last.Sent[id]-first.Sent[id])
	return max(achievedMargin*float64(bytes)/last.At.Sub(first.At).Seconds(), r.floor())
}

// Steer adapts the rate of each broker that copies to its write delay. A broker without a
// reading has no producers that the gate could see.
func (r *Rates) Steer(now time.Time, readings map[state.BrokerID]delay.Reading) {
	for id, b := range r.brokers {
		d := readings[id]
		switch {
		case b.used == 0, now.Sub(b.cutAt) < cutEvery:
		case d.Latest > d.Limit && (d.Typical > d.Limit || d.Latest > severe*d.Limit):
			r.cut(now, id)
		case max(d.Latest, d.Typical) <= d.Limit:
			r.grow(now, b)
		}
	}
}

func (r *Rates) cut(now time.Time, id state.BrokerID) {
	b := r.brokers[id]
	achieved := r.achieved(id)
	b.tooHigh = max(min(b.used, achieved), r.floor())
	b.rate = max(cutFactor*b.tooHigh, r.floor())
	b.cutAt = now
	for _, name := range []string{state.FollowerRate, state.LeaderRate} {
		if w := r.windows[temporary.BrokerKey(id, name)]; w != nil {
			w.limitPast(achieved)
		}
	}
}

// grow raises a rate that is in use. An unused one would prove nothing, and arrive all at once later.
func (r *Rates) grow(now time.Time, b *broker) {
	if b.grownAt.IsZero() {
		b.grownAt = now
	}
	if now.Sub(b.grownAt) < growEvery || b.used < b.rate/2 {
		return
	}
	growth := fastestGrowth
	if b.tooHigh > 0 {
		growth = min(max(approach*math.Abs(b.rate/b.tooHigh-1), slowestGrowth), fastestGrowth)
	}
	b.grownAt = now
	b.rate *= 1 + growth
	if b.rate >= float64(r.ceiling) {
		b.rate = math.Inf(1)
	}
}
