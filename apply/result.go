package apply

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/apply/journal"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// conclude ends a run: it restores temporary settings, writes down how the run ended, and says
// what is left. Stop is why the loop ended early, or nil.
func conclude(l *loop, stop error) Result {
	l.stopping = true
	writable := !l.journalLost && l.ctx.Err() == nil
	if writable {
		endCleanUp := l.allowCleanUp()
		defer endCleanUp()
		if stop != nil && l.observe(0) == nil {
			_ = l.finish() // the first reason to stop counts
		}
		stop = cmp.Or(stop, l.approvals.update(), l.settings.secure(l.wantedSettings()), l.settings.releaseAll(l.wantedSettings()))
	}
	if lost := l.settings.lostThrottles(); len(lost) > 0 && stop != nil {
		stop = fmt.Errorf("copies in progress are not throttled as planned, because %s is not ballast's value. %w", phrase.List("%s", lost), stop)
	}
	res := Result{Plan: l.plan, Wrote: l.wrote, Moves: countMoves(l.tasks), WriteDelay: l.writeDelay}
	res.count(l.view, l.tasks)
	res.listUnfinished(l, stop != nil)
	res.Throttles, res.HeldMinISR = l.settings.remaining()
	if stop == nil && l.onlyUnrelatedRemain() {
		l.warn("%s of an earlier run still in progress, with temporary settings. See `ballast status`",
			phrase.Count(len(filter(l.tasks, isUnfinished)), "move"))
		res.InFlight = nil
		res.LogDirMoves = nil
		res.Throttles = nil
		res.HeldMinISR = nil
	}
	if res.reason(stop) == "" {
		stop = endPlan(l)
	}
	res.Elapsed = (l.elapsed() + l.journalState.Spent).Seconds()
	res.Earlier = l.journalState.Spent.Seconds()
	if res.Reason = res.reason(stop); res.Reason == "" {
		l.emit(Event{Kind: EventDone, Message: "The cluster matches the plan"})
		return res
	}
	res.Exit = ExitStopped
	res.CanResume = true
	res.CanCancel = res.moving() > 0
	if writable && !l.journalLost && l.journalState.Begin != nil {
		if err := l.record(journal.Record{Kind: journal.KindStop, Holder: &l.Holder, Note: res.Reason}); err != nil {
			res.Reason += "; " + err.Error()
		}
	}
	res.JournalLost = l.journalLost
	l.emit(Event{Kind: EventStopped, Holds: res.Holds, Message: res.Reason})
	return res
}

// endPlan reports drained brokers, and records that the plan is done.
func endPlan(l *loop) error {
	wanted := l.wantedSettings()
	reportDrained(l.run)
	// That can take seconds, in which a broker can return with its throttle.
	if err := l.settings.releaseAll(wanted); err != nil {
		return err
	}
	if left := l.settings.unused(wanted); len(left) > 0 {
		return fmt.Errorf("%s could not be restored", phrase.List("%s", keysOf(left)))
	}
	if l.journalState.Begin == nil || l.journalState.Complete() {
		return nil
	}
	return l.recordEnd()
}

// left describes a task that was not carried out.
func (t *task) left() Left {
	l := Left{Step: t.step.ID, Kind: t.step.Kind, Address: t.address, Topic: t.topic, Why: t.failure}
	if t.hasPartition() {
		l.Partitions = []int32{t.partition().Partition}
	}
	switch {
	case t.unmetNeed != nil:
		l.Why = "it needs the " + t.unmetNeed.String()
	case t.postponed:
		l.Why = t.hold.Why
	}
	return l
}

// listUnfinished says what of the plan is not done, and why.
func (res *Result) listUnfinished(l *loop, stoppedEarly bool) {
	for _, m := range l.journalState.SortedMoves() {
		if p := l.view.Partition(m.Key()); isMovingTo(p, m.After) {
			res.InFlight = append(res.InFlight, state.OngoingReassignment{
				TopicPartition: m.Key(),
				Replicas:       p.Replicas,
				Adding:         p.Adding,
				Removing:       p.Removing,
			})
		}
	}
	// A broker that is down moves nothing, and takes no cancel. The journal keeps its moves.
	res.LogDirMoves = filter(l.journalState.SortedLogDirMoves(), func(m plans.LogDirMove) bool { return l.view.alive[m.Broker] })
	for _, t := range l.tasks {
		switch {
		case t.step == nil, t.status == succeeded:
		case t.failure != "":
			res.Failed = append(res.Failed, t.left())
			res.Outdated = res.Outdated || t.outdated
		case t.unmetNeed != nil && t.unmetNeed.move != nil && t.move != nil: // its partition is named already
		case t.postponed, t.unmetNeed != nil:
			res.Deferred = appendLeft(res.Deferred, t.left())
		case t.status != submitted:
			res.Left = appendLeft(res.Left, t.left())
		}
	}
	res.Holds = holdsOf(l.view.at, filter(l.tasks, func(t *task) bool { return t.hold != nil && (stoppedEarly || t.postponed) }))
}

// appendLeft adds a part to the one before it if they differ only in the partition.
func appendLeft(list []Left, l Left) []Left {
	if len(list) > 0 {
		if last := &list[len(list)-1]; last.Step == l.Step && last.Topic == l.Topic && last.Why == l.Why {
			last.Partitions = append(last.Partitions, l.Partitions...)
			return list
		}
	}
	return append(list, l)
}

// moving returns how many moves of ours continue.
func (res *Result) moving() int { return len(res.InFlight) + len(res.LogDirMoves) }

// reason returns one line that says why something is left to do, or "".
func (res *Result) reason(stop error) string {
	parts := 0
	for _, l := range slices.Concat(res.Failed, res.Deferred, res.Left) {
		parts += max(len(l.Partitions), 1)
	}
	switch {
	case stop != nil:
		return stop.Error()
	case parts > 0:
		return english.Plural(parts, "part of the plan was not applied", "parts of the plan were not applied")
	case res.moving() > 0:
		return english.Plural(res.moving(), "move makes no progress", "moves make no progress")
	case len(res.Throttles) > 0:
		return phrase.Count(len(res.Throttles), "throttle") + " of this run could not be removed"
	case len(res.HeldMinISR) > 0:
		return "min.insync.replicas of " + phrase.Count(len(res.HeldMinISR), "topic") + " could not be restored"
	}
	return ""
}

// topicOutcome sums up the tasks of a topic.
type topicOutcome struct {
	unfinished bool
	ours       bool // a run of this plan has changed it
	configs    int  // that were changed
}

// count fills in what was carried out and what was so already, in the plan's own units. If all
// was carried out, Counts is the plan's summary.
func (res *Result) count(v *view, tasks []*task) {
	res.Counts.TopicsUnchanged = res.Plan.Summary.TopicsUnchanged
	res.Counts.TopicsUnmanaged = res.Plan.Summary.TopicsUnmanaged
	topics := map[string]topicOutcome{}
	for _, t := range filter(tasks, func(t *task) bool { return t.step != nil }) {
		res.countTask(t)
		topic := topics[t.topic]
		topic.ours = topic.ours || t.ours
		if t.status == succeeded {
			topic.configs += len(t.step.Config)
		} else {
			topic.unfinished = true
		}
		topics[t.topic] = topic
	}
	for _, c := range res.Plan.Changes {
		topic := topics[c.Topic]
		if topic.unfinished && c.Action != plans.Update {
			continue
		}
		sum := &res.Already
		if topic.ours {
			sum = &res.Counts
		}
		c.Config = make([]plans.ConfigChange, topic.configs) // only their number counts
		c.Assignments = completedAssignments(v, &c)
		updated := sum.TopicsUpdate
		sum.Add(c.Edits())
		if topic.unfinished {
			sum.TopicsUpdate = updated
		}
	}
}

// countMoves counts the same moves as the progress events.
func countMoves(tasks []*task) (moves MoveCounts) {
	for _, t := range tasks {
		if kind := t.kind.info().kind; kind != plans.Reassign && kind != plans.MoveLogDir {
			continue
		}
		moves.All++
		if t.status == succeeded {
			moves.Done++
		}
	}
	return moves
}

func (res *Result) countTask(t *task) {
	if t.status != succeeded {
		return
	}
	sum := &res.Already
	if t.ours {
		sum = &res.Counts
		if res.Applied == nil {
			res.Applied = map[plans.Kind]int{}
		}
		res.Applied[t.step.Kind]++
	}
	countOutsideTopics(sum, t.step)
	if t.ours && t.step.Cordon != nil {
		res.Cordoned = append(res.Cordoned, *t.step.Broker)
	}
}

// countOutsideTopics counts a finished task of a step that is not part of a topic's change.
func countOutsideTopics(sum *plans.Summary, s *plans.Step) {
	switch s.Kind {
	case plans.Grant:
		sum.ACLsGranted += len(s.ACLs)
	case plans.Revoke:
		sum.ACLsRevoked += len(s.ACLs)
	case plans.Cordon:
		sum.CordonsChanged++
	case plans.MoveLogDir:
		sum.LogDirMoves++
	default:
	}
}

// completedAssignments returns the assignments of a change that the cluster has. If the
// preferred leader does not lead yet, the change of leader is left out.
func completedAssignments(v *view, c *plans.Change) (out []plans.Assignment) {
	for _, a := range c.Assignments {
		p := v.Partition(state.TopicPartition{Topic: c.Topic, Partition: a.Partition})
		if !isOn(p, a.After) {
			continue
		}
		if p.Leader != a.After[0] {
			a.LeaderBefore = a.After[0]
		}
		out = append(out, a)
	}
	return out
}
