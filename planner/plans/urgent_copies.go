package plans

import (
	"slices"
	"time"

	"ballast/state"
)

// WindowCode is the code of the notice that copies start only in a window. It is no Hold, because the plan has them.
const WindowCode = "window"

// DiskRelief marks a move that takes a replica off a disk which is nearly full, or is filling. The planner has no
// clock, so it is for the run to decide whether the move can wait for a window.
type DiskRelief struct {
	state.TopicPartition
	// FullIn is how many seconds the disk had left when the plan was made. It is 0 for a disk that is nearly full.
	FullIn int64 `json:"full_in_seconds"`
}

// UrgentCopies marks the partitions whose copies cannot wait for the given time, which counts from now: the repairs
// of dead brokers and disks, those that restore writes, and the moves off disks that fill sooner.
func (p *Plan) UrgentCopies(now time.Time, wait time.Duration) map[state.TopicPartition]bool {
	if takenAt, err := time.Parse(time.RFC3339, p.Cluster.TakenAt); err == nil {
		wait += max(0, now.Sub(takenAt))
	}
	isUrgent := map[state.TopicPartition]bool{}
	for _, c := range p.Changes {
		for _, a := range c.Assignments {
			if slices.Contains(a.Reasons, ReasonDead) || a.FirstStage != nil || a.DiskFullIn > 0 {
				isUrgent[state.TopicPartition{Topic: c.Topic, Partition: a.Partition}] = true
			}
		}
	}
	for _, relief := range p.DiskReliefs {
		if float64(relief.FullIn) <= wait.Seconds() {
			isUrgent[relief.TopicPartition] = true
		}
	}
	return isUrgent
}
