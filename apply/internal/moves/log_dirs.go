package moves

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/disks"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/planner/schedule"
	"ballast/state"
)

// MoveLogDir is the kind of step that moves a replica between the log dirs of one broker (KIP-113). The
// metadata does not show such a move. Only DescribeLogDirs does, as a future replica in the target log
// dir. In an entry of disks.Logs, Dir is the replica's current log dir. Future is the log dir that
// receives the copy, or nil if no move is running.
//
// log_dir_rates.go chooses the throttles of these moves.
type MoveLogDir struct {
	step.Basic
	session  *session.Session
	spec     *step.Spec
	health   *health.Health
	disks    *disks.Disks
	settings *settings.Settings

	// reassign owns the rates, the pacer and the progress reporter, which both kinds of move share.
	reassign *Reassign
	moves    []*dirMove
	byTask   map[*step.Task]*dirMove
	brokers  map[state.BrokerID]*dirBroker
	// measured is when the log dirs were last read.
	measured time.Time
}

var _ step.Copier = (*MoveLogDir)(nil)

// NewMoveLogDir returns the kind for one run. It uses parts that reassign.Tasks creates, so reassign must
// come first in the list of kinds.
func NewMoveLogDir(
	s *session.Session, spec *step.Spec, h *health.Health, d *disks.Disks, temp *settings.Settings, reassign *Reassign,
) *MoveLogDir {
	return &MoveLogDir{session: s, spec: spec, health: h, disks: d, settings: temp, reassign: reassign}
}

// dirMove is a task of MoveLogDir, with the progress of its copy.
type dirMove struct {
	*step.Task
	replica disks.Replica
	// size is the size of the replica in bytes, as last read.
	size int64
	// arrived is how many bytes are in the target log dir.
	arrived int64
	// windowStart is the size of the original replica at the start of the current trafficWindow. It is zero until
	// a reading shows the copy.
	windowStart sample
	// writeRate is how many bytes per second producers write to the replica. Retention stops during the
	// move, so the growth of the replica shows this rate.
	writeRate int64
	// leastLeft is the smallest number of bytes that was left to copy at any reading.
	leastLeft int64
	// cancelRefused is set if the move must be cancelled, but Kafka has refused the cancel.
	cancelRefused *event.Blocker
}

// dirBroker is the state of all log dir moves on one broker. They share one throttle, so one move can
// stand still while another advances.
type dirBroker struct {
	// responded is true if the last read of the log dirs has data from the broker. It is false if the broker gave no
	// response, and also if it was not asked (see partitionsToRead).
	responded bool
	// askAgain is the earliest time to ask the broker again after it gave no response.
	askAgain time.Time
	// advanced is when one of the moves last started or got closer to its end.
	advanced time.Time
	// blocker is set while a running move has stalled, or Kafka refuses to cancel it. No further move starts on the
	// broker then. In each round that reads the log dirs, Read clears blocker, Check sets it, and Gate returns it.
	blocker *event.Blocker
	// needsThrottle is set when Admit first chooses a move on the broker, and stays set. See announceMove.
	needsThrottle bool
	// rate is the throttle that the last round has asked for, in bytes per second.
	rate string
	// copied is how many bytes the moves have copied in this run.
	copied int64
}

func (*MoveLogDir) Info() step.Info {
	return step.Info{
		Kind:        plans.MoveLogDir,
		APIs:        []state.API{state.AlterLogDirsAPI},
		Noun:        "log dir move of",
		Started:     "Changing the log dir of",
		Done:        "Changed the log dir of",
		WhyReverted: "somebody has cancelled its move to another log dir",
		FailsAlone:  true,

		BypassesMetadata: true,
	}
}

func (k *MoveLogDir) Permissions(*plans.Step) []state.Permission {
	permissions := []state.Permission{{Operation: state.OpAlter}}
	if k.spec.Limits.BytesPerSecond > 0 {
		permissions = append(permissions, state.Permission{Operation: state.OpAlterConfigs})
	}
	return permissions
}

// Tasks returns one task per planned move. It adds a task for each unfinished move of an earlier run that
// the plan does not have, so that such a move keeps its throttle until it ends.
func (k *MoveLogDir) Tasks(steps []*plans.Step) []*step.Task {
	k.byTask = map[*step.Task]*dirMove{}
	k.brokers = map[state.BrokerID]*dirBroker{}
	planned := map[state.AlterLogDir]bool{}
	for _, s := range steps {
		for i := range s.LogDirMoves {
			k.add(&step.Task{Step: s, DirMove: &s.LogDirMoves[i]})
			planned[s.LogDirMoves[i].Request()] = true
		}
	}
	for _, m := range k.session.Recorded.SortedLogDirMoves() {
		if !planned[m.Request()] {
			k.add(&step.Task{DirMove: &m, Status: step.Submitted, Reply: step.Confirmed})
		}
	}
	k.reassign.includeDirMoves(k.moves)
	return lists.Map(k.moves, func(m *dirMove) *step.Task { return m.Task })
}

func (k *MoveLogDir) add(t *step.Task) {
	planned := t.DirMove
	t.Address = planned.Cause
	t.Topic = planned.Topic
	if planned.InFlight || k.session.Recorded.HasLogDirMove(planned.Request()) {
		// The move is already running. It needs its throttle and its disk checks now, even if its step
		// still waits for another one.
		t.SetStatus(step.Submitted)
	}
	m := &dirMove{Task: t, replica: disks.ReplicaOf(planned.TopicPartition, planned.Broker), size: planned.Size().Bytes}
	k.moves = append(k.moves, m)
	k.byTask[t] = m
	k.brokers[planned.Broker] = &dirBroker{advanced: k.session.View.At}
}

// Read reads the log dirs of the tasks' brokers, at most once per second, and updates the moves.
func (k *MoveLogDir) Read(tasks []*step.Task) error {
	now := k.session.Clock.Now()
	if len(tasks) == 0 || now.Sub(k.measured) < time.Second {
		return nil
	}
	k.measured = now
	for _, b := range k.brokers {
		b.responded = false
		b.blocker = nil
	}
	ask := k.partitionsToRead(tasks, now)
	responses := k.disks.Read(ask)
	took := k.session.Clock.Now().Sub(now)
	for id := range ask {
		b := k.brokers[id]
		_, b.responded = responses[id]
		if !b.responded {
			// A broker that hangs must not slow down every round. For example, if this read began at 0 s and gave up
			// at 10 s, the rounds until 20 s run without asking the broker.
			b.askAgain = now.Add(2 * took)
		}
	}
	for _, t := range tasks {
		if k.brokers[t.DirMove.Broker].responded {
			k.measure(k.byTask[t])
		}
	}
	k.noteCopied()
	return k.session.StopReason()
}

// partitionsToRead returns the partitions of the tasks by broker. It leaves out the tasks that wait for another task,
// the brokers that are down, and the brokers that have recently given no response.
func (k *MoveLogDir) partitionsToRead(tasks []*step.Task, now time.Time) map[state.BrokerID][]state.TopicPartition {
	ask := map[state.BrokerID][]state.TopicPartition{}
	for _, t := range tasks {
		id := t.DirMove.Broker
		canAsk := k.session.View.Alive[id] && !now.Before(k.brokers[id].askAgain)
		if canAsk && !t.AwaitsTask {
			ask[id] = append(ask[id], t.Partition())
		}
	}
	return ask
}

// noteCopied passes the bytes that each broker has copied so far to the throttle's rate control.
func (k *MoveLogDir) noteCopied() {
	copied := map[temporary.Key]int64{}
	for id, b := range k.brokers {
		key := temporary.LogDirRateKey(id)
		if b.responded {
			copied[key] = b.copied
		} else {
			copied[key] = unknownBytes
		}
	}
	if rates := k.rates(); rates != nil {
		rates.NoteCopied(k.measured, copied)
	}
}

// measure updates the size, progress, disk claim and write rate of a move from the last reading.
func (k *MoveLogDir) measure(m *dirMove) {
	log := k.disks.Logs[m.replica]
	if log.Dir != nil {
		m.size = log.Bytes
	}
	arrived := log.FutureBytes
	if log.Dir != nil && log.Dir.Path == m.DirMove.To {
		arrived = m.size
	}
	k.brokers[m.replica.Broker].copied += max(arrived-m.arrived, 0)
	m.arrived = arrived
	k.disks.Claim(m.replica, log.Future, m.size)
	if log.Future == nil {
		return
	}
	left := m.size - log.FutureBytes
	if isFirstReading := m.windowStart.at.IsZero(); isFirstReading {
		k.noteAdvance(m, left)
		m.windowStart = sample{k.measured, m.size}
		return
	}
	// The replica grows while it is copied. So the move advances only if less is left to copy than ever before.
	if left < m.leastLeft {
		k.noteAdvance(m, left)
	}
	if passed := k.measured.Sub(m.windowStart.at); passed >= trafficWindow {
		m.writeRate = max(0, m.size-m.windowStart.bytes) / int64(passed/time.Second)
		m.windowStart = sample{k.measured, m.size}
	}
}

// noteAdvance records that a move has only the given bytes left to copy. That restarts its broker's stall timeout.
func (k *MoveLogDir) noteAdvance(m *dirMove, left int64) {
	m.leastLeft = left
	k.brokers[m.replica.Broker].advanced = k.measured
}

// Check reports how far a move is. It first handles the cases in which the broker's log dirs are irrelevant or unknown.
func (k *MoveLogDir) Check(t *step.Task) step.Observation {
	m := k.byTask[t]
	id := m.replica.Broker
	p := k.session.View.Partition(t.Partition())
	isOfEarlierRun := t.Step == nil
	switch {
	case p == nil:
		return step.TopicMissing
	case !slices.Contains(p.Replicas, id):
		return step.Conflict("it is no longer on this broker")
	case t.AwaitsTask:
		return step.NotStarted // The task waits for another one, so Read has not asked for its log dirs.
	case isOfEarlierRun && !k.session.View.Alive[id]:
		down := event.ClusterBlocker(stallGate, id, "Start it. Its move then continues.", "broker %d is down", id)
		return step.InProgress(down.PermanentIf(k.health.WasDead[id]))
	case !k.brokers[id].responded:
		return step.Unreadable("broker %d does not report its log dirs", id)
	}
	return k.checkLogDirs(m)
}

// checkLogDirs is the part of Check that uses the broker's log dirs. If the move is running and has a blocker,
// checkLogDirs also sets dirBroker.blocker.
func (k *MoveLogDir) checkLogDirs(m *dirMove) step.Observation {
	b := k.brokers[m.replica.Broker]
	to := k.disks.Dir(m.replica.Broker, m.DirMove.To)
	if to == nil || to.Offline {
		return step.Conflict("log dir %q has failed or was removed", m.DirMove.To)
	}
	// Package disks has one *LogDir for each log dir, so the pointers can be compared.
	log := k.disks.Logs[m.replica]
	if log.Future == to {
		blocker := cmp.Or(m.cancelRefused, k.stall(m))
		b.blocker = cmp.Or(b.blocker, blocker)
		return step.InProgress(blocker)
	}
	if log.Future != nil {
		return step.Conflict("%s is moving it to %q", k.session.OtherStarter(), log.Future.Path)
	}
	// No copy is running, so only the replica's current log dir matters.
	switch {
	case log.Dir == to:
		return step.Completed
	case log.Dir == nil:
		return step.Conflict("no working log dir has it")
	case log.Dir.Path != m.DirMove.From:
		return step.Conflict("it is now in %q, but the plan moves it from %q", log.Dir.Path, m.DirMove.From)
	case m.DirMove.InFlight: // The move was running when the plan was made, but the replica has stayed where it was.
		return step.Conflict("%s", k.Info().WhyReverted)
	}
	return step.NotStarted
}

// stall returns a blocker if no move on the broker of m has advanced for stall_timeout, and otherwise nil.
func (k *MoveLogDir) stall(m *dirMove) *event.Blocker {
	idle := k.measured.Sub(k.brokers[m.replica.Broker].advanced)
	// Progress shows only once per round, and a large cluster has long rounds. So wait for at least a few rounds.
	minTimeout := k.session.Poll.Rounds(4)
	// A copy can fall behind its producers until their write rate is measured and added to the throttle.
	// The two extra traffic windows leave time for that.
	timeout := max(k.spec.Limits.StallTimeout.Duration(), minTimeout) + 2*trafficWindow
	if k.spec.Limits.StallTimeout == 0 || idle < timeout {
		return nil
	}
	stall := event.PartitionBlocker(stallGate, m.Partition(), m.replica.Broker,
		"Check the logs of the broker. Retention stops for the replica until the move ends or is cancelled.",
		"its move to %q has made no progress for %s", m.DirMove.To, phrase.Round(idle)).PermanentIf(true)
	return withCeiling(k.session, stall, temporary.LogDirRateKey(m.replica.Broker))
}

func (k *MoveLogDir) startedByUs(m *dirMove) bool {
	return k.session.Recorded.HasLogDirMove(m.DirMove.Request())
}

// isOursInFlight reports whether this run or an earlier one has started a move, and the move has not ended.
func (k *MoveLogDir) isOursInFlight(m *dirMove) bool {
	return m.Status == step.Submitted && k.startedByUs(m)
}

// Ended releases the disk claims of the tasks, and records in the journal how ballast's moves have ended.
func (k *MoveLogDir) Ended(tasks []*step.Task) error {
	ended := map[step.Status][]plans.LogDirMove{}
	for _, t := range tasks {
		k.disks.Release(k.byTask[t].replica)
		if k.startedByUs(k.byTask[t]) {
			ended[t.Status] = append(ended[t.Status], *t.DirMove)
		}
	}
	if err := recordLogDirMoves(k.session, journal.KindEnded, ended[step.Succeeded]); err != nil {
		return err
	}
	return recordLogDirMoves(k.session, journal.KindLost, append(ended[step.Failed], ended[step.Outdated]...))
}

func (k *MoveLogDir) Gate(t *step.Task) *event.Blocker {
	m := k.byTask[t]
	id := m.replica.Broker
	to := k.disks.Dir(id, t.DirMove.To)
	p := k.session.View.Partition(t.Partition())
	switch {
	case to == nil || !k.brokers[id].responded:
		return event.ClusterBlocker("unknown", id, "Check that it responds.", "broker %d does not report its log dirs", id)
	case p.InFlight():
		return k.health.RunningMove(t.Partition())
	case to.Cordoned:
		return event.ClusterBlocker(plans.GateDiskSpace, id, "Remove the cordon, or plan again.", "%s is cordoned", to)
	case !k.disks.Fits(to, m.size) && len(to.Claims) == 0:
		// The move does not fit even on its own. Admit handles a lack of space while other copies have claims.
		return k.disks.NoSpace(to, t.Partition(), m.size)
	}
	return cmp.Or(
		k.disks.ReserveGate(to, disks.Copy{Replica: m.replica, Size: m.size}),
		k.brokers[id].blocker,
		k.health.OutageGate(t.Partition()),
		k.health.CatchingUp[id],
		k.settings.Gate(settings.ThrottleGate, temporary.LogDirRateKey(id), id),
	)
}

// Admit starts one move per broker, or several if they are small. Kafka would queue further moves, and
// retention stops for a replica as soon as its move is requested. A move starts only after its broker has
// confirmed the throttle.
func (k *MoveLogDir) Admit(ready []*step.Task) (start []*step.Task, err error) {
	inFlight := lists.Filter(k.moves, func(m *dirMove) bool { return m.Status == step.Submitted })
	queued := map[state.BrokerID]time.Duration{} // how long each broker needs for the moves that it already has
	for _, m := range inFlight {
		queued[m.replica.Broker] += k.timeToCopy(m)
	}
	// A broker gets enough work to stay busy until the log dirs are read again.
	fullQueue := max(time.Second, k.session.Poll.Rounds(1))

	// The largest moves need the most headroom, so smaller ones must not take their space. Once a move does not fit
	// into a log dir, all smaller moves into it wait too.
	slices.SortStableFunc(ready, func(a, b *step.Task) int { return cmp.Compare(k.byTask[b].size, k.byTask[a].size) })
	lacksSpace := map[*disks.LogDir]bool{}
	for _, t := range ready {
		m := k.byTask[t]
		id := m.replica.Broker
		to := k.disks.Dir(id, t.DirMove.To)
		k.markIfTooLong(m, queued[id])
		if lacksSpace[to] {
			continue
		}
		if !k.disks.Fits(to, m.size) || k.disks.ReserveGate(to, disks.Copy{Replica: m.replica, Size: m.size}) != nil {
			lacksSpace[to] = true
			continue
		}
		isBatchFull := len(inFlight)+len(start) >= k.spec.Limits.MaxBatchPartitions
		isBrokerBusy := queued[id] >= fullQueue
		if t.LacksTime || isBatchFull || isBrokerBusy {
			continue
		}
		k.announceMove(id)
		if k.awaitsThrottle(id) {
			continue
		}
		queued[id] += k.timeToCopy(m)
		k.disks.Claim(m.replica, to, m.size)
		start = append(start, t)
	}
	return start, nil
}

// markIfTooLong notes whether a move would end after -max-duration. The argument queued is how long the move must
// first wait for the other moves of its broker.
func (k *MoveLogDir) markIfTooLong(m *dirMove, queued time.Duration) {
	hasDeadline := k.session.TimeLeft() > 0
	endsIn := queued + k.timeToCopy(m)
	m.LacksTime = hasDeadline && endsIn > k.session.TimeLeft()
	m.NeverFits = m.LacksTime && k.timeToCopy(m) > k.session.MaxDuration
}

// timeToCopy estimates how long the rest of a move takes at the full throttle.
func (k *MoveLogDir) timeToCopy(m *dirMove) time.Duration {
	left := max(0, m.size-k.disks.Logs[m.replica].FutureBytes)
	const maxSeconds = 1e9 // This many seconds still fit into a Duration.
	seconds := min(maxSeconds, schedule.CopySeconds(left, k.limit(), m.writeRate))
	return max(session.ShortestWait, time.Duration(seconds*float64(time.Second)))
}

func (*MoveLogDir) Annotate(w *journal.Write, tasks []*step.Task) {
	w.LogDirMoves = lists.Map(tasks, func(t *step.Task) plans.LogDirMove { return *t.DirMove })
}

func (k *MoveLogDir) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	requests := lists.Map(tasks, func(t *step.Task) state.AlterLogDir { return t.DirMove.Request() })
	return k.session.Cluster.AlterLogDirs(ctx, requests)
}

// whyUnsafe returns the reason why a move in progress must be cancelled, or "" if it can continue.
func (k *MoveLogDir) whyUnsafe(m *dirMove) string {
	log := k.disks.Logs[m.replica]
	if log.Dir == nil || log.Future == nil || log.Future.Path != m.DirMove.To {
		return ""
	}
	if why := k.disks.WhyUnsafe(log.Future); why != "" {
		return why
	}
	if why := k.whySourceFills(m); why != "" {
		return why
	}
	if blocker := k.stall(m); blocker != nil && k.spec.Limits.OnFailedGate == config.CancelOnFailedGate {
		return blocker.Why
	}
	return ""
}

// whySourceFills returns a reason if a running move is about to fill its source log dir, and otherwise "". Retention
// stops during the move, so the replica grows at its write rate until the move ends.
//
// Only the growth of the next ten minutes counts. The check repeats in every round, so it only has to leave enough time
// for a cancel to help. After a cancel, retention can take five minutes to run again
// (log.retention.check.interval.ms). Ten minutes is twice that.
func (k *MoveLogDir) whySourceFills(m *dirMove) string {
	const horizonSeconds = 2 * 5 * 60
	log := k.disks.Logs[m.replica]
	bytesPerSecond := cmp.Or(k.rateOf(m.replica.Broker), schedule.Unthrottled)
	secondsLeft := (m.size - log.FutureBytes) / bytesPerSecond
	growth := m.writeRate * min(secondsLeft, horizonSeconds)
	if log.Dir.Usable.Known && growth > log.Dir.Usable.Bytes {
		return fmt.Sprintf("%s has only %s free, and would grow by %s while the move stops retention",
			log.Dir, phrase.Bytes(log.Dir.Usable.Bytes), phrase.Bytes(growth))
	}
	return ""
}

// CancelUnsafe cancels ballast's moves for which whyUnsafe gives a reason. If Kafka refuses a cancel, the
// move is throttled to almost nothing, and the run stops waiting for it.
func (k *MoveLogDir) CancelUnsafe() (tried bool, err error) {
	for _, m := range k.moves {
		canCancel := k.isOursInFlight(m) && m.cancelRefused == nil && k.brokers[m.replica.Broker].responded
		if !canCancel {
			continue
		}
		why := k.whyUnsafe(m)
		if why == "" {
			continue
		}
		tried = true
		k.session.Warn("Cancelling the %s: %s", m.Task, why)
		cancelled, refused, err := CancelLogDirMoves(k.session, []plans.LogDirMove{*m.DirMove})
		if err != nil {
			return true, err
		}
		k.disks.Release(m.replica)
		if len(cancelled) > 0 {
			m.Fail(why + ", so its move was cancelled")
		}
		if len(refused) > 0 {
			m.cancelRefused = event.PartitionBlocker(plans.GateDiskSpace, m.Partition(), m.replica.Broker,
				"Act now: the move is throttled to the lowest rate, but not stopped.",
				"%s, and %s", why, refused[0].Why).PermanentIf(true)
		}
	}
	return tried, nil
}
