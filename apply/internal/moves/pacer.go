package moves

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/delay"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/apply/throttle"
	"ballast/internal/lists"
	"ballast/state"
)

// pacer adapts the speed of copies to their effect on producers. It measures the write delay of the
// brokers that copy, and passes it to throttle.Rates, which adjusts the throttles. It covers moves between
// brokers and between log dirs. It also reports what currently limits the run's speed.
type pacer struct {
	session *session.Session
	spec    *step.Spec

	queue     *queue
	dirMoves  []*dirMove
	throttles *throttles
	// monitor measures the write delay. It is nil if the run uses the fixed throttle.
	monitor *delay.Monitor
	// triedBaseline is true once the pacer has tried to measure the baseline.
	triedBaseline bool

	// writeDelay sums up all measurements, for the run's result. It is nil until producers were measured during a
	// copy.
	writeDelay *throttle.Report
	// latestDelay is the last measured write delay of the slowest broker in seconds, or nil if it is unknown.
	latestDelay *float64
	// measuredAt is when the last measurement succeeded, or was skipped because nothing was copying. So the
	// time since then is a time of copying that no measurement has covered yet.
	measuredAt time.Time
	// warnedOfFailures is true if the run has warned that the measurements are failing.
	warnedOfFailures bool
	warnedOfQuota    bool
	// testsLink is true while the copies are slowed to find out why all brokers respond late. No such test begins before
	// nextLinkTest. startsAgain is true from the moment that the link has proved slow, until the next measurement.
	testsLink, startsAgain bool
	nextLinkTest           time.Time
	// atLowest lists the brokers that the run has warned of, because they stay at the lowest rate.
	atLowest []state.BrokerID
	// recordedAt is when the pace was last written to the journal.
	recordedAt time.Time
}

const (
	// unmeasuredAfter is how long measurements can fail before the run says so.
	unmeasuredAfter = 30 * time.Second
	// lowestRateFor is how long a broker can copy at the lowest rate before the run warns of it.
	lowestRateFor = time.Minute
	// linkTestEvery limits how often copies are slowed in vain, if they themselves make all brokers respond late.
	linkTestEvery = 10 * time.Minute
	// paceEvery is how often the pace is written to the journal, where `ballast status` reads it.
	paceEvery = 15 * time.Second
)

// measure is called in every round. The first call measures the write delay before the copies, as a
// baseline. Later calls measure it again and adjust the rates. Without a baseline, they do nothing.
func (p *pacer) measure() {
	rates := p.throttles.rates
	if rates == nil || p.spec.Limits.MaxWriteDelay == 0 {
		return // There is no rate to adapt, or no limit to adapt it to.
	}
	if !p.triedBaseline {
		p.measureBaseline(rates)
		return
	}
	if p.monitor == nil {
		return
	}
	// The monitor has its own schedule. Poll.Interval slows that schedule down in a cluster with many partitions.
	if p.monitor.Due() && p.session.Clock.Now().Sub(p.measuredAt) >= p.session.Poll.Interval {
		p.steer(rates)
	}
}

// measureBaseline measures the write delay of the brokers that will copy for this run's plan. If it succeeds, it sets
// p.monitor. The moves of earlier runs are not in the plan, so a run that only watches them gets no baseline.
// A run tries this only once, even if it finds nothing to measure.
func (p *pacer) measureBaseline(rates *throttle.Rates) {
	willCopy := func(t *step.Task) bool {
		// During a pause, a move copies only if it makes a partition accept writes again.
		canCopy := p.session.Pause == nil || (t.Move != nil && restoresWrites(p.session, p.spec, *t.Move))
		isInPlan := t.Step != nil
		return isInPlan && !t.Finished() && canCopy
	}
	brokers := p.brokersOf(
		p.queue.where(func(m *move) bool { return willCopy(m.Task) && len(m.receivers) > 0 }),
		lists.Filter(p.dirMoves, func(m *dirMove) bool { return willCopy(m.Task) }))
	p.triedBaseline = true
	if len(brokers) == 0 {
		return
	}
	maxDelay := p.spec.Limits.MaxWriteDelay.Duration()
	monitor := delay.NewMonitor(p.session.Cluster, p.session.Clock, p.session.IsRealTime(), maxDelay)
	err := monitor.MeasureBaseline(p.session.ReadCtx, p.session.View.Snapshot, brokers)
	switch {
	case p.session.StopReason() != nil: // The run is ending, so a warning would be of no use.
	case errors.Is(err, delay.ErrNoFollowers):
		p.session.Emit(event.Event{
			Kind:    event.Skipped,
			Message: "The throttle stays at a fixed rate, because ballast cannot measure the write delay: " + err.Error(),
		})
	case err != nil:
		p.session.Warn("The throttle stays at a fixed rate, even if writes slow down. "+
			"ballast cannot measure the write delay: %v", err)
	default:
		p.monitor = monitor
		p.measuredAt = p.session.Clock.Now()
		if monitor.SeesProducers() {
			rates.StartSlowly()
		}
	}
}

// steer measures the write delay of the brokers that copy, and lets rates adapt to it.
func (p *pacer) steer(rates *throttle.Rates) {
	usesRates := func(m *move) bool {
		// Kafka throttles only the moves that are in their topic's throttled replica lists.
		isThrottled := p.throttles.listed[m] != nil
		return isThrottled && !p.throttles.keepsEarlierRate(m)
	}
	isRunning := func(m *dirMove) bool { return m.Status == step.Submitted }
	copying := p.brokersOf(lists.Filter(p.queue.front, usesRates), lists.Filter(p.dirMoves, isRunning))
	if len(copying) == 0 {
		p.atLowest = nil
		p.measuredAt = p.session.Clock.Now()
		return
	}
	p.checkLink(rates)
	readings, err := p.monitor.Measure(p.session.ReadCtx, p.session.View.Snapshot, copying)
	now := p.session.Clock.Now()
	if err != nil {
		p.latestDelay = nil
		keepsFailing := now.Sub(p.measuredAt) >= unmeasuredAfter
		if keepsFailing && !p.warnedOfFailures && p.session.StopReason() == nil {
			p.warnedOfFailures = true
			p.session.Warn("The rates do not change while the write delay cannot be measured: %v", err)
		}
		return
	}
	if p.startsAgain {
		p.startsAgain = false
		rates.StartAgain(now, readings)
	}
	rates.SetBraking(p.testsLink)
	rates.Steer(now, readings)
	if p.monitor.IsOverQuota() && p.monitor.SeesProducers() && !p.warnedOfQuota {
		p.warnedOfQuota = true
		p.session.Warn("A quota delays ballast's own requests, so it measures the write delay less often and less exactly. " +
			"Raise request_percentage for its principal or its client id")
	}
	p.addToReport(readings, now.Sub(p.measuredAt))
	p.warnOfLowestRate(rates, now)
	p.measuredAt = now
	p.warnedOfFailures = false
}

// checkLink keeps a slow link of ballast's own from holding back the copies. Only the lowest rate can prove such a
// link, but moderate lateness merely keeps the rates from growing. So checkLink can begin a test, which lowers them.
func (p *pacer) checkLink(rates *throttle.Rates) {
	discounted, isSuspect := p.monitor.CheckLink(p.session.ReadCtx, rates.AllAtLowestRate())
	now := p.session.Clock.Now()
	switch limit, _ := rates.Limit(); {
	case discounted > 0:
		p.testsLink, p.startsAgain, p.nextLinkTest = false, true, now
		p.session.Warn("All brokers respond %d ms later than before, even at the lowest rate. "+
			"That is probably this machine's link, so the copies speed up again. "+
			"To notice write delays shorter than that, run ballast closer to the brokers", discounted.Milliseconds())
	case !isSuspect:
		p.testsLink = false
	case limit == throttle.ByProducers && !now.Before(p.nextLinkTest):
		p.testsLink, p.nextLinkTest = true, now.Add(linkTestEvery)
	}
}

// warnOfLowestRate warns of the brokers that have been at the lowest rate for lowestRateFor. It warns of a
// broker again only after its rate has recovered in between.
func (p *pacer) warnOfLowestRate(rates *throttle.Rates, now time.Time) {
	const advice = "Check its load, network and disks. To copy faster anyway, raise max_write_delay for the next run"
	maxWriteDelay := p.spec.Limits.MaxWriteDelay.Duration()
	brokers := rates.AtLowestRate(now, lowestRateFor)
	for _, id := range state.Without(brokers, p.atLowest) {
		r := rates.WorstReading(id)
		problem := fmt.Sprintf(
			"Broker %d has copied at the lowest rate for a minute, because its write delay has reached %d ms. ",
			id, r.Delay.Milliseconds())
		// The limit of the write delay is the baseline plus max_write_delay.
		limit := fmt.Sprintf(
			"Copies slow down as it nears %d ms: the %d ms from before the copies, plus max_write_delay (now %s). ",
			r.Limit.Milliseconds(), r.Before.Milliseconds(), maxWriteDelay)
		p.session.Emit(event.Event{
			Kind:    event.Warning,
			Brokers: []state.BrokerID{id},
			Message: problem + limit + advice,
		})
	}
	p.atLowest = brokers
}

// addToReport sets latestDelay, and adds readings to the write delay in the run's result. The argument lasted is the
// time since the previous readings. Readings without any producers are left out, and make latestDelay unknown.
func (p *pacer) addToReport(readings map[state.BrokerID]delay.Reading, lasted time.Duration) {
	p.latestDelay = nil
	if len(readings) == 0 || !p.monitor.SeesProducers() {
		return
	}
	var slowest time.Duration
	for _, r := range readings {
		slowest = max(slowest, r.Delay)
	}
	p.latestDelay = new(slowest.Seconds())
	if p.writeDelay == nil {
		p.writeDelay = &throttle.Report{Before: p.monitor.Baseline().Seconds()}
	}
	_, slowed := p.throttles.rates.Limit()
	p.writeDelay.Add(slowest, lasted, slowed)
}

// brokersOf returns the live brokers that take part in the given moves, as a receiver, as a possible
// sender, or with a move between their log dirs.
func (p *pacer) brokersOf(moves []*move, dirMoves []*dirMove) (brokers []state.BrokerID) {
	for _, m := range dirMoves {
		brokers = state.Union(brokers, m.replica.Broker)
	}
	for _, m := range moves {
		brokers = state.Union(state.Union(brokers, m.sources...), m.receivers...)
	}
	return p.session.View.Live(brokers)
}

// pace returns what currently limits the speed of the run. The caller fills in the field Rate.
func (p *pacer) pace() throttle.Pace {
	pace := throttle.Pace{WriteDelay: p.latestDelay, AtLowestRate: p.atLowest}
	for _, m := range p.queue.front {
		if m.Status == step.Submitted && m.fallsBehind() {
			pace.Behind = append(pace.Behind, m.Partition())
		}
	}
	slices.SortFunc(pace.Behind, state.TopicPartition.Compare)
	needed := p.neededBrokers()
	pace.Down = state.Without(needed, p.session.View.Live(needed))
	pace.LimitedBy, pace.Slowed = p.limitOfRates()
	// A pace names only one limit. Slowed producers come first, then a closed gate, and then the other limits of the
	// rates. So a gate is named even while earlier moves are still copying.
	if blocker := p.blockerOfPendingMoves(); blocker != nil && pace.LimitedBy != throttle.ByProducers {
		pace.LimitedBy = throttle.ByGate
		pace.Gate = blocker.Gate
	}
	return pace
}

// limitOfRates returns the result of throttle.Rates.Limit, or "" if the run has no throttle.
func (p *pacer) limitOfRates() (throttle.Limit, []state.BrokerID) {
	if p.throttles.rates == nil {
		return "", nil
	}
	return p.throttles.rates.Limit()
}

func (p *pacer) isSpeedingUp() bool {
	limit, _ := p.limitOfRates()
	return limit == throttle.BySlowStart
}

// slowedBrokers returns the brokers whose rate the run keeps low because of their write delay.
func (p *pacer) slowedBrokers() []state.BrokerID {
	_, slowed := p.limitOfRates()
	return state.Union(slowed, p.atLowest...)
}

// blockerOfPendingMoves returns the blocker of the first pending move that waits at a gate. It returns nil if there is
// no such move, or if another pending move is ready to start.
func (p *pacer) blockerOfPendingMoves() *event.Blocker {
	var first *event.Blocker
	for _, m := range p.queue.front {
		if m.Status != step.Pending {
			continue
		}
		if m.Blocker == nil && !m.AwaitsTask {
			return nil
		}
		first = cmp.Or(first, m.Blocker)
	}
	return first
}

// neededBrokers returns the brokers that the copies in progress need in order to continue, sorted.
func (p *pacer) neededBrokers() (brokers []state.BrokerID) {
	for _, m := range p.dirMoves {
		if m.Status == step.Submitted {
			brokers = state.Union(brokers, m.replica.Broker)
		}
	}
	for _, m := range p.queue.front {
		if m.Status == step.Submitted && len(m.receivers) > 0 && !m.Unrelated {
			brokers = state.Union(brokers, m.neededBrokers(p.session.View.Partition(m.Partition()))...)
		}
	}
	slices.Sort(brokers)
	return brokers
}

// neededBrokers returns the brokers that a move's unfinished copies need: their receivers, and the partition's leader.
// If there is no leader, all sources of the move count as needed.
func (m *move) neededBrokers(p *state.Partition) []state.BrokerID {
	if p == nil {
		return nil
	}
	unfinished := state.Without(m.receivers, p.ISR)
	switch {
	case len(unfinished) == 0:
		return nil
	case p.Leader == state.NoLeader:
		return state.Union(unfinished, m.sources...)
	}
	return state.Union(unfinished, p.Leader)
}

// recordPace writes the pace to the journal once per paceEvery, as long as the run waits for moves.
func (p *pacer) recordPace(pace throttle.Pace) error {
	if p.recordedAt.IsZero() { // The first call only starts the interval.
		p.recordedAt = p.session.View.At
	}
	anyLeft := len(p.queue.back) > 0 || // The moves in the back of the queue have not started.
		slices.ContainsFunc(p.queue.front, (*move).Active) ||
		slices.ContainsFunc(p.dirMoves, (*dirMove).Active)
	if p.session.View.At.Sub(p.recordedAt) < paceEvery || !anyLeft {
		return nil
	}
	p.recordedAt = p.session.View.At
	return p.session.Record(journal.Record{Kind: journal.KindPace, Pace: &pace})
}

// WriteDelay returns a summary of the write delay during the copies, or nil if no producers were measured.
func (k *Reassign) WriteDelay() *throttle.Report { return k.pacer.writeDelay }
