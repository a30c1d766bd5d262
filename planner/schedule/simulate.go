package schedule

import (
	"math"
	"slices"
)

// Broker has the disk space and the throttles of a broker.
type Broker struct {
	Free    int64 // bytes of disk space; -1 if unknown
	Frees   bool  // new replicas can use the space of those that leave
	In, Out int64 // its other throttles for receiving and sending, in bytes per second; 0 for none
}

// Simulation is the result of simulating the moves of a plan, without failures.
type Simulation struct {
	Seconds  float64 // until the last move has ended
	Restored float64 // seconds until the last urgent move has ended
	Requests int     // reassignment requests
	Peak     []int64 // by broker: the most bytes beyond what it held at first
	Copies   []int   // by broker: the most replicas beyond what it held at first
	Tight    []bool  // by broker: whether a move had to wait for its disk space
	Blocked  []int   // indexes of the moves that never get the disk space to start
	Free     []int64 // by broker: bytes of disk space in the end; -1 if unknown
}

// Simulate runs the moves in simulated time. [Window.Start] starts them, and they copy at the
// throttle's rate. Pass them in the order of [Compare].
func Simulate(moves []*Move, l Limits, brokers []Broker) Simulation {
	s := newSimulator(moves, l, brokers)
	for waiting := len(moves); waiting > 0 || len(s.active) > 0; {
		started := s.startMoves()
		waiting -= started
		switch {
		case started > 0 && (s.hasSpareBytes() || len(s.active) == 0):
			// More moves can start before any time passes.
		case len(s.active) > 0:
			s.advance()
		case s.leaderChanges > 0:
			s.Seconds = s.intervalEnd
		case s.lookahead < waiting:
			s.lookahead = 2*s.lookahead + 1 // a smaller move further back can fit, and make room
		default:
			s.Blocked = slices.Concat(s.queues...)
			slices.Sort(s.Blocked)
			return s.Simulation
		}
	}
	return s.Simulation
}

// maxExactMoves is how many moves are simulated one by one, which takes quadratic time. With
// more, the simulation takes longer steps and considers only the next moves of each broker.
const maxExactMoves = 2000

// simulator is the state of a running simulation.
type simulator struct {
	Simulation
	moves     []*Move
	window    *Window
	queues    [][]int // indexes of waiting moves: a queue for each first receiver, and one for moves without any
	started   []bool  // by move
	active    []*activeMove
	lookahead int     // how many moves of each queue are considered, see maxExactMoves
	minStep   float64 // in seconds, see maxExactMoves

	candidates []*Move // of this round
	indexes    []int   // of the candidates in moves

	// By broker.
	brokers       []Broker
	in, out       []float64 // bytes per second that it can receive and send
	addedBytes    []int64
	addedReplicas []int
	spareBytes    []float64 // what it could still have received in the last step; its next copies get that

	leaderChanges int     // in the present interval of Limits.Every
	intervalEnd   float64 // in seconds
}

// activeMove is a move in flight. Its To has only the brokers whose copy has not ended.
type activeMove struct {
	Move
	copies []activeCopy // as To
}

// activeCopy is one new replica that is catching up.
type activeCopy struct {
	Flow
	remaining float64 // bytes
	writeRate int64   // bytes per second
}

func newSimulator(moves []*Move, l Limits, brokers []Broker) *simulator {
	n := len(brokers)
	s := &simulator{
		Simulation:    Simulation{Peak: make([]int64, n), Copies: make([]int, n), Tight: make([]bool, n)},
		moves:         make([]*Move, len(moves)),
		queues:        make([][]int, n+1),
		started:       make([]bool, len(moves)),
		lookahead:     len(moves),
		brokers:       brokers,
		in:            make([]float64, n),
		out:           make([]float64, n),
		addedBytes:    make([]int64, n),
		addedReplicas: make([]int, n),
		spareBytes:    make([]float64, n),
	}
	for b, broker := range brokers {
		s.Free = append(s.Free, broker.Free)
		s.in[b] = deliveredRate(lowerThrottle(l.Rate, broker.In))
		s.out[b] = deliveredRate(lowerThrottle(l.Rate, broker.Out))
	}
	for i, m := range moves {
		queue := n
		if len(m.To) > 0 {
			queue = int(m.To[0])
		}
		s.queues[queue] = append(s.queues[queue], i)
	}
	s.queues = slices.DeleteFunc(s.queues, func(queue []int) bool { return len(queue) == 0 })
	for _, queue := range s.queues {
		s.copyTogether(moves, queue)
	}
	if len(moves) > maxExactMoves {
		s.minStep = trafficOf(moves, n).minSeconds(l.Rate) / 100
		s.lookahead = l.PerBroker
	}
	if l.Every > 0 && l.Every < s.minStep { // a step has the leader changes of all its intervals
		l.Leaders = int(float64(l.Leaders) * s.minStep / l.Every)
		l.Every = s.minStep
	}
	s.window = NewWindow(l, s.Free)
	return s
}

// copyTogether copies the moves of a queue to one place in memory. Each round reads the front of
// all queues, and would otherwise spend most of its time on cache misses.
func (s *simulator) copyTogether(moves []*Move, queue []int) {
	copies := make([]Move, len(queue))
	receivers := make([]int32, 0, 2*len(queue))
	for at, i := range queue {
		copies[at] = *moves[i]
		receivers = append(receivers, moves[i].To...)
		copies[at].To = receivers[len(receivers)-len(moves[i].To):]
		s.moves[i] = &copies[at]
	}
}

// startMoves starts the moves that fit now, and returns their number.
func (s *simulator) startMoves() int {
	s.refreshWindow()
	s.findCandidates()
	chosen := s.window.Start(s.candidates)
	if len(chosen) == 0 {
		for _, m := range s.candidates {
			if b := s.window.brokerWithoutSpace(m); b != None {
				s.Tight[b] = true
			}
		}
		return 0
	}
	s.Requests++
	for _, i := range chosen {
		s.start(s.candidates[i])
		s.started[s.indexes[i]] = true
	}
	s.dequeueStarted()
	return len(chosen)
}

// refreshWindow counts the moves in flight, and the leader changes of the present interval.
func (s *simulator) refreshWindow() {
	w := s.window
	w.reset(s.Free)
	for _, m := range s.active {
		w.Add(&m.Move)
	}
	if s.Seconds >= s.intervalEnd {
		s.leaderChanges = 0
		s.intervalEnd = s.Seconds + w.Every
	}
	w.LeaderChanges = w.Leaders - s.leaderChanges
}

// front returns the moves of a queue that are considered.
func (s *simulator) front(queue []int) []int { return queue[:min(s.lookahead, len(queue))] }

// findCandidates collects the moves at the front of all queues, in their order.
func (s *simulator) findCandidates() {
	s.indexes = s.indexes[:0]
	for _, queue := range s.queues {
		s.indexes = append(s.indexes, s.front(queue)...)
	}
	slices.Sort(s.indexes)
	s.candidates = s.candidates[:0]
	for _, i := range s.indexes {
		s.candidates = append(s.candidates, s.moves[i])
	}
}

// dequeueStarted removes started moves from the queues. It shifts only the front of a queue,
// since the rest can be long.
func (s *simulator) dequeueStarted() {
	for b, queue := range s.queues {
		front := s.front(queue)
		waiting := slices.DeleteFunc(front, func(i int) bool { return s.started[i] })
		s.queues[b] = queue[len(front)-len(waiting):]
		copy(s.queues[b], waiting)
	}
}

// start puts a move in flight. It ends at once if its receivers have enough spare bytes.
func (s *simulator) start(m *Move) {
	if m.NewLeader {
		s.leaderChanges++
	}
	active := &activeMove{Move: *m}
	active.To = slices.Clone(m.To)
	for _, b := range m.To {
		s.addedBytes[b] += m.Space()
		s.addedReplicas[b]++
		s.Peak[b] = max(s.Peak[b], s.addedBytes[b])
		s.Copies[b] = max(s.Copies[b], s.addedReplicas[b])
		headStart := min(float64(m.size()), s.spareBytes[b])
		s.spareBytes[b] -= headStart
		active.copies = append(active.copies, activeCopy{
			Flow:      Flow{From: m.Source, To: b},
			remaining: float64(m.size()) - headStart,
			writeRate: m.WriteRate,
		})
	}
	if ended := s.copyFor(active, 0); !ended {
		s.active = append(s.active, active)
	}
}

func (s *simulator) hasSpareBytes() bool {
	return slices.ContainsFunc(s.spareBytes, func(bytes float64) bool { return bytes > 0 })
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
	var flows []*Flow
	for c := range s.activeCopies {
		flows = append(flows, &c.Flow)
	}
	ShareBandwidth(flows, s.in, s.out)
	for c := range s.activeCopies {
		c.Rate = max(1, catchUpRate(c.Rate, c.writeRate, s.window.Rate > 0))
	}
}

// advance takes one step: until the next copy has ended, but at least minStep.
func (s *simulator) advance() {
	const millisecond = 0.001 // ends a copy of which only a rounding error remains
	clear(s.spareBytes)
	s.shareBandwidth()
	step := math.Inf(1)
	for c := range s.activeCopies {
		step = min(step, c.remaining/c.Rate)
	}
	step = max(step, s.minStep, millisecond)
	s.Seconds += step
	stillActive := s.active[:0]
	for _, m := range s.active {
		if ended := s.copyFor(m, step); !ended {
			stillActive = append(stillActive, m)
		}
	}
	s.active = stillActive
}

// copyFor advances the copies of a move by some seconds, and removes those that end. It
// reports whether the move has ended.
func (s *simulator) copyFor(m *activeMove, seconds float64) (ended bool) {
	for i := len(m.copies) - 1; i >= 0; i-- {
		c := &m.copies[i]
		c.remaining -= c.Rate * seconds
		if c.remaining > 0 {
			continue
		}
		b := m.To[i]
		s.spareBytes[b] -= c.remaining
		if s.Free[b] >= 0 {
			s.Free[b] = max(0, s.Free[b]-m.Space())
		}
		m.To = slices.Delete(m.To, i, i+1)
		m.copies = slices.Delete(m.copies, i, i+1)
	}
	if len(m.copies) > 0 {
		return false
	}
	s.finish(&m.Move)
	return true
}

// finish removes the old replicas of a move whose copies have all ended.
func (s *simulator) finish(m *Move) {
	if m.Urgent {
		s.Restored = s.Seconds
	}
	for _, b := range m.From {
		s.addedBytes[b] -= m.Space()
		s.addedReplicas[b]--
		if s.Free[b] >= 0 && s.brokers[b].Frees {
			s.Free[b] += m.Space()
		}
	}
}
