package moves

import (
	"fmt"
	"time"

	"ballast/apply/event"
	"ballast/apply/session"
	"ballast/apply/step"
	"ballast/apply/throttle"
	"ballast/internal/phrase"
)

// addProgress counts a move with the bytes that it copies, and those that have arrived.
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
	case step.Pending, step.Failed:
	}
}

// progressReporter reports how far the moves of both kinds are, with their rate.
type progressReporter struct {
	moves    []*move
	dirMoves []*dirMove

	reported     time.Time
	reportedDone int
	rate         float64  // bytes per second in the last event; 0 while nothing moves
	samples      []sample // covers the last rateWindow
}

// report sends at most one event per second. The pace lacks its rate.
func (pr *progressReporter) report(s *session.Session, pace throttle.Pace) {
	now := s.View.At
	if len(pr.moves)+len(pr.dirMoves) == 0 || now.Sub(pr.reported) < time.Second {
		return
	}
	p := event.Progress{Pace: pace}
	for _, m := range pr.moves {
		addProgress(&p, m.Status, m.total(), m.arrived)
	}
	for _, m := range pr.dirMoves {
		addProgress(&p, m.Status, m.size, m.arrived)
	}
	pr.reported = now
	pr.rate = 0
	p.Left = -1
	p.Elapsed = s.Elapsed().Seconds()
	if p.InFlight == 0 && p.MovesDone == pr.reportedDone {
		return
	}
	pr.reportedDone = p.MovesDone
	pr.samples = append(pr.samples, sample{now, p.BytesDone})
	for len(pr.samples) > 2 && now.Sub(pr.samples[1].at) >= rateWindow {
		pr.samples = pr.samples[1:]
	}
	if first := pr.samples[0]; now.After(first.at) && p.BytesDone > first.bytes {
		p.Rate = float64(p.BytesDone-first.bytes) / now.Sub(first.at).Seconds()
		p.Left = float64(p.Bytes-p.BytesDone) / p.Rate
	}
	pr.rate = p.Rate
	message := fmt.Sprintf("%d of %s done, %s of %s copied", p.MovesDone, phrase.Count(p.Moves, "move"), phrase.Bytes(p.BytesDone), phrase.Bytes(p.Bytes))
	if len(pr.samples) > 1 { // one gives no rate
		message += ", " + p.Pace.String()
	}
	s.Emit(event.Event{Kind: event.Progressed, Progress: &p, Message: message})
}
