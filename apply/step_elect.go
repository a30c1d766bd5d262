package apply

import (
	"context"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/config"
	"ballast/plans"
	"ballast/state"
)

// electLeaders makes the preferred leaders of partitions lead. It is never an unclean election.
type electLeaders struct{ basicKind }

func (*electLeaders) info() kindInfo {
	return kindInfo{
		kind:        plans.ElectLeaders,
		apis:        []state.API{state.ElectLeadersAPI},
		noun:        "election of a leader of",
		done:        "Elected the preferred leader of",
		doneEvent:   EventElected,
		whyReverted: "its preferred leader was elected, but does not lead",
		alreadyErr:  kerr.ElectionNotNeeded,
		retryErr:    kerr.PreferredLeaderNotAvailable,
		failsAlone:  true,
	}
}

func (*electLeaders) tasks(steps []*plans.Step) []*task { return partitionTasks(steps) }

func (*electLeaders) rights(*plans.Step) []state.Right {
	return []state.Right{{Operation: state.OpAlter}}
}

func (k *electLeaders) check(t *task) finding {
	p := k.view.Partition(t.partition())
	switch {
	case p == nil:
		return topicMissing
	case p.Leader == t.move.After[0] && isOn(p, t.move.After):
		return completed
	case t.blocked, p.InFlight(), isOn(p, t.move.After):
		return notStarted
	}
	return conflict("its replicas are %v, not %v", p.Replicas, t.move.After)
}

func (k *electLeaders) gate(t *task) *Hold {
	p := k.view.Partition(t.partition())
	preferred := t.move.After[0]
	if !isOn(p, t.move.After) {
		return foreignMove(t.partition(), p)
	}
	if !slices.Contains(p.ISR, preferred) || !k.view.alive[preferred] {
		return hold("in_sync", t.partition(), preferred, checkReplica, "its preferred leader, broker %d, is out of sync", preferred).
			lastingIf(k.health.isLost(p, preferred))
	}
	return nil
}

func (k *electLeaders) admit(ready []*task) ([]*task, error) {
	ready = ready[:min(len(ready), k.leaderChanges.left(k.view.at))]
	k.leaderChanges.used += len(ready)
	return ready, nil
}

func (k *electLeaders) request(ctx context.Context, tasks []*task) ([]error, error) {
	return k.Cluster.ElectPreferred(ctx, partitionsOf(tasks))
}

// leaderBudget limits how many leaders change per interval, by elections and moves together.
type leaderBudget struct {
	limit config.Elections
	used  int       // in the present interval
	began time.Time // of the interval
}

// left returns how many leaders can still change in the present interval.
func (b *leaderBudget) left(now time.Time) int {
	if b.used == 0 || now.Sub(b.began) >= b.limit.Every.Duration() {
		b.used = 0
		b.began = now
	}
	return max(b.limit.Count-b.used, 0)
}
