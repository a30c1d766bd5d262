package apply

import (
	"math"
	"slices"

	"ballast/planner/schedule"
	"ballast/plans"
	"ballast/state"
)

// window decides which moves start beside those in flight. Package schedule has the rules,
// which the plan's estimate uses, too.
type window struct {
	*run
	meter  *meter
	shares []float64 // by broker index: the part of the throttle at which it copies

	// Of the present round:
	countedIn *view
	schedule  *schedule.Window
	changing  map[int32]bool // brokers whose free space moves in flight will change
}

func newWindow(r *run, m *meter) *window {
	w := &window{run: r, meter: m}
	w.updateShares()
	return w
}

// updateShares shares the throttle out so that all brokers end together. A share only
// changes if partitions have grown a lot, since each change costs a write.
func (w *window) updateShares() {
	const minChange = 0.2
	copies := mapSlice(w.meter.moves, func(m *move) *schedule.Move { return &m.whole })
	shares := schedule.Shares(copies, len(w.meter.brokers), w.limits.MaxMovesPerBroker)
	isClose := func(a, b float64) bool { return math.Abs(a-b) < minChange }
	if !slices.EqualFunc(shares, w.shares, isClose) {
		w.shares = shares
	}
}

// shareOf returns the part of the throttle at which a broker copies, from 0 to 1.
func (w *window) shareOf(id state.BrokerID) float64 { return w.shares[w.meter.indexOf[id]] }

// refresh counts the moves in flight, once per round.
func (w *window) refresh() {
	if w.countedIn == w.view {
		return
	}
	w.countedIn = w.view
	w.changing = map[int32]bool{}
	unlimited := slices.Repeat([]int64{-1}, len(w.meter.brokers)) // the space guard checks each log dir
	w.schedule = schedule.NewWindow(plans.LimitsOf(w.limits), unlimited)
	for _, m := range w.meter.moves {
		if !m.inFlight(w.view) || m.stalled() {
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

// choose returns the candidates that start now, at a throttle in bytes per second.
func (w *window) choose(candidates []*move, rate int64) []*move {
	if len(candidates) == 0 {
		return nil
	}
	w.refresh()
	w.updateShares()
	s := w.schedule
	s.Rate = rate
	s.Shares = w.shares
	s.LeaderChanges = w.leaderChanges.left(w.view.at)
	s.Seconds = w.timeLeft().Seconds()
	s.PollSeconds = w.poll.interval.Seconds()
	chosen := s.Start(mapSlice(candidates, func(m *move) *schedule.Move { return &m.remaining }))

	// If nothing else is in the way, only the time limit keeps a move from starting.
	nothingInTheWay := len(w.changing) == 0 && s.LeaderChanges > 0
	outOfTime := s.Seconds > 0 && len(chosen) == 0 && nothingInTheWay
	for _, m := range candidates {
		m.tooLong = outOfTime
	}
	slices.Sort(chosen)
	return mapSlice(chosen, func(i int) *move { return candidates[i] })
}
