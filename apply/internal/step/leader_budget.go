package step

import (
	"time"

	"ballast/config"
	"ballast/state"
)

// LeaderBudget limits how many partitions change their leader per interval, since clients notice each
// change. Elections and moves share one budget.
//
// A move to a new leader is counted when the move starts. An election for the same partition can follow the move. If
// both fall into one interval, they count as one change.
type LeaderBudget struct {
	Limit config.Elections
	// Used is the number of changes in the current interval.
	Used int
	// began is the start of the current interval.
	began time.Time
	// paidByMove marks the partitions whose move was counted in the current interval. Their next election is free.
	paidByMove map[state.TopicPartition]bool
}

// Left returns how many leaders can still change in the current interval. It starts a new interval if the
// last one is over or unused.
func (b *LeaderBudget) Left(now time.Time) int {
	if b.Used == 0 || now.Sub(b.began) >= b.Limit.Every.Duration() {
		b.Used = 0
		b.paidByMove = nil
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

// CountMove takes a move that changes a partition's leader from the budget. It neither checks the limit nor starts
// a new interval, so the caller must call Left first.
func (b *LeaderBudget) CountMove(tp state.TopicPartition) {
	if b.paidByMove == nil {
		b.paidByMove = map[state.TopicPartition]bool{}
	}
	b.paidByMove[tp] = true
	b.Used++
}

// TryElection takes the election of a partition's leader from the budget. It returns false if the budget is used up.
func (b *LeaderBudget) TryElection(tp state.TopicPartition, now time.Time) bool {
	left := b.Left(now) // Left must run first, because a new interval clears paidByMove.
	switch {
	case b.paidByMove[tp]:
		delete(b.paidByMove, tp) // A move pays for only one election.
	case left > 0:
		b.Used++
	default:
		return false
	}
	return true
}
