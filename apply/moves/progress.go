package moves

import (
	"fmt"
	"time"

	"ballast/apply/event"
	"ballast/apply/session"
	"ballast/apply/step"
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

// progressReporter reports how far some moves are, with their rate.
type progressReporter struct {
	reported     time.Time
	reportedDone int
	rate         float64  // bytes per second in the last event; 0 while nothing moves
	samples      []sample // of the last rateWindow
}

// report sends at most one event per second.
func (pr *progressReporter) report(s *session.Session, p event.Progress) {
	now := s.View.At
	if p.Moves == 0 || now.Sub(pr.reported) < time.Second {
		return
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
