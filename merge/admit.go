package merge

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/plans"
	"ballast/state"
)

// Planner plans some keys of a configuration from the live cluster. It can be called many times.
type Planner func(d *config.Desired, scope plans.Scope) *plans.Plan

// unit is keys that are written together or not at all.
type unit struct {
	address plans.Address // the plan's errors about it have this address
	team    string        // the team that owns the address, or ""
	changes []*change
	keys    []plans.Key // what it adds to the scope
	reason  string      // why it was not admitted
}

// unitsOf groups the changes that are written. Keys of this run come first, so that old keys
// which cannot start use up neither a policy's limit nor maxPlans.
func unitsOf(changes []*change, head *declarations, live *state.Snapshot) []*unit {
	type group struct {
		key         plans.Key
		since, team string
	}
	var units []*unit
	groups := map[group]*unit{}
	for _, c := range changes {
		if c.verdict != writes {
			continue
		}
		g := group{key: c.Key}
		switch topic := topicOf(c.Key); {
		case topic != "" && live.Topic(topic) == nil:
			g = group{key: plans.Key{Address: c.Address}}
		case c.Field == plans.FieldACL, c.Field == plans.FieldValue, c.Field == plans.FieldConfig && state.IsRetentionKey(c.Item):
			// A revocation must not go without the grant that replaces it, and values can depend on each other.
			g = group{key: plans.Key{Address: c.Address, Field: c.Field}, since: c.Since}
		}
		if c.Field == plans.FieldACL {
			g.team = head.GranteeOf(c.acl()).Team
		}
		if groups[g] == nil {
			groups[g] = &unit{address: c.Address}
			units = append(units, groups[g])
		}
		groups[g].add(c, head, live)
	}
	for _, u := range units {
		u.team = u.address.Team(&head.Desired)
	}
	isOld := func(u *unit) bool { return !slices.ContainsFunc(u.changes, func(c *change) bool { return c.fresh }) }
	return slices.Concat(slices.DeleteFunc(slices.Clone(units), isOld), slices.DeleteFunc(units, func(u *unit) bool { return !isOld(u) }))
}

func (u *unit) add(c *change, head *declarations, live *state.Snapshot) {
	u.changes = append(u.changes, c)
	if len(c.Closed) > 0 && len(c.partitions) > 0 {
		for _, p := range c.partitions {
			u.keys = append(u.keys, plans.TopicKey(topicOf(c.Key), c.Field, strconv.Itoa(int(p))))
		}
		return
	}
	u.keys = append(u.keys, c.Key)
	if c.Field != plans.FieldACL {
		return
	}
	u.address = plans.AccessAddress(head.GranteeOf(c.acl()))
	if c.target.isDeclared() {
		return
	}
	for _, acl := range c.implied(live.Access) {
		if !head.implies(acl) {
			u.keys = append(u.keys, plans.ACLKey(acl))
		}
	}
}

// scopeOf returns the scope of some units.
func scopeOf(units []*unit) plans.Scope {
	var keys []plans.Key
	var addresses []plans.Address
	for _, u := range units {
		keys = append(keys, u.keys...)
		addresses = append(addresses, u.address)
	}
	return plans.OnlyKeys(keys, addresses...)
}

// desiredFor returns the configuration to plan from. It also declares what only the open keys
// know: which drains have been stopped, which blocks of plain values are removed, and how much the balance can still copy.
func desiredFor(changes []*change, head *config.Desired) *config.Desired {
	d := *head
	d.Values = withRemovedBlocks(d.Values, changes)
	for _, c := range changes {
		if c.Key == plans.BalanceKey && d.Balance != nil && d.Balance.MaxCopy != nil {
			d.Balance = new(*d.Balance)
			d.Balance.MaxCopy = new(max(0, *d.Balance.MaxCopy-c.Copied))
		}
		if id, _ := c.Address.Broker(); c.stopsDrain() {
			block := d.DeclaredBroker(id)
			block.Undrain = true
			d.Brokers = append(slices.DeleteFunc(slices.Clone(d.Brokers), func(b config.Broker) bool { return b.ID == id }), block)
			slices.SortFunc(d.Brokers, func(a, b config.Broker) int { return cmp.Compare(a.ID, b.ID) })
		}
	}
	return &d
}

// maxPlans limits the search for the keys that cause an error. It is the number of failed plans per
// team, so that one team's errors use up no other's share. Keys without a team share one limit.
const maxPlans = 16

// admission widens a plan, unit by unit, for as long as it can be applied.
type admission struct {
	makePlan Planner
	desired  *config.Desired
	live     *state.Snapshot

	plan     *plans.Plan // the plan for the admitted units
	admitted []*unit
	refused  []*unit
	failures map[string]int // by team
}

// admitAll returns a plan with as many units as possible, and lets the others wait. The plan is
// errored if even one without keys is.
func (a *admission) admitAll(units []*unit) *plans.Plan {
	all := a.makePlan(a.desired, scopeOf(units))
	objections := a.objections(all)
	if len(objections) == 0 || len(units) == 0 {
		return all
	}
	if a.plan = a.makePlan(a.desired, scopeOf(nil)); a.plan.Errored {
		return a.plan
	}
	a.failures = map[string]int{}
	a.split(units, objections)
	// A key can need another one of its topic, as a higher min ISR needs more replicas.
	progressed := map[plans.Address]bool{}
	for _, u := range a.admitted {
		progressed[u.address] = true
	}
	a.admit(slices.DeleteFunc(slices.Clone(a.refused), func(u *unit) bool { return !progressed[u.address] || a.isSpent(u) }))
	for _, u := range a.refused {
		if u.reason == "" {
			continue
		}
		for _, c := range u.changes {
			c.wait(u.reason)
		}
	}
	return a.plan
}

// admit adds as many candidates to the plan as it can.
func (a *admission) admit(candidates []*unit) {
	a.refuse(lists.Filter(candidates, a.isSpent), map[plans.Address]string{"": "too many other changes have errors"})
	if candidates = slices.DeleteFunc(slices.Clone(candidates), a.isSpent); len(candidates) == 0 {
		return
	}
	p := a.makePlan(a.desired, scopeOf(slices.Concat(a.admitted, candidates)))
	if objections := a.objections(p); len(objections) > 0 {
		a.split(candidates, objections)
		return
	}
	a.plan = p
	a.admitted = append(a.admitted, candidates...)
	for _, u := range candidates {
		u.reason = ""
	}
}

func (a *admission) isSpent(u *unit) bool { return a.failures[u.team] >= maxPlans }

// split tries parts of the candidates that have failed together.
func (a *admission) split(candidates []*unit, objections map[plans.Address]string) {
	var blameless, first, further []*unit
	seen := map[plans.Address]bool{}
	for _, u := range candidates {
		switch {
		case objections[u.address] == "":
			blameless = append(blameless, u)
		case seen[u.address]:
			further = append(further, u)
		default:
			first = append(first, u)
		}
		seen[u.address] = true
	}
	teams, blamed := teamsOf(candidates), teamsOf(first)
	if len(teams) == 1 {
		blamed = teams
	}
	for _, team := range blamed {
		a.failures[team]++
	}
	switch {
	case len(candidates) == 1, len(first) == len(candidates):
		a.refuse(candidates, objections)
	case len(blamed) == 0: // the error names no candidate, as that of a policy about the whole plan
		for half := range slices.Chunk(teams, (len(teams)+1)/2) {
			a.admit(lists.Filter(candidates, func(u *unit) bool { return slices.Contains(half, u.team) }))
		}
	case len(first) == 0:
		a.admit(blameless[:len(blameless)/2])
		a.admit(blameless[len(blameless)/2:])
	default:
		a.admit(blameless)
		a.admit(first)
		a.admit(further)
	}
}

// teamsOf returns the teams of some units, in the order of their first ones.
func teamsOf(units []*unit) (teams []string) {
	for _, u := range units {
		if !slices.Contains(teams, u.team) {
			teams = append(teams, u.team)
		}
	}
	return teams
}

func (a *admission) refuse(units []*unit, objections map[plans.Address]string) {
	other := objections[slices.Min(slices.Collect(maps.Keys(objections)))]
	for _, u := range units {
		u.reason = cmp.Or(objections[u.address], other)
	}
	a.refused = append(a.refused, units...)
}

// objections returns why a plan cannot be applied, by address. Errors of the whole plan have
// the empty address.
func (a *admission) objections(p *plans.Plan) map[plans.Address]string {
	objections := map[plans.Address]string{}
	for i := range p.Changes {
		if why := a.objectionToLoss(&p.Changes[i]); why != "" {
			objections[plans.TopicAddress(p.Changes[i].Topic)] = why
		}
	}
	for _, c := range plans.ValueChangesWithoutConsent(p) {
		objections[plans.EntityAddress(c.Entity)] = "it deletes records, and its block does not have allow_data_loss = true"
	}
	for _, d := range slices.Backward(p.Diagnostics) {
		if d.Severity == diag.SeverityError {
			objections[plans.Address(d.Address)] = reasonOf(d)
		}
	}
	return objections
}

// objectionToLoss says why a change must not delete its records, or returns "". Consent is for
// the topic as it is declared, so it does not cover a mix with values that were set by hand.
func (a *admission) objectionToLoss(c *plans.Change) string {
	if !c.LosesData() {
		return ""
	}
	if !c.AllowDataLoss {
		return "it deletes records, and the topic's block does not have allow_data_loss = true"
	}
	want, t := a.desired.Topic(c.Topic), a.live.Topic(c.Topic)
	overrides := t.Overrides()
	maps.Copy(overrides, want.Config)
	for _, name := range slices.Sorted(maps.Keys(overrides)) {
		declared := plans.Absent
		if text, isSet := want.Config[name]; isSet {
			declared = strconv.Quote(text)
		} else if topicconfig.IsForeignKey(name, want.IgnoreConfig) {
			continue
		}
		key, live := plans.TopicKey(c.Topic, plans.FieldConfig, name), liveConfig(t, name)
		if state.IsRetentionKey(name) && c.Changed(name) == nil && !same(key, live, declared) {
			return fmt.Sprintf("it deletes records, and %s is %s, not as declared", name, show(key, live))
		}
	}
	return ""
}
