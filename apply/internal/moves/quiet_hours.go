package moves

import (
	"cmp"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// QuietHours is the gate that lets copies start only in the windows of the apply block. It comes after all other gates.
// It holds back only pending tasks, so it never slows, stops or cancels anything. Its blocker is permanent, so a run
// ends once its copies have ended, and never sleeps until the next window.
type QuietHours struct {
	session *session.Session
	spec    *step.Spec
	health  *health.Health
	tasks   []*step.Task

	// open and next are as config.Windows.Around returns them. The next three fields change with them.
	open, next config.Period
	blocker    *event.Blocker
	// isUrgent marks the partitions whose copies cannot wait until next closes.
	isUrgent map[state.TopicPartition]bool
	// largest has each broker's copy that starts in the open window, whatever its estimate.
	largest map[state.BrokerID]*step.Task
	// moveOf has the plan's move of each partition between brokers.
	moveOf map[state.TopicPartition]*step.Task
	// waits is how the last round has left the tasks. waitsOf tells for which round it was computed.
	waits   waits
	waitsOf *session.View
}

// waits says what depends on the copies that wait.
type waits struct {
	// partitions and topics mark those with a copy that waits for a window.
	partitions map[state.TopicPartition]bool
	topics     map[string]bool
	// getsSpace marks the brokers on which such a copy will free space.
	getsSpace map[state.BrokerID]bool
	// lacksSpace marks the brokers on which an urgent copy waits for space.
	lacksSpace map[state.BrokerID]bool
}

// NewQuietHours returns the gate for all tasks of a run.
func NewQuietHours(s *session.Session, spec *step.Spec, h *health.Health, tasks []*step.Task) *QuietHours {
	q := &QuietHours{session: s, spec: spec, health: h, tasks: tasks, moveOf: map[state.TopicPartition]*step.Task{}}
	for _, t := range tasks {
		if len(spec.Limits.Windows) > 0 && t.Step != nil && t.Step.Kind == plans.Reassign {
			q.moveOf[t.Partition()] = t
		}
	}
	return q
}

// Gate returns what a pending task must wait for, or nil. The argument other is the result of all other gates. It
// stands, unless a copy that waits for a window is what would open that gate.
func (q *QuietHours) Gate(t *step.Task, other *event.Blocker) *event.Blocker {
	if len(q.spec.Limits.Windows) == 0 {
		return other
	}
	q.refresh()
	if k, isMove := t.Kind.(*Reassign); isMove {
		k.byTask[t].remaining.SecondsLeft = 0
	}
	if q.next.IsZero() || q.cannotWait(t) {
		return other
	}
	if (other == nil && q.holdsBack(t)) || (other != nil && q.waits.wouldEnd(t, other)) {
		return q.blocker
	}
	return other
}

// refresh follows the clock, and the waits of the last round.
func (q *QuietHours) refresh() {
	now, isNewRound := q.session.Clock.Now(), q.waitsOf != q.session.View
	hasClosed := !q.open.IsZero() && !now.Before(q.open.Closes)
	hasOpened := !now.Before(q.next.Opens) && (isNewRound || !q.next.IsZero())
	if hasClosed || hasOpened {
		q.open, q.next = q.spec.Limits.Windows.Around(now)
		q.isUrgent = q.spec.Plan.UrgentCopies(time.Now(), q.next.Closes.Sub(now))
		q.largest = q.largestCopies()
		q.blocker = event.ClusterBlocker(event.WindowGate, event.NoBroker, "", "%s", event.DescribeWindowWait(q.next.Opens))
		q.blocker.Until, q.blocker.Permanent = q.next.Opens, true
	}
	if isNewRound {
		q.waits, q.waitsOf = q.findWaits(), q.session.View
	}
}

// isFirstRun reports whether this run is the first in the open window. A job looks only at earlier jobs, so that a
// scheduled balance cannot take its turn every night. Any other run is the first if no copy has started.
func (q *QuietHours) isFirstRun() bool {
	if q.spec.Plan.Scope.IsMerge {
		return q.spec.WindowOfLastJob.Before(q.open.Opens)
	}
	return !q.session.Recorded.Copied.HasStartedSince(q.open.Opens)
}

// largestCopies returns the largest waiting copy of each receiving broker, if this run is the first in the open window.
// Without that exception, a copy that is longer than a window would never start.
func (q *QuietHours) largestCopies() map[state.BrokerID]*step.Task {
	if !q.isFirstRun() {
		return nil
	}
	largest := map[state.BrokerID]*step.Task{}
	for _, t := range q.tasks {
		receivers, _ := copiesOf(t)
		for _, id := range receivers {
			isWaiting := t.Status == step.Pending && !q.isUrgent[t.Partition()]
			if isWaiting && (largest[id] == nil || q.goesBefore(t, largest[id])) {
				largest[id] = t
			}
		}
	}
	return largest
}

// goesBefore reports whether a copies more than b. On disks that are short of space, the planned order decides instead,
// because the larger copy may need the space that the other one frees.
func (q *QuietHours) goesBefore(a, b *step.Task) bool {
	turnOf := func(t *step.Task) int { return q.spec.Assignment(t.Partition()).DiskTurn }
	_, bytesOfA := copiesOf(a)
	_, bytesOfB := copiesOf(b)
	return cmp.Or(cmp.Compare(turnOf(a), turnOf(b)), cmp.Compare(bytesOfB, bytesOfA)) < 0
}

func (q *QuietHours) findWaits() waits {
	w := waits{
		partitions: map[state.TopicPartition]bool{}, topics: map[string]bool{},
		getsSpace: map[state.BrokerID]bool{}, lacksSpace: map[state.BrokerID]bool{},
	}
	for _, t := range q.tasks {
		if receivers, _ := copiesOf(t); len(receivers) == 0 || t.Status != step.Pending {
			continue
		}
		if t.AwaitsWindow() {
			w.partitions[t.Partition()], w.topics[t.Topic] = true, true
			for _, id := range relievedBrokers(t) {
				w.getsSpace[id] = true
			}
		} else if t.Blocker != nil && t.Blocker.Gate == plans.GateDiskSpace && q.cannotWait(t) {
			w.lacksSpace[t.Blocker.Broker] = true
		}
	}
	return w
}

// wouldEnd reports whether the copies that wait for a window can open another gate of a task.
func (w waits) wouldEnd(t *step.Task, b *event.Blocker) bool {
	lacksReplicas := b.Gate == event.MinISRChangeGate || t.Step.Kind == plans.AddPartitions
	return (b.Gate == plans.GateDiskSpace && w.getsSpace[b.Broker]) ||
		(lacksReplicas && w.partitions[state.TopicPartition{Topic: b.Topic, Partition: b.Partition}])
}

// cannotWait reports whether a task makes an urgent copy, or frees the space that such a copy waits for.
func (q *QuietHours) cannotWait(t *step.Task) bool {
	if receivers, _ := copiesOf(t); len(receivers) == 0 {
		return false
	}
	p := q.session.View.Partition(t.Partition())
	isUrgentToLeave := func(id state.BrokerID) bool {
		return q.waits.lacksSpace[id] || (p != nil && q.health.IsLost(p, id))
	}
	return q.isUrgent[t.Partition()] || slices.ContainsFunc(relievedBrokers(t), isUrgentToLeave) ||
		(t.Move != nil && restoresWrites(q.session, q.spec, *t.Move))
}

// holdsBack reports whether a task that is not urgent must wait for the next window.
func (q *QuietHours) holdsBack(t *step.Task) bool {
	switch {
	case t.Step.Kind == plans.AddPartitions:
		return q.waits.topics[t.Topic] && awaitsOwnCopies(q.session, q.spec.Changes[t.Topic])
	case t.Move != nil && preparesCopy(q.spec, t):
		prepared := q.moveOf[t.Partition()]
		return prepared != nil && !q.cannotWait(prepared) && q.holdsBack(prepared)
	case t.DirMove != nil, t.Step.Kind == plans.Reassign && copiesBetweenBrokers(q.session, q.spec, t):
		receivers, _ := copiesOf(t)
		isLargest := slices.ContainsFunc(receivers, func(id state.BrokerID) bool { return q.largest[id] == t })
		return q.open.IsZero() || !(isLargest || endsWithin(t, q.open.Closes.Sub(q.session.Clock.Now())))
	}
	return false
}

// endsWithin reports whether the copies of a task are expected to end in time, beside those in progress. It also gives
// a move that deadline, so that the moves which start in one round do not miss it together.
func endsWithin(t *step.Task, left time.Duration) bool {
	if k, isInBroker := t.Kind.(*MoveLogDir); isInBroker {
		return k.timeToCopy(k.byTask[t]) <= left
	}
	k := t.Kind.(*Reassign)
	w, m := k.window, &k.byTask[t].remaining
	w.refresh()
	m.SecondsLeft = left.Seconds()
	return left > 0 && w.schedule.EndsWithin(m, m.SecondsLeft)
}

// copiesOf returns the brokers to which a task copies, and the size of each copy. The task can be of any kind.
func copiesOf(t *step.Task) (receivers []state.BrokerID, bytes int64) {
	switch k := t.Kind.(type) {
	case *Reassign:
		return k.byTask[t].receivers, k.byTask[t].bytesPerCopy()
	case *MoveLogDir:
		return []state.BrokerID{t.DirMove.Broker}, k.byTask[t].size
	}
	return nil, 0
}

// relievedBrokers returns the brokers on which a task that copies frees space.
func relievedBrokers(t *step.Task) []state.BrokerID {
	if t.DirMove != nil {
		return []state.BrokerID{t.DirMove.Broker}
	}
	return state.Without(t.Move.Before, t.Move.After)
}
