package config

import (
	"slices"

	"ballast/config/diag"
	"ballast/state"
)

// This file has the rules for hosted clusters, which are declared with place_replicas = false. Such a cluster
// chooses brokers and leaders itself, so a declaration that asks for a placement is an error.

// TreatDenialsAsNotOfferedIfHosted returns the snapshot that plans and reports should use. It returns s.Hosted() for a
// hosted cluster, and s itself for any other.
func (c *Cluster) TreatDenialsAsNotOfferedIfHosted(s *state.Snapshot) *state.Snapshot {
	if c.Hosted {
		return s.Hosted()
	}
	return s
}

// HostedLine returns "place_replicas = false" with its file and line, for errors that this setting causes.
func (c *Cluster) HostedLine() string {
	if c.HostedSource.File == "" {
		return "place_replicas = false"
	}
	return "place_replicas = false (" + c.HostedSource.Place() + ")"
}

// NotHostedAdvice is the last sentence of each error caused by place_replicas = false. That
// setting can be wrong, because import also writes it if ballast merely lacks a permission.
const NotHostedAdvice = "If the cluster lets ballast place replicas, remove that line instead."

// needsPlacement returns the error for a declaration that needs a move, an election or a cordon.
func (c *Cluster) needsPlacement(what string, at diag.Source) diag.Diagnostic {
	detail := "With " + c.HostedLine() + ", the cluster chooses brokers and leaders. " +
		"Remove this declaration. " + NotHostedAdvice
	return diag.ErrorAt("needs_placement", what+" needs ballast to place replicas", detail, at.Range())
}

// checkHosted reports the top-level blocks that ask for placement.
func (l *loader) checkHosted(d *Desired) {
	if !d.Cluster.Hosted {
		return
	}
	for _, b := range d.Brokers {
		if b.Drain || b.Dead || b.NoLeaders || slices.ContainsFunc(b.LogDirs, LogDir.Empties) {
			l.add(d.Cluster.needsPlacement("This broker block", b.Source))
		}
	}
	if d.Balance != nil {
		l.add(d.Cluster.needsPlacement("The balance block", d.Balance.Source))
	}
}

// checkHosted reports the first rule of a topic that asks for placement on a hosted cluster. Values that never
// move an existing replica or leader are allowed, such as rack_spread = "none" and balance = "keep".
func (c *topicCheck) checkHosted() {
	if !c.desired.Cluster.Hosted {
		return
	}
	replicas, leaders := &c.Replicas, &c.Leaders
	for _, rule := range []struct {
		attribute string
		isSet     bool
	}{
		{"replicas.racks", replicas.Racks != nil},
		{"replicas.brokers", replicas.Brokers != nil},
		{"replicas.class", replicas.Class != ""},
		{"replicas.rack_spread", replicas.RackSpread == SpreadEven || replicas.RackSpread == SpreadDistinct},
		{"replicas.per_rack", replicas.PerRack != nil},
		{"replicas.pin", len(replicas.Pin) > 0},
		{"replicas.balance", replicas.Balance == BalanceTopic},
		{"leaders.racks", len(leaders.Racks) > 0},
		{"leaders.brokers", len(leaders.Brokers) > 0},
		{"leaders.sites", len(leaders.Sites) > 0},
		{"leaders.balance", leaders.Balance == BalanceTopic},
	} {
		if rule.isSet {
			c.found = append(c.found, c.desired.Cluster.needsPlacement(rule.attribute, c.At(rule.attribute)))
			return
		}
	}
}
