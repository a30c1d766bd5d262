package schedule

import (
	"cmp"
	"math"
	"slices"

	"ballast/internal/lists"
	"ballast/planner/logdirs"
)

// This file runs the moves of a plan in simulated time, with the same Window that apply uses. The
// planner learns from it how long the plan takes, and how full the disks get.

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
		used := lists.Filter(s.queues, func(queue []int) bool { return len(queue) > 0 })
		s.lookahead = max(minLookahead, candidatesPerRound/len(used))
		s.slack = min(max(minSlack, slackPerMove*float64(len(moves))), maxSlack)
	}
	return s.run()
}

func (s *simulator) run() Simulation {
	for _, queue := range s.queues {
		s.considerEnds(queue)
	}
	for waiting := len(s.moves); waiting > 0 || len(s.active) > 0; {
		started := s.startMoves()
		waiting -= started
		allHaveEnded := len(s.active) == 0 // A move that copies nothing ends as soon as it starts.
		if started > 0 && (s.hasUntriedMoves || allHaveEnded) {
			continue // Try to start more moves before any time passes.
		}
		switch {
		case len(s.active) > 0:
			s.advance()
		case s.leaderChanges > 0: // Nothing runs, so wait until leaders can change again.
			s.Seconds = s.intervalEnd
		default:
			return s.Simulation // The limits allow no move at all.
		}
	}
	return s.Simulation
}

const (
	// maxExactMoves is the most moves that are simulated exactly, which takes quadratic time.
	maxExactMoves = 2000
	// With more moves, a round considers only the front of each queue. It divides candidatesPerRound among the
	// queues that are not empty, but considers at least minLookahead moves of each.
	candidatesPerRound = 100
	minLookahead       = 5
	// These set simulator.slack for plans with more than maxExactMoves. The slack is 6 % up to 20,000 moves, and rises
	// to 15 % at 50,000. The rise adds about 2 % to the estimate, and halves the time to compute it.
	minSlack, maxSlack, slackPerMove = 0.06, 0.15, 3e-6
	// smallestConsidered is how many moves at the back of each queue are considered.
	smallestConsidered = 2
)

// simulator is the state of a running simulation.
type simulator struct {
	Simulation
	moves  []*Move
	window *Window
	disks  *logdirs.Ledger
	// queues has the indexes of the waiting moves. A move is in the queue of its first receiver. Moves
	// without a receiver share the last queue.
	queues [][]int
	stages []stage

	active []*activeMove
	// flows and network are the working memory of shareBandwidth.
	flows   []*Flow
	network network
	// lookahead is how many moves at the front of each queue are considered.
	lookahead int
	// hasUntriedMoves means that the last round started all moves at one end of a queue. Moves from the middle have
	// taken their place, and may fit too.
	hasUntriedMoves bool
	// slack saves rounds, by letting copies that end at nearly the same time end in one round. With a slack of 0.06,
	// a copy that takes 100 seconds can end after up to 106 seconds, but never early.
	slack float64

	// candidates has the moves that are considered in this round, and indexes has their positions in
	// s.moves.
	candidates []*Move
	indexes    []int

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

// stage says how far a move has come.
type stage int8

const (
	inQueue    stage = iota // The move is too far from the ends of its queue to be considered.
	lacksSpace              // The move becomes a candidate once it has disk space.
	isCandidate
	isStarted
)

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
	s := &simulator{
		Simulation:    Simulation{PeakBytes: make([]int64, n), PeakReplicas: make([]int, n)},
		moves:         make([]*Move, len(moves)),
		queues:        make([][]int, n+1),
		stages:        make([]stage, len(moves)),
		window:        NewWindow(l, n),
		disks:         logdirs.NewLedger(lists.Map(moves, func(m *Move) *logdirs.Move { return m.Disks }), l.Headroom),
		lookahead:     len(moves),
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
	for i, m := range moves {
		*s.queueOf(m) = append(*s.queueOf(m), i)
	}
	for _, queue := range s.queues {
		// The moves that get disk space first must be at the front, or they would never be considered.
		byDiskTurn := func(a, b int) int { return cmp.Compare(moves[a].diskTurn(), moves[b].diskTurn()) }
		slices.SortStableFunc(queue, byDiskTurn)
		s.compactInMemory(moves, queue)
	}
	return s
}

// noWait is the diskTurn of a move that does not wait for disk space.
const noWait = 0

// diskTurn returns the place of a move among those that wait for disk space, or noWait.
//
// A move off a filling disk never waits in a simulation. Such moves are few and small, and apply lets them go first.
func (m *Move) diskTurn() int {
	if m.Disks == nil || m.Urgency() == DiskFills {
		return noWait
	}
	return m.Disks.Turn
}

func (s *simulator) queueOf(m *Move) *[]int {
	if len(m.To) == 0 {
		return &s.queues[len(s.queues)-1]
	}
	return &s.queues[m.To[0]]
}

// compactInMemory copies the moves of a queue into s.moves so that they are next to each other in
// memory. Each round reads the front of all queues, and would otherwise spend most of its time on
// cache misses.
func (s *simulator) compactInMemory(moves []*Move, queue []int) {
	compact := make([]Move, len(queue))
	receivers := make([]int32, 0, 2*len(queue))
	for at, i := range queue {
		compact[at] = *moves[i]
		first := len(receivers)
		receivers = append(receivers, moves[i].To...)
		compact[at].To = receivers[first:]
		s.moves[i] = &compact[at]
	}
}

// startMoves starts the moves that fit now, and returns their number.
func (s *simulator) startMoves() int {
	s.refreshWindow()
	chosen := s.window.Start(s.candidates)
	if len(chosen) == 0 {
		return 0
	}
	s.Requests++
	started := lists.Map(chosen, func(at int) int { return s.indexes[at] })
	// Remove the started moves from the candidates. Blank them first, since deleting one would shift the others.
	const blank = -1
	for _, at := range chosen {
		s.stages[s.indexes[at]] = isStarted
		s.indexes[at], s.candidates[at] = blank, nil
	}
	s.indexes = slices.DeleteFunc(s.indexes, func(i int) bool { return i == blank })
	s.candidates = slices.DeleteFunc(s.candidates, func(m *Move) bool { return m == nil })
	s.hasUntriedMoves = false
	for _, i := range started {
		s.start(i)
		s.dequeueStarted(s.queueOf(s.moves[i]))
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

// ends returns the parts of a queue that are considered in a round. The front has the next moves. The back
// has the smallest, which can start out of turn.
func (s *simulator) ends(queue []int) (front, back []int) {
	frontEnd := min(s.lookahead, len(queue))
	backStart := max(frontEnd, len(queue)-smallestConsidered)
	return queue[:frontEnd], queue[backStart:]
}

// considerEnds makes the moves at the ends of a queue candidates, or lets them wait for disk space.
func (s *simulator) considerEnds(queue []int) {
	front, back := s.ends(queue)
	for _, end := range [][]int{front, back} {
		for _, i := range end {
			if s.stages[i] != inQueue {
				continue // The move was considered before.
			}
			if s.disks.HasSpace(i) || s.moves[i].diskTurn() == noWait {
				s.addCandidate(i)
			} else {
				s.stages[i] = lacksSpace
			}
		}
	}
}

// addCandidate adds a move to the candidates, in the order of [Compare]. The move stays there until it starts.
func (s *simulator) addCandidate(i int) {
	s.stages[i] = isCandidate
	at, _ := slices.BinarySearch(s.indexes, i) // s.moves is in the order of Compare, so the indexes give that order.
	s.indexes = slices.Insert(s.indexes, at, i)
	s.candidates = slices.Insert(s.candidates, at, s.moves[i])
}

// dequeueStarted removes started moves from a queue, and considers the next ones. It shifts only the ends of the
// queue, since the rest can be long.
func (s *simulator) dequeueStarted(queue *[]int) {
	front, back := s.ends(*queue)
	hasMiddle := len(*queue) > len(front)+len(back)
	startedInFront := s.shiftWaitingRight(front)
	startedInBack := s.shiftWaitingLeft(back)
	// With _ for a started move, [a _ b ... _ y] has become [_ a b ... y _]. Cut off the free slots at both ends.
	*queue = (*queue)[startedInFront : len(*queue)-startedInBack]

	isEndUsedUp := startedInFront == len(front) || startedInBack == len(back)
	if hasMiddle && isEndUsedUp {
		s.hasUntriedMoves = true
	}
	s.considerEnds(*queue)
}

// shiftWaitingLeft shifts the waiting moves to the start of a part of a queue, in place and in order. It returns the
// number of slots that the started moves leave free.
func (s *simulator) shiftWaitingLeft(part []int) (freed int) {
	waiting := slices.DeleteFunc(part, func(i int) bool { return s.stages[i] == isStarted })
	return len(part) - len(waiting)
}

// shiftWaitingRight is like shiftWaitingLeft, but shifts the waiting moves to the end of the part.
func (s *simulator) shiftWaitingRight(part []int) (freed int) {
	freed = s.shiftWaitingLeft(part)
	copy(part[freed:], part)
	return freed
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
		if s.stages[i] == lacksSpace {
			s.addCandidate(i)
		}
	}
}
