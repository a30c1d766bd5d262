package delay

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"ballast/state"
)

// Reading is the write delay of one broker.
type Reading struct {
	Delay  time.Duration
	Before time.Duration // the baseline, which is the delay before the copies
	Limit  time.Duration // Before, plus max_write_delay
}

// Ratio returns the part of max_write_delay that is in use: 0 at the baseline, and 1 at the limit.
func (r Reading) Ratio() float64 {
	if r.Delay <= r.Before {
		return 0
	}
	return float64(r.Delay-r.Before) / float64(r.Limit-r.Before)
}

// Monitor follows the write delay of brokers.
type Monitor struct {
	cluster  Cluster
	clock    Clock
	realTime bool
	allowed  time.Duration // max_write_delay: how far a delay can rise above its baseline
	sampler  sampler
	causes   attribution
	link     link
	probedAt time.Time
	// isOverQuota is true if a quota has limited the last probe.
	isOverQuota bool

	baseline           map[state.BrokerID]time.Duration
	medianBaseline     time.Duration                    // used for brokers without their own
	shortestRoundTrips map[state.BrokerID]time.Duration // by leader
}

const (
	probeEvery     = 230 * time.Millisecond // not a round number, to avoid running in step with producers or quotas
	idleProbeEvery = 5 * time.Second
	baselineProbes = 7
	idleProbes     = 3 // the baseline ends early if this many probes see no write
)

// ErrNoFollowers means that the brokers have no partition whose delay could be measured.
var ErrNoFollowers = errors.New("no partition on these brokers has all of its followers in sync")

// NewMonitor returns a monitor. The argument allowed is how far a broker's delay can rise above its
// baseline. Pass false for realTime if the clock is simulated, and advances only when somebody sleeps on
// it.
func NewMonitor(cluster Cluster, clock Clock, realTime bool, allowed time.Duration) *Monitor {
	return &Monitor{
		cluster:            cluster,
		clock:              clock,
		realTime:           realTime,
		allowed:            allowed,
		sampler:            sampler{ends: map[state.TopicPartition]int64{}, written: map[state.TopicPartition]time.Time{}},
		causes:             attribution{},
		link:               link{discounts: map[state.BrokerID]time.Duration{}},
		shortestRoundTrips: map[state.BrokerID]time.Duration{},
	}
}

// MeasureBaseline measures the delay of brokers before their copies, which usually takes less than two seconds.
// One successful probe is enough for a baseline. If there is none, MeasureBaseline returns the last probe's error.
func (m *Monitor) MeasureBaseline(ctx context.Context, snapshot *state.Snapshot, brokers []state.BrokerID) error {
	delays, lastErr := m.probeForBaseline(ctx, snapshot, brokers)
	if len(delays) == 0 {
		return lastErr
	}
	m.baseline = map[state.BrokerID]time.Duration{}
	for id, list := range delays {
		slices.Sort(list)
		m.baseline[id] = meanWithoutHighest(list)
	}
	m.medianBaseline = median(slices.Sorted(maps.Values(m.baseline)))
	if m.realTime && m.SeesProducers() {
		m.link.before = m.sharedLateness(ctx)
	}
	return nil
}

// probeForBaseline makes up to baselineProbes probes. It returns all delays that they have measured for each broker,
// and the error of the last probe.
func (m *Monitor) probeForBaseline(
	ctx context.Context, snapshot *state.Snapshot, brokers []state.BrokerID,
) (map[state.BrokerID][]time.Duration, error) {
	delays := map[state.BrokerID][]time.Duration{}
	for probes := 1; ; probes++ {
		readings, err := m.probe(ctx, snapshot, brokers)
		for id, r := range readings {
			delays[id] = append(delays[id], r.Delay)
		}
		isIdle := probes == idleProbes && !m.SeesProducers()
		if probes == baselineProbes || isIdle || errors.Is(err, ErrNoFollowers) {
			return delays, err
		}
		if isInterrupted := m.clock.Sleep(ctx, probeEvery) != nil; isInterrupted {
			return delays, err
		}
	}
}

// median returns the middle value of a sorted list. If there are two, it returns the lower one.
func median(sorted []time.Duration) time.Duration { return sorted[(len(sorted)-1)/2] }

// meanWithoutHighest returns the usual delay of one broker, given its sorted delays. It leaves out the highest delay,
// which can come from a pause of the broker.
//
// It takes the mean because a probe measures 0 if no write is under way. For example, rare writes can give the delays
// 0, 0, 0, 0, 30, 30 and 900 ms. The result is then 10 ms, whereas a median would be 0.
func meanWithoutHighest(sorted []time.Duration) time.Duration {
	if len(sorted) > 1 {
		sorted = sorted[:len(sorted)-1]
	}
	var sum time.Duration
	for _, delay := range sorted {
		sum += delay
	}
	return sum / time.Duration(len(sorted))
}

// Baseline returns the median of the brokers' delays before the copies.
func (m *Monitor) Baseline() time.Duration { return m.medianBaseline }

// SeesProducers reports whether a measured partition was written to in the last minute.
func (m *Monitor) SeesProducers() bool { return m.clock.Now().Sub(m.sampler.lastWrite) <= idleAfter }

// IsOverQuota reports whether a quota on ballast's own requests has made the last measurement slow and coarse.
func (m *Monitor) IsOverQuota() bool { return m.isOverQuota }

// Due reports whether it is time for another measurement.
func (m *Monitor) Due() bool {
	since := m.clock.Now().Sub(m.probedAt)
	return since >= idleProbeEvery || (since >= probeEvery && m.SeesProducers())
}

// Measure returns a reading for each of the brokers that has a partition to measure. If no broker has one, it returns
// no readings and no error. It returns an error if no leader reports its offsets.
//
// The call takes as long as the longest delay. If a leader has just begun to respond late, Measure probes once more. A
// broker that pauses does so at any rate, whereas a queue is still there in the second probe.
func (m *Monitor) Measure(
	ctx context.Context, snapshot *state.Snapshot, brokers []state.BrokerID,
) (map[state.BrokerID]Reading, error) {
	latenessBefore := m.link.lateness
	readings, err := m.probe(ctx, snapshot, brokers)
	if err == nil && m.hasNewLateLeader(latenessBefore) {
		var again map[state.BrokerID]Reading
		again, err = m.probe(ctx, snapshot, brokers)
		maps.Copy(readings, again) // A broker that cannot be measured again keeps its first reading.
	}
	if err != nil && !errors.Is(err, ErrNoFollowers) {
		return nil, err
	}
	return readings, nil
}

// hasNewLateLeader reports whether a leader has responded late to the last probe, and had not before. Late means by a
// quarter of max_write_delay.
func (m *Monitor) hasNewLateLeader(before map[state.BrokerID]time.Duration) bool {
	for id, lateness := range m.link.lateness {
		if late := m.link.discounts[id] + m.allowed/4; lateness > late && before[id] <= late {
			return true
		}
	}
	return false
}

// before returns the delay of a broker before the copies.
func (m *Monitor) before(id state.BrokerID) time.Duration {
	if before, measured := m.baseline[id]; measured {
		return before
	}
	return m.medianBaseline
}

// probe returns one reading for each of the brokers that has a partition to measure.
func (m *Monitor) probe(
	ctx context.Context, snapshot *state.Snapshot, brokers []state.BrokerID,
) (map[state.BrokerID]Reading, error) {
	m.probedAt = m.clock.Now()
	partitions := m.sampler.choose(m.probedAt, snapshot, brokers)
	if len(partitions) == 0 {
		return nil, ErrNoFollowers
	}
	byLeader := map[state.BrokerID][]state.TopicPartition{}
	for tp, p := range partitions {
		byLeader[p.Leader] = append(byLeader[p.Leader], tp)
	}
	next := probe{
		cluster:  m.cluster,
		clock:    m.clock,
		realTime: m.realTime,
		longest:  m.probeTimeout(brokers),
		before:   m.before,
		allowed:  m.allowed,
	}
	measured, err := next.run(ctx, byLeader)
	if err != nil {
		return nil, err
	}
	m.isOverQuota = measured.isOverQuota
	m.sampler.note(m.probedAt, measured)
	delays := m.causes.addProbe(measured.delays, partitions, m.harmless())
	m.addLateResponses(delays, measured.roundTrips)
	readings := map[state.BrokerID]Reading{}
	for _, id := range brokers {
		if delay, isMeasured := delays[id]; isMeasured {
			readings[id] = Reading{Delay: delay, Before: m.before(id), Limit: m.before(id) + m.allowed}
		}
	}
	return readings, nil
}

// harmless returns the highest delay that counts for a broker that does not cause it. See attribution.
func (m *Monitor) harmless() time.Duration {
	if m.baseline == nil { // The usual delay is not known yet, so it needs room.
		return m.allowed / 4
	}
	return m.medianBaseline + m.allowed/10 // With such a delay, a rate can still double.
}

// probeTimeout returns how long a probe waits for a high watermark: four times the highest limit of the brokers, but
// at least a second. The exact value of a longer delay does not matter. Both numbers are rough choices.
func (m *Monitor) probeTimeout(brokers []state.BrokerID) time.Duration {
	timeout := time.Second
	for _, id := range brokers {
		limit := m.before(id) + m.allowed
		timeout = max(timeout, 4*limit)
	}
	return timeout
}

// addLateResponses counts a leader's slow response as a delay, because its producers get slow responses too. If a
// leader has responded in 5 ms before and now takes 80 ms, its delay is at least 75 ms. Without producers, nothing is
// counted. Neither is the part that CheckLink has put down to ballast's own link.
func (m *Monitor) addLateResponses(delays, roundTrips map[state.BrokerID]time.Duration) {
	m.link.lateness = map[state.BrokerID]time.Duration{}
	for id, roundTrip := range roundTrips {
		if shortest, known := m.shortestRoundTrips[id]; !known || roundTrip < shortest {
			m.shortestRoundTrips[id] = roundTrip
		}
		lateness := roundTrip - m.shortestRoundTrips[id]
		m.link.discounts[id] = min(m.link.discounts[id], lateness) // A quicker response shows that the link has recovered.
		if m.SeesProducers() {
			m.link.lateness[id] = lateness
			delays[id] = max(delays[id], lateness-m.link.discounts[id])
		}
	}
}
