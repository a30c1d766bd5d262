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
	Latest  time.Duration // of the last probe
	Typical time.Duration // the second highest of the last seconds, so that one pause does not count
	Limit   time.Duration // the delay before the copies, plus max_write_delay
}

// Monitor follows the write delay of brokers.
type Monitor struct {
	cluster  Cluster
	clock    Clock
	allowed  time.Duration
	sampler  sampler
	baseline map[state.BrokerID]time.Duration
	usual    time.Duration // the median of the baseline, for brokers without one
	recent   map[state.BrokerID][]sample
	probedAt time.Time
}

type sample struct {
	at    time.Time
	delay time.Duration
}

const (
	probeEvery     = 230 * time.Millisecond // not in step with producers or Kafka's quotas
	idleProbeEvery = 5 * time.Second
	baselineProbes = 7
	idleProbes     = 3 // without any write in so many probes, the baseline is 0
	recentFor      = 3 * time.Second
	recentSamples  = 3 // that are kept even if they are older
)

// ErrNoFollowers means that the brokers have no partition whose delay could be measured.
var ErrNoFollowers = errors.New("no partition on these brokers has all of its followers in sync")

// NewMonitor returns a monitor for copies that can raise the delay of a broker by allowed.
func NewMonitor(cluster Cluster, clock Clock, allowed time.Duration) *Monitor {
	return &Monitor{
		cluster: cluster,
		clock:   clock,
		allowed: allowed,
		sampler: sampler{ends: map[state.TopicPartition]int64{}, written: map[state.TopicPartition]time.Time{}},
		recent:  map[state.BrokerID][]sample{},
	}
}

// MeasureBaseline measures the delay of brokers before their copies, which takes up to two
// seconds. It returns an error if no probe succeeds.
func (m *Monitor) MeasureBaseline(ctx context.Context, cluster *state.Snapshot, brokers []state.BrokerID) (err error) {
	delays := map[state.BrokerID][]time.Duration{}
	for i := 1; ; i++ {
		var measured map[state.BrokerID]time.Duration
		measured, err = m.probe(ctx, cluster, brokers)
		for id, delay := range measured {
			delays[id] = append(delays[id], delay)
		}
		isDone := i == baselineProbes || (i == idleProbes && !m.SeesProducers())
		if isDone || errors.Is(err, ErrNoFollowers) || m.clock.Sleep(ctx, probeEvery) != nil {
			break
		}
	}
	if len(delays) == 0 {
		return err
	}
	m.baseline = map[state.BrokerID]time.Duration{}
	for id, list := range delays {
		m.baseline[id] = median(list)
	}
	m.usual = median(slices.Collect(maps.Values(m.baseline)))
	return nil
}

func median(delays []time.Duration) time.Duration {
	slices.Sort(delays)
	return delays[len(delays)/2]
}

// Baseline returns the delay of a usual broker before the copies.
func (m *Monitor) Baseline() time.Duration { return m.usual }

// SeesProducers reports whether a measured partition was written to in the last minute.
func (m *Monitor) SeesProducers() bool { return m.clock.Now().Sub(m.sampler.lastWrite) <= idleAfter }

// Due reports whether it is time for another measurement.
func (m *Monitor) Due() bool {
	since := m.clock.Now().Sub(m.probedAt)
	return since >= idleProbeEvery || (since >= probeEvery && m.SeesProducers())
}

// Measure probes brokers once, and returns a reading for each of them that has a partition to
// measure. It takes as long as the longest delay, within a limit. It returns an error if
// no leader reports its offsets.
func (m *Monitor) Measure(ctx context.Context, cluster *state.Snapshot, brokers []state.BrokerID) (map[state.BrokerID]Reading, error) {
	measured, err := m.probe(ctx, cluster, brokers)
	if err != nil && !errors.Is(err, ErrNoFollowers) {
		return nil, err
	}
	readings := map[state.BrokerID]Reading{}
	for id, delay := range measured {
		recent := append(m.recent[id], sample{m.probedAt, delay})
		for len(recent) > recentSamples && m.probedAt.Sub(recent[0].at) > recentFor {
			recent = recent[1:]
		}
		m.recent[id] = recent
		readings[id] = Reading{Latest: delay, Typical: secondHighest(recent), Limit: m.limit(id)}
	}
	return readings, nil
}

// secondHighest returns 0 for a single sample.
func secondHighest(samples []sample) time.Duration {
	var highest, second time.Duration
	for _, s := range samples {
		second = max(second, min(highest, s.delay))
		highest = max(highest, s.delay)
	}
	return second
}

func (m *Monitor) limit(id state.BrokerID) time.Duration {
	if before, measured := m.baseline[id]; measured {
		return before + m.allowed
	}
	return m.usual + m.allowed
}

// probe returns the delay of each of some brokers that has a partition to measure.
func (m *Monitor) probe(
	ctx context.Context, cluster *state.Snapshot, brokers []state.BrokerID,
) (map[state.BrokerID]time.Duration, error) {
	m.probedAt = m.clock.Now()
	partitions := m.sampler.choose(m.probedAt, cluster, brokers)
	if len(partitions) == 0 {
		return nil, ErrNoFollowers
	}
	byLeader := map[state.BrokerID][]state.TopicPartition{}
	for tp, p := range partitions {
		byLeader[p.Leader] = append(byLeader[p.Leader], tp)
	}
	// Far above all limits, the exact delay changes nothing.
	longest := time.Second
	for _, id := range brokers {
		longest = max(longest, 4*m.limit(id))
	}
	measured, err := probe{cluster: m.cluster, clock: m.clock, longest: longest}.run(ctx, byLeader)
	if err != nil {
		return nil, err
	}
	m.sampler.note(m.probedAt, measured)
	delays := byBroker(measured, partitions, m.usual+m.allowed)
	maps.DeleteFunc(delays, func(id state.BrokerID, _ time.Duration) bool { return !slices.Contains(brokers, id) })
	return delays, nil
}
