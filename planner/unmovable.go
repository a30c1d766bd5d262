package planner

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/config/diag"
	"ballast/planner/plans"
)

// This file keeps a topic that cannot move from stopping a drain, a repair or the balance. Otherwise the rules of one
// topic could keep all other topics on a dead broker.

// unmovableTopics has the topics that cannot move. It maps the name of each topic to its first error.
type unmovableTopics map[string]diag.Diagnostic

// addFrom adds the topics that a plan has failed to move, and reports whether there are new ones.
func (u unmovableTopics) addFrom(p *plans.Plan) (added bool) {
	if !p.Errored {
		return false
	}
	changesBrokers := hasBrokerWork(p)
	if !changesBrokers && p.Balance == nil {
		return false
	}
	for _, d := range p.Diagnostics {
		name, isTopic := plans.Address(d.Address).Topic()
		_, isKnown := u[name]
		if d.Severity != diag.SeverityError || !isTopic || isKnown {
			continue
		}
		if canPlanWithoutMoving(p.Scope, d, changesBrokers) {
			u[name] = d
			added = true
		}
	}
	return added
}

// canPlanWithoutMoving reports whether the plan can be made again with a topic left where it is, instead of failing
// with the topic's error. changesBrokers means that the plan has work for a broker block, such as a drain or a repair.
func canPlanWithoutMoving(scope plans.Scope, topicError diag.Diagnostic, changesBrokers bool) bool {
	topic := plans.Address(topicError.Address)
	if isMerge := scope.ByKeys; isMerge {
		// A merge applies only the changes of a pull request. If one of them moves the topic, it may have caused the
		// error. Keep the error, so that the caller can plan again without that change.
		hasOwnMoves := slices.ContainsFunc(scope.KeysOf(topic), plans.Key.CanMove)
		return !hasOwnMoves
	}
	if !scope.Has(topic) {
		return true // The user did not ask to change this topic.
	}
	// An error within the scope usually stops the plan. But an error of placement must not stop a drain or a repair.
	return changesBrokers && isPlacementError(topicError)
}

// hasBrokerWork reports whether a broker block in the plan's scope asks for something that is not true yet.
func hasBrokerWork(p *plans.Plan) bool {
	for address := range p.Work() {
		if address.IsBroker() {
			return true
		}
	}
	return slices.ContainsFunc(p.UnmetAddresses(), plans.Address.IsBroker)
}

// isPlacementError reports whether an error says that a topic does not fit on the brokers that it can use.
func isPlacementError(d diag.Diagnostic) bool {
	others := []string{
		"invalid_pin", "pin_not_eligible", "no_live_replica", "growth_factor", "placement_constraint", "rack_missing",
	}
	return strings.HasPrefix(d.Code, "infeasible_") || slices.Contains(others, d.Code)
}

// report lists the unmovable topics in the final plan's scope, and adds their errors to the plan. In a merge they are
// warnings, because an error would block the pull request. It first removes from u the topics that still fail.
func (u unmovableTopics) report(p *plans.Plan) {
	// A topic that fails even without its moves is not reported as unmovable. Its remaining error blocks the plan.
	for _, d := range p.Diagnostics {
		if name, isTopic := plans.Address(d.Address).Topic(); isTopic && d.Severity == diag.SeverityError {
			delete(u, name)
		}
	}
	p.Scope.Unmoved = u.names()
	for _, name := range p.Scope.Unmoved {
		d := u[name]
		if isMerge := p.Scope.ByKeys; !isMerge {
			p.LeaveOut(plans.TopicKey(name, plans.FieldReplicas, ""), d.Summary, d)
			continue
		}
		d.Severity, d.Code = diag.SeverityWarning, "topic_cannot_move"
		d.Detail = d.Summary + ". " + d.Detail
		d.Summary = fmt.Sprintf("Topic %q cannot move, and keeps its replicas", name)
		p.Diagnostics = append(p.Diagnostics, d)
	}
}

func (u unmovableTopics) names() []string { return slices.Sorted(maps.Keys(u)) }

// explains reports whether an error of the configuration only says that one of the topics cannot move, such as for
// a pin to a draining broker.
func (u unmovableTopics) explains(d diag.Diagnostic) bool {
	name, _ := plans.Address(d.Address).Topic()
	return isPlacementError(d) && u[name].Code == d.Code
}
