package throttle

import (
	"math"
	"slices"
	"time"

	"ballast/state"
)

// Copied is how many bytes each broker has received and sent in a run, up to a moment. They
// include the live writes of the copied partitions, less what retention has deleted meanwhile.
type Copied struct {
	At             time.Time
	Received, Sent map[state.BrokerID]int64
	Unknown        []state.BrokerID // brokers with a copy whose receiver has not answered
}

// history has the measurements of Kafka's last quota window, oldest first, and at least two if there are.
type history []Copied

const (
	// achievedOver is the longest time over which the achieved rate is measured.
	achievedOver = 5 * time.Second
	// showsAfter is how long copies must run until their rate shows.
	showsAfter = 3 * time.Second
	// achievedMargin allows for the bursts in which bytes arrive.
	achievedMargin = 1.1
	// creditSeconds is how many seconds of its rate a receiver can copy in one second, to make up
	// for a time in which it was slower.
	creditSeconds = 1.5
)

// NoteCopied adds a measurement of the copies.
func (r *Rates) NoteCopied(c Copied) {
	r.copied = append(r.copied, c)
	for len(r.copied) > 2 && c.At.Sub(r.copied[0].At) > quotaWindow {
		r.copied = r.copied[1:]
	}
}

func (h history) knows(id state.BrokerID) bool {
	return len(h) >= 2 && !slices.ContainsFunc(h, func(c Copied) bool { return slices.Contains(c.Unknown, id) })
}

// achieved returns the most that a broker can have copied per second lately, or +Inf if that is unknown.
func (r *Rates) achieved(id state.BrokerID) float64 {
	h := r.copied
	if !h.knows(id) {
		return math.Inf(1)
	}
	last := h[len(h)-1]
	highest := 0.0
	for i, from := range h[:len(h)-1] { // a rate that is rising shows in the shortest span
		if last.At.Sub(h[i+1].At) < achievedOver {
			bytes := max(last.Received[id]-from.Received[id], last.Sent[id]-from.Sent[id])
			highest = max(highest, float64(bytes)/last.At.Sub(from.At).Seconds())
		}
	}
	return max(achievedMargin*highest, r.floor())
}

// highestThrottle returns the throttle that leaves a receiver creditSeconds of its demand, beside what it
// has received in the quota window. Kafka would let it make up at once for all that it has left
// unused. It is +Inf until writes have felt the copies, if the bytes are unknown, and if none have
// arrived: Kafka's window then begins anew.
func (r *Rates) highestThrottle(now time.Time, id state.BrokerID, want demand) float64 {
	h := r.copied
	if !h.knows(id) || (!r.hasCut && r.broker(id).isCalm()) {
		return math.Inf(1)
	}
	for i := range len(h) - 1 {
		from, last := h[i], h[len(h)-1]
		if span := now.Sub(from.At) + time.Second; span <= quotaWindow && h[i+1].Received[id] > from.Received[id] {
			unmeasured := max(now.Sub(last.At).Seconds(), 0)
			bytes := float64(last.Received[id]-from.Received[id]) + (unmeasured+creditSeconds)*want.backlog
			return bytes/span.Seconds() + want.live // retention can hide the live writes
		}
	}
	return math.Inf(1)
}
