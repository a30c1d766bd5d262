package apply

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/journal"
)

// loop carries out the tasks of a plan. It owns their states, their deadlines and their
// records in the journal, and knows no kind of step.
type loop struct {
	*run
	queues       []*queue
	tasks        []*task // all of them
	dependencies dependencies
	approvals    *approvalTracker
	waiting      waitReporter
	changed      time.Time // when a task last started, ended or was postponed
	busy         time.Time // when a task was last seen in progress
}

// queue has the tasks of one kind whose end has not been reported yet.
type queue struct {
	kind  stepKind
	tasks []*task
}

// newLoop splits the plan into tasks, which are as far along as the journal says.
func newLoop(r *run, kinds []stepKind, answers map[journal.Request]journal.Outcome) *loop {
	l := &loop{run: r, changed: r.view.at, busy: r.view.at}
	for _, kind := range kinds {
		name := kind.info().kind
		tasks := kind.tasks(r.stepsOf(name))
		for _, t := range tasks {
			t.kind = kind
			if t.step == nil {
				t.unrelated = r.hasTargets()
				continue // it is only watched: a journal must not cause a request that the plan lacks
			}
			answer, sent := answers[journal.Request{Op: journal.Op(name), Item: t.item()}]
			if sent && answer != journal.Refused {
				t.ours = true
				t.accepted = answer == journal.Accepted
				t.setStatus(submitted)
			}
		}
		l.tasks = append(l.tasks, tasks...)
		l.queues = append(l.queues, &queue{kind: kind, tasks: filter(tasks, isUnfinished)})
	}
	l.approvals = newApprovalTracker(r, l.tasks)
	l.dependencies = newDependencies(r.plan.Steps, l.tasks)
	l.dependencies.update()
	return l
}

func isUnfinished(t *task) bool { return !t.finished() }

// carryOut runs rounds until no task is left to wait for: observe, finish, start, wait. It
// returns why it stopped before that, or nil.
func (l *loop) carryOut() error {
	for {
		for _, phase := range []func() error{l.observeAll, l.finish, l.start, l.approvals.update} {
			if err := phase(); err != nil {
				return err
			}
		}
		l.postpone()
		l.waiting.report(l.run, l.tasks)
		if !slices.ContainsFunc(l.tasks, (*task).active) {
			return nil
		}
		if err := l.settings.reconcile(l.wantedSettings()); err != nil {
			return err
		}
		if err := l.checkDeadlines(); err != nil {
			return err
		}
		lastChange := latest(l.changed, l.settings.written)
		if err := l.sleep(l.poll.next(l.Clock.Now(), lastChange)); err != nil {
			return err
		}
	}
}

// observeAll reads the cluster. Metadata comes last, because requests rely on it.
func (l *loop) observeAll() error {
	for _, q := range l.queues {
		if err := q.kind.read(filter(q.tasks, isUnfinished)); err != nil {
			return err
		}
	}
	if err := l.settings.confirm(); err != nil {
		return err
	}
	began := l.Clock.Now()
	if err := l.observe(l.limits.GateTimeout.Duration()); err != nil {
		return err
	}
	l.poll.cost = l.view.at.Sub(began)
	l.health.update(l.view)
	return nil
}

// finish updates all tasks by what the cluster shows, and reports those that have ended.
func (l *loop) finish() error {
	for _, q := range l.queues {
		for _, t := range q.tasks {
			if !t.finished() {
				l.updateStatus(t, l.check(t))
			}
		}
		ended := filter(q.tasks, (*task).finished)
		q.tasks = filter(q.tasks, isUnfinished)
		if len(ended) > 0 {
			l.changed = l.view.at
		}
		reportDone(l.run, q.kind.info(), ended)
		if err := q.kind.ended(ended); err != nil {
			return err
		}
	}
	l.dependencies.update()
	return nil
}

// check is the kind's check, with the rules for deleted topics that all kinds share.
func (l *loop) check(t *task) finding {
	if l.view.unconfirmed[t.topic] {
		return unreadable("topic %q is missing from the metadata, but the brokers do not confirm its deletion", t.topic)
	}
	f := t.kind.check(t)
	if topic := l.view.Topic(t.topic); topic != nil && l.isRecreated(topic) && f.stage != stageCompleted {
		return recreated
	}
	return f
}

// updateStatus changes the state of a task according to what the cluster shows.
func (l *loop) updateStatus(t *task, f finding) {
	now := l.view.at
	t.asAssumed = f.stage == stageNotStarted
	switch f.stage {
	case stageCompleted:
		t.setStatus(succeeded)
	case stageInProgress:
		t.setStatus(submitted)
		t.accepted = true
		t.mismatchSince = time.Time{}
		t.waitFor(f.hold, now)
	case stageUnknown:
		t.waitFor(clusterHold("unknown", noBroker, "Check that the brokers answer.", "%s", f.why), now)
	case stageConflict:
		if t.mismatchLasts(now) {
			l.failOutdated(t, f.why)
		}
	case stageNotStarted:
		switch {
		case t.status == pending:
			t.mismatchSince = time.Time{}
		case !t.mismatchLasts(now): // its request may not show yet
		case t.accepted:
			l.failOutdated(t, t.kind.info().whyReverted)
		default:
			l.retry(t, errors.New("its request got no answer"))
		}
	}
}

// fail gives up on a task. The tasks of its address that have not started fail with it,
// because the plan's assumptions about that address no longer hold.
func (l *loop) fail(t *task, why string) {
	t.fail(why)
	if t.step == nil {
		return
	}
	l.emit(Event{
		Kind:       EventFailed,
		Address:    t.address,
		Topic:      t.topic,
		Partitions: partitionsOf([]*task{t}),
		Message:    fmt.Sprintf("Gave up on %s: %s", t.subject(), why),
	})
	if t.kind.info().failsAlone {
		return
	}
	deleted := t.topic != "" && l.view.Topic(t.topic) == nil
	for _, other := range l.tasks {
		if other.address == t.address && (other.status == pending || deleted) {
			other.fail("")
		}
	}
}

// failOutdated gives up on a task because somebody else has changed the cluster.
func (l *loop) failOutdated(t *task, why string) {
	t.outdated = true
	l.fail(t, why)
}

// retry schedules another request after one without effect, until gate_timeout has passed.
func (l *loop) retry(t *task, cause error) {
	now := l.Clock.Now()
	if t.retries == 0 {
		t.firstTry = now
	}
	if tried := now.Sub(t.firstTry); tried >= max(l.limits.GateTimeout.Duration(), metadataGracePeriod) {
		l.fail(t, fmt.Sprintf("Kafka did not carry it out in %s: %v", round(tried), cause))
		return
	}
	t.setStatus(pending)
	backoff := 100 * time.Millisecond << min(t.retries, 7)
	t.nextTry = now.Add(min(backoff, metadataGracePeriod))
	t.retries++
}

// maxViewAge is the oldest metadata that gates decide on after another kind's slow request.
const maxViewAge = 2 * time.Second

// start sends the requests of the tasks that are ready, pass their gates and fit the limits.
func (l *loop) start() error {
	checked := l.view
	for _, q := range l.queues {
		if err := l.stopReason(); err != nil {
			return err
		}
		tasks, err := q.kind.admit(l.ready(q))
		if err != nil {
			return err
		}
		if tasks, err = l.consented(tasks); err != nil {
			return err
		}
		tasks = confirmedByOthers(l.session, tasks, func(t *task) string { return t.topic })
		if err := l.send(q.kind, tasks); err != nil {
			return err
		}
		tookLong := len(tasks) > 0 && l.Clock.Now().Sub(checked.at) > maxViewAge
		if tookLong || l.view != checked {
			break // the other kinds start in the next round, on new metadata
		}
	}
	return nil
}

// ready returns the tasks that no other task and no gate keeps from starting.
func (l *loop) ready(q *queue) (ready []*task) {
	now := l.view.at
	for _, t := range q.tasks {
		if t.status != pending || !t.asAssumed || now.Before(t.nextTry) {
			continue
		}
		if t.blocked {
			t.waitFor(nil, now)
			continue
		}
		h := q.kind.gate(t)
		logGate(t, h)
		t.waitFor(h, now)
		if h == nil {
			ready = append(ready, t)
		}
	}
	return ready
}

// consented reads the cluster once more if tasks can delete records, and fails those that
// would delete more than was agreed.
func (l *loop) consented(tasks []*task) ([]*task, error) {
	destructive := filter(tasks, func(t *task) bool { return t.kind.destroys(t.step) })
	if len(destructive) == 0 {
		return tasks, nil
	}
	live, err := l.snapshotOf(mapSlice(destructive, func(t *task) string { return t.topic }))
	if err != nil {
		return nil, err
	}
	for _, t := range destructive {
		why := t.kind.unconsented(t.step, live)
		if err := l.stopReason(); err != nil {
			return nil, err
		}
		if why != "" {
			l.fail(t, why)
		}
	}
	return filter(tasks, isUnfinished), nil
}

// send sends one request for tasks of a kind, and notes what became of each.
func (l *loop) send(kind stepKind, tasks []*task) error {
	if len(tasks) == 0 {
		return nil
	}
	info := kind.info()
	w := journal.Write{Op: journal.Op(info.kind), Items: mapSlice(tasks, (*task).item)}
	kind.annotate(&w, tasks)
	errs, err := l.write(w, len(tasks), func(ctx context.Context) ([]error, error) { return kind.request(ctx, tasks) })
	if err != nil {
		return err
	}
	l.changed = l.Clock.Now()
	for _, t := range tasks { // first, so that one failure does not take the others with it
		t.ours = true
		t.setStatus(submitted)
	}
	var transient error
	for i, t := range tasks {
		err := errs[i]
		t.accepted = err == nil || errors.Is(err, info.alreadyErr)
		switch outcome := outcomeOf(err); {
		case t.accepted:
		case outcome == unanswered:
			transient = err
		case outcome == retriable, errors.Is(err, info.retryErr):
			transient = err
			l.retry(t, err)
		case errors.Is(err, kerr.UnknownTopicOrPartition):
			l.failOutdated(t, topicMissing.why)
		default:
			l.fail(t, err.Error())
		}
	}
	reportSent(l.run, info, tasks, transient)
	return nil
}

// postpone stops waiting for the tasks whose gates have been closed for too long.
func (l *loop) postpone() {
	var postponed []*task
	for _, t := range l.tasks {
		if t.hold == nil {
			continue
		}
		overdue := t.hold.lasting || l.view.at.Sub(t.heldSince) >= l.limits.GateTimeout.Duration()
		// Only the first time counts, or a gate that opens and closes would keep the run going.
		if overdue && !t.postponed && !slices.Contains(t.postponedBy, t.hold.key()) {
			t.postponedBy = append(t.postponedBy, t.hold.key())
			postponed = append(postponed, t)
			l.changed = l.view.at
		}
		t.postponed = overdue
	}
	reportPostponed(l.run, postponed)
	l.dependencies.update()
}

func (l *loop) wantedSettings() wantedSettings {
	wanted := wantedSettings{}
	for _, q := range l.queues {
		q.kind.temporary(wanted)
	}
	return wanted
}

// checkDeadlines ends the run if all that is left would take too long. It also ends a run in
// which nothing happens for long, as with a gate that keeps opening and closing.
func (l *loop) checkDeadlines() error {
	next := filter(l.tasks, func(t *task) bool { return t.active() && !t.blocked })
	mayFinish := func(t *task) bool { return !t.tooLong || t.hold != nil }
	if !slices.ContainsFunc(next, mayFinish) {
		return fmt.Errorf("the %s would not finish in time: -max-duration %s ends in %s",
			describeSome(next), l.maxDuration, round(max(l.maxDuration-l.elapsed(), 0)))
	}
	if slices.ContainsFunc(l.tasks, func(t *task) bool { return t.status == submitted && !t.postponed }) {
		l.busy = l.view.at
	}
	limit := 2*l.limits.GateTimeout.Duration() + l.limits.Elections.Every.Duration() + time.Minute
	if idle := l.view.at.Sub(latest(l.busy, l.changed)); idle > limit {
		return fmt.Errorf("the %s could not start for %s", describeSome(next), round(idle))
	}
	return nil
}
