package delay

import (
	"slices"
	"time"

	"ballast/internal/lists"
	"ballast/state"
)

const (
	// sampleSize is the most partitions with known producers that are measured per broker. A rotating sample with
	// the same limit is measured too, to find more partitions with producers.
	sampleSize = 24
	// turnEvery is how long the rotating sample stays the same. That must be long enough for two probes, because
	// the sampler finds writes by comparing a partition's log ends.
	turnEvery = 2 * time.Second
	// idleAfter is the time without a write after which a partition counts as idle.
	idleAfter = time.Minute
)

// sampler chooses the partitions to measure. Only those with producers show a delay.
type sampler struct {
	ends      map[state.TopicPartition]int64     // the last log end of each partition
	written   map[state.TopicPartition]time.Time // when each partition last had a write
	lastWrite time.Time                          // when any partition last had a write
	turn      int                                // how often the rotating sample has changed
	turnedAt  time.Time
}

// choose returns a sample of the partitions that each of the brokers leads or follows.
func (s *sampler) choose(
	now time.Time, cluster *state.Snapshot, brokers []state.BrokerID,
) map[state.TopicPartition]*state.Partition {
	if now.Sub(s.turnedAt) >= turnEvery {
		s.turn++
		s.turnedAt = now
	}
	chosen := map[state.TopicPartition]*state.Partition{}
	for _, c := range s.candidatesOf(now, cluster, brokers) {
		busy := spread(c.busy, 0) // The turn is fixed, so this sample does not rotate.
		rotating := spread(c.all, s.turn)
		for _, at := range slices.Concat(busy, rotating) {
			t := &cluster.Topics[at.topic]
			p := &t.Partitions[at.partition]
			chosen[state.TopicPartition{Topic: t.Name, Partition: p.ID}] = p
		}
	}
	return chosen
}

// candidates lists a broker's partitions that can show a delay (all), and the subset with producers (busy).
type candidates struct{ all, busy []position }

// position locates a partition in a snapshot by index. It needs less memory than a state.TopicPartition.
type position struct{ topic, partition int32 }

func (s *sampler) candidatesOf(
	now time.Time, cluster *state.Snapshot, brokers []state.BrokerID,
) map[state.BrokerID]*candidates {
	byBroker := map[state.BrokerID]*candidates{}
	for _, id := range brokers {
		byBroker[id] = &candidates{}
	}
	for i := range cluster.Topics {
		t := &cluster.Topics[i]
		for j := range t.Partitions {
			p := &t.Partitions[j]
			at := position{topic: int32(i), partition: int32(j)}
			if !isMeasurable(p) {
				continue
			}
			written, wasWritten := s.written[state.TopicPartition{Topic: t.Name, Partition: p.ID}]
			for _, id := range p.ISR {
				if c := byBroker[id]; c != nil {
					c.add(at, wasWritten && now.Sub(written) <= idleAfter)
				}
			}
		}
	}
	return byBroker
}

func (c *candidates) add(at position, isBusy bool) {
	c.all = append(c.all, at)
	if isBusy {
		c.busy = append(c.busy, at)
	}
}

// isMeasurable reports whether the write delay of a partition can be measured. That needs a leader, a follower in sync,
// and an ISR at least as large as the list of old replicas. A smaller ISR may be below the min ISR. The high watermark
// can then stand still (KIP-966), which would look like a delay.
func isMeasurable(p *state.Partition) bool {
	oldReplicas := len(p.Replicas) - len(p.Adding) // The replicas that a move adds need not be in sync.
	return p.Leader != state.NoLeader && len(p.ISR) > 1 && len(p.ISR) >= oldReplicas
}

// spread returns at most sampleSize elements, evenly spaced over a list. The argument turn shifts the first element, so
// that successive turns cover the whole list. For example, of 60 elements, turn 0 takes those at 0, 3, 6 and so on, and
// turn 1 takes those at 1, 4, 7 and so on. Turn 3 is like turn 0 again.
func spread[T any](list []T, turn int) (out []T) {
	stride := max(1, (len(list)+sampleSize-1)/sampleSize) // The division rounds up.
	for i := turn % stride; i < len(list); i += stride {
		out = append(out, list[i])
	}
	return out
}

// note finds the partitions that were written to since they were last measured.
func (s *sampler) note(now time.Time, m measurement) {
	for tp, end := range m.ends {
		before, known := s.ends[tp]
		hasGrown := known && end > before
		hasDelayedWrite := m.delays[tp] > 0
		if hasGrown || hasDelayedWrite {
			s.written[tp] = now
			s.lastWrite = now
		}
		s.ends[tp] = end
	}
}

// attribution decides which brokers cause the delays of partitions. A write waits for the whole ISR, so one
// delayed partition does not tell which of its brokers is slow. But a slow broker delays all of its partitions, while
// a fast broker has delays only in the partitions that it shares with a slow one.
//
// So the map has a sum for each broker, called its excess: how far the delays of its partitions exceed a harmless
// delay. If 20 ms are harmless, delays of 10, 50 and 70 ms give an excess of 0 + 30 + 50 = 80 ms. A single probe sees
// too few writes, so four fifths of the excess carry over to the next probe.
type attribution map[state.BrokerID]time.Duration

// addProbe updates the excess from one probe, and returns the delay of each broker. That is the longest delay among the
// broker's partitions, after attribution: a partition's delay counts in full only for the brokers that cause it. For
// the other brokers in its ISR, the delay is capped at harmless.
func (excess attribution) addProbe(
	delays map[state.TopicPartition]time.Duration,
	partitions map[state.TopicPartition]*state.Partition,
	harmless time.Duration,
) map[state.BrokerID]time.Duration {
	for id := range excess {
		excess[id] -= excess[id] / 5
	}
	for tp, delay := range delays {
		for _, id := range partitions[tp].ISR {
			excess[id] += max(delay-harmless, 0)
		}
	}
	longest := map[state.BrokerID]time.Duration{}
	for tp, delay := range delays {
		isr := partitions[tp].ISR
		highestExcess := slices.Max(lists.Map(isr, func(id state.BrokerID) time.Duration { return excess[id] }))
		for _, id := range isr {
			if causesDelay(excess[id], highestExcess) {
				longest[id] = max(longest[id], delay)
			} else {
				longest[id] = max(longest[id], min(delay, harmless))
			}
		}
	}
	return longest
}

// causesDelay reports whether a broker counts as a cause of a partition's delay, given the broker's excess and the
// highest excess in the partition's ISR. It must have more than 3/4 of the highest; the exact share is a rough choice.
//
// For example, broker 1 is slow, and partitions on [1 2] and [1 3] each exceed the harmless delay by 50 ms. Broker 1
// then has an excess of 100 ms. Brokers 2 and 3 have 50 ms each, so only broker 1 is a cause.
//
// If the highest excess is 0, no broker is a cause. The partition's delay is then harmless, so capping changes nothing.
func causesDelay(excess, highestExcess time.Duration) bool { return 4*excess > 3*highestExcess }
