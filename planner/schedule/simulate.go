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
	// PeakBytes and PeakReplicas are the most that each broker holds beyond what it held at first.
	PeakBytes    []int64
	PeakReplicas []int
}

// Simulate runs the moves in simulated time. [Window.Start] starts them, and they copy at the
// throttle's rate. Pass them in the order of [Compare].
//
// If some moves can never start, the result covers only the others. A move that never starts has an Ended of 0.
func Simulate(moves []*Move, l Limits, brokers []Broker) Simulation {
	s := newSimulator(moves, l, brokers)
	if len(moves) > maxExactMoves {
		s.waiting.limitLookahead()
		s.slack = slackFor(len(moves))
	}
	return s.run()
}

// run simulates rounds until all moves have ended, or until none of the remaining moves can start.
func (s *simulator) run() Simulation {
	s.waiting.findFirstCandidates()
	for unstarted := len(s.moves); unstarted > 0 || len(s.active) > 0; {
		s.renewLeaderInterval()
		started := s.startMoves()
		unstarted -= started
		if started > 0 && s.mayStartMoreAtOnce() {
			continue
		}
		switch {
		case len(s.active) > 0:
			s.advance()
		case s.leaderChangesUsed > 0:
			// Nothing is in flight, but the limit on leader changes may hold moves back. The next interval renews that limit.
			s.Seconds = s.intervalEnd
		default:
			return s.Simulation // Nothing is in flight and no move fits, so waiting would change nothing.
		}
	}
	return s.Simulation
}

// mayStartMoreAtOnce reports whether more moves may fit before any time passes. Call it after moves have started.
// More moves may fit in two cases:
//   - The Window sees only some of the waiting moves, the candidates. New candidates have replaced the started ones.
//   - The started moves had nothing to copy, so they have already ended, and nothing is in flight.
func (s *simulator) mayStartMoreAtOnce() bool {
	return s.waiting.mayHaveMoreThatFit || len(s.active) == 0
}

// maxExactMoves is the most moves that are simulated exactly, which takes quadratic time. Larger plans take two
// shortcuts: simulator.slack and waitingMoves.lookahead.
const maxExactMoves = 2000

// slackFor returns the slack for a plan with many moves. The slack is how late a copy may end, as a fraction of its
// duration. With a slack of 0.06, a copy of 100 seconds ends after 100 to 106 seconds. All copies that end in those
// 6 seconds then need only one round.
//
// The slack is 6 % up to 20,000 moves, and rises to 15 % at 50,000. That rise trades precision for speed: it adds about
// 2 % to the estimated duration, and halves the time to compute it.
func slackFor(moves int) float64 {
	const minSlack, maxSlack, slackPerMove = 0.06, 0.15, 3e-6
	return min(max(minSlack, slackPerMove*float64(moves)), maxSlack)
}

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
	// slack is how late a copy may end (see slackFor). It is 0 in an exact simulation.
	slack float64

	// in and out are the bytes per second that each broker can receive and send.
	in, out []float64
	// addedBytes and addedReplicas are how much more each broker holds than at the start.
	addedBytes    []int64
	addedReplicas []int

	// leaderChangesUsed counts the leader changes in the current interval of Limits.Every seconds. That
	// interval ends at the time intervalEnd.
	leaderChangesUsed int
	intervalEnd       float64
}

// activeMove is a move in flight. Its To has only the brokers whose copy has not ended. Its Arrived is not updated, so
// the Window does not see the progress of a copy until the copy ends.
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
	started := s.waiting.takeCandidates(chosen)
	for _, i := range started {
		s.start(i)
		s.waiting.advanceQueueOf(i)
	}
	return len(started)
}

// renewLeaderInterval begins a new interval for leader changes, if the current one has ended.
func (s *simulator) renewLeaderInterval() {
	if s.Seconds >= s.intervalEnd {
		s.leaderChangesUsed = 0
		s.intervalEnd = s.Seconds + s.window.Every
	}
}

// refreshWindow tells the Window which moves are in flight, and how many leader changes are left in this interval.
func (s *simulator) refreshWindow() {
	w := s.window
	w.reset()
	for _, m := range s.active {
		w.Add(&m.Move)
	}
	w.LeaderChanges = w.Leaders - s.leaderChangesUsed
}

// start puts a move in flight. The move ends at once if it has nothing to copy.
func (s *simulator) start(index int) {
	m := s.moves[index]
	if m.NewLeader {
		s.leaderChangesUsed++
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
	if ended := s.endCompleteCopies(active); !ended {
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
	leaderChangesAreUsedUp := s.leaderChangesUsed > 0 && s.leaderChangesUsed >= s.window.Leaders
	if leaderChangesAreUsedUp {
		step = s.intervalEnd - s.Seconds
	}
	for _, m := range s.active {
		// The slack lets the step run past the end of a copy, so that other copies can end in the same step.
		slackBytes := s.slack * float64(m.size())
		for _, c := range m.copies {
			step = min(step, (c.remaining+slackBytes)/c.Rate)
		}
	}
	step = max(step, millisecond)
	s.Seconds += step
	stillActive := s.active[:0]
	for _, m := range s.active {
		m.copyFor(step)
		if ended := s.endCompleteCopies(m); !ended {
			stillActive = append(stillActive, m)
		}
	}
	s.active = stillActive
}

// copyFor advances the copies of a move by the given number of seconds.
func (m *activeMove) copyFor(seconds float64) {
	for i := range m.copies {
		c := &m.copies[i]
		c.remaining -= c.Rate * seconds
	}
}

// endCompleteCopies removes the copies of a move that have no bytes left. If no copy remains, it ends the move, and
// returns true.
func (s *simulator) endCompleteCopies(m *activeMove) (ended bool) {
	for i := len(m.copies) - 1; i >= 0; i-- {
		if m.copies[i].remaining > 0 {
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
