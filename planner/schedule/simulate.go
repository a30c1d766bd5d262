package schedule

import (
	"math"
	"slices"

	"ballast/internal/lists"
	"ballast/planner/logdirs"
)

// This file runs the moves of a plan in simulated time, with the same Window that apply uses. The
// planner learns from it how long the plan takes, and how full the disks get.
//
// The simulation runs in rounds. A round starts the moves that fit, and then lets time pass until more may fit.

// Broker has the throttles of a broker at the start of a simulation.
type Broker struct {
	// In and Out are throttles for receiving and sending that the broker already has. They are in bytes
	// per second, and 0 means none.
	In, Out int64
}

// Simulation is the result of simulating the moves of a plan, without failures.
type Simulation struct {
	// Seconds is the time until the last move has ended.
	Seconds float64
	// Ended has the time in seconds at which each move ends.
	Ended []float64
	// Requests is the number of reassignment requests.
	Requests int
	// PeakBytes and PeakReplicas are the most that each broker holds beyond what it held at first.
	PeakBytes    []int64
	PeakReplicas []int
}

// Simulate runs the moves in simulated time. [Window.Start] starts them, and they copy at the
// throttle's rate. Pass them in the order of [Compare].
func Simulate(moves []*Move, l Limits, brokers []Broker) Simulation {
	s := newSimulator(moves, l, brokers)
	if len(moves) > maxExactMoves {
		s.waiting.limitLookahead()
		s.slack = min(max(minSlack, slackPerMove*float64(len(moves))), maxSlack)
	}
	return s.run()
}

func (s *simulator) run() Simulation {
	s.waiting.findFirstCandidates()
	for unstarted := len(s.moves); unstarted > 0 || len(s.active) > 0; {
		started := s.startMoves()
		unstarted -= started
		allHaveEnded := len(s.active) == 0 // A move that copies nothing ends as soon as it starts.
		if started > 0 && (s.waiting.mayHaveMoreThatFit || allHaveEnded) {
			continue // Try to start more moves before any time passes.
		}
		switch {
		case len(s.active) > 0:
			s.advance()
		case s.leaderChanges > 0: // The limit on leader changes may hold moves back, so wait for the next interval.
			s.Seconds = s.intervalEnd
		default:
			return s.Simulation // The limits allow no move at all.
		}
	}
	return s.Simulation
}

// maxExactMoves is the most moves that are simulated exactly, which takes quadratic time. Larger plans take two
// shortcuts: simulator.slack and waitingMoves.lookahead.
const maxExactMoves = 2000

// simulator.slack is 6 % up to 20,000 moves, and rises to 15 % at 50,000. The rise adds about 2 % to the estimate,
// and halves the time to compute it.
const (
	minSlack     = 0.06
	maxSlack     = 0.15
	slackPerMove = 3e-6
)

// simulator is the state of a running simulation.
type simulator struct {
	Simulation
	moves   []*Move
	waiting *waitingMoves
	window  *Window
	disks   *logdirs.Ledger

	active []*activeMove
	// flows and network are the working memory of shareBandwidth.
	flows   []*Flow
	network network
	// slack saves rounds, by letting copies that end at nearly the same time end in one round. With a slack of 0.06,
	// a copy that takes 100 seconds can end after up to 106 seconds, but never early.
	slack float64

	// The following lists have one entry per broker.
	// These are the bytes per second that the broker can receive and send.
	in, out []float64
	// addedBytes and addedReplicas are how much more the broker holds than at the start.
	addedBytes    []int64
	addedReplicas []int

	// leaderChanges counts the leader changes in the current interval of Limits.Every seconds. That
	// interval ends at the time intervalEnd.
	leaderChanges int
	intervalEnd   float64
}

// activeMove is a move in flight. Its To has only the brokers whose copy has not ended.
type activeMove struct {
	Move
	// index is the position of the move in simulator.moves.
	index int
	// copies has one entry per broker in To.
	copies []activeCopy
}

// activeCopy is one new replica that is catching up.
type activeCopy struct {
	Flow
	// remaining is in bytes, and writeRate in bytes per second.
	remaining float64
	writeRate int64
}

func newSimulator(moves []*Move, l Limits, brokers []Broker) *simulator {
	n := len(brokers)
	disks := logdirs.NewLedger(lists.Map(moves, func(m *Move) *logdirs.Move { return m.Disks }), l.Headroom)
	waiting := newWaitingMoves(moves, n, disks)
	s := &simulator{
		Simulation:    Simulation{PeakBytes: make([]int64, n), PeakReplicas: make([]int, n)},
		moves:         waiting.moves,
		waiting:       waiting,
		window:        NewWindow(l, n),
		disks:         disks,
		in:            make([]float64, n),
		out:           make([]float64, n),
		addedBytes:    make([]int64, n),
		addedReplicas: make([]int, n),
	}
	s.Ended = make([]float64, len(moves))
	for b, broker := range brokers {
		s.in[b] = deliveredRate(lowerThrottle(l.Rate, broker.In))
		s.out[b] = deliveredRate(lowerThrottle(l.Rate, broker.Out))
	}
	return s
}

// startMoves starts the moves that fit now, and returns their number.
func (s *simulator) startMoves() int {
	s.refreshWindow()
	chosen := s.window.Start(s.waiting.candidates)
	if len(chosen) == 0 {
		return 0
	}
	s.Requests++
	started := s.waiting.takeCandidates(chosen)
	for _, i := range started {
		s.start(i)
		s.waiting.advanceQueueOf(i)
	}
	return len(started)
}

// refreshWindow counts the moves in flight, and the leader changes of the present interval.
func (s *simulator) refreshWindow() {
	w := s.window
	w.reset()
	for _, m := range s.active {
		w.Add(&m.Move)
	}
	if s.Seconds >= s.intervalEnd {
		s.leaderChanges = 0
		s.intervalEnd = s.Seconds + w.Every
	}
	changesLeft := w.Leaders - s.leaderChanges
	w.LeaderChanges = changesLeft
}

// start puts a move in flight. The move ends at once if it has nothing to copy.
func (s *simulator) start(index int) {
	m := s.moves[index]
	if m.NewLeader {
		s.leaderChanges++
	}
	active := &activeMove{Move: *m, index: index}
	active.To = slices.Clone(m.To)
	for _, b := range m.To {
		s.addedBytes[b] += m.Space()
		s.addedReplicas[b]++
		s.PeakBytes[b] = max(s.PeakBytes[b], s.addedBytes[b])
		s.PeakReplicas[b] = max(s.PeakReplicas[b], s.addedReplicas[b])
		active.copies = append(active.copies, activeCopy{
			Flow:      Flow{From: m.Source, To: b},
			remaining: float64(m.size()),
			writeRate: m.WriteRate,
		})
	}
	if ended := s.copyFor(active, 0); !ended {
		s.active = append(s.active, active)
	}
}

// activeCopies iterates over the copies of all moves in flight.
func (s *simulator) activeCopies(yield func(*activeCopy) bool) {
	for _, m := range s.active {
		for i := range m.copies {
			if !yield(&m.copies[i]) {
				return
			}
		}
	}
}

// shareBandwidth sets the rate at which each copy in flight catches up.
func (s *simulator) shareBandwidth() {
	s.flows = s.flows[:0]
	for c := range s.activeCopies {
		s.flows = append(s.flows, &c.Flow)
	}
	s.network.share(s.flows, s.in, s.out)
	isThrottled := s.window.Rate > 0
	for c := range s.activeCopies {
		c.Rate = max(1, catchUpRate(c.Rate, c.writeRate, isThrottled)) // Never 0, because advance divides by it.
	}
}

// advance lets time pass until the next copy ends, or until leaders can change again.
func (s *simulator) advance() {
	// A step lasts at least a millisecond, so that it ends a copy of which only a rounding error
	// remains.
	const millisecond = 0.001
	s.shareBandwidth()
	step := math.Inf(1)
	leaderChangesAreUsedUp := s.leaderChanges > 0 && s.leaderChanges >= s.window.Leaders
	if leaderChangesAreUsedUp {
		step = s.intervalEnd - s.Seconds
	}
	for _, m := range s.active {
		slackBytes := s.slack * float64(m.size())
		for _, c := range m.copies {
			step = min(step, (c.remaining+slackBytes)/c.Rate)
		}
	}
	step = max(step, millisecond)
	s.Seconds += step
	stillActive := s.active[:0]
	for _, m := range s.active {
		if ended := s.copyFor(m, step); !ended {
			stillActive = append(stillActive, m)
		}
	}
	s.active = stillActive
}

// copyFor advances the copies of a move by the given number of seconds, and removes those that end. It
// reports whether the move has ended.
func (s *simulator) copyFor(m *activeMove, seconds float64) (ended bool) {
	for i := len(m.copies) - 1; i >= 0; i-- {
		c := &m.copies[i]
		c.remaining -= c.Rate * seconds
		if c.remaining > 0 {
			continue
		}
		m.To = slices.Delete(m.To, i, i+1)
		m.copies = slices.Delete(m.copies, i, i+1)
	}
	if len(m.copies) > 0 {
		return false
	}
	s.Ended[m.index] = s.Seconds
	s.finish(m)
	return true
}

// finish removes the old replicas of a move whose copies have all ended.
func (s *simulator) finish(m *activeMove) {
	for _, b := range m.From {
		s.addedBytes[b] -= m.Space()
		s.addedReplicas[b]--
	}
	// The freed disk space can let waiting moves start.
	for _, i := range s.disks.End(m.index) {
		s.waiting.noteSpaceFor(i)
	}
}
