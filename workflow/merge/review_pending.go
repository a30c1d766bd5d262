package merge

import (
	"maps"
	"slices"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// A change of an earlier merge that deletes records can be pending although it has consent. It waits for an error to be
// corrected, such as a failed policy or a broken folder. The pull request that corrects the error "releases" the loss:
// its merge deletes the records, although its diff does not show that. This file finds such losses.

// releasedLosses returns a change for each unchanged consent or deletion that the pull request can put into effect.
func (r *reviewer) releasedLosses(pr *PullRequest, changes []*change, makePlan Planner) []*change {
	isShown := map[plans.Address]bool{} // The review already lists the losses of a changed consent.
	for _, c := range changes {
		if c.Field == plans.FieldConsent && r.lossOf(c) != "" {
			isShown[c.Address] = true
		}
	}
	outstanding := slices.DeleteFunc(r.outstandingLosses(pr), func(c *change) bool { return isShown[c.Address] })
	if len(outstanding) == 0 || len(pr.Base) == 0 {
		return nil
	}
	scope := plans.Only(lists.Map(outstanding, func(c *change) plans.Address { return c.Address })...)
	corrected := r.base.obstacles(makePlan, scope)
	if len(corrected) > 0 {
		remains := lists.Set(r.head.obstacles(makePlan, scope))
		corrected = slices.DeleteFunc(corrected, func(o obstacle) bool { return remains[o] })
	}
	repaired := lists.Filter(r.live.Topics, func(t state.Topic) bool {
		return !pr.Target.canReadTopic(t.Name) && pr.Head.canReadTopic(t.Name)
	})
	return lists.Filter(outstanding, func(c *change) bool {
		name := topicOf(c.Key) // The name is "" for the broker defaults, which any topic can inherit.
		isAffected := func(t state.Topic) bool { return name == "" || name == t.Name }
		wasInTheWay := func(o obstacle) bool { return o.address == "" || o.address == c.Address }
		return slices.ContainsFunc(repaired, isAffected) || slices.ContainsFunc(corrected, wasInTheWay)
	})
}

// obstacle is a reason why a merge leaves changes pending. Its address is "" if it concerns the whole plan.
type obstacle struct {
	address plans.Address
	why     string
}

// obstacles returns what keeps the declarations in a scope from being applied, in any order.
func (d *declarations) obstacles(makePlan Planner, scope plans.Scope) (found []obstacle) {
	p := makePlan(&d.Desired, scope)
	needsConsent := func(address plans.Address, needed config.Consent) {
		for key, value := range needed.Values {
			if !d.consentAt(address).Allows(key, value) {
				found = append(found, obstacle{address, key + " lacks consent"})
			}
		}
	}
	for _, c := range plans.ChangesWithoutConsent(p) {
		needsConsent(plans.TopicAddress(c.Topic), c.NeededConsent())
	}
	for _, c := range plans.ValueChangesWithoutConsent(p) {
		needsConsent(plans.EntityAddress(c.Entity), c.NeededConsent())
	}
	for _, problem := range p.Diagnostics {
		if problem.Severity == diag.SeverityError {
			found = append(found, obstacle{plans.Address(problem.Address), problem.Summary})
		}
	}
	return found
}

// outstandingLosses returns a change for each consent or deletion that the base already has, and whose records the
// snapshot still shows.
func (r *reviewer) outstandingLosses(pr *PullRequest) (outstanding []*change) {
	keys := []plans.Key{consentKey(plans.Address(state.BrokerDefaults.Block))}
	for i := range r.head.Topics {
		if t := &r.head.Topics[i]; t.AllowDataLoss.Any || len(t.AllowDataLoss.Values) > 0 {
			keys = append(keys, consentKey(plans.TopicAddress(t.Name)))
		}
	}
	for _, t := range r.head.Absent {
		if r.live.Topic(t.Name) != nil {
			keys = append(keys, plans.TopicKey(t.Name, plans.FieldExists, ""))
		}
	}
	for _, key := range keys {
		c := &change{OpenChange: journal.OpenChange{Key: key}, target: r.head.value(key), oldVersion: pr.Target}
		if !differs(key, r.base, r.head) && r.lossOf(c) != "" {
			outstanding = append(outstanding, c)
		}
	}
	return outstanding
}

// warnOfClients warns of the clients that a released loss affects. It makes a separate plan, because the
// review's plan lacks the pending change.
func (r *reviewer) warnOfClients(makePlan Planner) {
	var keys []plans.Key
	var addresses []plans.Address
	for _, k := range r.plan.Review.Keys {
		name := topicOf(k.Key)
		if k.Loss == "" || k.Field == plans.FieldConfig || r.live.Topic(name) == nil {
			continue
		}
		released := []plans.Key{plans.TopicKey(name, plans.FieldExists, "")}
		if r.head.Topic(name) != nil {
			limits := lists.Filter(slices.Sorted(maps.Keys(r.live.Topic(name).Config)), plans.CanDeleteRecords)
			released = lists.Map(limits, func(limit string) plans.Key { return plans.ConfigKey(name, limit) })
		}
		keys = append(keys, slices.DeleteFunc(released, r.plan.Scope.HasKey)...)
		addresses = append(addresses, k.Address)
	}
	if len(keys) == 0 {
		return
	}
	found := makePlan(&r.head.Desired, plans.OnlyKeys(keys, addresses...)).Diagnostics
	r.plan.Diagnostics = append(r.plan.Diagnostics, lists.Filter(found, func(d diag.Diagnostic) bool {
		return d.Kind() == diag.Clients && d.Severity == diag.SeverityWarning
	})...)
}
