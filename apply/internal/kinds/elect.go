package kinds

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/apply/event"
	"ballast/apply/internal/health"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// ElectLeaders is the kind of step that makes the preferred leader of a partition its leader. It has one
// task per partition, and never causes an unclean election.
//
// A completed task stays completed. So if a broker restarts later in the run and loses its leaderships, the user must
// run `ballast elect`.
type ElectLeaders struct {
	step.Basic
	session       *session.Session
	health        *health.Health
	leaderChanges *step.LeaderBudget
}

// NewElectLeaders returns the kind for one run.
func NewElectLeaders(s *session.Session, h *health.Health, leaders *step.LeaderBudget) *ElectLeaders {
	return &ElectLeaders{session: s, health: h, leaderChanges: leaders}
}

func (*ElectLeaders) Info() step.Info {
	return step.Info{
		Kind:       plans.ElectLeaders,
		APIs:       []state.API{state.ElectLeadersAPI},
		Noun:       "election of a leader of",
		Done:       "Elected the preferred leader of",
		DoneEvent:  event.Elected,
		AlreadyErr: kerr.ElectionNotNeeded,
		RetryErr:   kerr.PreferredLeaderNotAvailable,
		FailsAlone: true,
	}
}

func (*ElectLeaders) Tasks(steps []*plans.Step) []*step.Task { return step.PartitionTasks(steps) }

func (*ElectLeaders) Permissions(*plans.Step) []state.Permission {
	return []state.Permission{{Operation: state.OpAlter}}
}

func (k *ElectLeaders) Check(t *step.Task) step.Observation {
	p := k.session.View.Partition(t.Partition())
	switch {
	case p == nil:
		return step.TopicMissing
	case p.Leader == t.Move.After[0] && p.IsOn(t.Move.After):
		return step.Completed
	case t.AwaitsTask, p.InFlight(): // An earlier task or a running move can still bring the planned replicas.
		return step.NotStarted
	case p.IsOn(t.Move.After): // The replicas are as planned, but the first one does not lead.
		return step.NotStarted
	}
	return step.Conflict("its replicas are %v, not %v", p.Replicas, t.Move.After)
}

// Gate waits until the partition is not moving, and its preferred leader is in sync and would accept writes.
func (k *ElectLeaders) Gate(t *step.Task) *event.Blocker {
	p := k.session.View.Partition(t.Partition())
	preferred := t.Move.After[0]
	// IsOn is false while the partition moves. Check reports a conflict if it has come to rest on other replicas.
	if !p.IsOn(t.Move.After) {
		return k.health.RunningMove(t.Partition())
	}
	if !slices.Contains(p.ISR, preferred) || len(k.session.View.Online(p, t.Move.After[:1])) == 0 {
		return event.PartitionBlocker(plans.GateInSync, t.Partition(), preferred, event.CheckReplica,
			"its preferred leader, broker %d, is out of sync", preferred).
			PermanentIf(k.health.IsLost(p, preferred))
	}
	return k.health.NewLeaderGate(t.Partition(), preferred)
}

// Admit starts as many elections as the limit on leader changes allows.
func (k *ElectLeaders) Admit(ready []*step.Task) ([]*step.Task, error) {
	takeFromBudget := func(t *step.Task) bool { return k.leaderChanges.TryElection(t.Partition(), k.session.View.At) }
	return lists.Filter(ready, takeFromBudget), nil
}

func (k *ElectLeaders) Request(ctx context.Context, tasks []*step.Task) ([]error, error) {
	return k.session.Cluster.ElectPreferred(ctx, step.PartitionsOf(tasks))
}
