package apply

import (
	"cmp"
	"context"
	"slices"

	"golang.org/x/sync/errgroup"

	"ballast/plans"
	"ballast/state"
)

// changeACLs grants or revokes ACLs. Both requests can be repeated without harm. Each broker
// enforces its own copy of the ACLs, so a step is done once all that answer show it.
type changeACLs struct {
	basicKind
	revokes bool
	shown   []brokerACLs
}

// brokerACLs is the answer of one broker.
type brokerACLs struct {
	broker state.BrokerID
	acls   []state.ACL
	err    error
}

func (k *changeACLs) info() kindInfo {
	if k.revokes {
		return kindInfo{
			kind:        plans.Revoke,
			noun:        "revocation for",
			done:        "Revoked access of",
			whyReverted: "somebody has added its ACLs again",
		}
	}
	return kindInfo{kind: plans.Grant, noun: "grant to", done: "Granted access to", whyReverted: "somebody has removed its ACLs again"}
}

func (*changeACLs) rights(*plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpAlter}}
}

// precondition refuses a cluster without an authorizer, and a plan that locks ballast out.
func (k *changeACLs) precondition() (err error) {
	live := *k.initial.Snapshot
	if live.Access, err = k.Cluster.Access(k.readCtx); err != nil {
		return cmp.Or(k.stopReason(), err)
	}
	if code, summary, advice := plans.NoACLs(live.Access); code != "" {
		return &Refusal{Code: code, Summary: summary, Next: "Nothing was written. " + advice}
	}
	reasons := mapSlice(plans.Lockouts(k.plan, &live), func(l plans.Lockout) string { return l.Why })
	return refuseIfAny(reasons, "locks_out_ballast", "This plan would lock ballast out", "Nothing was written. "+plans.LockoutAdvice)
}

func (k *changeACLs) read(tasks []*task) error {
	if !slices.ContainsFunc(tasks, func(t *task) bool { return !t.blocked && t.active() }) {
		return nil
	}
	alive := k.view.liveBrokers()
	k.shown = make([]brokerACLs, len(alive))
	var readers errgroup.Group
	readers.SetLimit(parallelReads)
	for i, id := range alive {
		readers.Go(func() error {
			acls, err := k.Cluster.ACLsFrom(k.readCtx, id)
			k.shown[i] = brokerACLs{broker: id, acls: acls, err: err}
			return nil
		})
	}
	return cmp.Or(readers.Wait(), k.stopReason())
}

func (k *changeACLs) check(t *task) finding {
	answers := filter(k.shown, func(b brokerACLs) bool { return b.err == nil })
	behind := filter(answers, func(b brokerACLs) bool { return !k.isDone(t.step, b.acls) })
	switch {
	case t.blocked:
		return notStarted
	case len(answers) == 0:
		return unreadable("no broker returns its ACLs")
	case len(behind) == 0:
		return completed
	case t.status == submitted && len(behind) < len(answers) && t.mismatchLasts(k.view.at):
		return unreadable("broker %d does not show the changed ACLs", behind[0].broker)
	}
	return notStarted
}

// isDone reports whether the sorted ACLs of a broker are as a step wants them.
func (k *changeACLs) isDone(s *plans.Step, live []state.ACL) bool {
	absent := len(state.ACLsWithout(s.ACLs, live))
	if k.revokes {
		return absent == len(s.ACLs)
	}
	return absent == 0
}

func (k *changeACLs) request(ctx context.Context, tasks []*task) ([]error, error) {
	send := k.Cluster.CreateACLs
	if k.revokes {
		send = k.Cluster.DeleteACLs
	}
	var acls []state.ACL
	var taskOf []int
	for i, t := range tasks {
		acls = append(acls, t.step.ACLs...)
		taskOf = append(taskOf, slices.Repeat([]int{i}, len(t.step.ACLs))...)
	}
	results, err := send(ctx, acls)
	errs := make([]error, len(tasks))
	for i, result := range results {
		errs[taskOf[i]] = cmp.Or(errs[taskOf[i]], result)
	}
	return errs, err
}
