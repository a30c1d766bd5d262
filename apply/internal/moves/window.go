package moves

import (
	"cmp"
	"slices"

	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/throttle"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/planner/schedule"
	"ballast/state"
)

// window decides which moves can start in addition to those in progress. The rules are in package
// schedule, so that the plan's estimate follows the same ones.
type window struct {
	session       *session.Session
	job           *step.Job
	leaderChanges *step.LeaderBudget

	meter *meter
	rates *throttle.Rates // It is nil if the run has no throttle.

	// The method refresh computes the remaining fields once per round. refreshedFor is the view that it last
	// used.
	refreshedFor *session.View
	schedule     *schedule.Window
	// changing marks the brokers, by index, whose free space the moves in progress will change.
	changing map[int32]bool
}

// refresh builds the schedule from the moves in progress, unless it has done so for the current view.
func (w *window) refresh() {
	if w.refreshedFor == w.session.View {
		return
	}
	w.refreshedFor = w.session.View
	w.changing = map[int32]bool{}
	w.schedule = schedule.NewWindow(plans.LimitsOf(w.job.Limits), len(w.meter.brokers))
	w.schedule.PollSeconds = w.session.Poll.Interval.Seconds()
	w.schedule.ReceiveRates = w.meter.speeds.receiving.rates(len(w.meter.brokers))
	w.schedule.SendRates = w.meter.speeds.sending.rates(len(w.meter.brokers))
	if w.rates != nil {
		w.schedule.Rate = w.rates.Ceiling()
		w.schedule.Rates = lists.Map(w.meter.brokers, w.rates.Of)
		w.schedule.SingleCopyRates = lists.Map(w.meter.brokers, w.rates.SingleCopyRate)
	}
	for _, m := range w.meter.queue.front {
		if !w.countsTowardLimits(m) {
			continue
		}
		inFlight := m.remaining
		inFlight.Arrived = m.arrivedPerCopy()
		w.schedule.Add(&inFlight)
		for _, b := range slices.Concat(inFlight.To, inFlight.From) {
			w.changing[b] = true
		}
	}
}

// countsTowardLimits reports whether a move takes up one of the places for concurrent moves.
func (w *window) countsTowardLimits(m *move) bool {
	// A move of an earlier run does not count if it is being replaced, or is outside -target. See isExemptFromLimits.
	if !m.inFlight(w.session.View) || m.isExemptFromLimits() {
		return false
	}
	barelyCopies := m.stalled() || pauseSlows(w.session, w.job, m.Partition())
	// An urgent move repairs a partition that refuses writes. If such a move only waits for brokers with stale
	// metadata, it must not hold up the next move.
	awaitsStaleBrokers := m.Late
	isLateRepair := awaitsStaleBrokers && m.IsUrgent()
	return !barelyCopies && !isLateRepair
}

// willChangeSpace reports whether moves in progress will change the free space of a broker.
func (w *window) willChangeSpace(id state.BrokerID) bool {
	w.refresh()
	i, known := w.meter.indexOf[id]
	return known && w.changing[i]
}

// willChangeAnySpace reports whether moves in progress will change the free space of any broker.
func (w *window) willChangeAnySpace() bool {
	w.refresh()
	return len(w.changing) > 0
}

// choose returns the candidates that start now. If -max-duration leaves time for none, it marks them as step.TooLong,
// and releases the disk space that is kept for them. It also updates NeverFits of each candidate.
func (w *window) choose(candidates []*move) []*move {
	if len(candidates) == 0 {
		return nil
	}
	w.refresh()
	s := w.schedule
	s.LeaderChanges = w.leaderChanges.Left(w.session.View.At)
	s.SecondsLeft = w.session.TimeLeft().Seconds()
	hasDeadline := w.session.MaxDuration != 0
	if hasDeadline {
		// Among equally urgent moves, those that may miss the deadline come last.
		candidates = slices.SortedStableFunc(slices.Values(candidates), func(a, b *move) int {
			return cmp.Or(mostUrgentFirst(a, b), cmp.Compare(s.UncertainBytes(&a.remaining), s.UncertainBytes(&b.remaining)))
		})
	}
	chosenIndexes := s.Start(lists.Map(candidates, func(m *move) *schedule.Move { return &m.remaining }))

	// If no move is running and leaders can still change, then only -max-duration can be the reason why no
	// candidate was chosen.
	noMoveIsRunning := len(w.changing) == 0 // Each move that counts toward the limits marks its brokers.
	nothingInTheWay := noMoveIsRunning && s.LeaderChanges > 0
	outOfTime := hasDeadline && len(chosenIndexes) == 0 && nothingInTheWay
	for _, m := range candidates {
		m.SetTurnIf(outOfTime, step.TooLong)
		m.NeverFits = outOfTime && !s.EndsWithin(&m.remaining, w.session.MaxDuration.Seconds())
		if outOfTime {
			m.diskTurn = 0 // The move does not start, so stop keeping disk space for it.
		}
	}
	slices.Sort(chosenIndexes)
	return lists.Map(chosenIndexes, func(i int) *move { return candidates[i] })
}
