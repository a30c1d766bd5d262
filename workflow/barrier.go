package workflow

import (
	"context"
	"slices"
	"time"

	"ballast/planner/plans"
)

// This file decides how long a command waits for brokers that are behind the controller. See kafka.Client.SetBarrier.
// If it waits in vain, its snapshots list the metadata as unread. drift and import then fail, plans warn, and apply
// takes no step that can delete records. status, pause and cancel never wait.

const (
	// catchUpTimeout outlasts the longest delay that was seen on busy brokers; see state.LagTimeout.
	catchUpTimeout = time.Minute
	// urgentCatchUpTimeout is for a plan that isUrgent. A healthy cluster needs about a second.
	urgentCatchUpTimeout = 3 * time.Second
)

// catchUp waits until a broker shows what Kafka had accepted at the first call. The cluster must have a controller.
//
// If the brokers are late, isUrgent decides whether the command must continue without them. It can be nil.
func (ws *workspace) catchUp(ctx context.Context, isUrgent func() bool) {
	if ws.Client.AwaitBarrier(ctx, urgentCatchUpTimeout) {
		return
	}
	if isUrgent == nil || !isUrgent() {
		ws.Client.AwaitBarrier(ctx, catchUpTimeout)
	}
}

// isUrgent reports whether a plan demotes a broker, repairs a partition that refuses writes, or revokes access that
// -target names.
func isUrgent(p *plans.Plan) bool {
	for e := range p.Edits() {
		if e.Assignment != nil && e.Assignment.HasUrgentInterim() {
			return true
		}
	}
	revokes := slices.ContainsFunc(p.Steps, func(s plans.Step) bool { return s.Kind == plans.Revoke })
	return p.Estimate.Unwritable > 0 || (revokes && len(p.Targets) > 0)
}
