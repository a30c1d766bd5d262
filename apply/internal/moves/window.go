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
	spec          *step.Spec
	leaderChanges *step.LeaderBudget

	meter *meter
	rates *throttle.Rates // It is nil if the run has no throttle.

	// The method refresh computes the remaining fields once per round. Each round has a new view, so refreshedFor
	// tells for which round they were computed.
	refreshedFor *session.View
	// schedule has the moves that count toward the limits, and those that choose has returned in this round. So a
	// second call of choose cannot give away the same places again.
	schedule *schedule.Window
	// busyBrokers has the index of each broker that gains or loses a replica through a move that counts toward the
	// limits. Unlike schedule, it does not change during a round.
	busyBrokers map[int32]bool
}

// refresh builds the schedule from the moves in progress, unless it has done so in this round.
func (w *window) refresh() {
	if w.refreshedFor != w.session.View {
		w.rebuild(nil)
	}
}

func (w *window) rebuild(ignored map[*move]bool) {
	w.refreshedFor = w.session.View
	w.busyBrokers = map[int32]bool{}
	w.schedule = schedule.NewWindow(plans.LimitsOf(w.spec.Limits), len(w.meter.brokers))
	w.schedule.PollSeconds = w.session.Poll.Interval.Seconds()
	// These two rates are measured. The three below come from the throttle.
	w.schedule.ReceiveRates = w.meter.speeds.receiving.rates(len(w.meter.brokers))
	w.schedule.SendRates = w.meter.speeds.sending.rates(len(w.meter.brokers))
	if w.rates != nil {
		w.schedule.Rate = w.rates.MaxRate()
		w.schedule.Rates = lists.Map(w.meter.brokers, w.rates.Of)
		w.schedule.CopyLimits = lists.Map(w.meter.brokers, w.rates.CopyLimit)
	}
	for _, m := range w.meter.queue.front {
		if !w.countsTowardLimits(m) || ignored[m] {
			continue
		}
		inFlight := m.remaining
		inFlight.Arrived = m.arrivedPerCopy()
		w.schedule.Add(&inFlight)
		for _, b := range slices.Concat(inFlight.To, inFlight.From) {
			w.busyBrokers[b] = true
		}
	}
}

// countsTowardLimits reports whether a move takes up one of the places for concurrent moves.
func (w *window) countsTowardLimits(m *move) bool {
	if !m.inFlight(w.session.View) || m.isExemptFromLimits() {
		return false
	}
	return !w.barelyCopies(m) && !m.isRepairAwaitingMetadata()
}

// barelyCopies reports whether a move has stalled, or is slowed by a pause. Such a move may not end for a long time.
// If it kept its place, then with a limit of one move, no other move could start.
func (w *window) barelyCopies(m *move) bool {
	return m.stalled() || pauseSlows(w.session, w.spec, m.Partition())
}

// isRepairAwaitingMetadata reports whether m repairs a partition that refuses writes, and only waits for brokers whose
// metadata is behind. That wait must not hold up the next move, which may be a repair too.
func (m *move) isRepairAwaitingMetadata() bool { return m.Late && m.IsUrgent() }

// willChangeSpace reports whether a move that counts toward the limits will change the free space of a broker.
func (w *window) willChangeSpace(id state.BrokerID) bool {
	w.refresh()
	i, known := w.meter.indexOf[id]
	return known && w.busyBrokers[i]
}

// willChangeAnySpace is like willChangeSpace, for any broker.
func (w *window) willChangeAnySpace() bool {
	w.refresh()
	return len(w.busyBrokers) > 0
}

// choose returns the candidates that start now. The candidates must be sorted, the most urgent first. It also records
// in each candidate whether the run has no time left for it (see noteTimeLeft).
func (w *window) choose(candidates []*move) []*move {
	if len(candidates) == 0 {
		return nil
	}
	candidates = w.makeWayForRepairs(candidates)
	w.refresh()
	w.schedule.LeaderChanges = w.leaderChanges.Left(w.session.View.At)
	w.schedule.SecondsLeft = w.session.TimeLeft().Seconds()
	if w.hasDeadline() {
		candidates = w.sortedForDeadline(candidates)
	}
	chosenIndexes := w.schedule.Start(lists.Map(candidates, func(m *move) *schedule.Move { return &m.remaining }))

	outOfTime := len(chosenIndexes) == 0 && w.waitsOnlyForDeadline()
	for _, m := range candidates {
		w.noteTimeLeft(m, outOfTime)
	}
	slices.Sort(chosenIndexes) // Start can choose in another order than that of the candidates.
	return lists.Map(chosenIndexes, func(i int) *move { return candidates[i] })
}

// makeWayForRepairs keeps the copies that somebody has slowed from holding up those that restore writes. If there are
// both, it frees the places of the slowed copies, and returns only the repairs. Otherwise it returns all candidates.
func (w *window) makeWayForRepairs(candidates []*move) []*move {
	isRepair := func(m *move) bool { return restoresWrites(w.session, w.spec, *m.Move) }
	slowed := lists.Filter(w.meter.queue.front, func(m *move) bool {
		return m.Status == step.Submitted && hasCeiling(w.session, m) && !isRepair(m)
	})
	if len(slowed) == 0 || !slices.ContainsFunc(candidates, isRepair) {
		return candidates
	}
	w.rebuild(lists.Set(slowed))
	return lists.Filter(candidates, isRepair)
}

// hasDeadline reports whether the run has a -max-duration.
func (w *window) hasDeadline() bool { return w.session.MaxDuration != 0 }

// sortedForDeadline returns the candidates with the most urgent first. Among equally urgent moves, those that may miss
// the deadline come last. w.schedule.SecondsLeft must already be set.
func (w *window) sortedForDeadline(candidates []*move) []*move {
	s := w.schedule
	return slices.SortedStableFunc(slices.Values(candidates), func(a, b *move) int {
		return cmp.Or(mostUrgentFirst(a, b), cmp.Compare(s.UncertainBytes(&a.remaining), s.UncertainBytes(&b.remaining)))
	})
}

// waitsOnlyForDeadline reports whether -max-duration is the only thing that can keep a move from starting now.
//
// The schedule does not say why it holds a move back. There are two other reasons: running moves take up the places,
// or no more leaders can change in this interval. Both pass with time, so the move could still start later in the run.
func (w *window) waitsOnlyForDeadline() bool {
	allBrokersAreIdle := len(w.busyBrokers) == 0
	leadersCanChange := w.schedule.LeaderChanges > 0
	return w.hasDeadline() && allBrokersAreIdle && leadersCanChange
}

// noteTimeLeft records in a waiting move whether -max-duration keeps it from starting. If so, it also records whether
// a new run with the same -max-duration would be too short as well.
func (w *window) noteTimeLeft(m *move, outOfTime bool) {
	m.LacksTime = outOfTime
	m.NeverFits = outOfTime && !w.schedule.EndsWithin(&m.remaining, w.session.MaxDuration.Seconds())
	if outOfTime {
		m.diskTurn, m.secondDiskTurn = 0, 0 // The move does not start, so stop keeping disk space for it.
	}
}
