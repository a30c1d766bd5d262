package step

import (
	"time"

	"ballast/config"
)

// LeaderBudget limits how many leaders change per interval, by elections and moves together.
type LeaderBudget struct {
	Limit config.Elections
	Used  int       // in the present interval
	began time.Time // of the interval
}

// Left returns how many leaders can still change in the present interval.
func (b *LeaderBudget) Left(now time.Time) int {
	if b.Used == 0 || now.Sub(b.began) >= b.Limit.Every.Duration() {
		b.Used = 0
		b.began = now
	}
	return max(b.Limit.Count-b.Used, 0)
}
