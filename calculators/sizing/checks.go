package sizing

import (
	"math"
	"slices"

	"ballast/state"
)

// This file checks whether the brokers can carry the topic. It compares the replicas, network traffic and disk
// space of each broker with their limits.

const (
	// DefaultMaxReplicas is the rule of thumb for replicas per broker in Confluent's
	// "Apache Kafka Supports 200K Partitions Per Cluster" (2018).
	DefaultMaxReplicas = 4000

	// maxInRequest is how many partitions a controller creates per request.
	maxInRequest = 10_000
	// segmentBytes is Kafka's default of segment.bytes.
	segmentBytes = 1 << 30
	// segmentSeconds is Kafka's default of segment.ms, in seconds.
	segmentSeconds = 7 * 24 * 3600
)

// brokerLimit is a limit that applies to each broker, such as its free disk space.
type brokerLimit struct {
	code string
	unit Unit
	// unchecked is the reason why the limit cannot be checked at all, or "".
	unchecked string
	// whyUnknown is the reason to report if the limit of any broker is unknown.
	whyUnknown string
	// measure returns a broker's load with its share of the topic, or nil if its limit is unknown.
	measure func(b *Broker, s share) *Measure
}

// brokerLimits returns the limits of brokers in the order in which they are shown.
func brokerLimits(in *Input, r *Report) []brokerLimit {
	noNetwork := ""
	if in.Network == 0 {
		noNetwork = "the network bandwidth of brokers is not given"
	}
	w := workload{Input: in, rate: r.ratePerPartition()}
	return []brokerLimit{
		{code: "replicas", unit: Replicas, measure: w.replicas},
		{code: "network_in", unit: BytesPerSecond, measure: w.networkIn, unchecked: noNetwork},
		{code: "network_out", unit: BytesPerSecond, measure: w.networkOut, unchecked: noNetwork},
		{code: "disk", unit: Bytes, measure: w.disk, whyUnknown: "the free disk space of some brokers is unknown"},
	}
}

// workload turns a broker's share of the topic into load.
type workload struct {
	*Input
	// rate is how many bytes per second producers write to one partition.
	rate float64
}

func (w workload) replicas(b *Broker, s share) *Measure {
	return &Measure{Value: int64(b.Replicas) + s.replicas, Limit: int64(w.MaxReplicas)}
}

func (w workload) networkIn(_ *Broker, s share) *Measure {
	return &Measure{Value: roundUp(w.rate * float64(s.replicas)), Limit: w.usableBandwidth()}
}

// networkOut counts each record once for every consumer group and every follower.
func (w workload) networkOut(_ *Broker, s share) *Measure {
	sent := w.rate * float64(s.leaders) * float64(w.Groups+s.followers)
	return &Measure{Value: roundUp(sent), Limit: w.usableBandwidth()}
}

func (w workload) usableBandwidth() int64 {
	return int64(float64(w.Network) / 100 * float64(100-w.NetworkHeadroom))
}

// disk measures the log dir with the least free space. It assumes that all log dirs get the same number of
// replicas, since Kafka puts a new replica into the log dir with the fewest partitions.
func (w workload) disk(b *Broker, s share) *Measure {
	free, dirs, known := fullestLogDir(b.LogDirs)
	if !known {
		return nil
	}
	// Kafka deletes only whole segments, so a replica can hold up to one segment beyond its retention.
	segmentSize := min(segmentBytes, w.rate*segmentSeconds)
	replicaSize := w.rate*float64(w.Retention) + segmentSize
	replicasPerDir := ceilDiv(s.replicas, dirs)
	needed := state.DiskNeeded(replicaSize*float64(replicasPerDir), w.DiskHeadroom)
	alreadyStored := b.TopicBytes / dirs // The topic can keep using the space that it has now.
	return &Measure{Value: roundUp(needed), Limit: free + alreadyStored}
}

// fullestLogDir returns the free space of the fullest log dir that accepts replicas, and
// the number of such log dirs.
func fullestLogDir(list []state.LogDir) (free, dirs int64, known bool) {
	for _, d := range list {
		if !d.AcceptsReplicas() {
			continue
		}
		if !d.Usable.Known {
			return 0, 0, false
		}
		dirs++
		if dirs == 1 || d.Usable.Bytes < free {
			free = d.Usable.Bytes
		}
	}
	return free, dirs, dirs > 0
}

// ratePerPartition is what producers write to one partition, in bytes per second.
func (r *Report) ratePerPartition() float64 { return float64(r.Demand) / float64(r.Partitions) }

// roundUp rounds up to a whole number. It ignores a tiny excess that comes from floating-point arithmetic.
func roundUp(f float64) int64 {
	const tinyExcess = 1e-6
	f = min(f, math.MaxInt64/2) // The conversion must not overflow.
	return int64(math.Ceil(f - tinyExcess))
}

// checks compares the topic in the report with all limits, and returns a Check for each.
func checks(in *Input, r *Report) []Check {
	factor := &Measure{Value: int64(in.RF), Limit: int64(len(in.Brokers))}
	out := []Check{{Code: "replication_factor", Unit: Brokers, Alive: factor}}
	for _, l := range brokerLimits(in, r) {
		out = append(out, l.check(in, r))
	}
	added := &Measure{Value: int64(r.Partitions - r.Existing), Limit: maxInRequest}
	out = append(out, Check{Code: "request", Unit: Partitions, Alive: added})
	if in.Consumers > 0 {
		most := ceilDiv(int64(r.Partitions), int64(in.Consumers)) // The busiest member reads this many partitions.
		busiest := &Measure{Value: roundUp(r.ratePerPartition() * float64(most)), Limit: in.ConsumerRate}
		out = append(out, Check{Code: "consumers", Unit: BytesPerSecond, Alive: busiest})
	}
	for i := range out {
		switch c := &out[i]; {
		case c.Alive.isBroken() || c.Dead.isBroken():
			c.Verdict = Broken
		case c.Unchecked != "":
			c.Verdict = Unchecked
		default:
			c.Verdict = OK
		}
	}
	return out
}

// check compares the brokers with a limit twice: with all of them alive, and after the failure of the broker
// that burdens the others most. The results are Check.Alive and Check.Dead.
func (l *brokerLimit) check(in *Input, r *Report) Check {
	c := Check{Code: l.code, Unit: l.unit, Unchecked: l.unchecked}
	if l.unchecked != "" {
		return c
	}
	c.Alive = l.worst(in, r, in.Brokers)
	for i := range in.Brokers {
		if m := l.worst(in, r, afterFailure(in.Brokers, i)); m.isTighterThan(c.Dead) {
			m.Failed = &in.Brokers[i].ID
			c.Dead = m
		}
	}
	// Whether a limit is known depends only on the broker, so an empty share is enough to find out.
	hasUnknownLimit := func(b Broker) bool { return l.measure(&b, share{}) == nil }
	switch {
	case slices.ContainsFunc(in.Brokers, hasUnknownLimit):
		c.Unchecked = l.whyUnknown
	case c.Alive == nil:
		c.Unchecked = "the replicas do not fit on the brokers"
	}
	return c
}

// worst returns the measure of the broker that is nearest to its limit, or furthest above it. It returns nil
// if no broker can be measured. The argument brokers is all of in.Brokers, or those that are left after a failure.
func (l *brokerLimit) worst(in *Input, r *Report, brokers []Broker) *Measure {
	if clusterSize := len(in.Brokers); in.RF > clusterSize { // The topic does not fit even with all brokers alive.
		return nil
	}
	rf := min(in.RF, len(brokers)) // If a failure leaves 2 brokers for RF 3, each partition keeps 2 replicas.
	var shares []share
	ok := false
	if in.Spread {
		shares, ok = spread(brokers, evenDomains(brokers, rf), r.Partitions, rf)
	}
	// Ignore the racks if the topic is not spread over them, or if a rack has too few brokers for an even spread.
	if !ok {
		shares, ok = spread(brokers, oneDomain(brokers, rf), r.Partitions, rf)
	}
	if !ok {
		return nil
	}
	var worst *Measure
	for i := range brokers {
		if m := l.measure(&brokers[i], shares[i]); m.isTighterThan(worst) {
			m.Broker = &brokers[i].ID
			worst = m
		}
	}
	return worst
}

func (m *Measure) isBroken() bool { return m != nil && m.Value > m.Limit }

// isTighterThan reports whether a measure is nearer to its limit than another. Any measure is
// tighter than nil.
func (m *Measure) isTighterThan(other *Measure) bool {
	if m == nil || other == nil {
		return m != nil
	}
	// This is m.Value/m.Limit > other.Value/other.Limit, multiplied by both limits. A limit of 0 counts as 1.
	return float64(m.Value)*float64(max(other.Limit, 1)) > float64(other.Value)*float64(max(m.Limit, 1))
}

// afterFailure returns the brokers that are left if the broker at the given index fails. Each takes over an equal
// part of the failed broker's replicas of other topics.
func afterFailure(brokers []Broker, dead int) []Broker {
	left := slices.Delete(slices.Clone(brokers), dead, dead+1)
	for i := range left {
		left[i].Replicas += int(ceilDiv(int64(brokers[dead].Replicas), int64(len(left))))
	}
	return left
}
