package apply

import (
	"cmp"
	"errors"
	"slices"
	"time"

	"ballast/apply/delay"
	"ballast/apply/journal"
	"ballast/apply/throttle"
	"ballast/state"
)

// pacer measures the write delay of the brokers that copy, and lets their rates follow it.
// It also knows what limits the run.
type pacer struct {
	*run
	moves     []*move
	throttles *throttles
	monitor   *delay.Monitor // nil if the run uses the fixed throttle
	began     bool           // the baseline was measured, or that has failed

	delay      *float64 // seconds, of the slowest broker
	measured   time.Time
	unmeasured bool      // the run has warned that measurements fail
	recorded   time.Time // when the journal last got the pace
}

const (
	// unmeasuredAfter is how long measurements can fail before the run says so.
	unmeasuredAfter = 30 * time.Second
	// paceEvery is how often the journal gets the pace, for `ballast status`.
	paceEvery = 15 * time.Second
)

// measure measures the baseline before the first copy, and later steers the rates. A run that only
// watches the copies of an earlier one leaves their rates alone.
func (p *pacer) measure() {
	rates := p.throttles.rates
	switch {
	case rates == nil, p.limits.MaxWriteDelay == 0:
	case !p.began:
		p.measureBaseline(rates)
	case p.monitor != nil && p.monitor.Due() && p.Clock.Now().Sub(p.measured) >= p.poll.interval:
		p.steer(rates)
	}
}

func (p *pacer) measureBaseline(rates *throttle.Rates) {
	planned := filter(p.moves, func(m *move) bool { return m.step != nil && !m.finished() && len(m.receivers) > 0 })
	p.began = true
	if len(planned) == 0 {
		return
	}
	monitor := delay.NewMonitor(p.Cluster, p.Clock, p.limits.MaxWriteDelay.Duration())
	switch err := monitor.MeasureBaseline(p.readCtx, p.view.Snapshot, p.brokersOf(planned)); {
	case p.stopReason() != nil:
	case errors.Is(err, delay.ErrNoFollowers):
		p.emit(Event{Kind: EventSkipped, Message: "Copies use the fixed throttle. The write delay cannot be measured: " + err.Error()})
	case err != nil:
		p.warn("Copies use the fixed throttle, even if producers suffer. The write delay cannot be measured: %v", err)
	default:
		p.monitor = monitor
		p.measured = p.Clock.Now()
		if monitor.SeesProducers() {
			rates.StartSlowly()
			clear(p.throttles.earlier) // the gate can have lowered them
		}
	}
}

func (p *pacer) steer(rates *throttle.Rates) {
	copying := filter(p.moves, func(m *move) bool { return p.throttles.listed[m] != nil })
	if len(copying) == 0 {
		p.measured = p.Clock.Now()
		return
	}
	readings, err := p.monitor.Measure(p.readCtx, p.view.Snapshot, p.brokersOf(copying))
	now := p.Clock.Now()
	if err != nil {
		p.delay = nil
		if !p.unmeasured && now.Sub(p.measured) >= unmeasuredAfter && p.stopReason() == nil {
			p.unmeasured = true
			p.warn("The rates stay as they are while the write delay cannot be measured: %v", err)
		}
		return
	}
	rates.Steer(now, readings)
	p.report(readings, now.Sub(p.measured))
	p.measured = now
	p.unmeasured = false
}

// report adds readings to the run's report, unless the brokers have no producers.
func (p *pacer) report(readings map[state.BrokerID]delay.Reading, lasted time.Duration) {
	p.delay = nil
	if len(readings) == 0 || !p.monitor.SeesProducers() {
		return
	}
	var slowest time.Duration
	for _, r := range readings {
		slowest = max(slowest, r.Typical)
	}
	p.delay = new(slowest.Seconds())
	if p.writeDelay == nil {
		p.writeDelay = &throttle.Report{Before: p.monitor.Baseline().Seconds()}
	}
	_, slowed := p.throttles.rates.Limit()
	p.writeDelay.Add(slowest, lasted, slowed)
}

// brokersOf returns the live brokers that receive some copies, or can send them.
func (p *pacer) brokersOf(moves []*move) (brokers []state.BrokerID) {
	for _, m := range moves {
		brokers = union(union(brokers, m.sources...), m.receivers...)
	}
	return p.view.live(brokers)
}

// pace returns what limits the run now, without its rate.
func (p *pacer) pace() throttle.Pace {
	pace := throttle.Pace{WriteDelay: p.delay}
	var held *Hold
	anyReady := false
	for _, m := range p.moves {
		if m.status == pending {
			held = cmp.Or(held, m.hold)
			anyReady = anyReady || (m.hold == nil && !m.blocked)
		}
		if m.status == submitted && m.fallsBehind() {
			pace.Behind = append(pace.Behind, m.partition())
		}
	}
	slices.SortFunc(pace.Behind, state.TopicPartition.Compare)
	if p.throttles.rates != nil {
		pace.LimitedBy, pace.Slowed = p.throttles.rates.Limit()
	}
	if held != nil && !anyReady && pace.LimitedBy != throttle.ByProducers {
		pace.LimitedBy = throttle.ByGate
		pace.Gate = held.Gate
	}
	return pace
}

// recordPace writes the pace to the journal now and then, while moves are left.
func (p *pacer) recordPace(pace throttle.Pace) error {
	if p.recorded.IsZero() {
		p.recorded = p.view.at
	}
	if p.view.at.Sub(p.recorded) < paceEvery || !slices.ContainsFunc(p.moves, func(m *move) bool { return m.active() }) {
		return nil
	}
	p.recorded = p.view.at
	return p.record(journal.Record{Kind: journal.KindPace, Pace: &pace})
}
