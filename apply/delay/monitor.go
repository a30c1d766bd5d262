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
	Before time.Duration // the delay before the copies
	Limit  time.Duration // Before, plus max_write_delay
}

// Monitor follows the write delay of brokers.
type Monitor struct {
	cluster  Cluster
	clock    Clock
	allowed  time.Duration
	sampler  sampler
	baseline map[state.BrokerID]time.Duration
	usual    time.Duration // the median of the baseline, for brokers without one
	probedAt time.Time
}

const (
	probeEvery     = 230 * time.Millisecond // not in step with producers or Kafka's quotas
	idleProbeEvery = 5 * time.Second
	baselineProbes = 7
	idleProbes     = 3 // without any write in so many probes, the baseline is 0
	// confirmFor is how long a delay above its limit is measured again. Throttled copies run in
	// bursts of half a second, and a JVM pauses, so one probe says little.
	confirmFor = 1200 * time.Millisecond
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
	}
}

// MeasureBaseline measures the delay of brokers before their copies, which takes up to two
// seconds. It returns an error if no probe succeeds.
func (m *Monitor) MeasureBaseline(ctx context.Context, cluster *state.Snapshot, brokers []state.BrokerID) (err error) {
	delays := samples{}
	for i := 1; ; i++ {
		err = m.probe(ctx, cluster, brokers, delays)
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
		m.baseline[id] = mean(list)
	}
	m.usual = median(slices.Sorted(maps.Values(m.baseline)))
	return nil
}

// median returns the middle of a sorted list, or the lower of the two.
func median(sorted []time.Duration) time.Duration { return sorted[(len(sorted)-1)/2] }

// mean leaves out the highest delay of a sorted list, which can be a pause. The median would be 0
// if producers write less often than probes are taken.
func mean(sorted []time.Duration) (sum time.Duration) {
	sorted = sorted[:max(len(sorted)-1, 1)]
	for _, delay := range sorted {
		sum += delay
	}
	return sum / time.Duration(len(sorted))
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

// Measure returns a reading for each of some brokers that has a partition to measure. That takes
// as long as the longest delay, and a second or more if that is above its limit. It returns an
// error if no leader reports its offsets.
func (m *Monitor) Measure(ctx context.Context, cluster *state.Snapshot, brokers []state.BrokerID) (map[state.BrokerID]Reading, error) {
	delays := samples{}
	began := m.clock.Now()
	err := m.probe(ctx, cluster, brokers, delays)
	for again := true; again && err == nil && m.isInDoubt(delays); again = m.clock.Now().Sub(began) < confirmFor {
		if err = m.clock.Sleep(ctx, probeEvery); err == nil {
			err = m.probe(ctx, cluster, brokers, delays)
		}
	}
	if err != nil && !errors.Is(err, ErrNoFollowers) {
		return nil, err
	}
	readings := map[state.BrokerID]Reading{}
	for id, list := range delays {
		readings[id] = Reading{Delay: median(list), Before: m.limit(id) - m.allowed, Limit: m.limit(id)}
	}
	return readings, nil
}

// isInDoubt reports whether at least half of some broker's delays are above its limit.
func (m *Monitor) isInDoubt(delays samples) bool {
	for id, list := range delays {
		if list[len(list)/2] > m.limit(id) {
			return true
		}
	}
	return false
}

func (m *Monitor) limit(id state.BrokerID) time.Duration {
	if before, measured := m.baseline[id]; measured {
		return before + m.allowed
	}
	return m.usual + m.allowed
}

// samples has the delays that some probes have found for each broker, sorted.
type samples map[state.BrokerID][]time.Duration

// probe adds a delay for each of some brokers that has a partition to measure.
func (m *Monitor) probe(ctx context.Context, cluster *state.Snapshot, brokers []state.BrokerID, delays samples) error {
	m.probedAt = m.clock.Now()
	partitions := m.sampler.choose(m.probedAt, cluster, brokers)
	if len(partitions) == 0 {
		return ErrNoFollowers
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
		return err
	}
	m.sampler.note(m.probedAt, measured)
	for id, delay := range byBroker(measured, partitions, m.usual, m.allowed) {
		if slices.Contains(brokers, id) {
			delays[id] = append(delays[id], delay)
			slices.Sort(delays[id])
		}
	}
	return nil
}
