package planner

import (
	"cmp"
	"fmt"
	"slices"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// futureBrokers returns the blocks of brokers that the cluster does not have yet. A block that
// drains its broker or declares it dead is for one that has left.
func futureBrokers(d *config.Desired, s *state.Snapshot) []config.Broker {
	return slices.DeleteFunc(slices.Clone(d.Brokers), func(b config.Broker) bool {
		hasReplicas := func(t state.Topic) bool { return t.HasReplicasOn(b.ID) }
		return b.Drain || b.Dead || s.Broker(b.ID) != nil || slices.ContainsFunc(s.Topics, hasReplicas)
	})
}

// withFutureBrokers returns a snapshot that also has the futureBrokers, alive and empty, and their ids.
func withFutureBrokers(d *config.Desired, s *state.Snapshot) (*state.Snapshot, []state.BrokerID) {
	out := *s
	out.Brokers = slices.Clone(s.Brokers)
	var ids []state.BrokerID
	for _, b := range futureBrokers(d, s) {
		out.Brokers = append(out.Brokers, state.Broker{ID: b.ID, Rack: b.Rack, Alive: true})
		ids = append(ids, b.ID)
	}
	slices.SortFunc(out.Brokers, func(a, b state.Broker) int { return cmp.Compare(a.ID, b.ID) })
	slices.Sort(ids)
	return &out, ids
}

// checkWhatIf says which brokers a plan with Options.WhatIf assumes. That there are none is an error.
func checkWhatIf(assumed []state.BrokerID, r *report) {
	if len(assumed) == 0 {
		r.fail("what_if_no_brokers", "", config.Source{}, "-what-if has no new brokers to assume",
			`Declare each broker that you plan to add, for instance: broker "13" { rack = "r1" }`)
		return
	}
	r.warn("what_if", "", config.Source{}, fmt.Sprintf("This plan assumes new, empty %s", nounAndList("broker", "%d", assumed)),
		"It cannot be saved or applied. Plan again without -what-if once the brokers run.")
}

// warnFutureBrokers names the declared brokers in scope that the plan cannot use yet.
func warnFutureBrokers(c *cluster, r *report) {
	var ids []state.BrokerID
	var at config.Source
	for _, b := range futureBrokers(c.declared, c.snapshot) {
		if c.scope.Has(plans.BrokerAddress(b.ID)) || c.config.Balance != nil {
			ids = append(ids, b.ID)
			at = cmp.Or(at, b.Source)
		}
	}
	if len(ids) > 0 {
		r.warn("broker_not_registered", "", at,
			fmt.Sprintf("The cluster does not have %s, so this plan places nothing there", nounAndList("broker", "%d", ids)),
			"The cluster has "+phrase.Count(len(c.snapshot.Brokers), "broker")+". To see a plan with the declared ones, "+
				"run `ballast plan -what-if`. If a broker is gone for good, remove its block.")
	}
}
