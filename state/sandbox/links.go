package sandbox

import (
	"math"
	"slices"
	"time"

	"ballast/state"
)

// This file simulates the brokers' network links. Copies share a broker's link with clients. Here, clients are
// producers, consumers and in-sync followers. Clients always get their full rates, but the fuller a link is, the longer
// their writes take.

// tenGigabits is the speed of a common link, in bytes per second.
const tenGigabits = 1_250_000_000

// copyShare is the share of a link that copies get even if clients need all of it, because TCP
// gives producers no priority.
const copyShare = 0.25

// A write over an idle link takes idleDelay. The link's queue adds halfFullDelay at half load, and
// fullDelay at full load. On real brokers behind full links, the median write took 2.2 s.
const (
	idleDelay     = 2 * time.Millisecond
	halfFullDelay = 15 * time.Millisecond
	fullDelay     = 2 * time.Second
)

// direction holds the traffic and the limits of either what a broker sends or what it receives.
// Rates are in bytes per second.
type direction struct {
	// clients is the traffic of producers, consumers and in-sync followers.
	clients float64
	// copies is the traffic of the replicas that are out of sync.
	copies float64
	// link is the part of the broker's link that clients leave for copies.
	link limit
	// unthrottled is Options.CopyRate, which limits the copies that no throttle applies to.
	unthrottled limit
	// throttle is the broker's replication throttle.
	throttle limit
}

// resetLinks computes the client traffic of every broker, and the bandwidth that is left for copies. It zeroes the
// other fields of each direction. Afterwards, resetLimits sets the throttles, and grantBandwidth adds the copies.
func (c *cluster) resetLinks() {
	for _, b := range c.brokers {
		b.sending = direction{}
		b.receiving = direction{}
	}
	for p := range c.withProducers() {
		for _, replicaDir := range p.dirs {
			b := replicaDir.broker
			if slices.Contains(p.isr, b.id) {
				b.receiving.clients += p.writeRate()
			}
			if b.id == p.leader {
				// The leader sends each written byte once to each in-sync follower, and p.readers times to consumers.
				followers := float64(len(p.isr) - 1)
				b.sending.clients += p.writeRate() * (followers + p.readers)
			}
		}
	}
	for _, b := range c.brokers {
		linkSpeed := b.link
		for _, side := range []*direction{&b.sending, &b.receiving} {
			side.link.left = max(linkSpeed-side.clients, copyShare*linkSpeed)
			side.unthrottled.left = float64(c.CopyRate)
		}
	}
}

// linkDelay returns how long a write takes over the broker's link. The load is the traffic divided by the link's
// speed. The fuller of the two directions decides, because a fetch needs both.
//
// The result is idleDelay plus a wait in the link's queue:
//   - Below a load of about 0.99, the wait grows as in an M/M/1 queue. It is 15 ms at 0.5, and 135 ms at 0.9.
//   - From there on, it grows linearly. It is 2 s at 1, and 3 s at 1.5.
//   - It never exceeds maxReplicaLag, the time after which Kafka takes a slow follower out of the ISR.
func (b *broker) linkDelay() time.Duration {
	load := max(b.sending.clients+b.sending.copies, b.receiving.clients+b.receiving.copies) / b.link
	// The cap on the load keeps linearWait at or below maxReplicaLag.
	const maxLoad = float64(maxReplicaLag) / float64(fullDelay)
	linearWait := float64(fullDelay) * min(load, maxLoad)
	if load < 1 {
		// mm1Wait grows without bound near full load, so linearWait caps it.
		mm1Wait := float64(halfFullDelay) * load / (1 - load)
		return idleDelay + time.Duration(min(linearWait, mm1Wait))
	}
	return idleDelay + time.Duration(linearWait)
}

// WideLink returns a link speed that keeps every link at most half full. It allows for copies at
// copyRate, and for moves that triple the client traffic of the busiest broker. The result and
// copyRate are in bytes per second. The result is a multiple of 10 Gbit/s.
func (s *Sandbox) WideLink(copyRate int64) int64 {
	c, unlock := s.lock()
	defer unlock()
	c.allocateBandwidth() // This brings the client traffic of the brokers up to date.
	busiest := 0.0
	for _, b := range c.brokers {
		busiest = max(busiest, b.sending.clients, b.receiving.clients)
	}
	const headroom, trafficGrowth = 2, 3
	const maxSpeed = math.MaxInt64 / 2 // Rounding up must not overflow.
	peak := float64(copyRate) + trafficGrowth*busiest
	needed := min(headroom*peak, maxSpeed)
	multiple := max(1, int64(math.Ceil(needed/tenGigabits)))
	return multiple * tenGigabits
}

// SetLink sets the link speed of the given brokers, or of all brokers if there are no ids. The speed must be above 0.
func (s *Sandbox) SetLink(bytesPerSecond int64, ids ...state.BrokerID) {
	c, unlock := s.lock()
	defer unlock()
	for _, b := range c.brokers {
		if len(ids) == 0 || slices.Contains(ids, state.BrokerID(b.id)) {
			b.link = float64(bytesPerSecond)
		}
	}
	c.ratesStale = true
}
