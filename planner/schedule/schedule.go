package schedule

import (
	"math"
	"slices"
	"sort"

	"ballast/internal/lists"
	"ballast/planner/logdirs"
)

// None stands for no broker, such as the source of a move whose partition has no live leader.
const None = -1

// Move is the reassignment of one partition. Each new replica is one copy, which the leader sends.
// Brokers are indexes that start at 0, not Kafka's ids.
type Move struct {
	// Bytes is the size of each copy, or -1 if it is unknown.
	Bytes int64
	// Skipped is the number of further bytes that need disk space, but are not copied because they
	// are in tiered storage.
	Skipped int64
	// Arrived is the part of Bytes that a move in flight has already copied.
	Arrived int64
	// WriteRate is the bytes per second that producers add, or 0 if that is unknown.
	WriteRate int64
	// Source is the leader, or None.
	Source int32
	// To lists the brokers that get a replica.
	To []int32
	// From lists the brokers whose replica is removed at the end.
	From []int32
	// NewLeader means that the leader's replica is removed, so another replica takes over.
	NewLeader bool
	// Disks makes a simulated move wait for disk space. It is nil if none of its brokers is short of space.
	Disks *logdirs.Move
	// SecondsLeft is like Window.SecondsLeft, for a deadline that only this move has.
	SecondsLeft float64
	Need
}

// size returns the bytes of each copy, or 0 if they are unknown.
func (m *Move) size() int64 { return max(m.Bytes, 0) }

// Space returns the bytes that each new replica needs on a disk, or 0 if they are unknown.
func (m *Move) Space() int64 { return m.size() + m.Skipped }

// remaining returns the bytes that each new replica must still copy.
func (m *Move) remaining() int64 { return max(m.Bytes-m.Arrived, 0) }

// isEmergencyAbove reports whether the move is an emergency, and more urgent than u.
func (m *Move) isEmergencyAbove(u Urgency) bool { return m.Urgency().IsEmergency() && m.Urgency() > u }

// Limits says how many moves can be in flight at the same time. A copy is small if it can end
// within one round of apply, and otherwise large. PerBroker and Bytes never delay a small copy.
type Limits struct {
	// PerBroker is how many large copies one broker can receive, and how many it can send.
	PerBroker int
	// Partitions is how many moves can be in flight in the whole cluster. Only an emergency can exceed this limit.
	Partitions int
	// Bytes is the total size of the copies that one broker can receive at a time, and of those that
	// it can send. A copy that exceeds this limit by itself starts once the broker has no other large
	// copy.
	Bytes int64
	// Headroom is the free disk space that a copy needs, as a multiple of its size.
	Headroom float64
	// Rate is the throttle of each broker in bytes per second, or 0 if there is none.
	Rate int64
	// Leaders is how many leader changes can start in an interval of Every seconds.
	Leaders int
	Every   float64
}

// Window counts the moves in flight, and decides which waiting moves can start. In each round,
// create a Window, call Add for each move in flight, and then call Start.
type Window struct {
	Limits
	// LeaderChanges is how many leaders can still change in the present interval.
	LeaderChanges int
	// SecondsLeft is the time until the deadline by which a new copy must end, or 0 if there is no
	// deadline.
	SecondsLeft float64
	// PollSeconds is the length of a round: the time until moves are chosen again.
	PollSeconds float64
	// Rates has the bytes per second at which each broker copies now. If it is nil, all copy at Limits.Rate. It is
	// ignored if there is no throttle.
	Rates []int64
	// CopyLimits has an entry for each broker. It can be nil.
	CopyLimits []CopyLimit
	// ReceiveRates and SendRates have the bytes per second that each broker was measured to reach, or 0 if
	// that is unknown. They decide whether a copy ends before the deadline. Both can be nil.
	ReceiveRates, SendRates []int64

	// These have the copies that each broker receives and sends.
	in, out []transfers
	// movesInFlight counts the moves in the whole cluster.
	movesInFlight int
	// candidates is the memory for the result of withFreeSlots.
	candidates []int
}

// CopyLimit restricts a broker that apply has slowed down to protect its producers. The zero value restricts nothing.
type CopyLimit struct {
	// Copies is how many large copies the broker can have in each direction.
	Copies int
	// Rate is the bytes per second that it really copies.
	Rate int64
}

// transfers sums up the copies in flight in one direction: those that a broker receives, or those
// that it sends.
type transfers struct {
	// peers has the broker at the other end of each copy.
	peers []int32
	// bytes is how much is left to copy, and smallBytes is the part of that in small copies.
	bytes       int64
	smallBytes  int64
	largeCopies int
	// writeRate is the bytes per second that producers write to all copied partitions together, and
	// maxWriteRate is the rate of the busiest partition.
	writeRate    int64
	maxWriteRate int64
	// urgency is that of the most urgent large copy.
	urgency Urgency
	// reservedFor is the lowest urgency that a new large copy must have. Two kinds of moves raise it to their own
	// urgency: an emergency in flight, and a move that waits for its turn (see Window.Start).
	reservedFor Urgency
}

func (t *transfers) add(peer int32, m *Move, isSmall bool) {
	t.peers = append(t.peers, peer)
	t.bytes += m.remaining()
	t.writeRate += m.WriteRate
	t.maxWriteRate = max(t.maxWriteRate, m.WriteRate)
	if isSmall {
		t.smallBytes += m.remaining()
	} else {
		t.largeCopies++
		t.urgency = max(t.urgency, m.Urgency())
	}
	if m.Urgency().IsEmergency() {
		t.reserveFor(m)
	}
}

func (t *transfers) reserveFor(m *Move) { t.reservedFor = max(t.reservedFor, m.Urgency()) }

func (t *transfers) clear() {
	// Skipping the brokers with nothing to forget saves time in a simulation.
	if len(t.peers) > 0 || t.reservedFor != Routine {
		*t = transfers{peers: t.peers[:0]}
	}
}

// shareWith returns the bytes per second that each copy would get if the move were added. Kafka divides a
// broker's throttle equally among copies, regardless of how much is written to each partition.
func (t *transfers) shareWith(m *Move, rate float64) float64 {
	throttle := rate + float64(t.writeRate+m.WriteRate) // Apply raises the throttle by the producers' rate.
	copies := len(t.peers) + 1
	return throttle / float64(copies)
}

// starvesAnyCopy reports whether adding the move would starve a copy, either a running one or the new one. A copy
// starves if its producers write at least its share, since it then never catches up.
func (t *transfers) starvesAnyCopy(m *Move, rate float64) bool {
	return t.shareWith(m, rate) <= float64(max(t.maxWriteRate, m.WriteRate))
}

// NewWindow returns a window for a number of brokers, with nothing in flight.
func NewWindow(l Limits, brokers int) *Window {
	w := &Window{Limits: l, in: make([]transfers, brokers), out: make([]transfers, brokers)}
	w.reset()
	return w
}

// reset forgets all moves in flight. It reuses the memory, since a simulation has many rounds.
func (w *Window) reset() {
	w.LeaderChanges = math.MaxInt
	w.movesInFlight = 0
	for b := range w.in {
		w.in[b].clear()
		w.out[b].clear()
	}
}

// Add counts a move that is in flight.
func (w *Window) Add(m *Move) {
	w.movesInFlight++
	if m.NewLeader {
		w.LeaderChanges--
	}
	isSmall := w.isSmall(m)
	for _, b := range m.To {
		w.in[b].add(m.Source, m, isSmall)
		if m.Source != None {
			w.out[m.Source].add(b, m, isSmall)
		}
	}
}

// Start chooses the moves that start now, counts them as in flight, and returns their indexes.
// Pass the waiting moves that have disk space, in the order of [Compare].
//
// A move that must wait for its turn keeps less urgent large copies off its brokers. Otherwise the move might never
// find its sender and its receivers free at the same time.
func (w *Window) Start(waiting []*Move) (chosen []int) {
	for first := 0; first < len(waiting); {
		group := mostUrgent(waiting[first:])
		started := w.startGroup(group)
		for _, i := range started {
			chosen = append(chosen, first+i)
		}
		first += len(group)
		if lessUrgentFollow := first < len(waiting); lessUrgentFollow {
			w.reserveBrokers(group, started)
		}
	}
	return chosen
}

// mostUrgent returns the moves that are as urgent as the first one. The list must be sorted by urgency.
func mostUrgent(moves []*Move) []*Move {
	urgency := moves[0].Urgency()
	end := sort.Search(len(moves), func(i int) bool { return moves[i].Urgency() != urgency })
	return moves[:end]
}

// reserveBrokers keeps less urgent large copies off the brokers of the moves that have not started. The list started
// has indexes into moves. A move reserves nothing if it copies nothing, or would miss the deadline.
func (w *Window) reserveBrokers(moves []*Move, started []int) {
	isStarted := lists.Set(started)
	for i, m := range moves {
		if isStarted[i] || len(m.To) == 0 || !w.endsInTime(m) {
			continue
		}
		for _, b := range m.To {
			w.in[b].reserveFor(m)
		}
		if m.Source != None {
			w.out[m.Source].reserveFor(m)
		}
	}
}

// startGroup is Start for a group of moves of the same urgency.
//
// The first pass gives a large copy to the brokers that receive nothing. The second pass gives a broker only as many
// further large copies as keep it busy. More copies would only share the same rate, and would occupy senders that
// other brokers are waiting for. Small moves and moves without copies can start in either pass.
func (w *Window) startGroup(waiting []*Move) (chosen []int) {
	candidates := w.withFreeSlots(waiting)
	usage := &usageCache{window: w, isKnownBusy: make([]bool, len(w.in))}
	startedFirst, left := w.startPass(waiting, candidates, w.isIdle, usage)
	startedSecond, _ := w.startPass(waiting, left, usage.isUnderused, usage)
	return append(startedFirst, startedSecond...)
}

// startPass starts each candidate that is wanted and fits. needsWork says which receivers should get another large
// copy. The candidates and both results are indexes into waiting. The result left has the candidates that another pass
// could still start, and reuses the memory of candidates.
func (w *Window) startPass(
	waiting []*Move, candidates []int, needsWork func(b int32) bool, usage *usageCache,
) (started, left []int) {
	left = candidates[:0]
	for _, i := range candidates {
		m := waiting[i]
		if w.isFull() && !m.Urgency().IsEmergency() {
			return started, nil // All candidates have the same urgency, so no other can start either.
		}
		if w.wantsToStart(m, needsWork) && w.fits(m) {
			w.Add(m)
			usage.forgetReceiversOf(m.Source)
			started = append(started, i)
		} else {
			left = append(left, i)
		}
	}
	return started, left
}

// isFull reports whether the cluster has as many moves in flight as Limits.Partitions allows.
func (w *Window) isFull() bool { return w.movesInFlight >= w.Limits.Partitions }

// wantsToStart reports whether a move should start now, provided that it fits. A large copy is useful only if one of
// its receivers needs work.
//
// An emergency must not wait for hours behind less urgent copies. So it is wanted even if its receivers are busy or
// the window is full, provided that it is the most urgent move on its receivers.
func (w *Window) wantsToStart(m *Move, needsWork func(b int32) bool) bool {
	isUseful := len(m.To) == 0 || slices.ContainsFunc(m.To, needsWork) || w.isSmall(m)
	if isUseful && !w.isFull() {
		return true
	}
	return m.Urgency().IsEmergency() && w.isMostUrgentOnReceivers(m)
}

// isMostUrgentOnReceivers reports whether a move has receivers, and is more urgent than every move that has reserved
// one of them.
//
// This test keeps emergencies from piling up, because an emergency reserves its brokers when it starts. For example,
// broker 1 is busy with a Routine copy. The first DiskFills move to broker 1 passes the test, and the second does not.
// A RefusesWrites move still passes, since it is more urgent than DiskFills.
func (w *Window) isMostUrgentOnReceivers(m *Move) bool {
	for _, b := range m.To {
		if w.in[b].reservedFor >= m.Urgency() {
			return false
		}
	}
	return len(m.To) > 0
}

// usageCache remembers which brokers are busy, because Window.isUnderused is slow.
type usageCache struct {
	window      *Window
	isKnownBusy []bool
}

func (c *usageCache) isUnderused(b int32) bool {
	if !c.isKnownBusy[b] {
		c.isKnownBusy[b] = !c.window.isUnderused(b)
	}
	return !c.isKnownBusy[b]
}

// forgetReceiversOf must be called when a sender starts another copy. Each of its receivers then gets less from it,
// and may be underused again.
func (c *usageCache) forgetReceiversOf(sender int32) {
	for _, b := range c.window.receiversOf(sender) {
		c.isKnownBusy[b] = false
	}
}

// withFreeSlots returns the indexes of the waiting moves, except for the large moves that PerBroker rules out. The
// moves must have the same urgency. In a large plan, this quick test avoids the slower checks for most moves.
func (w *Window) withFreeSlots(waiting []*Move) []int {
	isEmergency := waiting[0].Urgency().IsEmergency()
	w.candidates = w.candidates[:0]
	for i, m := range waiting {
		// PerBroker does not hold back an emergency, a move without copies, or a copy that may be small.
		if isEmergency || len(m.To) == 0 || w.hasFreeSlots(m) || w.mayBeSmall(m) {
			w.candidates = append(w.candidates, i)
		}
	}
	return w.candidates
}

// mayBeSmall is a quick test that rules out most large moves: a move is large if even its first receiver alone cannot
// copy it in one round. isSmall decides about the moves that pass. The move must have a receiver.
func (w *Window) mayBeSmall(m *Move) bool { return m.Bytes <= w.bytesPerRound(m.To[0]) }

// hasFreeSlots reports whether PerBroker allows another large copy on the sender and on all receivers of a move.
func (w *Window) hasFreeSlots(m *Move) bool {
	slots := max(w.Limits.PerBroker, 1)
	for _, b := range m.To {
		if w.in[b].largeCopies >= slots {
			return false
		}
	}
	return m.Source == None || w.out[m.Source].largeCopies < slots
}

// receiversOf returns the brokers that copy from a sender, which can be None.
func (w *Window) receiversOf(sender int32) []int32 {
	if sender == None {
		return nil
	}
	return w.out[sender].peers
}

// roundSeconds returns PollSeconds, but at least 1.
func (w *Window) roundSeconds() float64 {
	if w.PollSeconds < 1 {
		return 1
	}
	return w.PollSeconds
}

func (w *Window) bytesPerRound(b int32) int64 { return int64(w.rate(b) * w.roundSeconds()) }

// fits reports whether the limits of leader changes, brokers and time allow a move now.
func (w *Window) fits(m *Move) bool {
	if m.NewLeader && w.LeaderChanges <= 0 {
		return false
	}
	if len(m.To) == 0 {
		return true
	}
	if !w.isSmall(m) && !w.fitsBrokerLimits(m) {
		return false
	}
	return w.endsInTime(m) && !w.awaitsMeasurement(m)
}

// isSmall reports whether the brokers of a move can finish it within one round, together with their
// other small copies. The bytes that producers write during the round count too. Otherwise a busy
// partition would bypass the limits, and a large copy could starve it.
func (w *Window) isSmall(m *Move) bool {
	if isSizeUnknown := m.Bytes < 0; isSizeUnknown {
		return false
	}
	bytes := m.Bytes + int64(float64(m.WriteRate)*w.roundSeconds())
	for _, b := range m.To {
		if w.in[b].smallBytes+bytes > w.bytesPerRound(b) {
			return false
		}
	}
	sent := bytes * int64(len(m.To))
	return m.Source == None || w.out[m.Source].smallBytes+sent <= w.bytesPerRound(m.Source)
}

// fitsBrokerLimits reports whether the sender and all receivers can take a large move. Each receiver gets one more
// copy. The sender gets one more copy for each receiver.
func (w *Window) fitsBrokerLimits(m *Move) bool {
	for _, b := range m.To {
		if !w.canTakeLarge(m, b, &w.in[b], 1) {
			return false
		}
	}
	return m.Source == None || w.canTakeLarge(m, m.Source, &w.out[m.Source], len(m.To))
}

// canTakeLarge reports whether broker b can take the new copies of a large move. t has the broker's copies in flight
// in the same direction.
func (w *Window) canTakeLarge(m *Move, b int32, t *transfers, newCopies int) bool {
	switch {
	case m.Urgency() < t.reservedFor:
		// The broker is kept free for a more urgent move.
		return false
	case t.largeCopies == 0:
		// The limits do not apply to a broker's first large copy. Otherwise a move that exceeds a
		// limit by itself would never start.
		return true
	case m.isEmergencyAbove(t.urgency):
		// An emergency does not wait for less urgent copies. It ignores the limits, and can starve those copies.
		// It only has to copy faster than its own producers write.
		return t.shareWith(m, w.rate(b)) > float64(m.WriteRate)
	case w.isAtCopyLimit(b, t), t.starvesAnyCopy(m, w.rate(b)):
		return false
	}
	addedBytes := int64(newCopies) * m.size()
	return t.largeCopies+newCopies <= w.Limits.PerBroker && t.bytes+addedBytes <= w.Limits.Bytes
}

// isAtCopyLimit reports whether a slowed broker must first finish its copies in flight. The wait ends when at most one
// round of work is left, so that the broker is not idle between two copies. For example, at 2 MB/s and with rounds of
// 1 s, the next copy can start when 2 MB are left.
func (w *Window) isAtCopyLimit(b int32, t *transfers) bool {
	if w.CopyLimits == nil || w.CopyLimits[b].Copies == 0 {
		return false
	}
	oneRoundOfWork := float64(w.CopyLimits[b].Rate) * w.roundSeconds()
	return t.largeCopies >= w.CopyLimits[b].Copies && float64(t.bytes) > oneRoundOfWork
}

// isIdle reports whether a broker has no bytes left to receive. A copy of unknown size counts as 0 bytes.
func (w *Window) isIdle(b int32) bool { return w.in[b].bytes == 0 }

// isUnderused reports whether a broker receives less than it could, or will soon run out of copies.
func (w *Window) isUnderused(b int32) bool {
	return w.isIdle(b) || w.in[b].bytes < w.leastQueuedBytes(b) || w.offeredRate(b) < w.rate(b)
}

// leastQueuedBytes returns how many bytes a broker should have left to receive, so that it is still busy when the next
// round chooses more copies. One round of work would just suffice. The two constants add a rough safety margin.
func (w *Window) leastQueuedBytes(b int32) int64 {
	const leastSeconds, leastRounds = 3, 2
	seconds := max(leastSeconds, leastRounds*w.PollSeconds)
	return int64(seconds * w.rate(b))
}

// offeredRate returns the bytes per second that broker b gets from its senders, assuming that each
// sender divides its rate equally among its copies.
func (w *Window) offeredRate(b int32) (sum float64) {
	for _, sender := range w.in[b].peers {
		if sender != None {
			sum += w.rate(sender) / float64(len(w.out[sender].peers))
		}
	}
	return sum
}

// rate returns the bytes per second at which a broker copies. Without a throttle it assumes slow
// brokers, so that few copies count as small.
func (w *Window) rate(b int32) float64 {
	const cautiousRate = 50_000_000
	switch {
	case w.Rate <= 0:
		return cautiousRate
	case w.Rates == nil:
		return float64(w.Rate)
	}
	return float64(w.Rates[b])
}
