package moves

import (
	"slices"

	"ballast/apply/internal/step"
	"ballast/apply/temporary"
	"ballast/planner/schedule"
	"ballast/state"
)

// This file sums the copied bytes by broker, for the throttles.

// copied brings m.received and m.sent up to the last reading, and returns them by throttle. Received bytes are under
// the key of the follower throttle, and sent bytes under that of the leader throttle. If the receiver of a copy has not
// answered, both the receiver and the partition's leader get unknownBytes.
func (m *meter) copied() map[temporary.Key]int64 {
	var unknown []state.BrokerID
	for _, mv := range m.queue.front {
		if mv.Status == step.Pending || mv.isFullyCounted {
			continue
		}
		m.countNewBytes(mv)
		for _, id := range mv.receivers {
			if mv.Status == step.Submitted && m.isUnresponsive(id) {
				unknown = state.Union(unknown, id, m.session.View.Leader(mv.Partition()))
			}
		}
	}
	bytes := map[temporary.Key]int64{}
	for _, id := range m.brokers {
		received, sent := m.received[id], m.sent[id]
		if slices.Contains(unknown, id) {
			received, sent = unknownBytes, unknownBytes
		}
		bytes[temporary.BrokerKey(id, state.FollowerRate)] = received
		bytes[temporary.BrokerKey(id, state.LeaderRate)] = sent
	}
	return bytes
}

// countNewBytes adds to m.received and m.sent what a move has copied since the last call.
func (m *meter) countNewBytes(mv *move) {
	if mv.counted == nil {
		mv.counted = map[state.BrokerID]int64{}
	}
	for _, id := range mv.receivers {
		bytes := mv.onDisk[id]
		if mv.Status == step.Succeeded {
			bytes = max(bytes, mv.remaining.Bytes) // The copy may have finished after the last reading.
		}
		if added := bytes - mv.counted[id]; added > 0 && mv.remaining.Source != schedule.None {
			m.received[id] += added
			sender := m.brokers[mv.remaining.Source] // Source is an index, not a broker id.
			m.sent[sender] += added
		}
		mv.counted[id] = bytes
	}
	if mv.Finished() {
		mv.isFullyCounted = true
		mv.counted, mv.onDisk = nil, nil
	}
}
