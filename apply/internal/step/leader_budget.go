package step

import (
	"time"

	"ballast/config"
	"ballast/state"
)

// LeaderBudget limits how many partitions change their leader per interval, since clients notice each
// change. Elections and moves share one budget.
type LeaderBudget struct {
	Limit   config.Elections
	Used    int                           // The number of changes in the current interval.
	began   time.Time                     // The current interval began at this time.
	counted map[state.TopicPartition]bool // The partitions whose next election Count has already added to Used.
}

// Left returns how many leaders can still change in the current interval. It starts a new interval if the
// last one is over or unused.
func (b *LeaderBudget) Left(now time.Time) int {
	if b.Used == 0 || now.Sub(b.began) >= b.Limit.Every.Duration() {
		b.Used = 0
		b.counted = nil
		b.began = now
	}
	return max(b.Limit.Count-b.Used, 0)
}

// UntilRenewal returns the time until leaders can change again, or 0 if they can change now.
func (b *LeaderBudget) UntilRenewal(now time.Time) time.Duration {
	if b.Used < b.Limit.Count {
		return 0
	}
	return max(b.began.Add(b.Limit.Every.Duration()).Sub(now), 0)
}

// Count counts a move that changes a partition's leader. Call Left first, so that the interval is the current one. If
// the partition's election follows in the same interval, TryElection does not count the change again.
func (b *LeaderBudget) Count(tp state.TopicPartition) {
	if b.counted == nil {
		b.counted = map[state.TopicPartition]bool{}
	}
	b.counted[tp] = true
	b.Used++
}

// TryElection takes the election of a partition's leader from the budget. It returns false if the budget is used up.
func (b *LeaderBudget) TryElection(tp state.TopicPartition, now time.Time) bool {
	left := b.Left(now)
	switch {
	case b.counted[tp]:
		delete(b.counted, tp) // The partition's move has already been counted for this election.
	case left > 0:
		b.Used++
	default:
		return false
	}
	return true
}
