package moves

import (
	"fmt"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/throttle"
	"ballast/internal/phrase"
)

// addProgress adds one move to p. The move copies total bytes, of which arrived bytes are copied so far.
func addProgress(p *event.Progress, s step.Status, total, arrived int64) {
	p.Moves++
	p.Bytes += total
	switch s {
	case step.Succeeded:
		p.MovesDone++
		p.BytesDone += total
	case step.Submitted:
		p.InFlight++
		p.BytesDone += min(arrived, total)
	case step.Pending, step.Failed, step.Outdated:
	}
}

// progressReporter emits the progress events of a run. They cover moves between brokers and between log
// dirs.
type progressReporter struct {
	queue    *queue
	dirMoves []*dirMove

	countedAt    time.Time // This is when report last counted the moves.
	reportedDone int       // This is the number of finished moves in the last event.
	rate         float64   // This is the last event's bytes per second, or 0 while nothing moves.
	samples      []sample  // These are the copied bytes over the last rateWindow.
	// adopted has the moves that were running at the first report, until their bytes are measured. Bytes that were
	// copied before this run must not count toward its rate.
	adopted []*move
	// lastSampleIncomplete is true if the last sample lacks the bytes of an adopted move.
	lastSampleIncomplete bool
	// interruptedAt is the last time at which a copy needed a broker that was down or did not answer. A rate that
	// includes that time says nothing about the time left.
	interruptedAt time.Time
}

// report emits a progress event, at most once per second and only while moves run or finish. The event embeds
// pace. The caller need not set pace.Rate, because report computes the rate.
func (pr *progressReporter) report(s *session.Session, pace throttle.Pace) {
	now := s.View.At
	if pr.queue.len()+len(pr.dirMoves) == 0 || now.Sub(pr.countedAt) < time.Second {
		return
	}
	p := event.Progress{Pace: pace}
	for m := range pr.queue.all() {
		if !m.IsAbandoned() {
			addProgress(&p, m.Status, m.total(), m.arrived)
			m.addOtherStage(&p)
		}
	}
	for _, m := range pr.dirMoves {
		addProgress(&p, m.Status, m.size, m.arrived)
	}
	pr.updateAdopted()
	pr.countedAt = now
	pr.rate = 0
	if p.InFlight == 0 && p.MovesDone == pr.reportedDone {
		return // No move is running, and none has finished since the last event.
	}
	pr.reportedDone = p.MovesDone
	p.Elapsed = s.Elapsed().Seconds()
	p.Left = -1 // The time left is unknown until there is a rate.
	pr.addSample(sample{now, p.BytesDone})
	if first := pr.samples[0]; now.After(first.at) && p.BytesDone > first.bytes {
		p.Rate = float64(p.BytesDone-first.bytes) / now.Sub(first.at).Seconds()
		if first.at.After(pr.interruptedAt) {
			p.Left = float64(p.Bytes-p.BytesDone) / p.Rate
		}
	}
	pr.rate = p.Rate
	s.Emit(event.Event{Kind: event.Progressed, Progress: &p, Message: pr.describe(&p)})
}

// updateAdopted fills pr.adopted before the first report, and keeps only the running moves that are not measured yet.
func (pr *progressReporter) updateAdopted() {
	if isFirstReport := pr.countedAt.IsZero(); isFirstReport {
		pr.adopted = slices.Clone(pr.queue.front)
	}
	pr.adopted = slices.DeleteFunc(pr.adopted, func(m *move) bool {
		isMeasured := m.onDisk != nil
		return m.Status != step.Submitted || isMeasured
	})
}

// addSample adds a sample of the copied bytes, and drops the samples that are not needed to span rateWindow.
func (pr *progressReporter) addSample(latest sample) {
	if pr.lastSampleIncomplete {
		// Start over. An adopted move counts as 0 bytes until it is measured. If an earlier run has copied 50 GB,
		// the jump from 0 to 50 GB would look like a huge rate.
		pr.samples = nil
	}
	pr.samples = append(pr.samples, latest)
	pr.lastSampleIncomplete = len(pr.adopted) > 0
	// Drop samples[0] as long as the rest, from samples[1] to latest, still spans rateWindow.
	for len(pr.samples) > 2 && latest.at.Sub(pr.samples[1].at) >= rateWindow {
		pr.samples = pr.samples[1:]
	}
}

// describe returns the message of a progress event. If there are no bytes to copy, it has no sizes and no rate.
func (pr *progressReporter) describe(p *event.Progress) string {
	message := phrase.CountOutOf(p.MovesDone, p.Moves, "move") + " done"
	if p.Bytes > 0 {
		message += fmt.Sprintf(", %s of %s copied", phrase.Bytes(p.BytesDone), phrase.Bytes(p.Bytes))
	}
	hasRate := p.Bytes > 0 && len(pr.samples) > 1 // A rate needs two samples.
	switch {
	case hasRate:
		message += ", " + p.Pace.String()
	case len(p.Down) > 0:
		message += ", " + p.Waiting()
	}
	return message
}
