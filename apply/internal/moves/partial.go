package moves

import (
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/internal/disks"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/planner/plans"
	"ballast/state"
)

// If disk space is short, a plan can replace only some lost replicas of a partition, as in [1 2 3] -> [1 4 3]. The dead
// broker 3 stays as a placeholder. Before Kafka 4.3, such a move stays open: see plans.IsOpenRepair.

// StaysOpen reports whether a partition's move has made its copies, and a run should neither await nor cancel it. That
// is an open repair, or any such move that waits for a dead broker, as after a replaced broker has come back.
func StaysOpen(v *session.View, spec *step.Spec, tp state.TopicPartition) bool {
	p := v.Partition(tp)
	if v.Ending[tp] || !plans.AwaitsOnlyOffline(v.Snapshot, p) {
		return false
	}
	return v.IsOpenRepair(tp) || state.Overlap(state.Without(p.Target(), p.ISR), spec.Plan.DrainedBrokers())
}

// isRepairedInPart reports whether a running move has done all that the run expects of it. Its task then ends, and its
// throttle is removed. A planned move that keeps a broker which can come back still waits for that broker.
func (k *Reassign) isRepairedInPart(m *move, p *state.Partition) bool {
	if m.later != nil || !k.session.View.IsOpenRepair(m.Partition()) {
		return false
	}
	isOfEarlierRun := m.Step == nil
	return isOfEarlierRun || slices.ContainsFunc(state.Without(p.Target(), p.ISR), func(id state.BrokerID) bool {
		isClosed := func(dir *disks.LogDir) bool { return dir.Offline && dir.Closed }
		return slices.Contains(k.spec.Plan.DrainedBrokers(), id) || slices.ContainsFunc(k.disks.Dirs[id], isClosed)
	})
}

// adoptOpenRepair makes an open repair that is not in the journal the earlier move of m, if m completes it.
func (k *Reassign) adoptOpenRepair(m *move, p *state.Partition) {
	if m.earlier != nil || !plans.CompletesOpenRepair(k.session.View.Snapshot, p, m.Move.After) {
		return
	}
	open := plans.Move{Topic: m.Topic, Partition: p.ID, Before: state.Without(p.Replicas, p.Adding), After: p.Target()}
	task := &step.Task{Topic: m.Topic, Move: &open, Status: step.Submitted}
	m.earlier = &move{Task: task, sources: open.Before, receivers: p.Adding}
}

// noteRefusedPlaceholders closes placeholderGate if Kafka has refused a repair in part that would restore writes. The
// list errs has one entry per task.
func (k *Reassign) noteRefusedPlaceholders(tasks []*step.Task, errs []error) {
	for i, err := range errs {
		m := k.byTask[tasks[i]]
		if m.whole != nil || !m.remaining.Unwritable || !errors.Is(err, kerr.InvalidReplicaAssignment) {
			continue
		}
		down := state.Without(m.Move.After, k.session.View.Live(m.Move.After))
		if state.Overlap(down, k.spec.Plan.DrainedBrokers()) {
			k.refusedPlaceholder = event.ClusterBlocker(plans.GateDiskSpace, event.NoBroker, "Plan again.",
				"Kafka has refused to repair %s in part, so its whole repair needs the space", m.Partition()).PermanentIf(true)
		}
	}
}

// placeholderGate keeps ordinary copies from taking the space that the next plan needs to restore writes.
func (k *Reassign) placeholderGate(m *move) *event.Blocker {
	if len(m.receivers) == 0 || m.remaining.Urgency().IsEmergency() {
		return nil
	}
	return k.refusedPlaceholder
}
