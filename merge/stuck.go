package merge

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/plans"
	"ballast/state"
)

// topicByTopic returns a Planner whose drains, repairs and balance leave the topics in place that they
// cannot move. So the rules of one topic cannot keep all others on a dead broker. The plan warns of
// each such topic, and its keys are unfinished.
func topicByTopic(makePlan Planner, live *state.Snapshot) Planner {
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

// addStuckTopics adds the topics whose errors can come from a move that only a broker or the balance
// asks for. It reports whether there are new ones.
func addStuckTopics(stuck map[string]diag.Diagnostic, p *plans.Plan, live *state.Snapshot) (added bool) {
	movers := lists.Filter(p.Scope.Keys, func(key plans.Key) bool { return topicOf(key) == "" && canMove(key) })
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
		if isAffected && !slices.ContainsFunc(p.Scope.KeysOf(plans.TopicAddress(name)), canMove) {
			stuck[name], added = d, true
		}
	}
	return added
}
