package apply

import (
	"slices"

	"ballast/apply/journal"
	"ballast/apply/session"
	"ballast/apply/step"
	"ballast/plans"
	"ballast/state"
)

// approvalTracker keeps the journal's approvals up to date while their plan is carried out.
// An approval is closed as soon as its own tasks are over, however long the others take.
type approvalTracker struct {
	session *session.Session

	charges map[plans.Address][]*charge // of the addresses with open approvals
}

// charge is a task, or one of its copies, that an address has caused.
type charge struct {
	task    *step.Task
	bytes   int64
	counted bool // its bytes are in the journal
}

func newApprovalTracker(r run, tasks []*step.Task) *approvalTracker {
	tracker := &approvalTracker{session: r.session, charges: map[plans.Address][]*charge{}}
	if begin := r.session.Recorded.Begin; begin == nil || !begin.Approved {
		return tracker
	}
	causes := map[state.TopicPartition][]plans.Address{}
	sizes := map[state.TopicPartition]int64{}
	for _, move := range r.job.Plan.InFlight {
		causes[state.TopicPartition{Topic: move.Topic, Partition: move.Partition}] = []plans.Address{move.Cause}
	}
	for _, c := range r.job.Plan.Changes {
		for _, a := range c.Assignments {
			tp := state.TopicPartition{Topic: c.Topic, Partition: a.Partition}
			if slices.Equal(a.Before, a.After) { // an election, perhaps after a move in flight
				causes[tp] = append(causes[tp], a.ChargedTo(c.Topic)...)
				continue
			}
			causes[tp] = a.ChargedTo(c.Topic)
			sizes[tp] = a.CopySize().Bytes
		}
	}
	for _, t := range tasks {
		switch {
		case t.Step == nil:
		case t.Step.Kind == plans.Reassign:
			tracker.charge(t, sizes[t.Partition()], causes[t.Partition()]...)
		case t.Step.Kind == plans.ElectLeaders:
			tracker.charge(t, 0, causes[t.Partition()]...)
		case t.DirMove != nil:
			tracker.charge(t, t.DirMove.Size().Bytes, t.Address)
		default:
			tracker.charge(t, 0, t.Address)
		}
	}
	return tracker
}

func (a *approvalTracker) charge(t *step.Task, bytes int64, addresses ...plans.Address) {
	for _, address := range addresses {
		a.charges[address] = append(a.charges[address], &charge{task: t, bytes: bytes, counted: t.Ours})
	}
}

// update records the approvals whose state or bytes have changed.
func (a *approvalTracker) update() error {
	var updates []journal.Approval
	for _, approval := range a.session.Recorded.Approvals {
		charges := a.charges[approval.Address]
		if approval.State != journal.ApprovalOpen || len(charges) == 0 {
			continue
		}
		updated := approval
		updated.Bytes += countBytes(charges) // the first approval of an address takes them
		updated.State = approvalState(approval.Address, charges)
		if updated != approval {
			updates = append(updates, updated)
		}
	}
	if len(updates) == 0 {
		return nil
	}
	return a.session.Record(journal.Record{Kind: journal.KindApprovals, Approvals: updates})
}

// countBytes returns the bytes of the copies that have started since its last call. A copy
// that has failed gives its bytes back, so that the next run can try it again.
func countBytes(charges []*charge) (bytes int64) {
	for _, c := range charges {
		started := c.task.Ours && (c.task.Status == step.Submitted || c.task.Status == step.Succeeded)
		switch {
		case started && !c.counted:
			bytes += c.bytes
		case !started && c.counted:
			bytes -= c.bytes
		}
		c.counted = started
	}
	return bytes
}

// approvalState returns how far an address is. A failed move is tried again by the next run.
// Other failures, such as a topic that Kafka refuses, would only fail every later run, too.
func approvalState(address plans.Address, charges []*charge) journal.ApprovalState {
	result := journal.ApprovalDone
	for _, c := range charges {
		t := c.task
		takesTime := t.Move != nil || t.DirMove != nil
		switch {
		case t.Status == step.Succeeded:
		case t.Status == step.Submitted && t.Accepted && !takesTime:
		case t.Failure != "" && !takesTime && !address.IsBroker():
			return journal.ApprovalRefused
		default:
			result = journal.ApprovalOpen
		}
	}
	return result
}
