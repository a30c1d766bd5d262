package planner

import (
	"cmp"
	"math"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/planner/schedule"
)

// bottleneckFactor is how many times slower a limit on concurrent moves must make a plan to count as its bottleneck.
const bottleneckFactor = 1.5

// bindingLimit returns the limit that slows a plan's moves the most. It needs the bytes that each broker sends and
// receives, so addTransfers must have filled p.Brokers.
func bindingLimit(p *plans.Plan, sim *simulation) plans.Limit {
	limit, seconds := slowestLink(p, sim)
	if elections := electionSeconds(p); elections > seconds {
		limit, seconds = plans.LimitElections, elections
	}
	// The controller needs time for each move, even for one without data. Without a minimum, this time would be the
	// bottleneck of every small plan that copies nothing.
	const negligibleSeconds = 1
	if overhead := float64(len(sim.moves)) / movesPerSecond; overhead > max(seconds, negligibleSeconds) {
		limit, seconds = plans.LimitController, overhead
	}
	// So far, seconds is the time that the plan needs even if all moves run at once. The limits on concurrent moves
	// can be the bottleneck only if the simulation takes much longer than that.
	if sim.Seconds < bottleneckFactor*seconds {
		return limit
	}
	return cmp.Or(concurrencyLimit(plans.LimitsOf(p.Apply), sim), limit)
}

// slowestLink returns the longest time that a broker needs to send or receive its copies, and what sets its rate.
func slowestLink(p *plans.Plan, sim *simulation) (limit plans.Limit, seconds float64) {
	limit = rateLimit(p.Apply)
	consider := func(l plans.Limit, bytes, throttle int64) {
		const writeRate = 0 // Leave out the producers, so that the result is a lower bound.
		if needed := schedule.CopySeconds(bytes, throttle, writeRate); needed > seconds {
			limit, seconds = l, needed
		}
	}
	for i, existingThrottle := range sim.brokers {
		b := &p.Brokers[i] // p.Brokers and sim.brokers have the same order.
		consider(rateLimit(p.Apply), max(b.BytesIn, b.BytesOut), p.Apply.BytesPerSecond)
		if existingThrottle.In > 0 {
			consider(plans.LimitExistingThrottle, b.BytesIn, existingThrottle.In)
		}
		if existingThrottle.Out > 0 {
			consider(plans.LimitExistingThrottle, b.BytesOut, existingThrottle.Out)
		}
	}
	return limit, seconds
}

// rateLimit returns the limit on the rate of apply's copies: the throttle, or else the network link.
func rateLimit(a config.Apply) plans.Limit {
	if a.BytesPerSecond > 0 {
		return plans.LimitThrottle
	}
	return plans.LimitLink
}

// concurrencyLimit returns the limit on concurrent moves that slows the plan much, or "" if none does.
//
// It relaxes the limits one after another, and simulates the plan again each time. A relaxed limit stays relaxed. So if
// two limits must both be relaxed to speed up the plan, the result is the one that is tried later.
func concurrencyLimit(l schedule.Limits, sim *simulation) plans.Limit {
	moves := lists.Map(sim.moves, func(m *move) *schedule.Move { return &m.Move })
	isMuchShorter := func() bool { return bottleneckFactor*schedule.Simulate(moves, l, sim.brokers).Seconds < sim.Seconds }
	l.Partitions = math.MaxInt
	if isMuchShorter() {
		return plans.LimitBatchPartitions
	}
	l.PerBroker *= 4 // The factor is a rough choice for "much higher".
	if isMuchShorter() {
		return plans.LimitMovesPerBroker
	}
	l.Bytes = math.MaxInt64
	if isMuchShorter() {
		return plans.LimitBatchBytes
	}
	return ""
}
