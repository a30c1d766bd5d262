package planner

import (
	"fmt"
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// declarations returns what a configuration declares for each address. Two declarations are
// equal if their JSON is. An address that is added here works with -base and -target.
func declarations(d *config.Desired, s *state.Snapshot) map[plans.Address]any {
	all := map[plans.Address]any{}
	for _, t := range selectTopics(d, s) {
		if t.want != nil || t.absent != nil || t.role == roleBroken || len(t.errors) > 0 {
			all[plans.TopicAddress(t.name)] = []any{t.role, t.want, t.absent, classOf(d, t.want)}
		}
	}
	for _, b := range d.Brokers {
		all[plans.BrokerAddress(b.ID)] = b
	}
	for _, team := range d.Teams {
		if team.Broken {
			all[plans.Address(team.Address())] = team
		}
	}
	if d.Balance != nil {
		all[plans.BalanceAddress] = d.Balance
	}
	for _, a := range d.Access(s.ACLs()) {
		all[plans.AccessAddress(a.Grantee)] = []any{a.Declared, a.Broken, a.Block.Folder}
	}
	return all
}

// ScopeOf returns the scope that Make uses: o.Scope, with the addresses that o.Targets
// match. It also returns an error for each target that matches nothing.
func ScopeOf(d *config.Desired, s *state.Snapshot, o Options) (plans.Scope, []config.Diagnostic) {
	if len(o.Targets) == 0 {
		return o.Scope, nil
	}
	r := &report{}
	declared := declarations(d, s)
	addresses := slices.Clone(o.Scope.Addresses)
	for _, target := range o.Targets {
		globs, err := d.ExpandTargets([]string{target})
		if err != nil {
			r.fail("unknown_team", "", config.Source{}, "Invalid -target", "Cannot use it, because "+err.Error())
			continue
		}
		before := len(addresses)
		for address := range declared {
			if config.MatchesAny(globs, string(address)) {
				addresses = append(addresses, address)
			}
		}
		if len(addresses) == before {
			r.fail("target_unknown", "", config.Source{}, fmt.Sprintf("Nothing matches the target %q", target),
				"A target is something that the configuration declares: topic.NAME with the topic's Kafka name, "+
					"broker.ID, balance, principal.NAME or team.NAME. * matches any characters.")
		}
	}
	return plans.Only(addresses...), r.list
}

// newScoped returns the cluster and its topics as a plan with a scope sees them.
func newScoped(d *config.Desired, s *state.Snapshot, scope plans.Scope) (*cluster, []*topic) {
	c := newCluster(withinScope(d, scope), s)
	c.scope = scope
	c.declared = d
	for _, block := range d.Brokers {
		b, within := c.broker(block.ID), c.config.DeclaredBroker(block.ID)
		b.closed = b.closed || ((block.Drain || block.Dead) && !within.Drain && !within.Dead)
		b.noNewLeaders = block.NoLeaders && !within.NoLeaders
		b.closeLogDirs(slices.DeleteFunc(slices.Clone(block.LogDirs), func(dir config.LogDir) bool { return slices.Contains(within.LogDirs, dir) }))
	}
	topics := selectTopics(c.config, s)
	for _, t := range topics {
		if !scope.Has(plans.TopicAddress(t.name)) {
			leaveOut(c, t)
		}
		limitToKeys(scope, t)
	}
	findOverflow(c, topics)
	return c, topics
}

// withinScope returns a configuration without the drains, leader changes and balance that
// are outside of a scope.
func withinScope(d *config.Desired, scope plans.Scope) *config.Desired {
	within := *d
	if !scope.Has(plans.BalanceAddress) {
		within.Balance = nil
	}
	within.Brokers = slices.Clone(d.Brokers)
	for i := range within.Brokers {
		within.Brokers[i] = brokerWithin(scope, d.Brokers[i])
	}
	return &within
}

// leaveOut keeps a topic's own declaration from starting anything. Brokers and the balance
// can still move its replicas, within its rules.
func leaveOut(c *cluster, t *topic) {
	if !t.hasSettings() && t.role != roleAbsent {
		return
	}
	t.outOfScope = true
	if len(t.errors) > 0 {
		t.errors = nil
		t.role = roleBroken
		return
	}
	onChangedBroker := slices.ContainsFunc(c.config.Brokers, func(b config.Broker) bool {
		return c.scope.Has(plans.BrokerAddress(b.ID)) && t.live.HasReplicasOn(b.ID)
	})
	switch {
	case t.live == nil || (!onChangedBroker && c.config.Balance == nil):
		t.role = roleUnmanaged
		t.want = nil
	case t.role == roleAbsent:
		t.role = roleLeavesDraining
	default:
		rules := *t.want
		rules.Partitions = 0
		rules.ReplicationFactor = 0
		t.role = rolePassive
		t.want = &rules
	}
}

// leaveCordons finds the partitions that get other replicas, but would keep one on a broker that
// is cordoned for a drain outside of the scope. Kafka 4.4 refuses such lists, so these partitions
// leave that broker now. It reports whether the topic must be placed again.
func leaveCordons(c *cluster, t *topic) (again bool) {
	isCordoned := func(id state.BrokerID) bool { return c.broker(id).closed && c.broker(id).Cordoned }
	if !c.scope.Limited {
		return false
	}
	for i := range t.livePartitions() {
		p := &t.live.Partitions[i]
		if t.leavesCordons[p.ID] || state.SameSet(p.Target(), t.after[i]) || !slices.ContainsFunc(t.after[i], isCordoned) {
			continue
		}
		if t.leavesCordons == nil {
			t.leavesCordons = map[int32]bool{}
		}
		t.leavesCordons[p.ID] = true
		again = true
	}
	return again
}

// DiagnosticsIn returns the diagnostics of a configuration that matter to a plan with a scope.
// d is nil if it could not be read.
func DiagnosticsIn(scope plans.Scope, d *config.Desired, diags []config.Diagnostic) []config.Diagnostic {
	affected := affectedBy(d, scope)
	return slices.DeleteFunc(slices.Clone(diags), func(diag config.Diagnostic) bool {
		return diag.Address != "" && !affected.Has(plans.Address(diag.Address))
	})
}

// affectedBy returns the addresses whose errors stop a plan with a limited scope: its own, their
// teams, and the top blocks of their principals.
func affectedBy(d *config.Desired, scope plans.Scope) plans.Scope {
	if d == nil || !scope.Limited {
		return scope
	}
	addresses := slices.Clone(scope.Addresses)
	for _, address := range scope.Addresses {
		team := config.Team{}
		if topic, ok := address.Topic(); ok {
			team.Name = d.TeamOf(topic)
		} else if g, ok := address.Grantee(); ok {
			team.Name = g.Team
			addresses = append(addresses, plans.AccessAddress(config.Grantee{Principal: g.Principal}))
		}
		addresses = append(addresses, plans.Address(team.Address()))
	}
	return plans.Only(addresses...)
}

// warnPartial says what a plan with targets leaves out.
func warnPartial(c *cluster, topics []*topic, p *plans.Plan, r *report) {
	detail := fmt.Sprintf("It covers only %s. For the whole plan, leave out -target.", strings.Join(p.Targets, ", "))
	var kept []string
	for _, t := range topics {
		if t.outOfScope && t.absent != nil && t.live != nil {
			kept = append(kept, t.name)
		}
	}
	if len(kept) > 0 {
		detail += fmt.Sprintf("\nNot deleted: %s.", phrase.List("%q", kept))
	}
	if closed := c.where(func(b *broker) bool { return b.closed }); len(closed) > 0 {
		detail += fmt.Sprintf("\nNot drained: broker %s.", phrase.List("%d", c.ids(closed)))
	}
	if len(c.config.Policies) > 0 {
		detail += "\nPolicies see only this part of the plan."
	}
	r.warn("partial_plan", "", config.Source{}, "This is a partial plan", detail)
}
