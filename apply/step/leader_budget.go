package step

import (
	"time"

	"ballast/config"
	"ballast/state"
)

// LeaderBudget limits how many leaders change per interval, by elections and moves together.
type LeaderBudget struct {
	Limit   config.Elections
	Used    int                           // in the present interval
	began   time.Time                     // when the present interval began
	counted map[state.TopicPartition]bool // in the present interval
}

// Left returns how many leaders can still change in the present interval.
func (b *LeaderBudget) Left(now time.Time) int {
	if b.Used == 0 || now.Sub(b.began) >= b.Limit.Every.Duration() {
		b.Used = 0
		b.counted = nil
		b.began = now
	}
	return max(b.Limit.Count-b.Used, 0)
}

// Count counts a change of a partition's leader, by a move or an election. Call Left first. A
// move and the election after it are one change if they are in the same interval.
func (b *LeaderBudget) Count(tp state.TopicPartition) {
	if b.counted == nil {
		b.counted = map[state.TopicPartition]bool{}
	}
	b.counted[tp] = true
	b.Used++
}

// Allows reports whether a partition's preferred leader can be elected now, and counts that.
func (b *LeaderBudget) Allows(tp state.TopicPartition, now time.Time) bool {
	left := b.Left(now)
	switch {
	case b.counted[tp]:
		delete(b.counted, tp)
	case left > 0:
		b.Used++
	default:
		return false
	}
	return true
}
