package moves

import (
	"slices"

	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/planner/schedule"
	"ballast/state"
)

// This file counts the bytes that each broker has sent and received for the copies of this run. The throttles
// compare these totals over time to learn how fast each broker copies. It also counts the bytes that are left.

// updateTotals adds the progress that the latest reading has found to m.received and m.sent.
func (m *meter) updateTotals() {
	for _, mv := range m.queue.front { // A move that has started is in the front, also after it has finished.
		if mv.Status == step.Pending || mv.isFullyCounted {
			continue
		}
		m.countNewBytes(mv)
		if mv.Finished() {
			mv.isFullyCounted = true
			mv.counted, mv.onDisk = nil, nil
		}
	}
}

// countNewBytes adds the growth of a move's copies since the last call to m.received and m.sent. If a copy had 30 MB
// and now has 50 MB, both its receiver and the partition's leader get 20 MB more.
//
// The totals never fall. If a copy shrinks, for example through retention, its growth is counted from the smaller size.
// Growth that is found while the partition has no known leader is added to neither total, not even later.
func (m *meter) countNewBytes(mv *move) {
	if mv.counted == nil {
		mv.counted = map[state.BrokerID]int64{}
	}
	leaderIndex := mv.remaining.Source
	for _, receiver := range mv.receivers {
		size := mv.copiedTo(receiver)
		growth := size - mv.counted[receiver]
		mv.counted[receiver] = size
		if growth > 0 && leaderIndex != schedule.None {
			leader := m.brokers[leaderIndex]
			m.received[receiver] += growth
			m.sent[leader] += growth
		}
	}
}

// copiedTo returns the size in bytes of the move's copy on a receiver.
func (m *move) copiedTo(receiver state.BrokerID) int64 {
	lastReadSize := m.onDisk[receiver]
	if m.Status != step.Succeeded {
		return lastReadSize
	}
	// The copy is complete, but the last reading may have seen only a part of it.
	fullSize := m.remaining.Bytes // Bytes is the size of a whole copy, however much of it has arrived.
	return max(lastReadSize, fullSize)
}

// bytesLeft returns how much each broker must still receive or send, whichever is more.
func (m *meter) bytesLeft() map[state.BrokerID]int64 {
	toReceive, toSend := make([]int64, len(m.brokers)), make([]int64, len(m.brokers))
	for mv := range m.queue.all() {
		if mv.Finished() || mv.remaining.Source == schedule.None {
			continue
		}
		perCopy := max(mv.bytesPerCopy()-mv.arrivedPerCopy(), 0)
		for _, receiver := range mv.remaining.To {
			toReceive[receiver] += perCopy
			toSend[mv.remaining.Source] += perCopy
		}
	}
	left := map[state.BrokerID]int64{}
	for i, id := range m.brokers {
		left[id] = max(toReceive[i], toSend[i])
	}
	return left
}

// totalsByThrottle returns two totals for each broker. The key of its follower throttle has the bytes received, and
// the key of its leader throttle has the bytes sent. Both are unknownBytes for the brokersWithUnknownTotals.
func (m *meter) totalsByThrottle() map[temporary.Key]int64 {
	unknown := m.brokersWithUnknownTotals()
	totals := map[temporary.Key]int64{}
	for _, id := range m.brokers {
		received, sent := m.received[id], m.sent[id]
		if slices.Contains(unknown, id) {
			received, sent = unknownBytes, unknownBytes
		}
		totals[temporary.BrokerKey(id, state.FollowerRate)] = received
		totals[temporary.BrokerKey(id, state.LeaderRate)] = sent
	}
	return totals
}

// brokersWithUnknownTotals returns the receiver and the leader of each running copy whose receiver does not respond.
// Only the receiver reports the size of a copy, so the leader's total lacks the same bytes as the receiver's.
func (m *meter) brokersWithUnknownTotals() (unknown []state.BrokerID) {
	for _, mv := range m.queue.front {
		if mv.Status != step.Submitted || mv.isFullyCounted {
			continue
		}
		for _, receiver := range mv.receivers {
			if m.isUnresponsive(receiver) {
				unknown = state.Union(unknown, receiver, m.session.View.Leader(mv.Partition()))
			}
		}
	}
	return unknown
}
