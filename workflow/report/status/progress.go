package status

import (
	"slices"

	"ballast/apply/journal"
	"ballast/apply/throttle"
	"ballast/planner/plans"
	"ballast/state"
)

// Progress is how far the moves of an unfinished apply have come, including moves that have not started. It
// comes from comparing the journal's plan with the cluster, so it is correct even if the run has crashed.
type Progress struct {
	// Plan is the digest of the plan.
	Plan      string `json:"plan"`
	Moves     int    `json:"moves"`
	MovesDone int    `json:"moves_done"`
	// Bytes is the total to copy, according to the sizes in the plan.
	Bytes     int64 `json:"bytes"`
	BytesDone int64 `json:"bytes_done"`
	// Rate is the bytes per second since the previous report, or nil if unknown.
	Rate *float64 `json:"bytes_per_second,omitempty"`
	// Left is the number of seconds that remain at that rate. It is never less than the time that ballast's
	// slowest copy needs. It is nil if Rate is nil or still rising, or if the apply waits for a broker that is down.
	Left *float64 `json:"left_seconds,omitempty"`

	// Pace is the throttle's state as the apply last recorded it. It is nil unless the apply is running.
	Pace *throttle.Pace `json:"pace,omitempty"`
}

// addProgress adds the progress of an unfinished apply. The previous report can be nil. Call addRates first,
// because Progress.Left depends on the time that each copy still needs.
func (rep *Report) addProgress(snap *state.Snapshot, recorded *journal.State, previous *Report) {
	if !rep.Unfinished {
		return
	}
	plan, err := recorded.Begin.DecodePlan(rep.Journal)
	if err != nil {
		rep.addUnread(state.PartPlan, "", err)
		return
	}
	progress := &Progress{Plan: plan.Digest}
	if isRunning := rep.Holder != nil; isRunning { // A running apply holds the journal's lock.
		progress.Pace = recorded.Pace
	}
	for _, c := range plan.Changes {
		topic := snap.Topic(c.Topic)
		for _, a := range c.Assignments {
			if isMove(&a) {
				progress.addMove(a, topic)
			}
		}
	}
	for _, m := range plan.InFlight {
		c := plan.ChangeOf(m.Topic)
		if isCounted := c != nil && isMove(c.Assignment(m.Partition)); m.Wanted && !isCounted {
			progress.addMove(adoptedMove(m, snap), snap.Topic(m.Topic))
		}
	}
	for _, m := range plan.LogDirMoves {
		progress.addLogDirMove(m, snap.Partition(m.TopicPartition))
	}
	if previous != nil && previous.Progress != nil {
		progress.addRate(previous.Progress, rep.TakenAt.Sub(previous.TakenAt).Seconds())
	}
	rep.Progress = progress
	rep.accountForSlowestCopy()
}

// isMove reports whether an assignment changes the replicas of an existing partition. It can be nil.
func isMove(a *plans.Assignment) bool {
	return a != nil && len(a.Before) > 0 && !slices.Equal(a.Before, a.After)
}

// adoptedMove describes a move that was already running when the plan was made. The plan lacks its size.
func adoptedMove(m plans.InFlight, snap *state.Snapshot) plans.Assignment {
	a := plans.Assignment{Partition: m.Partition, After: m.Target}
	if p := snap.Partition(state.TopicPartition{Topic: m.Topic, Partition: m.Partition}); p != nil {
		a.Bytes = new(p.Size.Bytes * int64(len(m.Adding)))
	}
	return a
}

// addMove adds a planned move to the progress. The argument topic is nil if the cluster does not show the
// topic.
func (p *Progress) addMove(a plans.Assignment, topic *state.Topic) {
	var planned int64
	if a.Bytes != nil {
		planned = *a.Bytes
	}
	p.Moves++
	p.Bytes += planned
	if topic == nil || int(a.Partition) >= len(topic.Partitions) {
		return
	}
	live := &topic.Partitions[a.Partition]
	// Target is the list that a running move leads to, or else the current list. So it equals a.After both during the
	// planned move and after it.
	hasStarted := slices.Equal(live.Target(), a.After)
	if !hasStarted {
		return
	}
	if live.InFlight() {
		var copied int64
		for _, id := range live.Adding {
			copied += live.Copied[id]
		}
		p.BytesDone += min(copied, planned)
	} else {
		p.MovesDone++
		p.BytesDone += planned
	}
}

// addRate sets Rate and Left by comparing with an earlier reading, which is the given number of seconds old.
func (p *Progress) addRate(earlier *Progress, seconds float64) {
	copied := p.BytesDone - earlier.BytesDone
	if earlier.Plan != p.Plan || copied <= 0 || seconds <= 0 {
		return
	}
	rate := float64(copied) / seconds
	p.Rate = &rate
	// Nobody knows when a broker comes back, or how far a rate will rise.
	if p.Pace == nil || (len(p.Pace.Down) == 0 && p.Pace.LimitedBy != throttle.BySlowStart) {
		secondsLeft := float64(p.Bytes-p.BytesDone) / rate
		p.Left = &secondsLeft
	}
}

// accountForSlowestCopy makes sure that Progress.Left is at least the time that the slowest copy still needs.
// The total rate would be too optimistic if one large partition is still copying after all others are done.
func (rep *Report) accountForSlowestCopy() {
	if rep.Progress == nil || rep.Progress.Left == nil {
		return
	}
	for _, m := range rep.Moves {
		for _, c := range m.Copies {
			if m.Ours && c.Left != nil {
				*rep.Progress.Left = max(*rep.Progress.Left, *c.Left)
			}
		}
	}
}

// updateCopy sets the size of a partition's running copy on a broker, if it has one there. The argument p can be nil.
func updateCopy(p *state.Partition, id state.BrokerID, bytes int64, isBetweenLogDirs bool) {
	if p == nil {
		return
	}
	if future, isMoving := p.Future[id]; isBetweenLogDirs && isMoving {
		future.Bytes = bytes
		p.Future[id] = future
	} else if !isBetweenLogDirs && slices.Contains(p.Adding, id) {
		if p.Copied == nil {
			p.Copied = map[state.BrokerID]int64{}
		}
		p.Copied[id] = bytes
	}
}
