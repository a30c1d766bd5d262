package schedule

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
	"ballast/planner/logdirs"
)

// This file keeps the moves that a simulation has not started yet. Offering all of them to Window.Start in each round
// is too slow for a large plan, so only some moves are offered: the candidates.
//
// Each move waits in the queue of its first receiver. A queue has two ends. The front has the next moves. The back has
// the last moves. Those are usually the smallest, because Compare puts large routine moves first, and a small move can
// start out of turn. A move becomes a candidate once it is at either end and has disk space. When candidates start,
// moves from the middle of the queue take their place.

const (
	// In a large plan, the fronts of all queues share candidatesPerRound, but each front has at least minLookahead moves.
	candidatesPerRound = 100
	minLookahead       = 5
	// backLength is how many moves form the back of a queue.
	backLength = 2
)

// stage says how far a move has come.
type stage int8

const (
	inMiddle   stage = iota // The move has not reached an end of its queue.
	lacksSpace              // The move becomes a candidate once it has disk space.
	isCandidate
	isStarted
)

// waitingMoves selects the candidates. It identifies a move by its index in the field moves.
type waitingMoves struct {
	// moves has all moves of the plan, in the order of Compare. stages has the stage of each.
	moves  []*Move
	stages []stage
	// disks grants the disk space. It identifies a move by the same index.
	disks *logdirs.Ledger

	// queues has one queue per broker, and a last queue for the moves without a receiver.
	queues [][]int
	// lookahead is how many moves form the front of a queue.
	lookahead int

	// candidates is in the order of Compare. candidates[n] is moves[candidateIndexes[n]].
	candidates       []*Move
	candidateIndexes []int
	// mayHaveMoreThatFit tells the simulator to offer the candidates again before any time passes. It is set if a whole
	// end of a queue has just started, and the queue had more moves in its middle. For example, a broker has 20 moves,
	// and the 5 at the front all start. The Window has not seen the sixth move yet, and might start that one too.
	mayHaveMoreThatFit bool
}

// newWaitingMoves queues the moves. The front of each queue is the whole queue, unless limitLookahead is called.
func newWaitingMoves(moves []*Move, brokers int, disks *logdirs.Ledger) *waitingMoves {
	w := &waitingMoves{
		stages:    make([]stage, len(moves)),
		disks:     disks,
		queues:    make([][]int, brokers+1),
		lookahead: len(moves),
	}
	for i, m := range moves {
		queue := w.queueOf(m)
		*queue = append(*queue, i)
	}
	// The moves that get disk space first must be at the front, or they would never become candidates.
	byDiskTurn := func(a, b int) int { return cmp.Compare(moves[a].diskTurn(), moves[b].diskTurn()) }
	for _, queue := range w.queues {
		slices.SortStableFunc(queue, byDiskTurn)
	}
	w.moves = compactCopies(moves, w.queues)
	return w
}

// noWait is the diskTurn of a move that does not wait for disk space. It sorts first, since real turns start at 1.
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

func (w *waitingMoves) queueOf(m *Move) *[]int {
	if len(m.To) == 0 {
		return &w.queues[len(w.queues)-1]
	}
	return &w.queues[m.To[0]]
}

// compactCopies returns copies of the moves, in the same order. The copies for one queue are next to each other in
// memory. Each round reads the front of all queues, and would otherwise spend most of its time on cache misses.
func compactCopies(moves []*Move, queues [][]int) []*Move {
	copies := make([]*Move, len(moves))
	for _, queue := range queues {
		compact := make([]Move, len(queue))
		receivers := make([]int32, 0, 2*len(queue)) // Two receivers per move is only a rough guess.
		for at, i := range queue {
			compact[at] = *moves[i]
			first := len(receivers)
			receivers = append(receivers, moves[i].To...)
			compact[at].To = receivers[first:]
			copies[i] = &compact[at]
		}
	}
	return copies
}

// limitLookahead shortens the front of the queues, for a large plan. Call it before findFirstCandidates.
func (w *waitingMoves) limitLookahead() {
	used := lists.Filter(w.queues, func(queue []int) bool { return len(queue) > 0 })
	w.lookahead = max(minLookahead, candidatesPerRound/len(used))
}

func (w *waitingMoves) findFirstCandidates() {
	for _, queue := range w.queues {
		w.considerEnds(queue)
	}
}

// ends returns the front and the back of a queue. They share the queue's memory, and do not overlap.
func (w *waitingMoves) ends(queue []int) (front, back []int) {
	frontEnd := min(w.lookahead, len(queue))
	backStart := max(frontEnd, len(queue)-backLength)
	return queue[:frontEnd], queue[backStart:]
}

// considerEnds makes the moves at the ends of a queue candidates, or lets them wait for disk space.
func (w *waitingMoves) considerEnds(queue []int) {
	front, back := w.ends(queue)
	for _, end := range [][]int{front, back} {
		for _, i := range end {
			if w.stages[i] != inMiddle {
				continue // The move was considered before.
			}
			if w.mustWaitForSpace(i) {
				w.stages[i] = lacksSpace
			} else {
				w.addCandidate(i)
			}
		}
	}
}

// mustWaitForSpace reports whether the lack of disk space keeps move i from starting. The ledger alone cannot tell,
// because it also queues the moves off a filling disk, which never wait in a simulation.
func (w *waitingMoves) mustWaitForSpace(i int) bool {
	if w.disks.HasSpace(i) {
		return false
	}
	return w.moves[i].diskTurn() != noWait
}

// noteSpaceFor makes a move a candidate, if it was waiting only for disk space.
func (w *waitingMoves) noteSpaceFor(i int) {
	if w.stages[i] == lacksSpace {
		w.addCandidate(i)
	}
}

// addCandidate adds a move to the candidates. The move stays there until it starts.
func (w *waitingMoves) addCandidate(i int) {
	w.stages[i] = isCandidate
	at, _ := slices.BinarySearch(w.candidateIndexes, i)
	w.candidateIndexes = slices.Insert(w.candidateIndexes, at, i)
	w.candidates = slices.Insert(w.candidates, at, w.moves[i])
}

func (w *waitingMoves) hasStarted(i int) bool { return w.stages[i] == isStarted }

// takeCandidates removes the candidates at the given positions, and marks them as started. It returns their indexes
// in w.moves. Call advanceQueueOf for each of them.
func (w *waitingMoves) takeCandidates(positions []int) (started []int) {
	for _, at := range positions {
		i := w.candidateIndexes[at]
		w.stages[i] = isStarted
		started = append(started, i)
	}
	w.candidateIndexes = slices.DeleteFunc(w.candidateIndexes, w.hasStarted)
	w.candidates = w.candidates[:0]
	for _, i := range w.candidateIndexes {
		w.candidates = append(w.candidates, w.moves[i])
	}
	w.mayHaveMoreThatFit = false // advanceQueueOf decides this anew for the moves that have just started.
	return started
}

// advanceQueueOf removes all started moves from the queue of move i, and considers the moves that take their place.
// If several moves of one queue have started, the first call removes them all, and the other calls change nothing.
func (w *waitingMoves) advanceQueueOf(i int) {
	queue := w.queueOf(w.moves[i])
	front, back := w.ends(*queue)
	middleLength := len(*queue) - len(front) - len(back)

	// Only moves at the ends can have started. The middle can be long, so it stays where it is in memory. In this
	// example, b and y have started:
	//
	//	                        front   middle   back
	//	at first                a b c   m n o    y z
	//	after DeleteFunc        a c _   m n o    z _
	//	after reslice and copy    a c   m n o    z
	keptFront := slices.DeleteFunc(front, w.hasStarted)
	keptBack := slices.DeleteFunc(back, w.hasStarted)
	newStart := len(front) - len(keptFront)
	newEnd := len(front) + middleLength + len(keptBack)
	*queue = (*queue)[newStart:newEnd]
	copy(*queue, keptFront)

	hasWholeEndStarted := len(keptFront) == 0 || len(keptBack) == 0
	if middleLength > 0 && hasWholeEndStarted {
		w.mayHaveMoreThatFit = true
	}
	w.considerEnds(*queue)
}
