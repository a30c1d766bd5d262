package moves

import (
	"slices"
	"time"

	"ballast/apply/internal/disks"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/schedule"
)

// This file measures how fast brokers really copy. Slow links and the limit on the write delay can keep them
// far below the throttle. With -max-duration, a copy starts only if it ends in time at the measured rate.

// speedMemory is roughly the period over which a broker's rate is averaged.
const speedMemory = 2 * time.Minute

// speeds has the rates at which brokers reduce the backlog of their copies. Brokers are identified by their index in
// package schedule. The zero value has measured nothing.
type speeds struct {
	receiving, sending speedByBroker
	// last is the previous reading, and at is its time.
	last map[disks.Replica]runningCopy
	at   time.Time
}

// runningCopy is one reading of a copy that has not caught up.
type runningCopy struct {
	from, to int32
	// backlog is the number of bytes left to copy.
	backlog int64
}

// backlogs returns the copies that are under way in the newest reading.
func (m *meter) backlogs() map[disks.Replica]runningCopy {
	copies := map[disks.Replica]runningCopy{}
	for _, mv := range m.queue.front {
		if mv.Status != step.Submitted || mv.stalled() || mv.remaining.Source == schedule.None {
			continue
		}
		for _, to := range mv.remaining.To {
			id := m.brokers[to]
			backlog := mv.remaining.Bytes - mv.onDisk[id]
			hasAnswered := m.session.View.Alive[id] && !m.isUnresponsive(id)
			if backlog > 0 && hasAnswered {
				copies[disks.ReplicaOf(mv.Partition(), id)] = runningCopy{from: mv.remaining.Source, to: to, backlog: backlog}
			}
		}
	}
	return copies
}

// add counts the progress since the previous reading. Only copies that are in both readings count, so the
// time between two copies does not make a broker look slow.
func (s *speeds) add(now time.Time, copies map[disks.Replica]runningCopy) {
	if isFirstReading := s.last == nil; isFirstReading {
		s.receiving, s.sending = speedByBroker{}, speedByBroker{}
	}
	received, sent := map[int32]int64{}, map[int32]int64{}
	for replica, c := range copies {
		if before, wasRunning := s.last[replica]; wasRunning {
			received[c.to] += before.backlog - c.backlog
			sent[c.from] += before.backlog - c.backlog
		}
	}
	s.receiving.add(received, now.Sub(s.at))
	s.sending.add(sent, now.Sub(s.at))
	s.last, s.at = copies, now
}

// speedByBroker has the recent work of each broker in one direction.
type speedByBroker map[int32]work

type work struct {
	bytes int64
	took  time.Duration
}

func (s speedByBroker) add(copied map[int32]int64, took time.Duration) {
	for b, bytes := range copied {
		sum := s[b]
		if sum.took > speedMemory {
			sum = work{bytes: sum.bytes / 2, took: sum.took / 2} // This keeps the rate, but halves the weight of the past.
		}
		s[b] = work{bytes: sum.bytes + bytes, took: sum.took + took}
	}
}

// rates returns the bytes per second of each broker. A broker has a measured rate if it has copied for at least
// schedule.MeasuredAfter, and its backlog has shrunk. The other brokers get an estimate:
//   - A broker that has not copied for that long gets the fastest measured rate.
//   - A broker whose backlog has not shrunk gets the slowest measured rate.
//
// If no broker has a measured rate, the result is nil or all 0. Both mean that the rates are unknown.
func (s speedByBroker) rates(brokers int) []int64 {
	if len(s) == 0 {
		return nil
	}
	rates := make([]int64, brokers)
	for b, sum := range s {
		if sum.took >= schedule.MeasuredAfter && sum.bytes > 0 {
			rates[b] = int64(float64(sum.bytes) / sum.took.Seconds())
		}
	}
	measured := lists.Filter(rates, func(rate int64) bool { return rate > 0 })
	if len(measured) == 0 {
		return rates
	}
	slowest, fastest := slices.Min(measured), slices.Max(measured)
	for b := range rates {
		switch {
		case s[int32(b)].took < schedule.MeasuredAfter:
			rates[b] = fastest
		case rates[b] == 0:
			rates[b] = slowest
		}
	}
	return rates
}
