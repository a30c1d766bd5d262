package planner

import (
	"fmt"
	"maps"
	"slices"

	"ballast/config/diag"
	"ballast/planner/plans"
)

// This file keeps a topic that cannot move from stopping a drain, a repair or the balance. For example, a cluster has
// three brokers, broker 3 drains, and the topic "wide" needs three replicas. The first plan fails because of "wide".
// finalAttempt then plans again with "wide" left where it is, so that the other topics still leave broker 3.

// unmovableTopics has the topics that cannot move. It maps the name of each topic to its first error.
type unmovableTopics map[string]diag.Diagnostic

// addFrom adds the topics that a plan has failed to move, and reports whether there are new ones.
func (u unmovableTopics) addFrom(p *plans.Plan) (added bool) {
	if !p.Errored {
		return false
	}
	drainsOrRepairs := hasBrokerWork(p)
	balances := p.Balance != nil
	if !drainsOrRepairs && !balances {
		return false // The errors hold up no drain, repair or balance, so they can stop the plan as usual.
	}
	for _, d := range p.Diagnostics {
		name, isTopic := plans.Address(d.Address).Topic()
		_, isKnown := u[name]
		if !plans.StopsPlan(d) || !isTopic || isKnown {
			continue
		}
		if canPlanWithoutMoving(p.Scope, d, drainsOrRepairs) {
			u[name] = d
			added = true
		}
	}
	return added
}

// canPlanWithoutMoving reports whether the plan can be made again with a topic left where it is, instead of failing
// with the topic's error. The plan drains, repairs or balances. If it only balances, drainsOrRepairs is false.
func canPlanWithoutMoving(scope plans.Scope, topicError diag.Diagnostic, drainsOrRepairs bool) bool {
	topic := plans.Address(topicError.Address)
	if scope.IsMerge {
		// A merge applies only the changes of a pull request. If one of them moves the topic, it may have caused the
		// error. Keep the error, so that the caller can plan again without that change.
		hasOwnMoves := slices.ContainsFunc(scope.KeysOf(topic), plans.Key.CanMove)
		return !hasOwnMoves
	}
	if !scope.Has(topic) {
		return true // The user did not ask to change this topic.
	}
	// The user has asked for this topic, so its error normally stops the plan, even a plan that balances. The exception
	// is a placement error in a drain or a repair. Stopping there could keep all other topics on a dead broker.
	return drainsOrRepairs && topicError.Class() == diag.Unplaceable
}

// hasBrokerWork reports whether a broker block in the plan's scope asks for something that is not true yet, such as
// a drain or a repair.
func hasBrokerWork(p *plans.Plan) bool {
	for address := range p.Work() {
		if address.IsBroker() {
			return true
		}
	}
	return slices.ContainsFunc(p.UnmetAddresses(), plans.Address.IsBroker)
}

// dropTopicsWithOtherErrors removes the topics that have an error even in the final plan, which has not tried to move
// them. Moving is not the only problem of such a topic, and its remaining error blocks the plan.
func (u unmovableTopics) dropTopicsWithOtherErrors(final *plans.Plan) {
	for _, d := range final.Diagnostics {
		if name, isTopic := plans.Address(d.Address).Topic(); isTopic && plans.StopsPlan(d) {
			delete(u, name)
		}
	}
}

// recordIn sets p.Scope.Unmoved to the names of the topics, and adds a hold for each. No merge has asked for the moves
// of such a topic, so there its error must not count against the pull request.
func (u unmovableTopics) recordIn(p *plans.Plan) {
	p.Scope.Unmoved = u.names()
	for _, name := range p.Scope.Unmoved {
		h := plans.Hold{Until: plans.UntilEdit, Why: u[name], IsAlone: p.Scope.IsMerge}
		if p.Scope.IsMerge {
			h.Why.Code, h.Why.Detail = "topic_cannot_move", h.Why.Summary+". "+h.Why.Detail
			h.Why.Summary = fmt.Sprintf("Topic %q cannot move, and keeps its replicas", name)
		} else {
			h.Add(plans.TopicKey(name, plans.FieldReplicas, ""), h.Why.Summary)
		}
		p.Diagnostics = append(p.Diagnostics, p.Hold(h))
	}
}

func (u unmovableTopics) names() []string { return slices.Sorted(maps.Keys(u)) }

// explains reports whether an error of the configuration only says why a topic in u cannot move, such as for a pin to a
// draining broker, or a class that has too few other brokers.
func (u unmovableTopics) explains(d diag.Diagnostic) bool {
	name, _ := plans.Address(d.Address).Topic()
	firstError, isUnmovable := u[name]
	return isUnmovable && d.Class() == diag.Unplaceable && firstError.Class() == diag.Unplaceable
}
