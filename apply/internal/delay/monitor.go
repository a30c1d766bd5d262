package delay

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"ballast/internal/lists"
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

// NearLimit is the [Reading.Ratio] above which producers are probably queueing. It is below 1 because the measured
// delay can stop rising before it reaches the limit, while the queue inside the producers still grows.
const NearLimit = 0.7

// Monitor follows the write delay of brokers.
type Monitor struct {
	cluster  Cluster
	clock    Clock
	realTime bool
	allowed  time.Duration // max_write_delay: how far a delay can rise above its baseline
	sampler  sampler
	causes   attribution
	probedAt time.Time

	baseline           map[state.BrokerID]time.Duration
	medianBaseline     time.Duration                    // used for brokers without their own
	shortestRoundTrips map[state.BrokerID]time.Duration // by leader
	last               map[state.BrokerID]Reading
}

const (
	probeEvery     = 230 * time.Millisecond // not a round number, to avoid running in step with producers or quotas
	idleProbeEvery = 5 * time.Second
	baselineProbes = 7
	idleProbes     = 3 // the baseline ends early if this many probes see no write
	// confirmFor is how long a delay above its limit must stay high before it counts. Throttled copies run
	// in bursts of half a second, and a JVM pauses, so one probe says little.
	confirmFor = 1200 * time.Millisecond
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
		shortestRoundTrips: map[state.BrokerID]time.Duration{},
	}
}

// MeasureBaseline measures the delay of brokers before their copies, which takes up to two
// seconds. It returns an error if no probe succeeds.
func (m *Monitor) MeasureBaseline(ctx context.Context, cluster *state.Snapshot, brokers []state.BrokerID) (err error) {
	delays := map[state.BrokerID][]time.Duration{}
	for i := 1; ; i++ {
		var readings map[state.BrokerID]Reading
		readings, err = m.probe(ctx, cluster, brokers)
		for id, r := range readings {
			delays[id] = append(delays[id], r.Delay)
		}
		isDone := i == baselineProbes || (i == idleProbes && !m.SeesProducers())
		if isDone || errors.Is(err, ErrNoFollowers) {
			break
		}
		if m.clock.Sleep(ctx, probeEvery) != nil {
			break
		}
	}
	if len(delays) == 0 {
		return err
	}
	m.baseline = map[state.BrokerID]time.Duration{}
	for id, list := range delays {
		slices.Sort(list)
		m.baseline[id] = meanWithoutHighest(list)
	}
	m.medianBaseline = median(slices.Sorted(maps.Values(m.baseline)))
	return nil
}

// median returns the middle value of a sorted list. If there are two, it returns the lower one.
func median(sorted []time.Duration) time.Duration { return sorted[(len(sorted)-1)/2] }

// meanWithoutHighest returns the mean of a sorted list without its highest delay, which can come from a pause of the
// broker. If producers write rarely, most probes measure 0. The median of the probes would then be 0 too.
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

// Due reports whether it is time for another measurement.
func (m *Monitor) Due() bool {
	since := m.clock.Now().Sub(m.probedAt)
	return since >= idleProbeEvery || (since >= probeEvery && m.SeesProducers())
}

// Measure returns a reading for each of the brokers that has a partition to measure. The call takes
// as long as the longest delay, or more than a second if a delay has just exceeded its limit. It returns an
// error if no leader reports its offsets.
//
// A delay above its limit only counts if all probes during confirmFor stay above [NearLimit]. A delay that
// is gone by the next probe was a pause of a broker or a short burst, and not a queue.
func (m *Monitor) Measure(
	ctx context.Context, cluster *state.Snapshot, brokers []state.BrokerID,
) (map[state.BrokerID]Reading, error) {
	began := m.clock.Now()
	readings, err := m.probe(ctx, cluster, brokers)
	const atLimit = 1 // the Ratio of a delay that equals its limit
	hasJustExceededLimit := func(id state.BrokerID) bool {
		return readings[id].Ratio() > atLimit && m.last[id].Ratio() <= atLimit
	}
	// Such a delay could be a short burst, so keep probing. Only the brokers whose delay stays high are checked again.
	unconfirmed := lists.Filter(brokers, hasJustExceededLimit)
	for len(unconfirmed) > 0 && err == nil && m.clock.Now().Sub(began) < confirmFor {
		var again map[state.BrokerID]Reading
		again, err = m.probe(ctx, cluster, brokers)
		var stillHigh []state.BrokerID
		for _, id := range unconfirmed {
			switch r, measured := again[id]; {
			case !measured: // The earlier reading stays.
			case r.Ratio() > atLimit:
				readings[id] = r
				stillHigh = append(stillHigh, id)
			case r.Ratio() > NearLimit: // Producers are probably still queueing, so the earlier, higher reading stays.
				stillHigh = append(stillHigh, id)
			default: // The delay is gone.
				readings[id] = r
			}
		}
		unconfirmed = stillHigh
	}
	if err != nil && !errors.Is(err, ErrNoFollowers) {
		return nil, err
	}
	m.last = readings
	return readings, nil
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
	ctx context.Context, cluster *state.Snapshot, brokers []state.BrokerID,
) (map[state.BrokerID]Reading, error) {
	m.probedAt = m.clock.Now()
	partitions := m.sampler.choose(m.probedAt, cluster, brokers)
	if len(partitions) == 0 {
		return nil, ErrNoFollowers
	}
	byLeader := map[state.BrokerID][]state.TopicPartition{}
	for tp, p := range partitions {
		byLeader[p.Leader] = append(byLeader[p.Leader], tp)
	}
	// Stop waiting once a delay is far above all limits, because its exact value no longer matters.
	longest := time.Second
	for _, id := range brokers {
		longest = max(longest, 4*(m.before(id)+m.allowed))
	}
	measured, err := probe{cluster: m.cluster, clock: m.clock, realTime: m.realTime, longest: longest}.run(ctx, byLeader)
	if err != nil {
		return nil, err
	}
	m.sampler.note(m.probedAt, measured)
	// A delay counts as harmless if it uses at most a quarter of max_write_delay. See attribution.
	harmless := m.medianBaseline + m.allowed/4
	delays := m.causes.addProbe(measured.delays, partitions, harmless)
	m.addLateAnswers(delays, measured.roundTrips)
	readings := map[state.BrokerID]Reading{}
	for _, id := range brokers {
		if delay, isMeasured := delays[id]; isMeasured {
			readings[id] = Reading{Delay: delay, Before: m.before(id), Limit: m.before(id) + m.allowed}
		}
	}
	return readings, nil
}

// addLateAnswers counts a leader's slow answer as a delay, because its producers get slow answers too. If a leader
// has answered in 5 ms before and now takes 80 ms, its delay is at least 75 ms. Without producers, nothing is counted.
func (m *Monitor) addLateAnswers(delays, roundTrips map[state.BrokerID]time.Duration) {
	for id, roundTrip := range roundTrips {
		if shortest, known := m.shortestRoundTrips[id]; !known || roundTrip < shortest {
			m.shortestRoundTrips[id] = roundTrip
		}
		if m.SeesProducers() {
			delays[id] = max(delays[id], roundTrip-m.shortestRoundTrips[id])
		}
	}
}
