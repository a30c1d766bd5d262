package moves

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"time"

	"ballast/apply/delay"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/apply/session"
	"ballast/apply/step"
	"ballast/apply/throttle"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// pacer measures the write delay of the brokers that copy, also between their log dirs, and lets their rates follow it.
// It also knows what limits the run.
type pacer struct {
	session *session.Session
	job     *step.Job

	moves     []*move
	dirMoves  []*dirMove
	throttles *throttles
	monitor   *delay.Monitor // nil if the run uses the fixed throttle
	began     bool           // the baseline was measured, or that has failed

	writeDelay *throttle.Report // nil until producers were measured during a copy
	delay      *float64         // seconds, of the slowest broker
	measured   time.Time
	unmeasured bool             // the run has warned that measurements fail
	atLowest   []state.BrokerID // the run has warned that these are at the lowest rate
	recorded   time.Time        // when the journal last got the pace
}

const (
	// unmeasuredAfter is how long measurements can fail before the run says so.
	unmeasuredAfter = 30 * time.Second
	// lowestRateFor is how long a broker can copy at the lowest rate before the run warns of it.
	lowestRateFor = 5 * time.Minute
	// paceEvery is how often the journal gets the pace, for `ballast status`.
	paceEvery = 15 * time.Second
)

// measure measures the baseline before the first copy, and later steers the rates. A run that only
// watches the copies of an earlier one leaves their rates alone.
func (p *pacer) measure() {
	rates := p.throttles.rates
	switch {
	case rates == nil, p.job.Limits.MaxWriteDelay == 0:
	case !p.began:
		p.measureBaseline(rates)
	case p.monitor != nil && p.monitor.Due() && p.session.Clock.Now().Sub(p.measured) >= p.session.Poll.Interval:
		p.steer(rates)
	}
}

func (p *pacer) measureBaseline(rates *throttle.Rates) {
	isPlanned := func(t *step.Task) bool { return t.Step != nil && !t.Finished() }
	planned := p.brokersOf(
		lists.Filter(p.moves, func(m *move) bool { return isPlanned(m.Task) && len(m.receivers) > 0 }),
		lists.Filter(p.dirMoves, func(m *dirMove) bool { return isPlanned(m.Task) }))
	p.began = true
	if len(planned) == 0 {
		return
	}
	monitor := delay.NewMonitor(p.session.Cluster, p.session.Clock, p.session.IsRealTime(), p.job.Limits.MaxWriteDelay.Duration())
	switch err := monitor.MeasureBaseline(p.session.ReadCtx, p.session.View.Snapshot, planned); {
	case p.session.StopReason() != nil:
	case errors.Is(err, delay.ErrNoFollowers):
		p.session.Emit(event.Event{
			Kind:    event.Skipped,
			Message: "Copies use the fixed throttle. The write delay cannot be measured: " + err.Error(),
		})
	case err != nil:
		p.session.Warn("Copies use the fixed throttle, even if writes slow down. The write delay cannot be measured: %v", err)
	default:
		p.monitor = monitor
		p.measured = p.session.Clock.Now()
		if monitor.SeesProducers() {
			rates.StartSlowly()
		}
	}
}

func (p *pacer) steer(rates *throttle.Rates) {
	copying := p.brokersOf(
		lists.Filter(p.moves, func(m *move) bool { return p.throttles.listed[m] != nil }),
		lists.Filter(p.dirMoves, func(m *dirMove) bool { return m.Status == step.Submitted }))
	if len(copying) == 0 {
		p.atLowest = nil
		p.measured = p.session.Clock.Now()
		return
	}
	readings, err := p.monitor.Measure(p.session.ReadCtx, p.session.View.Snapshot, copying)
	now := p.session.Clock.Now()
	if err != nil {
		p.delay = nil
		if !p.unmeasured && now.Sub(p.measured) >= unmeasuredAfter && p.session.StopReason() == nil {
			p.unmeasured = true
			p.session.Warn("The rates do not change while the write delay cannot be measured: %v", err)
		}
		return
	}
	rates.Steer(now, readings)
	p.report(readings, now.Sub(p.measured))
	p.warnOfLowestRate(rates.AtLowestRate(now, lowestRateFor), readings)
	p.measured = now
	p.unmeasured = false
}

// warnOfLowestRate names the brokers that have been at the lowest rate for long, once per such time.
func (p *pacer) warnOfLowestRate(brokers []state.BrokerID, readings map[state.BrokerID]delay.Reading) {
	for _, id := range state.Without(brokers, p.atLowest) {
		p.session.Emit(event.Event{
			Kind:    event.Warning,
			Brokers: []state.BrokerID{id},
			Message: fmt.Sprintf("Broker %d has copied at the lowest rate for %.0f minutes, because its write delay stays high: %d ms now, and %d ms "+
				"before the copies. Check its load, network and disks. To copy faster anyway, stop the run, "+
				"raise max_write_delay (now %s), and run `"+phrase.ResumeCommand+"`",
				id, lowestRateFor.Minutes(), readings[id].Delay.Milliseconds(), readings[id].Before.Milliseconds(), p.job.Limits.MaxWriteDelay.Duration()),
		})
	}
	p.atLowest = brokers
}

// report adds readings to the run's report, unless the brokers have no producers.
func (p *pacer) report(readings map[state.BrokerID]delay.Reading, lasted time.Duration) {
	p.delay = nil
	if len(readings) == 0 || !p.monitor.SeesProducers() {
		return
	}
	var slowest time.Duration
	for _, r := range readings {
		slowest = max(slowest, r.Delay)
	}
	p.delay = new(slowest.Seconds())
	if p.writeDelay == nil {
		p.writeDelay = &throttle.Report{Before: p.monitor.Baseline().Seconds()}
	}
	_, slowed := p.throttles.rates.Limit(p.session.Clock.Now())
	p.writeDelay.Add(slowest, lasted, slowed)
}

// brokersOf returns the live brokers that receive some copies, can send them, or move them between their log dirs.
func (p *pacer) brokersOf(moves []*move, dirMoves []*dirMove) (brokers []state.BrokerID) {
	for _, m := range dirMoves {
		brokers = state.Union(brokers, m.replica.Broker)
	}
	for _, m := range moves {
		brokers = state.Union(state.Union(brokers, m.sources...), m.receivers...)
	}
	return p.session.View.Live(brokers)
}

// pace returns what limits the run now, without its rate.
func (p *pacer) pace() throttle.Pace {
	pace := throttle.Pace{WriteDelay: p.delay, AtLowestRate: p.atLowest}
	var blocker *event.Blocker
	anyReady := false
	for _, m := range p.moves {
		if m.Status == step.Pending {
			blocker = cmp.Or(blocker, m.Blocker)
			anyReady = anyReady || (m.Blocker == nil && !m.Blocked)
		}
		if m.Status == step.Submitted && m.fallsBehind() {
			pace.Behind = append(pace.Behind, m.Partition())
		}
	}
	slices.SortFunc(pace.Behind, state.TopicPartition.Compare)
	if p.throttles.rates != nil {
		pace.LimitedBy, pace.Slowed = p.throttles.rates.Limit(p.session.Clock.Now())
	}
	if blocker != nil && !anyReady && pace.LimitedBy != throttle.ByProducers {
		pace.LimitedBy = throttle.ByGate
		pace.Gate = blocker.Gate
	}
	return pace
}

// recordPace writes the pace to the journal now and then, while moves are left.
func (p *pacer) recordPace(pace throttle.Pace) error {
	if p.recorded.IsZero() {
		p.recorded = p.session.View.At
	}
	anyLeft := slices.ContainsFunc(p.moves, (*move).Active) || slices.ContainsFunc(p.dirMoves, (*dirMove).Active)
	if p.session.View.At.Sub(p.recorded) < paceEvery || !anyLeft {
		return nil
	}
	p.recorded = p.session.View.At
	return p.session.Record(journal.Record{Kind: journal.KindPace, Pace: &pace})
}

// WriteDelay returns how the write delay behaved, or nil if no producers were measured during a copy.
func (k *Reassign) WriteDelay() *throttle.Report { return k.pacer.writeDelay }
