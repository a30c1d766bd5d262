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
	// rate is the last event's bytes per second, or 0 while nothing moves. The journal records it with the pace.
	rate float64
	// samples has the copied bytes over the last rateWindow. The rate is the growth from the first sample to the last.
	samples []sample
	// unmeasured has the moves that were already running at the first count, and whose copied bytes are still unknown.
	unmeasured []*move
	// lastSampleIncomplete is true if the last sample was taken while there were unmeasured moves.
	lastSampleIncomplete bool
	// unsteadyAt is the last time at which the rate was still rising, or a copy needed a broker that was down or did not
	// respond. A rate that includes that time says nothing about the time left. Reassign.reportProgress sets this field.
	unsteadyAt time.Time
}

// report emits a progress event, at most once per second and only while moves run or finish. The event embeds
// pace. The caller leaves pace.Rate at 0, because report computes the rate.
func (pr *progressReporter) report(s *session.Session, pace throttle.Pace) {
	now := s.View.At
	if pr.queue.len()+len(pr.dirMoves) == 0 || now.Sub(pr.countedAt) < time.Second {
		return
	}
	if isFirstCount := pr.countedAt.IsZero(); isFirstCount {
		pr.unmeasured = slices.Clone(pr.queue.front) // All running moves are in the front.
	}
	pr.unmeasured = slices.DeleteFunc(pr.unmeasured, isMeasuredOrIdle)
	pr.countedAt = now

	p := pr.count(pace)
	if p.InFlight == 0 && p.MovesDone == pr.reportedDone {
		pr.rate = 0
		return // No move is running, and none has finished since the last event.
	}
	pr.reportedDone = p.MovesDone
	p.Elapsed = s.Elapsed().Seconds()
	p.Left = -1 // The time left is unknown until there is a rate.
	pr.addSample(sample{now, p.BytesDone})
	if first := pr.samples[0]; now.After(first.at) && p.BytesDone > first.bytes {
		p.Rate = float64(p.BytesDone-first.bytes) / now.Sub(first.at).Seconds()
		if first.at.After(pr.unsteadyAt) {
			p.Left = float64(p.Bytes-p.BytesDone) / p.Rate
		}
	}
	pr.rate = p.Rate
	s.Emit(event.Event{Kind: event.Progressed, Progress: &p, Message: pr.describe(&p)})
}

// isMeasuredOrIdle reports whether the copied bytes of a move have been read from the brokers, or the move is not
// running.
func isMeasuredOrIdle(m *move) bool { return m.onDisk != nil || m.Status != step.Submitted }

func (pr *progressReporter) count(pace throttle.Pace) event.Progress {
	p := event.Progress{Pace: pace}
	for m := range pr.queue.all() {
		if !m.IsAbandoned() {
			addProgress(&p, m.Status, m.total(), m.arrived)
			m.addOtherStage(&p) // If the move runs in two stages, m.total() covers only the present stage.
		}
	}
	for _, m := range pr.dirMoves {
		addProgress(&p, m.Status, m.size, m.arrived)
	}
	return p
}

// addSample adds a sample of the copied bytes, and drops the samples that are not needed to span rateWindow.
//
// An incomplete sample must not be the start of a rate. For example, an earlier run has copied 50 GB of a move. The
// move counts as 0 bytes until it is measured, and the jump from 0 to 50 GB would look like a huge rate. So each
// incomplete sample is dropped when the next sample arrives, and the rate starts at the first complete sample.
func (pr *progressReporter) addSample(latest sample) {
	if pr.lastSampleIncomplete {
		pr.samples = nil
	}
	pr.samples = append(pr.samples, latest)
	pr.lastSampleIncomplete = len(pr.unmeasured) > 0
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
		message += ", " + p.Pace.String() // This text includes p.Waiting().
	case len(p.Down) > 0:
		message += ", " + p.Waiting()
	}
	return message
}
