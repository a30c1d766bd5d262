package moves

import (
	"slices"

	"ballast/apply/session"
	"ballast/apply/step"
	"ballast/apply/throttle"
	"ballast/internal/lists"
	"ballast/planner/schedule"
	"ballast/plans"
	"ballast/state"
)

// window decides which moves start beside those in flight. Package schedule has the rules,
// which the plan's estimate uses, too.
type window struct {
	session       *session.Session
	job           *step.Job
	leaderChanges *step.LeaderBudget

	meter *meter
	rates *throttle.Rates // nil without a throttle

	// Of the present round:
	countedIn *session.View
	schedule  *schedule.Window
	changing  map[int32]bool // brokers whose free space moves in flight will change
}

// refresh counts the moves in flight, once per round.
func (w *window) refresh() {
	if w.countedIn == w.session.View {
		return
	}
	w.countedIn = w.session.View
	w.changing = map[int32]bool{}
	unlimited := slices.Repeat([]int64{-1}, len(w.meter.brokers)) // the space guard checks each log dir
	w.schedule = schedule.NewWindow(plans.LimitsOf(w.job.Limits), unlimited)
	w.schedule.PollSeconds = w.session.Poll.Interval.Seconds()
	if w.rates != nil {
		w.schedule.Rate = w.rates.Ceiling()
		w.schedule.Rates = lists.Map(w.meter.brokers, w.rates.Of)
		w.schedule.SingleCopyRates = lists.Map(w.meter.brokers, w.rates.SingleCopyRate)
	}
	for _, m := range w.meter.moves {
		if !m.inFlight(w.session.View) || m.stalled() {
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

// changes reports whether moves in flight will change the free space of a broker.
func (w *window) changes(id state.BrokerID) bool {
	w.refresh()
	return w.changing[w.meter.indexOf[id]]
}

// choose returns the candidates that start now.
func (w *window) choose(candidates []*move) []*move {
	if len(candidates) == 0 {
		return nil
	}
	w.refresh()
	s := w.schedule
	s.LeaderChanges = w.leaderChanges.Left(w.session.View.At)
	s.Seconds = w.session.TimeLeft().Seconds()
	chosen := s.Start(lists.Map(candidates, func(m *move) *schedule.Move { return &m.remaining }))

	// If nothing else is in the way, only the time limit keeps a move from starting.
	nothingInTheWay := len(w.changing) == 0 && s.LeaderChanges > 0
	outOfTime := s.Seconds > 0 && len(chosen) == 0 && nothingInTheWay
	for _, m := range candidates {
		m.TooLong = outOfTime
	}
	slices.Sort(chosen)
	return lists.Map(chosen, func(i int) *move { return candidates[i] })
}
