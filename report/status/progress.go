package status

import (
	"slices"

	"ballast/apply/journal"
	"ballast/apply/throttle"
	"ballast/plans"
	"ballast/state"
)

// Progress is how far the moves of an unfinished apply have come, including those that it
// has not started. It compares the journal's plan with the cluster, so it is also right if
// the run has died.
type Progress struct {
	Plan      string   `json:"plan"` // its digest
	Moves     int      `json:"moves"`
	MovesDone int      `json:"moves_done"`
	Bytes     int64    `json:"bytes"` // all bytes to copy, by the sizes that the plan knew
	BytesDone int64    `json:"bytes_done"`
	Rate      *float64 `json:"bytes_per_second,omitempty"` // since the previous report
	Left      *float64 `json:"left_seconds,omitempty"`     // at that rate, and at least that of each copy

	Pace *throttle.Pace `json:"pace,omitempty"` // as the apply last recorded it; nil unless it is running
}

// addProgress adds the progress of an unfinished apply. The previous report can be nil.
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
	if rep.Holder != nil {
		progress.Pace = recorded.Pace
	}
	for _, c := range plan.Changes {
		topic := snap.Topic(c.Topic)
		for _, a := range c.Assignments {
			isMove := c.Action == plans.Update && len(a.Before) > 0 && !slices.Equal(a.Before, a.After)
			if isMove {
				progress.addMove(a, topic)
			}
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

// addMove counts a planned move. The topic is nil if the cluster does not show it.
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
	switch live := &topic.Partitions[a.Partition]; {
	case !slices.Equal(live.Target(), a.After):
	case live.InFlight():
		var copied int64
		for _, id := range live.Adding {
			copied += live.Copied[id]
		}
		p.BytesDone += min(copied, planned)
	default:
		p.MovesDone++
		p.BytesDone += planned
	}
}

// addRate compares with the progress of some seconds ago.
func (p *Progress) addRate(earlier *Progress, seconds float64) {
	copied := p.BytesDone - earlier.BytesDone
	if earlier.Plan != p.Plan || copied <= 0 || seconds <= 0 {
		return
	}
	rate := float64(copied) / seconds
	p.Rate = &rate
	p.Left = new(float64(p.Bytes-p.BytesDone) / rate)
}

// accountForSlowestCopy keeps the time left of an apply from being below that of one of its copies.
// The sum of all rates says nothing about a large partition that is copied alone in the end.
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
