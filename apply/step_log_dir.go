package apply

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"ballast/apply/journal"
	"ballast/apply/temporary"
	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/schedule"
	"ballast/plans"
	"ballast/state"
)

// moveLogDir moves replicas between the log dirs of their brokers (KIP-113). Only
// DescribeLogDirs shows such a move: as a future replica in the target log dir.
type moveLogDir struct {
	basicKind
	reassign *reassign // has the throttle's limit, which signals change
	moves    []*dirMove
	byTask   map[*task]*dirMove
	brokers  map[state.BrokerID]*dirBroker
	measured time.Time
	progress progressReporter
}

// dirMove is a task of moveLogDir.
type dirMove struct {
	*task
	replica   replica
	size      int64  // of the replica, as last read
	source    sample // its size at the start of the present trafficWindow
	writeRate int64  // bytes per second. Retention stops during the move, so the size shows it
	leastLeft int64  // the least that was left to copy so far
	stuck     *Hold  // why it must be cancelled, if Kafka refuses that
}

// dirBroker is the state of a broker's moves. They share one throttle, and can wait for their turn.
type dirBroker struct {
	answered  bool      // in the last reading
	askAgain  time.Time // after it gave no answer
	advanced  time.Time // when one of the moves last started or got closer to its end
	stalled   *Hold     // of a move in flight, for which the next ones wait
	throttled bool      // a move has started, or is about to
	produced  int64     // the part of the throttle that producers use up
}

func (*moveLogDir) info() kindInfo {
	return kindInfo{
		kind:        plans.MoveLogDir,
		apis:        []state.API{state.AlterLogDirsAPI},
		noun:        "log dir move of",
		started:     "Changing the log dir of",
		done:        "Changed the log dir of",
		whyReverted: "somebody has cancelled its move to another log dir",
		failsAlone:  true,
	}
}

func (k *moveLogDir) rights(*plans.Step) []state.Right {
	rights := []state.Right{{Operation: state.OpAlter}}
	if k.limits.BytesPerSecond > 0 {
		rights = append(rights, state.Right{Operation: state.OpAlterConfigs})
	}
	return rights
}

// tasks also takes over the moves of earlier runs, which keep their throttle until they end.
func (k *moveLogDir) tasks(steps []*plans.Step) []*task {
	k.byTask = map[*task]*dirMove{}
	k.brokers = map[state.BrokerID]*dirBroker{}
	planned := map[state.AlterLogDir]bool{}
	for _, s := range steps {
		for i := range s.LogDirMoves {
			k.add(&task{step: s, dirMove: &s.LogDirMoves[i]})
			planned[s.LogDirMoves[i].Request()] = true
		}
	}
	for _, m := range k.journalState.SortedLogDirMoves() {
		if !planned[m.Request()] {
			k.add(&task{dirMove: &m, status: submitted, accepted: true})
		}
	}
	return mapSlice(k.moves, func(m *dirMove) *task { return m.task })
}

func (k *moveLogDir) add(t *task) {
	planned := t.dirMove
	t.address = planned.Cause
	t.topic = planned.Topic
	if planned.InFlight || k.journalState.HasLogDirMove(planned.Request()) {
		t.setStatus(submitted) // it needs its throttle and its guard now, whatever its step waits for
	}
	m := &dirMove{task: t, replica: replica{planned.TopicPartition, planned.Broker}, size: planned.Size().Bytes}
	k.moves = append(k.moves, m)
	k.byTask[t] = m
	k.brokers[planned.Broker] = &dirBroker{advanced: k.view.at}
}

func (k *moveLogDir) read(tasks []*task) error {
	now := k.Clock.Now()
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
		id := t.dirMove.Broker
		if k.view.alive[id] && !t.blocked && !now.Before(k.brokers[id].askAgain) {
			ask[id] = append(ask[id], t.partition())
		}
	}
	answers := k.disks.read(ask)
	took := k.Clock.Now().Sub(now)
	for id := range ask {
		b := k.brokers[id]
		if _, b.answered = answers[id]; !b.answered {
			b.askAgain = now.Add(2 * took) // a broker that hangs must not hold up the run
		}
	}
	for _, t := range tasks {
		if k.brokers[t.dirMove.Broker].answered {
			k.measure(k.byTask[t])
		}
	}
	return k.stopReason()
}

// measure updates a move by the last reading.
func (k *moveLogDir) measure(m *dirMove) {
	log := k.disks.logs[m.replica]
	if log.dir != nil {
		m.size = log.bytes
	}
	k.disks.claim(m.replica, log.future, m.size)
	if log.future == nil {
		return
	}
	if left := m.size - log.futureBytes; left < m.leastLeft || m.source.at.IsZero() {
		m.leastLeft = left
		k.brokers[m.replica.broker].advanced = k.measured
	}
	if passed := k.measured.Sub(m.source.at); passed >= trafficWindow {
		if !m.source.at.IsZero() {
			m.writeRate = max(0, m.size-m.source.bytes) / int64(passed/time.Second)
		}
		m.source = sample{k.measured, m.size}
	}
}

func (k *moveLogDir) check(t *task) finding {
	m := k.byTask[t]
	id := m.replica.broker
	p := k.view.Partition(t.partition())
	log := k.disks.logs[m.replica]
	to := k.disks.dir(id, t.dirMove.To)
	switch {
	case p == nil:
		return topicMissing
	case !slices.Contains(p.Replicas, id):
		return conflict("it is no longer on this broker")
	case t.blocked:
		return notStarted // the gate waits for a reading
	case t.step == nil && !k.view.alive[id]:
		down := clusterHold(stallGate, id, "Start it. Its move then continues.", "broker %d is down", id)
		return inProgress(down.lastingIf(k.health.wasDead[id]))
	case !k.brokers[id].answered:
		return unreadable("broker %d does not report its log dirs", id)
	case to == nil || to.Offline:
		return conflict("log dir %q has failed or was removed", t.dirMove.To)
	case log.future == to:
		h := cmp.Or(m.stuck, k.stall(m))
		k.brokers[id].stalled = cmp.Or(k.brokers[id].stalled, h)
		return inProgress(h)
	case log.future != nil:
		return conflict("another tool is moving it to %q", log.future.Path)
	case log.dir == to:
		return completed
	case log.dir == nil:
		return conflict("no working log dir has it")
	case log.dir.Path != t.dirMove.From:
		return conflict("it is now in %q, but the plan moves it from %q", log.dir.Path, t.dirMove.From)
	case t.dirMove.InFlight:
		return conflict("%s", k.info().whyReverted)
	}
	return notStarted
}

// stall returns a hold if none of a broker's moves gets closer to its end.
func (k *moveLogDir) stall(m *dirMove) *Hold {
	idle := k.measured.Sub(k.brokers[m.replica.broker].advanced)
	timeout := k.poll.every(k.limits.StallTimeout.Duration(), 4) + 2*trafficWindow
	if k.limits.StallTimeout == 0 || idle < timeout {
		return nil
	}
	return hold(stallGate, m.partition(), m.replica.broker,
		"Check the logs of the broker. Retention stops for the replica until the move ends or is cancelled.",
		"its move to %q has made no progress for %s", m.dirMove.To, round(idle)).lastingIf(true)
}

func (k *moveLogDir) startedByUs(m *dirMove) bool {
	return k.journalState.HasLogDirMove(m.dirMove.Request())
}

func (k *moveLogDir) ended(tasks []*task) error {
	ended := map[taskStatus][]plans.LogDirMove{}
	for _, t := range tasks {
		k.disks.release(k.byTask[t].replica)
		if k.startedByUs(k.byTask[t]) {
			ended[t.status] = append(ended[t.status], *t.dirMove)
		}
	}
	k.reportProgress()
	if err := k.recordLogDirMoves(journal.KindEnded, ended[succeeded]); err != nil {
		return err
	}
	return k.recordLogDirMoves(journal.KindLost, ended[failed])
}

// reportProgress takes over the progress bar once no move between brokers has it.
func (k *moveLogDir) reportProgress() {
	if len(k.moves) == 0 || slices.ContainsFunc(k.reassign.moves, func(m *move) bool { return m.active() }) {
		return
	}
	var p Progress
	for _, m := range k.moves {
		p.add(m.status, m.size, k.disks.logs[m.replica].futureBytes)
	}
	k.progress.report(k.run, p)
}

func (k *moveLogDir) gate(t *task) *Hold {
	m := k.byTask[t]
	id := m.replica.broker
	to := k.disks.dir(id, t.dirMove.To)
	switch p := k.view.Partition(t.partition()); {
	case to == nil || !k.brokers[id].answered:
		return clusterHold("unknown", id, "Check that it answers.", "broker %d does not report its log dirs", id)
	case p.InFlight():
		return foreignMove(t.partition(), p)
	case to.Cordoned:
		return clusterHold(diskGate, id, "Remove the cordon, or plan again.", "%s is cordoned", to)
	case !k.disks.fits(to, m.size) && len(to.claims) == 0:
		return k.disks.noSpaceHold(to, t.partition(), m.size)
	}
	return cmp.Or(k.brokers[id].stalled, k.health.unhealthy, k.health.busy[id], k.settings.gate(throttleGate, dirRateKey(id), id))
}

// admit starts one move per broker, or several small ones. Retention stops for each replica
// that moves, so none should wait for its turn in Kafka.
func (k *moveLogDir) admit(ready []*task) (start []*task, err error) {
	if err := k.cancelUnsafe(); err != nil {
		return nil, err
	}
	k.addProducers()
	inFlight := filter(k.moves, func(m *dirMove) bool { return m.status == submitted })
	queued := map[state.BrokerID]time.Duration{}
	for _, m := range inFlight {
		queued[m.replica.broker] += k.timeToCopy(m)
	}
	for _, t := range ready {
		m := k.byTask[t]
		id := m.replica.broker
		to := k.disks.dir(id, t.dirMove.To)
		t.tooLong = k.timeLeft() > 0 && queued[id]+k.timeToCopy(m) > k.timeLeft()
		isBusy := queued[id] >= k.poll.every(time.Second, 1) || len(inFlight)+len(start) >= k.limits.MaxBatchPartitions
		if t.tooLong || isBusy || !k.disks.fits(to, m.size) {
			continue
		}
		k.brokers[id].throttled = true
		if k.limit() > 0 && !k.settings.inPlace(dirRateKey(id), k.rateOf(id), id) {
			continue
		}
		queued[id] += k.timeToCopy(m)
		k.disks.claim(m.replica, to, m.size)
		start = append(start, t)
	}
	return start, nil
}

func (k *moveLogDir) timeToCopy(m *dirMove) time.Duration {
	left := max(0, m.size-k.disks.logs[m.replica].futureBytes)
	const longest = 1e9 // seconds that a Duration can hold
	seconds := min(longest, schedule.CopySeconds(left, k.limit(), m.writeRate))
	return max(shortestWait, time.Duration(seconds*float64(time.Second)))
}

func (*moveLogDir) annotate(w *journal.Write, tasks []*task) {
	w.LogDirMoves = mapSlice(tasks, func(t *task) plans.LogDirMove { return *t.dirMove })
}

func (k *moveLogDir) request(ctx context.Context, tasks []*task) ([]error, error) {
	return k.Cluster.AlterLogDirs(ctx, mapSlice(tasks, func(t *task) state.AlterLogDir { return t.dirMove.Request() }))
}

// whyUnsafe says why a move in flight must be cancelled, or returns "".
func (k *moveLogDir) whyUnsafe(m *dirMove) string {
	log := k.disks.logs[m.replica]
	if log.dir == nil || log.future == nil || log.future.Path != m.dirMove.To {
		return ""
	}
	if why := k.disks.whyUnsafe(log.future); why != "" {
		return why
	}
	// After a cancel, retention can take five minutes to run (log.retention.check.interval.ms).
	const horizon = 2 * 5 * 60 // seconds
	seconds := min(horizon, (m.size-log.futureBytes)/cmp.Or(k.limit(), schedule.Unthrottled))
	if growth := m.writeRate * seconds; log.dir.Usable.Known && growth > log.dir.Usable.Bytes {
		return fmt.Sprintf("%s has only %s free, and would grow by %s while the move stops retention",
			log.dir, phrase.Bytes(log.dir.Usable.Bytes), phrase.Bytes(growth))
	}
	if h := k.stall(m); h != nil && k.limits.OnFailedGate == config.CancelOnFailedGate {
		return h.Why
	}
	return ""
}

// cancelUnsafe cancels the moves of ballast's that would fill a disk. If Kafka refuses that,
// the throttle pauses the move, and the run stops waiting for it.
func (k *moveLogDir) cancelUnsafe() error {
	for _, m := range k.moves {
		canCancel := m.status == submitted && k.startedByUs(m) && m.stuck == nil
		if !canCancel || !k.brokers[m.replica.broker].answered {
			continue
		}
		why := k.whyUnsafe(m)
		if why == "" {
			continue
		}
		k.warn("Cancelling the %s: %s", m.task, why)
		cancelled, refused, err := k.cancelLogDirMoves([]plans.LogDirMove{*m.dirMove})
		if err != nil {
			return err
		}
		k.disks.release(m.replica)
		if len(cancelled) > 0 {
			m.fail(why + ", so its move was cancelled")
		}
		if len(refused) > 0 {
			m.stuck = hold(diskGate, m.partition(), m.replica.broker, "Act now: the move is throttled to a minimum, but not stopped.",
				"%s, and %s", why, refused[0].Why).lastingIf(true)
		}
	}
	return nil
}

func dirRateKey(id state.BrokerID) temporary.Key { return temporary.BrokerKey(id, state.LogDirRate) }

// limit returns the throttle in bytes per second, or 0 if there is none.
func (k *moveLogDir) limit() int64 { return k.reassign.throttles.ceiling() }

func (k *moveLogDir) rateOf(id state.BrokerID) string {
	return strconv.FormatInt(k.limit()+k.brokers[id].produced, 10)
}

// addProducers raises each throttle by what producers write to the moving replicas, since the
// copy has to read that, too.
func (k *moveLogDir) addProducers() {
	produced := map[state.BrokerID]int64{}
	for _, m := range k.moves {
		if m.status == submitted {
			produced[m.replica.broker] += m.writeRate
		}
	}
	for id, b := range k.brokers {
		noise := k.limit() / 10 // not worth a write
		if change := produced[id] - b.produced; change > noise || change < -noise {
			b.produced = produced[id]
		}
	}
}

func (k *moveLogDir) temporary(wanted wantedSettings) {
	for _, m := range k.moves {
		id := m.replica.broker
		inFlight := m.status == submitted && k.startedByUs(m)
		next := m.status == pending && k.willRun(m.task) && k.brokers[id].throttled
		raisedForProducers := k.brokers[id].produced > 0 && k.limit() > 0
		hasNewRate := k.throttleGiven || k.brokers[id].throttled || raisedForProducers
		switch {
		case inFlight && !hasNewRate:
			wanted.keep(dirRateKey(id)) // the rate of the earlier run that started it
		case (inFlight || next) && k.limit() > 0:
			wanted[dirRateKey(id)] = wantedSetting{value: k.rateOf(id)}
		}
	}
	for _, m := range k.moves {
		if m.stuck != nil && m.status == submitted {
			wanted[dirRateKey(m.replica.broker)] = wantedSetting{value: "1"} // the lowest rate: almost a pause
		}
	}
}
