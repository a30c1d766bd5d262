package merge

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// skippingStuckTopics wraps a Planner, so that draining a broker, replacing a dead one and balancing all skip
// the topics that they cannot move. Otherwise the placement rules of one topic could keep all other topics on
// a dead broker. The error of each such topic becomes a warning, and the change that wanted to move it stays
// pending.
func skippingStuckTopics(makePlan Planner, live *state.Snapshot) Planner {
	return func(d *config.Desired, scope plans.Scope) *plans.Plan {
		p := makePlan(d, scope)
		stuck := map[string]diag.Diagnostic{}
		for addStuckTopics(stuck, p, live) {
			scope.Unmoved = slices.Sorted(maps.Keys(stuck))
			p = makePlan(d, scope)
		}
		for _, name := range scope.Unmoved {
			warning := stuck[name]
			warning.Severity, warning.Code = diag.SeverityWarning, "topic_cannot_move"
			warning.Summary, warning.Detail = fmt.Sprintf("Topic %q cannot move, and keeps its replicas", name), reasonOf(warning)+"."
			p.Diagnostics = append(p.Diagnostics, warning)
		}
		return p
	}
}

// addStuckTopics finds the topics whose error a change of a broker block or of the balance block may have
// caused, and adds them to the map. It skips a topic whose own changes can move replicas, since those may
// have caused the error. addStuckTopics reports whether it has added any.
func addStuckTopics(stuck map[string]diag.Diagnostic, p *plans.Plan, live *state.Snapshot) (added bool) {
	movers := lists.Filter(p.Scope.Keys, func(key plans.Key) bool { return topicOf(key) == "" && key.CanMove() })
	for _, d := range p.Diagnostics {
		name, isTopic := plans.Address(d.Address).Topic()
		t := live.Topic(name)
		if _, isKnown := stuck[name]; d.Severity != diag.SeverityError || !isTopic || t == nil || isKnown {
			continue
		}
		isAffected := slices.ContainsFunc(movers, func(key plans.Key) bool {
			id, isBroker := key.Address.Broker()
			return !isBroker || t.HasReplicasOn(id)
		})
		if isAffected && !slices.ContainsFunc(p.Scope.KeysOf(plans.TopicAddress(name)), plans.Key.CanMove) {
			stuck[name], added = d, true
		}
	}
	return added
}
