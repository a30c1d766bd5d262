package moves

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/apply/disks"
	"ballast/apply/event"
	"ballast/apply/health"
	"ballast/apply/journal"
	"ballast/apply/session"
	"ballast/apply/settings"
	"ballast/apply/step"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// Reassign moves partitions to other brokers (KIP-455). Its parts: the meter follows the copies, the
// window limits how many run at a time, throttles limit their rate, the pacer adapts that to
// producers, the write guard keeps the partitions writable, and the space guard keeps disks from filling.
type Reassign struct {
	step.Basic
	session       *session.Session
	job           *step.Job
	health        *health.Health
	disks         *disks.Disks
	settings      *settings.Settings
	leaderChanges *step.LeaderBudget
	rateFactors   <-chan float64

	moves     []*move // in the order in which they start
	byTask    map[*step.Task]*move
	adopted   []*step.Task // moves that somebody else has started, and that were not reported yet
	meter     *meter
	window    *window
	throttles *throttles
	pacer     *pacer
	progress  *progressReporter
	space     *spaceGuard
	writes    *writeGuard
}

var _ step.Copier = (*Reassign)(nil)

// NewReassign returns the kind for one run. Each factor that it receives changes the throttle.
func NewReassign(
	s *session.Session, job *step.Job, h *health.Health, d *disks.Disks, temp *settings.Settings, leaders *step.LeaderBudget, rateFactors <-chan float64,
) *Reassign {
	return &Reassign{session: s, job: job, health: h, disks: d, settings: temp, leaderChanges: leaders, rateFactors: rateFactors}
}

// move is a task of reassign.
type move struct {
	*step.Task
	copyProgress
	receivers    []state.BrokerID // brokers that get a replica
	sources      []state.BrokerID // brokers that they can copy from
	handsOver    bool             // its planned leader is still to be elected at the start of the copy
	targetFailed bool             // a failed log dir of its receivers has been reported
}

func (*Reassign) Info() step.Info {
	return step.Info{
		Kind:        plans.Reassign,
		APIs:        []state.API{state.AlterReassignmentsAPI, state.ListReassignmentsAPI},
		Noun:        "move of",
		Started:     "Moving",
		Done:        "Moved",
		WhyReverted: "another tool has cancelled its move",
	}
}

func (k *Reassign) Rights(s *plans.Step) []state.Right {
	rights := []state.Right{{Operation: state.OpAlter}}
	throttled := k.job.Limits.BytesPerSecond > 0
	if throttled {
		rights = append(rights, state.Right{Operation: state.OpAlterConfigs})
	}
	if throttled || k.job.MinISRHolds[s.Topic] != nil {
		rights = append(rights, state.Right{Operation: state.OpAlterConfigs, Topic: s.Topic})
	}
	return rights
}

// Tasks also takes over the moves of earlier runs, which keep their temporary settings
// until they end.
func (k *Reassign) Tasks(steps []*plans.Step) []*step.Task {
	tasks := step.PartitionTasks(steps)
	planned := map[state.TopicPartition][]state.BrokerID{}
	for _, t := range tasks {
		planned[t.Partition()] = t.Move.After
		if k.session.Recorded.Ended[t.Partition()] && k.session.View.Partition(t.Partition()).IsOn(t.Move.After) {
			t.SetStatus(step.Succeeded)
		}
	}
	for _, m := range k.session.Recorded.SortedMoves() {
		if !slices.Equal(planned[m.Key()], m.After) {
			tasks = append(tasks, &step.Task{
				Address:  plans.TopicAddress(m.Topic),
				Topic:    m.Topic,
				Move:     &m,
				Status:   step.Submitted,
				Accepted: true,
			})
		}
	}
	k.byTask = map[*step.Task]*move{}
	for _, t := range tasks {
		k.byTask[t] = k.newMove(t)
		k.moves = append(k.moves, k.byTask[t])
	}
	k.meter = newMeter(k.session, k.job, k.disks, k.moves)
	k.meter.planHandovers()
	k.throttles = newThrottles(k.session, k.job, k.settings, k.rateFactors, k.moves)
	k.window = &window{session: k.session, job: k.job, leaderChanges: k.leaderChanges, meter: k.meter, rates: k.throttles.rates}
	k.pacer = &pacer{session: k.session, job: k.job, moves: k.moves, throttles: k.throttles}
	k.progress = &progressReporter{moves: k.moves}
	k.space = newSpaceGuard(k.session, k.job, k.health, k.disks, k.meter)
	k.writes = newWriteGuard(k.session, k.job, k.settings)
	return tasks
}

func (k *Reassign) newMove(t *step.Task) *move {
	before := t.Move.Before
	if p := k.session.View.Partition(t.Partition()); p.IsMovingTo(t.Move.After) {
		before = state.Without(p.Replicas, p.Adding)
	}
	return &move{Task: t, receivers: state.Without(t.Move.After, before), sources: before}
}

func (k *Reassign) Read([]*step.Task) error {
	if rates := k.throttles.rates; k.meter.measure(rates != nil && rates.Gated()) && rates != nil {
		rates.NoteCopied(k.meter.measured, k.meter.copied())
	}
	k.pacer.measure()
	if err := k.session.StopReason(); err != nil {
		return err
	}
	return k.writes.refresh()
}

func (k *Reassign) Check(t *step.Task) step.Observation {
	p := k.session.View.Partition(t.Partition())
	switch {
	case p == nil:
		return step.TopicMissing
	case k.session.View.MovesUnknown:
		return step.Unreadable("the moves in progress cannot be read")
	case p.IsMovingTo(t.Move.After):
		if t.Status == step.Pending {
			k.adopted = append(k.adopted, t)
		}
		return step.InProgress(k.meter.stall(k.byTask[t], p))
	case p.IsOn(t.Move.After):
		if behind := k.session.View.CatchingUp(p); len(behind) > 0 && t.Status == step.Submitted {
			return step.InProgress(event.PartitionBlocker("in_sync", t.Partition(), behind[0], event.WaitForReplica,
				"its replica on broker %d is not in sync yet", behind[0]))
		}
		return step.Completed
	case p.InFlight() && t.Status == step.Submitted:
		return step.Conflict("another tool is moving it to %v", p.Target())
	case p.InFlight(), p.IsOn(t.Move.Before):
		return step.NotStarted // the gate waits for the other move
	case t.Status == step.Submitted:
		return step.Conflict("%s", k.Info().WhyReverted)
	case slices.Equal(t.Move.Before, t.Move.After):
		return step.Conflict("its move to %v was in progress when the plan was made, and was cancelled since", t.Move.After)
	}
	return step.Conflict("its replicas are now %v, but the plan changes them from %v to %v", p.Replicas, t.Move.Before, t.Move.After)
}

// Ended writes down which moves of ours are over, and reports the progress of both kinds of move.
func (k *Reassign) Ended(tasks []*step.Task) error {
	if partitions := step.PartitionsOf(k.adopted); len(partitions) > 0 {
		k.adopted = nil
		moving := english.Plural(len(partitions), "partition is already moving", "partitions are already moving")
		k.session.Emit(event.Event{
			Kind:       event.Adopted,
			Partitions: partitions,
			Message:    moving + " as planned: " + phrase.List("%s", partitions),
		})
	}
	var arrived, lost []plans.Move
	for _, t := range tasks {
		switch {
		case !startedByBallast(k.session, t):
		case t.Status == step.Succeeded && t.Step != nil:
			arrived = append(arrived, k.session.Recorded.Moves[t.Partition()])
		default:
			lost = append(lost, k.session.Recorded.Moves[t.Partition()])
		}
	}
	k.space.refresh()
	k.meter.warnOfBacklogs()
	pace := k.pacer.pace()
	k.progress.report(k.session, pace)
	pace.Rate = k.progress.rate
	if err := k.pacer.recordPace(pace); err != nil {
		return err
	}
	if err := k.session.RecordMoves(journal.KindEnded, arrived); err != nil {
		return err
	}
	return k.session.RecordMoves(journal.KindLost, lost)
}

// Gate returns the first gate that keeps a move from starting.
func (k *Reassign) Gate(t *step.Task) *event.Blocker {
	m := k.byTask[t]
	if h := k.health.MoveGate(*t.Move); h != nil {
		return h
	}
	return cmp.Or(k.writes.gate(m), k.throttles.gate(m), k.spaceGate(m))
}

// spaceGate closes if a broker lacks the space for a move, and no move in flight can change that.
func (k *Reassign) spaceGate(m *move) *event.Blocker {
	if h := k.space.gate(m); h != nil && !k.window.changes(h.Broker) {
		return h
	}
	return nil
}

// Admit returns the moves that fit into the window, and whose temporary settings are in
// place. It asks for the settings of the others, which then start in a later round.
func (k *Reassign) Admit(ready []*step.Task) ([]*step.Task, error) {
	if err := k.handOver(); err != nil {
		return nil, err
	}
	k.throttles.followSignal()
	isReady := lists.Set(ready)
	candidates := lists.Filter(k.moves, func(m *move) bool { return isReady[m.Task] && k.space.gate(m) == nil })
	isNext := func(m *move) bool { return k.throttles.next[m] } // they keep their turn while their throttle is set
	candidates = append(lists.Filter(candidates, isNext), slices.DeleteFunc(candidates, isNext)...)
	chosen := k.window.choose(candidates)

	// The loop writes these settings at the end of the round.
	k.throttles.prepare(chosen)
	k.writes.prepare(chosen)

	chosen = lists.Filter(chosen, k.throttles.inPlace)
	chosen, err := k.writes.confirm(chosen)
	if err == nil {
		chosen, err = k.space.reserve(chosen)
	}
	for _, m := range chosen {
		if m.remaining.NewLeader {
			k.leaderChanges.Count(m.Partition())
		}
	}
	return lists.Map(chosen, func(m *move) *step.Task { return m.Task }), err
}

func (*Reassign) Annotate(w *journal.Write, tasks []*step.Task) {
	w.Moves = lists.Map(tasks, func(t *step.Task) plans.Move { return *t.Move })
}

func (k *Reassign) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	return k.session.Cluster.Reassign(ctx, lists.Map(tasks, func(t *step.Task) state.Reassignment {
		return state.Reassignment{TopicPartition: t.Partition(), Replicas: t.Move.After}
	}))
}

func (k *Reassign) Temporary(wanted temporary.Wanted) {
	k.throttles.temporary(wanted)
	k.writes.temporary(wanted, k.moves)
}

// CancelUnsafe cancels the moves that would fill a disk, or else those that are stuck. It
// reports whether there were any.
func (k *Reassign) CancelUnsafe() (bool, error) {
	reasons, err := k.space.check(k.throttles.ceiling())
	if err != nil {
		return false, err
	}
	if len(reasons) == 0 {
		return k.cancelStuck()
	}
	unsafe := lists.Filter(k.moves, func(m *move) bool { return reasons[m] != "" })
	for _, m := range unsafe {
		k.session.Warn("Cancelling the %s: %s", m.Task, reasons[m])
		if k.space.producersNeed(m) { // a full disk would stop the producers of many partitions
			k.session.Warn("After the cancel, %s can refuse writes with acks=all. Start its brokers %v, or lower its min.insync.replicas",
				m.Partition(), m.sources)
		}
	}
	return true, k.cancel(unsafe, reasons)
}

// cancelStuck cancels the moves into a failed log dir. If on_failed_gate says so, it also cancels
// those that make no progress. It keeps those that producers need, and reports whether it has
// cancelled any.
func (k *Reassign) cancelStuck() (bool, error) {
	var stuck []*move
	reasons := map[*move]string{}
	for _, m := range lists.Filter(k.moves, func(m *move) bool { return startedByBallast(k.session, m.Task) }) {
		switch dir := k.space.failedTarget(m); {
		case dir != nil && !m.targetFailed:
			m.targetFailed = true
			reasons[m] = fmt.Sprintf("%s has failed", dir)
			k.session.Warn("The %s cannot finish: %s", m.Task, reasons[m])
		case m.stalled() && !m.Postponed && k.job.Limits.OnFailedGate == config.CancelOnFailedGate:
			reasons[m] = m.Blocker.Why
		default:
			continue
		}
		stuck = append(stuck, m)
	}
	if len(stuck) == 0 {
		return false, nil
	}
	safe, refused, err := SafeToCancel(k.session, lists.Map(stuck, func(m *move) plans.Move {
		return k.session.Recorded.Moves[m.Partition()]
	}))
	if err != nil {
		return false, err
	}
	k.warnNotCancelled(refused)
	isSafe := lists.Set(lists.Map(safe, plans.Move.Key))
	stuck = lists.Filter(stuck, func(m *move) bool { return isSafe[m.Partition()] })
	return len(stuck) > 0, k.cancel(stuck, reasons)
}

// cancel cancels moves of ballast's that are in flight, and fails their tasks.
func (k *Reassign) cancel(moves []*move, reasons map[*move]string) error {
	cancelled, refused, err := Cancel(k.session, lists.Map(moves, func(m *move) plans.Move {
		return k.session.Recorded.Moves[m.Partition()]
	}))
	isCancelled := lists.Set(lists.Map(cancelled, plans.Move.Key))
	for _, m := range moves {
		if isCancelled[m.Partition()] {
			m.Fail(reasons[m] + ", so its move was cancelled")
		}
	}
	k.warnNotCancelled(refused)
	return err
}

func (k *Reassign) warnNotCancelled(refused []step.Left) {
	for _, l := range refused {
		k.session.Warn("Cannot cancel the move of %s-%d: %s", l.Topic, l.Partitions[0], l.Why)
	}
}

// startedByBallast reports whether the journal has the move of a task.
func startedByBallast(s *session.Session, t *step.Task) bool {
	m, known := s.Recorded.Moves[t.Partition()]
	return known && slices.Equal(m.After, t.Move.After)
}

// inFlight reports whether a move was submitted and is not known to have ended. After its
// end, its task can still wait for replicas to be in sync.
func (m *move) inFlight(v *session.View) bool {
	return m.Status == step.Submitted && (v.MovesUnknown || !v.Partition(m.Partition()).IsOn(m.Move.After))
}
