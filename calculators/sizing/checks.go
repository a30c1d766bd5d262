package sizing

import (
	"math"
	"slices"

	"ballast/state"
)

// This file checks whether the brokers can carry the topic. It compares the replicas, network traffic and disk
// space of each broker with their limits. It also checks the replication factor, the number of new partitions and the
// rate of the busiest consumer.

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
	replicasPerDir := ceilDiv(s.replicas, dirs)
	needed := state.DiskNeeded(w.replicaSize()*float64(replicasPerDir), w.DiskHeadroom)
	// The need includes the data that the topic already has here, so the space of that data counts as available.
	alreadyStored := b.TopicBytes / dirs
	return &Measure{Value: roundUp(needed), Limit: free + alreadyStored}
}

// replicaSize returns the most bytes that one replica holds. Kafka deletes only whole segments, so that is the data of
// the retention time plus one segment.
func (w workload) replicaSize() float64 {
	// Kafka starts a new segment when the last one is full or too old. A slow partition reaches the age limit first.
	segmentSize := min(segmentBytes, w.rate*segmentSeconds)
	retentionSeconds := float64(w.Retention)
	return w.rate*retentionSeconds + segmentSize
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
		out[i].Verdict = verdictOf(&out[i])
	}
	return out
}

// verdictOf evaluates the figures of a check. An incomplete check can still be Broken: one broker's disk can be too
// small while the free space of another broker is unknown.
func verdictOf(c *Check) Verdict {
	switch {
	case c.Alive.isBroken() || c.Dead.isBroken():
		return Broken
	case c.Unchecked != "":
		return Unchecked
	}
	return OK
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
	case c.Alive == nil: // All limits are known, so worst has returned nil for its other reason.
		c.Unchecked = "the replicas do not fit on the brokers"
	}
	return c
}

// worst returns the measure of the broker that is nearest to its limit, or furthest above it. The argument brokers is
// all of in.Brokers, or those that are left after a failure.
//
// It returns nil for two reasons: the replicas do not fit on the brokers, or the limits of all brokers are unknown.
func (l *brokerLimit) worst(in *Input, r *Report, brokers []Broker) *Measure {
	shares, fits := sharesOfBrokers(in, r.Partitions, brokers)
	if !fits {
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

// sharesOfBrokers returns each broker's share of the topic, or false if the replicas do not fit.
//
// RF 3 does not fit a cluster of 2 brokers. But it fits a cluster of 3 brokers even after one has failed: the topic
// exists by then, and each partition keeps 2 replicas.
func sharesOfBrokers(in *Input, partitions int, survivors []Broker) (shares []share, fits bool) {
	if clusterSize := len(in.Brokers); in.RF > clusterSize {
		return nil, false
	}
	rf := min(in.RF, len(survivors))
	if in.Spread {
		if shares, fits = spread(survivors, evenDomains(survivors, rf), partitions, rf); fits {
			return shares, true
		}
	}
	// Ignore the racks if the topic is not spread over them, or if a rack has too few brokers for an even spread.
	return spread(survivors, oneDomain(survivors, rf), partitions, rf)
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
