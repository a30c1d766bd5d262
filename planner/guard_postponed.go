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
// changes that can wait are postponed, and the rest is planned again without them. The same goes for copies that need
// the space of a deletion which is held back.

// postponement is what a plan leaves out so that its urgent copies can run. The zero value leaves out nothing.
type postponement struct {
	// addresses has the postponed addresses, sorted. See addressesThatCanWait.
	addresses []plans.Address
	// refusal is the error about disk space that the plan gets if it leaves out nothing.
	refusal diag.Diagnostic
	// awaitsDeletion is true if the plan has no urgent repair, but holds back the deletion of a topic.
	awaitsDeletion bool
}

// suggestPostponement returns what to leave out of a plan whose only error is a lack of disk space. It returns the
// zero value for any other plan, and for a plan that has neither an urgent repair nor a held deletion.
func suggestPostponement(c *clusterModel, topics []*topicModel, p *plans.Plan, sim *simulation) postponement {
	errs := lists.Filter(p.Diagnostics, plans.StopsPlan)
	if len(errs) != 1 || errs[0].Code != diskFull {
		return postponement{}
	}
	isHeldDeletion := func(u plans.Unmet) bool { return u.Code == plans.UnrequestedLoss && u.Field == plans.FieldExists }
	hasRepair := hasUrgentRepair(c, topics, sim)
	if !hasRepair && !slices.ContainsFunc(p.Unmet, isHeldDeletion) {
		return postponement{}
	}
	return postponement{addresses: addressesThatCanWait(c, p, sim), refusal: errs[0], awaitsDeletion: !hasRepair}
}

// hasUrgentRepair reports whether a repair needs disk space now. The repair is either one of the plan's moves, or
// was left out because no disk had the space for it.
func hasUrgentRepair(c *clusterModel, topics []*topicModel, sim *simulation) bool {
	hasRepairWithoutSpace := func(t *topicModel) bool { return len(t.awaitsSpace) > 0 }
	if slices.ContainsFunc(topics, hasRepairWithoutSpace) {
		return true
	}
	for _, m := range sim.moves {
		if !m.IsRepair() || m.Space() <= 0 {
			continue // Only a repair that is known to need space is a reason to postpone other changes.
		}
		// There is one cause for each copy that can wait. The other copies are urgent.
		if len(causesThatCanWait(c, m)) < state.CountWithout(m.assignment.After, m.assignment.StartsFrom()) {
			return true
		}
	}
	return false
}

// addressesThatCanWait returns the addresses to postpone, sorted. These are the blocks that ask for copies that can
// wait, such as "broker.2" for the drain of a healthy broker. A copy between two log dirs of a broker can always wait.
func addressesThatCanWait(c *clusterModel, p *plans.Plan, sim *simulation) []plans.Address {
	addresses := lists.Map(p.LogDirMoves, func(m plans.LogDirMove) plans.Address { return m.Cause })
	for _, m := range sim.moves {
		addresses = append(addresses, causesThatCanWait(c, m)...)
	}
	isTopic := func(address plans.Address) bool {
		_, ok := address.Topic()
		return ok
	}
	// If a topic is postponed, new broker defaults are postponed too. For example, a higher min.insync.replicas can
	// stop the writes of a topic that still waits for more replicas.
	if slices.ContainsFunc(addresses, isTopic) {
		for _, change := range p.Values {
			if change.Kind() == state.BrokerDefaults {
				addresses = append(addresses, plans.EntityAddress(change.Entity))
			}
		}
	}
	slices.Sort(addresses)
	return slices.Compact(addresses)
}

func (w postponement) has(address plans.Address) bool {
	_, found := slices.BinarySearch(w.addresses, address)
	return found
}

// narrow returns a scope without the postponed addresses. One exception is a postponed broker that has urgentKeys:
// the broker stays in the scope, limited to those keys. For example, if broker 2 has drain = true and
// leaders = false, the drain is postponed, but the broker still gives up its leaders.
func (w postponement) narrow(scope plans.Scope, d *config.Desired, s *state.Snapshot) plans.Scope {
	if len(w.addresses) == 0 {
		return scope
	}
	addresses := slices.Clone(scope.Addresses)
	if !scope.Limited {
		addresses = declaredAddresses(d, s) // A scope cannot say "everything except", so list everything first.
	}
	addresses = slices.DeleteFunc(addresses, w.has)
	keys := w.remainingKeys(scope, d)
	for _, key := range keys {
		addresses = append(addresses, key.Address) // A scope lists the address of each of its keys.
	}
	return plans.Scope{
		Limited:   true,
		Addresses: slices.Compact(slices.Sorted(slices.Values(addresses))),
		IsMerge:   scope.IsMerge,
		Keys:      keys,
		Unmoved:   scope.Unmoved,
	}
}

// remainingKeys returns the Keys of the narrowed scope, sorted. These are the scope's keys at addresses that are not
// postponed, and those urgentKeys of postponed brokers that the scope includes.
func (w postponement) remainingKeys(scope plans.Scope, d *config.Desired) []plans.Key {
	keys := lists.Filter(scope.Keys, func(k plans.Key) bool { return !w.has(k.Address) })
	for _, b := range d.Brokers {
		if w.has(plans.BrokerAddress(b.ID)) {
			keys = append(keys, lists.Filter(urgentKeys(b), scope.HasKey)...)
		}
	}
	return slices.Compact(slices.SortedFunc(slices.Values(keys), plans.Key.Compare))
}

// urgentKeys returns the keys of a broker's block that are never postponed: its demotion and its dead log dirs.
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

// reportAndRestoreScope records the postponed changes as a hold. On entry, p.Scope is the result of
// narrow. The function sets p.Scope back to the requested scope.
func (w postponement) reportAndRestoreScope(p *plans.Plan, requested plans.Scope, r *diagnostics) {
	if len(w.addresses) == 0 {
		return
	}
	h, narrowed := plans.Hold{Until: plans.UntilOperator, IsAlone: true}, p.Scope
	for _, address := range w.addresses {
		keys := lists.Filter(requested.KeysOf(address), func(k plans.Key) bool { return !narrowed.HasKey(k) })
		// A request such as -target broker.2 lists no keys. A Key with only an address then stands for the whole change.
		if len(keys) == 0 {
			keys = []plans.Key{{Address: address}}
		}
		for _, key := range keys {
			h.Add(key, "it must wait for more disk space")
		}
	}
	p.Scope = requested
	leftOut := phrase.List("%s", lists.Map(w.addresses, plans.Address.Describe))
	summary := "The change of " + leftOut + " is left out, so that the repair can run"
	if w.awaitsDeletion {
		summary = "The change of " + leftOut + " needs the disk space of a topic that is not deleted yet"
	}
	h.Why = whyHeld("", "awaits_space", diag.Source{}, summary,
		"Otherwise the plan would be refused: "+w.refusal.Summary+". "+w.refusal.Detail, w.refusal.Remedies...)
	r.hold(p, h)
}
