package planner

import (
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// A plan that lacks disk space is refused as a whole. This file keeps that from stopping a repair in the same plan: the
// changes that can wait are postponed, and the rest is planned again without them.

// postponement is what a plan leaves out so that its urgent copies can run. The zero value leaves out nothing.
type postponement struct {
	// addresses has the causes of the copies that can wait, and what depends on them. It is sorted.
	addresses []plans.Address
	// refusal is the error about disk space that the plan gets if it leaves out nothing.
	refusal diag.Diagnostic
}

// suggestPostponement returns what to leave out of a plan whose only error is a lack of disk space. It returns the
// zero value for any other plan, and for a plan that has no urgent repair.
func suggestPostponement(c *clusterModel, topics []*topicModel, p *plans.Plan, sim *simulation) postponement {
	errs := lists.Filter(p.Diagnostics, diag.IsError)
	if len(errs) != 1 || errs[0].Code != diskFull {
		return postponement{}
	}
	causes := lists.Map(p.LogDirMoves, func(m plans.LogDirMove) plans.Address { return m.Cause })
	hasRepairWithoutSpace := func(t *topicModel) bool { return len(t.awaitsSpace) > 0 }
	hasUrgent := slices.ContainsFunc(topics, hasRepairWithoutSpace)
	for _, m := range sim.moves {
		canWait := causesThatCanWait(c, m)
		causes = append(causes, canWait...)
		copies, copiesThatCanWait := len(m.To), len(canWait) // There is one cause for each copy that can wait.
		hasUrgentCopy := copiesThatCanWait < copies
		if m.IsRepair() && m.Space() > 0 && hasUrgentCopy {
			hasUrgent = true
		}
	}
	if !hasUrgent {
		return postponement{}
	}
	// If a topic is postponed, new broker defaults are postponed too. For example, a higher min.insync.replicas can
	// stop the writes of a topic that still waits for more replicas.
	isTopic := func(address plans.Address) bool {
		_, ok := address.Topic()
		return ok
	}
	for _, change := range p.Values {
		if change.Kind() == state.BrokerDefaults && slices.ContainsFunc(causes, isTopic) {
			causes = append(causes, plans.EntityAddress(change.Entity))
		}
	}
	slices.Sort(causes)
	return postponement{addresses: slices.Compact(causes), refusal: errs[0]}
}

func (w postponement) has(address plans.Address) bool {
	_, found := slices.BinarySearch(w.addresses, address)
	return found
}

// narrow returns a scope without the postponed addresses. The urgent keys of a postponed broker stay in the scope.
func (w postponement) narrow(scope plans.Scope, d *config.Desired, s *state.Snapshot) plans.Scope {
	if len(w.addresses) == 0 {
		return scope
	}
	addresses := slices.Clone(scope.Addresses)
	if !scope.Limited {
		addresses = declaredAddresses(d, s)
	}
	keys := lists.Filter(scope.Keys, func(k plans.Key) bool { return !w.has(k.Address) })
	for _, b := range d.Brokers {
		if w.has(plans.BrokerAddress(b.ID)) {
			keys = append(keys, lists.Filter(urgentKeys(b), scope.HasKey)...)
		}
	}
	addresses = slices.DeleteFunc(addresses, w.has)
	narrowed := plans.OnlyKeys(keys, addresses...)
	narrowed.ByKeys, narrowed.Unmoved = scope.ByKeys, scope.Unmoved
	return narrowed
}

// urgentKeys returns the keys of a broker's demotion and of its dead log dirs.
func urgentKeys(b config.Broker) (keys []plans.Key) {
	if b.NoLeaders {
		keys = append(keys, plans.BrokerKey(b.ID, plans.FieldLeaders, ""))
	}
	for _, dir := range b.LogDirs {
		if dir.Dead {
			keys = append(keys, plans.BrokerKey(b.ID, plans.FieldDead, dir.Path))
		}
	}
	return keys
}

// report adds the postponed changes to p.Unmet, and warns of them. It also sets p.Scope back to the requested scope.
func (w postponement) report(p *plans.Plan, requested plans.Scope, r *diagnostics) {
	if len(w.addresses) == 0 {
		return
	}
	const reason = "it must wait for more disk space"
	narrowed := p.Scope
	for _, address := range w.addresses {
		keys := lists.Filter(requested.KeysOf(address), func(k plans.Key) bool { return !narrowed.HasKey(k) })
		if len(keys) == 0 {
			keys = []plans.Key{{Address: address}} // No single key was left out, so report the whole address.
		}
		for _, key := range keys {
			p.Unmet = append(p.Unmet, plans.Unmet{Key: key, State: plans.Blocked, Reason: reason})
		}
	}
	p.Scope = requested
	leftOut := phrase.List("%s", lists.Map(w.addresses, plans.Address.Words))
	r.warn("awaits_space", "", diag.Source{}, "The change of "+leftOut+" is left out, so that the repair can run",
		"Otherwise the plan would be refused: "+w.refusal.Summary+". "+w.refusal.Detail, w.refusal.Remedies...)
}
