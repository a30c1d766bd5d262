package moves

import (
	"slices"
	"time"

	"ballast/apply/internal/disks"
	"ballast/apply/internal/step"
	"ballast/planner/schedule"
)

// This file measures how fast brokers really copy. Slow links and the limit on the write delay can keep them
// far below the throttle. With -max-duration or a window, a copy must end in time at the measured rate.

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
	for _, mv := range m.queue.front { // The front includes all moves that have started.
		if mv.Status != step.Submitted || mv.stalled() || mv.remaining.Source == schedule.None {
			continue
		}
		for _, to := range mv.remaining.To {
			id := m.brokers[to]
			backlog := mv.remaining.Bytes - mv.onDisk[id]
			isAliveAndResponds := m.session.View.Alive[id] && !m.isUnresponsive(id)
			if backlog > 0 && isAliveAndResponds {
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
		s.last, s.at = copies, now
		return
	}
	shrunkByReceiver, shrunkBySender := map[int32]int64{}, map[int32]int64{}
	for replica, c := range copies {
		if before, wasRunning := s.last[replica]; wasRunning {
			shrunk := before.backlog - c.backlog
			shrunkByReceiver[c.to] += shrunk
			shrunkBySender[c.from] += shrunk
		}
	}
	took := now.Sub(s.at)
	s.receiving.add(shrunkByReceiver, took)
	s.sending.add(shrunkBySender, took)
	s.last, s.at = copies, now
}

// speedByBroker has the recent progress of each broker, either as a receiver or as a sender.
type speedByBroker map[int32]backlogChange

// backlogChange says how much the backlog of a broker's copies has shrunk, and how long that took.
type backlogChange struct {
	// shrunk is the bytes that were copied, minus the bytes by which the partitions have grown meanwhile. It is negative
	// if producers write faster than the broker copies.
	shrunk int64
	took   time.Duration
}

// isLongEnough reports whether the broker has copied for long enough to evaluate its speed.
func (c backlogChange) isLongEnough() bool { return c.took >= schedule.MeasuredAfter }

// measuredRate returns the bytes per second by which the backlog has shrunk. It returns 0 if it is too early to tell,
// or if the backlog has not shrunk.
func (c backlogChange) measuredRate() int64 {
	if !c.isLongEnough() || c.shrunk <= 0 {
		return 0
	}
	return int64(float64(c.shrunk) / c.took.Seconds())
}

// add records the bytes by which the backlog of each broker has shrunk between two readings.
func (s speedByBroker) add(shrunkByBroker map[int32]int64, took time.Duration) {
	for b, shrunk := range shrunkByBroker {
		past := s[b]
		if past.took > speedMemory {
			// This keeps the rate, but halves the weight of the past.
			past = backlogChange{shrunk: past.shrunk / 2, took: past.took / 2}
		}
		s[b] = backlogChange{shrunk: past.shrunk + shrunk, took: past.took + took}
	}
}

// rates returns the bytes per second to expect of each broker. If no broker has a measured rate, the result is nil or
// all 0. Package schedule takes both to mean "unknown", and then goes by the throttle alone.
//
// Otherwise, a broker without a measured rate borrows the rate of another broker:
//   - A broker that has copied only briefly, or not at all, gets the fastest rate. Nothing shows yet that it is slow.
//   - A broker whose backlog has not shrunk gets the slowest rate. That is too optimistic, but a rate of 0 would mean
//     "unknown", and the broker would look as fast as the throttle.
func (s speedByBroker) rates(brokers int) []int64 {
	if len(s) == 0 {
		return nil
	}
	var measured []int64
	for _, change := range s {
		if rate := change.measuredRate(); rate > 0 {
			measured = append(measured, rate)
		}
	}
	rates := make([]int64, brokers)
	if len(measured) == 0 {
		return rates
	}
	slowest, fastest := slices.Min(measured), slices.Max(measured)
	for b := range rates {
		change := s[int32(b)] // It is zero for a broker that has not copied yet.
		switch {
		case change.measuredRate() > 0:
			rates[b] = change.measuredRate()
		case change.isLongEnough(): // The broker has had enough time, but its backlog has not shrunk.
			rates[b] = slowest
		default:
			rates[b] = fastest
		}
	}
	return rates
}
