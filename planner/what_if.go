package planner

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/dustin/go-humanize/english"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state"
)

// withFutureBrokers returns a shallow copy of a snapshot that also has the brokers which are declared but do not
// exist yet, alive and empty. It also returns their ids.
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

// checkWhatIf warns that a plan with Options.WhatIf assumes the given brokers. If there are none to
// assume, it reports an error.
func checkWhatIf(c *clusterModel, assumed []state.BrokerID, r *diagnostics) {
	if len(assumed) == 0 {
		r.fail("what_if_no_brokers", "", diag.Source{}, "-what-if has no new brokers to assume",
			`Declare each broker that you plan to add, for instance: broker "13" { rack = "r1" }`)
		return
	}
	detail := "It cannot be saved or applied. Plan again without -what-if once the brokers are running."
	// The new brokers take over data through the balance block, so the warning says how to include that block. If it is
	// declared (c.fullConfig) but outside the plan's scope (c.scopedConfig), a flag is enough. If it is not declared, the
	// remedy below declares it.
	isBalanceOutOfScope := c.fullConfig.Balance != nil && c.scopedConfig.Balance == nil
	if isBalanceOutOfScope {
		detail += " To see them take over data, add -target balance."
	}
	if racks := newRacks(c, assumed); len(racks) > 0 {
		noun := english.PluralWord(len(racks), "rack", "")
		detail += fmt.Sprintf(" No existing broker is in %s %s.", noun, phrase.List("%q", racks))
	}
	if rackless := c.withoutRack(c.indexes(assumed)); len(rackless) > 0 && len(c.usedRacks()) > 0 {
		example := fmt.Sprintf(`broker "%d" { rack = %q }`, rackless[0], c.usedRacks()[0])
		detail += " Declare their racks, for instance: " + example
	}
	var remedies []diag.Remedy
	if c.fullConfig.Balance == nil {
		remedies = append(remedies, diag.Remedy{Purpose: "To see them take over data", Declare: "balance {}"})
	}
	r.warn("what_if", "", diag.Source{}, "This plan assumes new, empty "+phrase.Brokers(assumed), detail, remedies...)
}

// newRacks returns the racks that have only assumed brokers. The warning names them, because a typo in a rack
// would change the forecast.
func newRacks(c *clusterModel, assumed []state.BrokerID) []string {
	hasExistingBroker := map[string]bool{}
	for _, b := range c.brokers {
		if !slices.Contains(assumed, b.ID) {
			hasExistingBroker[b.Rack] = true
		}
	}
	return slices.DeleteFunc(c.usedRacks(), func(rack string) bool { return hasExistingBroker[rack] })
}
