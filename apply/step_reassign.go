package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// reassign moves partitions to other brokers (KIP-455). Its parts: the meter follows the copies, the
// window limits how many run at a time, throttles limit their rate, the pacer adapts that to
// producers, the write guard keeps the partitions writable, and the space guard keeps disks from filling.
type reassign struct {
	basicKind
	moves     []*move // in the order in which they start
	byTask    map[*task]*move
	adopted   []*task // moves that somebody else has started, and that were not reported yet
	meter     *meter
	window    *window
	throttles *throttles
	pacer     *pacer
	space     *spaceGuard
	writes    *writeGuard
}

// move is a task of reassign.
type move struct {
	*task
	copyProgress
	receivers    []state.BrokerID // brokers that get a replica
	sources      []state.BrokerID // brokers that they can copy from
	handsOver    bool             // its planned leader is still to be elected at the start of the copy
	targetFailed bool             // a failed log dir of its receivers has been reported
}

func (*reassign) info() kindInfo {
	return kindInfo{
		kind:        plans.Reassign,
		apis:        []state.API{state.AlterReassignmentsAPI, state.ListReassignmentsAPI},
		noun:        "move of",
		started:     "Moving",
		done:        "Moved",
		whyReverted: "another tool has cancelled its move",
	}
}

func (k *reassign) rights(s *plans.Step) []state.Right {
	rights := []state.Right{{Operation: state.OpAlter}}
	throttled := k.limits.BytesPerSecond > 0
	if throttled {
		rights = append(rights, state.Right{Operation: state.OpAlterConfigs})
	}
	if throttled || k.minISRHolds[s.Topic] != nil {
		rights = append(rights, state.Right{Operation: state.OpAlterConfigs, Topic: s.Topic})
	}
	return rights
}

// tasks also takes over the moves of earlier runs, which keep their temporary settings
// until they end.
func (k *reassign) tasks(steps []*plans.Step) []*task {
	tasks := partitionTasks(steps)
	planned := map[state.TopicPartition][]state.BrokerID{}
	for _, t := range tasks {
		planned[t.partition()] = t.move.After
		if k.journalState.Ended[t.partition()] && isOn(k.view.Partition(t.partition()), t.move.After) {
			t.setStatus(succeeded)
		}
	}
	for _, m := range k.journalState.SortedMoves() {
		if !slices.Equal(planned[m.Key()], m.After) {
			tasks = append(tasks, &task{address: plans.TopicAddress(m.Topic), topic: m.Topic, move: &m, status: submitted, accepted: true})
		}
	}
	k.byTask = map[*task]*move{}
	for _, t := range tasks {
		k.byTask[t] = k.newMove(t)
		k.moves = append(k.moves, k.byTask[t])
	}
	k.meter = newMeter(k.run, k.moves)
	k.meter.planHandovers()
	k.window = &window{run: k.run, meter: k.meter}
	k.throttles = newThrottles(k.run, k.moves)
	k.pacer = &pacer{run: k.run, moves: k.moves, throttles: k.throttles}
	k.space = newSpaceGuard(k.run, k.meter)
	k.writes = newWriteGuard(k.run)
	return tasks
}

func (k *reassign) newMove(t *task) *move {
	before := t.move.Before
	if p := k.view.Partition(t.partition()); isMovingTo(p, t.move.After) {
		before = state.Without(p.Replicas, p.Adding)
	}
	return &move{task: t, receivers: state.Without(t.move.After, before), sources: before}
}

func (k *reassign) read([]*task) error {
	if k.meter.measure() && k.throttles.rates != nil {
		k.throttles.rates.NoteCopied(k.meter.copied())
	}
	k.pacer.measure()
	if err := k.stopReason(); err != nil {
		return err
	}
	return k.writes.refresh()
}

func (k *reassign) check(t *task) finding {
	p := k.view.Partition(t.partition())
	switch {
	case p == nil:
		return topicMissing
	case k.view.movesUnknown:
		return unreadable("the moves in progress cannot be read")
	case isMovingTo(p, t.move.After):
		if t.status == pending {
			k.adopted = append(k.adopted, t)
		}
		return inProgress(k.meter.stall(k.byTask[t], p))
	case isOn(p, t.move.After):
		if behind := k.view.catchingUp(p); len(behind) > 0 && t.status == submitted {
			return inProgress(hold("in_sync", t.partition(), behind[0], waitForReplica,
				"its replica on broker %d is not in sync yet", behind[0]))
		}
		return completed
	case p.InFlight() && t.status == submitted:
		return conflict("another tool is moving it to %v", p.Target())
	case p.InFlight(), isOn(p, t.move.Before):
		return notStarted // the gate waits for the other move
	case t.status == submitted:
		return conflict("%s", k.info().whyReverted)
	case slices.Equal(t.move.Before, t.move.After):
		return conflict("its move to %v was in progress when the plan was made, and was cancelled since", t.move.After)
	}
	return conflict("its replicas are now %v, but the plan changes them from %v to %v", p.Replicas, t.move.Before, t.move.After)
}

// ended writes down which moves of ours are over, and reports the progress.
func (k *reassign) ended(tasks []*task) error {
	if partitions := partitionsOf(k.adopted); len(partitions) > 0 {
		k.adopted = nil
		moving := english.Plural(len(partitions), "partition is already moving", "partitions are already moving")
		k.emit(Event{Kind: EventAdopted, Partitions: partitions, Message: moving + " as planned: " + listPartitions(partitions)})
	}
	var arrived, lost []plans.Move
	for _, t := range tasks {
		switch {
		case !k.startedByBallast(t):
		case t.status == succeeded && t.step != nil:
			arrived = append(arrived, k.journalState.Moves[t.partition()])
		default:
			lost = append(lost, k.journalState.Moves[t.partition()])
		}
	}
	k.space.refresh()
	k.meter.warnOfBacklogs()
	if err := k.pacer.recordPace(k.meter.reportProgress(k.pacer.pace())); err != nil {
		return err
	}
	if err := k.recordMoves(journal.KindEnded, arrived); err != nil {
		return err
	}
	return k.recordMoves(journal.KindLost, lost)
}

// gate returns the first gate that keeps a move from starting.
func (k *reassign) gate(t *task) *Hold {
	m := k.byTask[t]
	if h := k.health.moveGate(*t.move); h != nil {
		return h
	}
	return cmp.Or(k.writes.gate(m), k.throttles.gate(m), k.spaceGate(m))
}

// spaceGate closes if a broker lacks the space for a move, and no move in flight can change that.
func (k *reassign) spaceGate(m *move) *Hold {
	if h := k.space.gate(m); h != nil && !k.window.changes(h.Broker) {
		return h
	}
	return nil
}

// admit returns the moves that fit into the window, and whose temporary settings are in
// place. It asks for the settings of the others, which then start in a later round.
func (k *reassign) admit(ready []*task) ([]*task, error) {
	if cancelled, err := k.cancelUnsafe(); cancelled || err != nil {
		return nil, err // the gates have to see the result of the cancel
	}
	if err := k.handOver(); err != nil {
		return nil, err
	}
	k.throttles.followSignal()
	isReady := setOf(ready)
	candidates := filter(k.moves, func(m *move) bool { return isReady[m.task] && k.space.gate(m) == nil })
	isNext := func(m *move) bool { return k.throttles.next[m] } // they keep their turn while their throttle is set
	candidates = append(filter(candidates, isNext), slices.DeleteFunc(candidates, isNext)...)
	chosen := k.window.choose(candidates, k.throttles.rates)

	// The loop writes these settings at the end of the round.
	k.throttles.prepare(chosen)
	k.writes.prepare(chosen)

	chosen = filter(chosen, k.throttles.inPlace)
	chosen, err := k.writes.confirm(chosen)
	if err == nil {
		chosen, err = k.space.reserve(chosen)
	}
	for _, m := range chosen {
		if m.remaining.NewLeader {
			k.leaderChanges.used++
		}
	}
	return mapSlice(chosen, func(m *move) *task { return m.task }), err
}

func (*reassign) annotate(w *journal.Write, tasks []*task) {
	w.Moves = mapSlice(tasks, func(t *task) plans.Move { return *t.move })
}

func (k *reassign) request(ctx context.Context, tasks []*task) ([]error, error) {
	return k.Cluster.Reassign(ctx, mapSlice(tasks, func(t *task) state.Reassignment {
		return state.Reassignment{TopicPartition: t.partition(), Replicas: t.move.After}
	}))
}

func (k *reassign) temporary(wanted wantedSettings) {
	k.throttles.temporary(wanted)
	k.writes.temporary(wanted, k.moves)
}

// cancelUnsafe cancels the moves that would fill a disk, or else those that are stuck. It
// reports whether there were any.
func (k *reassign) cancelUnsafe() (bool, error) {
	reasons, err := k.space.check(k.throttles.ceiling())
	if err != nil {
		return false, err
	}
	if len(reasons) == 0 {
		return k.cancelStuck()
	}
	unsafe := filter(k.moves, func(m *move) bool { return reasons[m] != "" })
	for _, m := range unsafe {
		k.warn("Cancelling the %s: %s", m.task, reasons[m])
		if k.space.producersNeed(m) { // a full disk would stop the producers of many partitions
			k.warn("After the cancel, %s can refuse writes with acks=all. Start its brokers %v, or lower its min.insync.replicas",
				m.partition(), m.sources)
		}
	}
	return true, k.cancel(unsafe, reasons)
}

// cancelStuck cancels the moves into a failed log dir. If on_failed_gate says so, it also cancels
// those that make no progress. It keeps those that producers need, and reports whether it has
// cancelled any.
func (k *reassign) cancelStuck() (bool, error) {
	var stuck []*move
	reasons := map[*move]string{}
	for _, m := range filter(k.moves, func(m *move) bool { return k.startedByBallast(m.task) }) {
		switch dir := k.space.failedTarget(m); {
		case dir != nil && !m.targetFailed:
			m.targetFailed = true
			reasons[m] = fmt.Sprintf("%s has failed", dir)
			k.warn("The %s cannot finish: %s", m.task, reasons[m])
		case m.stalled() && !m.postponed && k.limits.OnFailedGate == config.CancelOnFailedGate:
			reasons[m] = m.hold.Why
		default:
			continue
		}
		stuck = append(stuck, m)
	}
	if len(stuck) == 0 {
		return false, nil
	}
	safe, refused, err := k.safeToCancel(mapSlice(stuck, func(m *move) plans.Move { return k.journalState.Moves[m.partition()] }))
	if err != nil {
		return false, err
	}
	k.warnNotCancelled(refused)
	isSafe := setOf(mapSlice(safe, plans.Move.Key))
	stuck = filter(stuck, func(m *move) bool { return isSafe[m.partition()] })
	return len(stuck) > 0, k.cancel(stuck, reasons)
}

// cancel cancels moves of ballast's that are in flight, and fails their tasks.
func (k *reassign) cancel(moves []*move, reasons map[*move]string) error {
	cancelled, refused, err := k.cancelMoves(mapSlice(moves, func(m *move) plans.Move { return k.journalState.Moves[m.partition()] }))
	isCancelled := setOf(mapSlice(cancelled, plans.Move.Key))
	for _, m := range moves {
		if isCancelled[m.partition()] {
			m.fail(reasons[m] + ", so its move was cancelled")
		}
	}
	k.warnNotCancelled(refused)
	return err
}

func (k *reassign) warnNotCancelled(refused []Left) {
	for _, l := range refused {
		k.warn("Cannot cancel the move of %s-%d: %s", l.Topic, l.Partitions[0], l.Why)
	}
}

// startedByBallast reports whether the journal has the move of a task.
func (s *session) startedByBallast(t *task) bool {
	m, known := s.journalState.Moves[t.partition()]
	return known && slices.Equal(m.After, t.move.After)
}

// inFlight reports whether a move was submitted and is not known to have ended. After its
// end, its task can still wait for replicas to be in sync.
func (m *move) inFlight(v *view) bool {
	return m.status == submitted && (v.movesUnknown || !isOn(v.Partition(m.partition()), m.move.After))
}
