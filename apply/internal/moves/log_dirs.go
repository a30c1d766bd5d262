package moves

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/disks"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/settings"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/apply/throttle"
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
type MoveLogDir struct {
	step.Basic
	session  *session.Session
	job      *step.Job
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
	s *session.Session, job *step.Job, h *health.Health, d *disks.Disks, temp *settings.Settings, reassign *Reassign,
) *MoveLogDir {
	return &MoveLogDir{session: s, job: job, health: h, disks: d, settings: temp, reassign: reassign}
}

// dirMove is a task of MoveLogDir, with the progress of its copy.
type dirMove struct {
	*step.Task
	replica disks.Replica
	// size is the size of the replica in bytes, as last read.
	size int64
	// arrived is how many bytes are in the target log dir.
	arrived int64
	// windowStart is the size of the original replica at the start of the current trafficWindow.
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
	// answered is true if the broker answered the last read of the log dirs.
	answered bool
	// askAgain is the earliest time to ask the broker again after it gave no answer.
	askAgain time.Time
	// advanced is when one of the moves last started or got closer to its end.
	advanced time.Time
	// stalled is set if a move in progress has stalled. It blocks the broker's pending moves.
	stalled *event.Blocker
	// needsThrottle is true once a move has started or is about to start.
	needsThrottle bool
	// rate is the throttle that the last round has asked for.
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

func (k *MoveLogDir) Rights(*plans.Step) []state.Right {
	rights := []state.Right{{Operation: state.OpAlter}}
	if k.job.Limits.BytesPerSecond > 0 {
		rights = append(rights, state.Right{Operation: state.OpAlterConfigs})
	}
	return rights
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
		b.answered = false
		b.stalled = nil
	}
	ask := map[state.BrokerID][]state.TopicPartition{}
	for _, t := range tasks {
		id := t.DirMove.Broker
		canAsk := k.session.View.Alive[id] && !now.Before(k.brokers[id].askAgain)
		awaitsOtherTask := t.Blocked()
		if canAsk && !awaitsOtherTask {
			ask[id] = append(ask[id], t.Partition())
		}
	}
	answers := k.disks.Read(ask)
	took := k.session.Clock.Now().Sub(now)
	for id := range ask {
		b := k.brokers[id]
		_, b.answered = answers[id]
		if !b.answered {
			b.askAgain = now.Add(2 * took) // A broker that hangs must not slow down every round.
		}
	}
	for _, t := range tasks {
		if k.brokers[t.DirMove.Broker].answered {
			k.measure(k.byTask[t])
		}
	}
	k.noteCopied()
	return k.session.StopReason()
}

// noteCopied passes the bytes that each broker has copied so far to the throttle's rate control.
func (k *MoveLogDir) noteCopied() {
	copied := map[temporary.Key]int64{}
	for id, b := range k.brokers {
		key := temporary.LogDirRateKey(id)
		if b.answered {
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
	isFirstReading := m.windowStart.at.IsZero()
	// The replica grows while it is copied. So the move advances only if less is left to copy than ever before.
	if left := m.size - log.FutureBytes; left < m.leastLeft || isFirstReading {
		m.leastLeft = left
		k.brokers[m.replica.Broker].advanced = k.measured
	}
	if passed := k.measured.Sub(m.windowStart.at); passed >= trafficWindow {
		if !isFirstReading {
			m.writeRate = max(0, m.size-m.windowStart.bytes) / int64(passed/time.Second)
		}
		m.windowStart = sample{k.measured, m.size}
	}
}

func (k *MoveLogDir) Check(t *step.Task) step.Observation {
	m := k.byTask[t]
	id := m.replica.Broker
	p := k.session.View.Partition(t.Partition())
	log := k.disks.Logs[m.replica]
	to := k.disks.Dir(id, t.DirMove.To)
	isOfEarlierRun := t.Step == nil
	switch {
	case p == nil:
		return step.TopicMissing
	case !slices.Contains(p.Replicas, id):
		return step.Conflict("it is no longer on this broker")
	case t.Blocked():
		return step.NotStarted // The task waits for another one, so Read has not asked for its log dirs.
	case isOfEarlierRun && !k.session.View.Alive[id]:
		down := event.ClusterBlocker(stallGate, id, "Start it. Its move then continues.", "broker %d is down", id)
		return step.InProgress(down.LastingIf(k.health.WasDead[id]))
	case !k.brokers[id].answered:
		return step.Unreadable("broker %d does not report its log dirs", id)
	case to == nil || to.Offline:
		return step.Conflict("log dir %q has failed or was removed", t.DirMove.To)
	case log.Future == to:
		blocker := cmp.Or(m.cancelRefused, k.stall(m))
		k.brokers[id].stalled = cmp.Or(k.brokers[id].stalled, blocker)
		return step.InProgress(blocker)
	case log.Future != nil:
		return step.Conflict("%s is moving it to %q", k.session.OtherStarter(), log.Future.Path)
	case log.Dir == to:
		return step.Completed
	case log.Dir == nil:
		return step.Conflict("no working log dir has it")
	case log.Dir.Path != t.DirMove.From:
		return step.Conflict("it is now in %q, but the plan moves it from %q", log.Dir.Path, t.DirMove.From)
	case t.DirMove.InFlight: // The move was running when the plan was made, but the replica has stayed where it was.
		return step.Conflict("%s", k.Info().WhyReverted)
	}
	return step.NotStarted
}

// stall returns a blocker if no move on the broker of m has advanced for stall_timeout, and otherwise nil.
func (k *MoveLogDir) stall(m *dirMove) *event.Blocker {
	idle := k.measured.Sub(k.brokers[m.replica.Broker].advanced)
	minTimeout := k.session.Poll.Rounds(4) // Progress shows only once per round, and a large cluster has long rounds.
	// A copy can fall behind its producers until their write rate is measured and added to the throttle.
	// The two extra traffic windows leave time for that.
	timeout := max(k.job.Limits.StallTimeout.Duration(), minTimeout) + 2*trafficWindow
	if k.job.Limits.StallTimeout == 0 || idle < timeout {
		return nil
	}
	return event.PartitionBlocker(stallGate, m.Partition(), m.replica.Broker,
		"Check the logs of the broker. Retention stops for the replica until the move ends or is cancelled.",
		"its move to %q has made no progress for %s", m.DirMove.To, phrase.Round(idle)).LastingIf(true)
}

func (k *MoveLogDir) startedByUs(m *dirMove) bool {
	return k.session.Recorded.HasLogDirMove(m.DirMove.Request())
}

// isOwnInFlight reports whether ballast has started a move, and the move has not ended.
func (k *MoveLogDir) isOwnInFlight(m *dirMove) bool {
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
	case to == nil || !k.brokers[id].answered:
		return event.ClusterBlocker("unknown", id, "Check that it answers.", "broker %d does not report its log dirs", id)
	case p.InFlight():
		return k.health.RunningMove(t.Partition())
	case to.Cordoned:
		return event.ClusterBlocker(plans.GateDiskSpace, id, "Remove the cordon, or plan again.", "%s is cordoned", to)
	case !k.disks.Fits(to, m.size) && len(to.Claims) == 0:
		// The move does not fit even on its own. Admit handles a lack of space while other copies have claims.
		return k.disks.NoSpace(to, t.Partition(), m.size)
	}
	return cmp.Or(
		k.brokers[id].stalled,
		k.health.Unhealthy,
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
		if !k.disks.Fits(to, m.size) {
			lacksSpace[to] = true
			continue
		}
		isBatchFull := len(inFlight)+len(start) >= k.job.Limits.MaxBatchPartitions
		isBrokerBusy := queued[id] >= fullQueue
		if t.Turn == step.TooLong || isBatchFull || isBrokerBusy {
			continue
		}
		k.stopInheritingRates()
		k.brokers[id].needsThrottle = true
		if k.awaitsThrottle(id) {
			continue
		}
		queued[id] += k.timeToCopy(m)
		k.disks.Claim(m.replica, to, m.size)
		start = append(start, t)
	}
	return start, nil
}

// markIfTooLong notes whether a move would end after -max-duration, if it first has to queue for the given time.
func (k *MoveLogDir) markIfTooLong(m *dirMove, queued time.Duration) {
	hasDeadline := k.session.TimeLeft() > 0
	endsIn := queued + k.timeToCopy(m)
	m.SetTurnIf(hasDeadline && endsIn > k.session.TimeLeft(), step.TooLong)
	m.NeverFits = m.Turn == step.TooLong && k.timeToCopy(m) > k.session.MaxDuration
}

// stopInheritingRates stops the throttles of earlier runs from capping this run's rates, on all brokers.
func (k *MoveLogDir) stopInheritingRates() {
	if rates := k.rates(); rates != nil {
		rates.StopInheriting()
	}
}

// awaitsThrottle reports whether the run has a throttle that a broker has not confirmed yet.
func (k *MoveLogDir) awaitsThrottle(id state.BrokerID) bool {
	return k.limit() > 0 && !k.settings.InPlace(temporary.LogDirRateKey(id), k.brokers[id].rate, id)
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
	// The source log dir grows while retention is stopped. After a cancel, retention can take five minutes
	// to run again (log.retention.check.interval.ms), so look twice that far ahead.
	const horizonSeconds = 2 * 5 * 60
	bytesPerSecond := cmp.Or(k.rateOf(m.replica.Broker), schedule.Unthrottled)
	secondsLeft := (m.size - log.FutureBytes) / bytesPerSecond
	growth := m.writeRate * min(secondsLeft, horizonSeconds)
	if log.Dir.Usable.Known && growth > log.Dir.Usable.Bytes {
		return fmt.Sprintf("%s has only %s free, and would grow by %s while the move stops retention",
			log.Dir, phrase.Bytes(log.Dir.Usable.Bytes), phrase.Bytes(growth))
	}
	if blocker := k.stall(m); blocker != nil && k.job.Limits.OnFailedGate == config.CancelOnFailedGate {
		return blocker.Why
	}
	return ""
}

// CancelUnsafe cancels ballast's moves for which whyUnsafe gives a reason. If Kafka refuses a cancel, the
// move is throttled to almost nothing, and the run stops waiting for it.
func (k *MoveLogDir) CancelUnsafe() (tried bool, err error) {
	for _, m := range k.moves {
		canCancel := k.isOwnInFlight(m) && m.cancelRefused == nil && k.brokers[m.replica.Broker].answered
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
				"%s, and %s", why, refused[0].Why).LastingIf(true)
		}
	}
	return tried, nil
}

// throttles returns the throttles that both kinds of move share.
func (k *MoveLogDir) throttles() *throttles { return k.reassign.throttles }

// rates returns the part that chooses each broker's rate, or nil if the run has no throttle.
func (k *MoveLogDir) rates() *throttle.Rates { return k.throttles().rates }

// limit returns the throttle in bytes per second, or 0 if there is none.
func (k *MoveLogDir) limit() int64 { return k.throttles().ceiling() }

// rateOf returns the bytes per second at which a broker is currently allowed to copy, or 0 if there is no
// throttle.
func (k *MoveLogDir) rateOf(id state.BrokerID) int64 {
	if k.limit() == 0 {
		return 0
	}
	return k.rates().Of(id)
}

// Temporary asks for a throttle on each broker that moves replicas, or is about to. A later step
// overrides an earlier one:
//
//  1. A pause slows the running moves. Without a pause or a throttle, they can keep an earlier run's rate.
//  2. If the run has a throttle, wantRates chooses the rates.
//  3. A move that Kafka has refused to cancel gets the lowest rate.
func (k *MoveLogDir) Temporary(wanted temporary.Wanted) {
	hasThrottle := k.limit() > 0
	for _, m := range lists.Filter(k.moves, k.isOwnInFlight) {
		key := temporary.LogDirRateKey(m.replica.Broker)
		switch {
		case k.session.Pause != nil:
			k.throttles().slower.lower(wanted, key)
		case !hasThrottle && k.keepsEarlierThrottle(m):
			wanted.Keep(key)
		}
	}
	if hasThrottle {
		k.wantRates(wanted)
	}
	for _, m := range k.moves {
		if m.cancelRefused != nil && m.Status == step.Submitted {
			// The lowest possible rate almost pauses the move.
			wanted[temporary.LogDirRateKey(m.replica.Broker)] = temporary.Want{Value: "1"}
		}
	}
}

// keepsEarlierThrottle reports whether a run without a throttle leaves a move's earlier throttle in place.
func (k *MoveLogDir) keepsEarlierThrottle(m *dirMove) bool {
	switch {
	case m.Unrelated: // The move is outside -target.
		return true
	case k.job.ThrottleGiven: // The user has turned the throttle off with -throttle.
		return false
	case isLeftByPause(k.session, k.job, temporary.LogDirRateKey(m.replica.Broker)):
		return false
	}
	return true
}

// wantRates asks for the rates of a run that has a throttle. The rate at which producers write to the moving replicas
// is added to the throttle, because the copy must keep up with it.
//
// The rate of a move that an earlier run has started depends on -target:
//
//   - Inside -target, the move gets this run's rate. The earlier rate can cap it at first (see Rates.Inherit).
//   - Outside -target, the move keeps its rate, unless other moves need the same throttle (see keepEarlierRates).
func (k *MoveLogDir) wantRates(wanted temporary.Wanted) {
	writeRates := map[state.BrokerID]int64{}
	hasMoveToStart := map[state.BrokerID]bool{}
	for _, m := range lists.Filter(k.moves, k.needsRateNow) {
		id := m.replica.Broker
		writeRates[id] += m.writeRate
		if m.Status == step.Pending {
			hasMoveToStart[id] = true
		}
	}
	uses := k.rateUses()
	for key, bytesPerSecond := range k.rates().LogDirThrottles(k.session.View.At, writeRates) {
		id, _ := key.Broker()
		b := k.brokers[id]
		newRate := strconv.FormatInt(bytesPerSecond, 10)
		// A rate that changed in every round would never be confirmed, and the next move would never start.
		// So the rate changes only if no move waits for its confirmation, or if the change is a cut.
		awaitsConfirmation := hasMoveToStart[id] && k.throttles().isRateUnconfirmed(key, b.rate, id)
		if !awaitsConfirmation || isCut(b.rate, newRate) {
			b.rate = newRate
		}
		wanted[key] = temporary.Want{Value: b.rate, Steered: k.throttles().isSteered(b.rate)}
	}
	k.throttles().keepEarlierRates(wanted, uses)
}

// willStart reports whether a move is pending, and is expected to start in this run.
func (k *MoveLogDir) willStart(m *dirMove) bool {
	return m.Status == step.Pending && m.WillRun(k.session.Stopping)
}

// needsRateNow reports whether a move is about to start, or is running outside a pause.
func (k *MoveLogDir) needsRateNow(m *dirMove) bool {
	isAboutToStart := k.willStart(m) && k.brokers[m.replica.Broker].needsThrottle
	runsUnpaused := k.isOwnInFlight(m) && k.session.Pause == nil
	return isAboutToStart || runsUnpaused
}

// rateUses returns, for each broker's throttle, whether its moves need this run's rate, an earlier rate, or both.
func (k *MoveLogDir) rateUses() rateUses {
	uses := rateUses{}
	for _, m := range k.moves {
		key := temporary.LogDirRateKey(m.replica.Broker)
		if k.willStart(m) {
			uses.addOwn(key) // A pending move counts too. Otherwise it would queue behind moves at the earlier rate.
		}
		if k.needsRateNow(m) {
			keepsEarlierRate := m.Unrelated // The move is outside -target.
			uses.add(key, keepsEarlierRate)
		}
	}
	return uses
}
