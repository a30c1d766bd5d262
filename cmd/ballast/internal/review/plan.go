package review

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
)

// Scope returns the addresses that a pull request touches. If the base cannot be parsed,
// they are unknown, and the scope is everything.
func Scope(base, head *config.Loaded, s *state.Snapshot) plans.Scope {
	if base.Desired == nil {
		return plans.Scope{}
	}
	addresses := planner.Changed(base.Desired, head.Desired, s)
	// A topic with errors has no evaluated declaration, so only a new error shows that it changed.
	for _, d := range newErrors(base.Diagnostics, head.Diagnostics) {
		if d.Topic != "" {
			addresses = append(addresses, plans.TopicAddress(d.Topic))
		}
	}
	return plans.Only(addresses...)
}

// newErrors returns the errors in later that are not in earlier. It ignores line numbers.
func newErrors(earlier, later []config.Diagnostic) []config.Diagnostic {
	type message struct{ topic, summary, detail string }
	known := map[message]bool{}
	for _, d := range earlier {
		known[message{topic: d.Topic, summary: d.Summary, detail: d.Detail}] = true
	}
	return slices.DeleteFunc(slices.Clone(later), func(d config.Diagnostic) bool {
		return d.Severity != config.SeverityError || known[message{topic: d.Topic, summary: d.Summary, detail: d.Detail}]
	})
}

// Annotate adds to the plan of a pull request the changed blocks, the drift outside of its scope,
// and warnings about removed blocks. drift is the result of DriftPlan.
func Annotate(p, drift *plans.Plan, base, head *config.Loaded, s *state.Snapshot) {
	p.Review = &plans.Review{Blocks: config.ChangedBlocks(base, head)}
	p.Outside = outside(p, drift)
	if base.Desired == nil {
		warn(p, "base_unreadable", "", "The base cannot be parsed, so this plan covers everything",
			"It also reverts drift that this change does not touch. Check each of its changes.")
		return
	}
	p.Review.ChangesThrottle = base.Desired.Apply.Throttle != head.Desired.Apply.Throttle
	warnRemovedTopics(p, base.Desired, head.Desired, s)
	warnRemovedPrincipals(p, base.Desired, head.Desired, s)
	warnRemovedBrokers(p, base.Desired, head.Desired, s)
}

func warn(p *plans.Plan, code, topic, summary, detail string) {
	warning := config.Diagnostic{Severity: config.SeverityWarning, Code: code, Topic: topic, Summary: summary, Detail: detail}
	p.Diagnostics = append(p.Diagnostics, warning)
}

func warnRemovedTopics(p *plans.Plan, base, head *config.Desired, s *state.Snapshot) {
	for _, address := range p.Scope.Addresses {
		name, isTopic := address.Topic()
		if isTopic && !head.Mentions(name) && base.Mentions(name) && s.Topic(name) != nil {
			warn(p, "no_longer_declared", name, fmt.Sprintf("Topic %q is no longer declared, stays in the cluster", name),
				"To delete it, declare it with an absent_topic block.")
		}
	}
}

func warnRemovedPrincipals(p *plans.Plan, base, head *config.Desired, s *state.Snapshot) {
	managed := map[config.Grantee]bool{}
	for _, a := range head.Access(s.ACLs()) {
		managed[a.Grantee] = true
	}
	for _, a := range base.Access(s.ACLs()) {
		held := a.Live
		if s.Access == nil {
			held = a.Declared
		}
		if slices.ContainsFunc(held, func(acl state.ACL) bool { return !managed[head.GranteeOf(acl)] }) {
			warn(p, "no_longer_declared", "", "The access of "+plans.AccessAddress(a.Grantee).Words()+" is no longer declared, and stays",
				"To revoke it, keep the block and empty it.")
		}
	}
}

func warnRemovedBrokers(p *plans.Plan, base, head *config.Desired, s *state.Snapshot) {
	for _, b := range base.Brokers {
		stillDeclared := slices.ContainsFunc(head.Brokers, func(other config.Broker) bool { return other.ID == b.ID })
		if !stillDeclared && s.Broker(b.ID) != nil {
			warn(p, "no_longer_declared", "", fmt.Sprintf("Broker %d is no longer declared, stays in the cluster", b.ID),
				"If it is cordoned, it stays so. To end a drain, declare drain = false.")
		}
	}
}

// DriftPlan plans everything but the balance, which is never exact and takes long.
func DriftPlan(d *config.Desired, s *state.Snapshot, o planner.Options) *plans.Plan {
	rulesOnly := *d
	rulesOnly.Balance = nil
	rulesOnly.Policies = nil // they check changes, and this plan is never applied
	o.Scope = plans.Scope{}
	o.Targets = nil
	return planner.Make(&rulesOnly, s, o)
}

// outside counts the drift and the errors that a plan does not deal with.
func outside(p, drift *plans.Plan) plans.Outside {
	var counts plans.Outside
	for address := range drift.Requests() {
		if !p.Scope.Has(address) {
			counts.Drifted++
		}
	}
	for _, d := range newErrors(p.Diagnostics, drift.Diagnostics) {
		if !p.Scope.Has(plans.TopicAddress(d.Topic)) {
			counts.Errors++
		}
	}
	return counts
}
