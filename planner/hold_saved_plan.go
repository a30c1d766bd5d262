package planner

import (
	"cmp"
	"maps"
	"slices"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/findings"
	"ballast/planner/plans"
	"ballast/state"
)

// This file asks the guards about a saved plan. The cluster can have changed in a way that the plan's own values do not
// show, as when a group has begun to read a topic that gets its first ACL.

// HeldNow returns a sentence for each change of a saved plan that the cluster still lacks, and that a guard would now
// hold back. d has no files if the plan is applied without them. The snapshot needs the facts of NeedsOfSavedPlan.
func HeldNow(d *config.Desired, p *plans.Plan, s *state.Snapshot) (reasons []string) {
	c, p := newClusterModel(filesForGuards(d, p), s), withoutAppliedACLs(p, s)
	c.scope = p.Scope
	p.Holds = askGuards(c, p, replayAfterMovesInFlight(s, c.topology).snapshotAfter(p))
	reasonOf := map[plans.Key]string{}
	for _, h := range p.Holds {
		for _, u := range h.Changes {
			reasonOf[u.Key] = u.String()
		}
	}
	for e, key := range heldEdits(c, p) {
		if !isApplied(e, s) {
			reasons = append(reasons, cmp.Or(reasonOf[key], key.Describe()+": it must wait"))
		}
	}
	return lists.SortedUnique(append(reasons, movesWithoutConsent(c, p)...))
}

// movesWithoutConsent is HeldNow for the moves that have not started. It leaves those to the run's own gate whose risk
// a config of the plan can end.
func movesWithoutConsent(c *clusterModel, p *plans.Plan) (reasons []string) {
	defaults := c.brokerDefaults()
	for e := range p.Edits() {
		tp, _ := e.MovedPartition()
		if e.Assignment == nil || c.snapshot.Partition(tp) == nil || isApplied(&e, c.snapshot) {
			continue
		}
		configs := plans.ReplicaConfigs{BrokerDefaults: defaults, Topic: c.snapshot.Topic(tp.Topic).Config}
		for _, r := range risksOfList(c.topology, configs, c.snapshot.Partition(tp), e.Assignment.After) {
			isAllowed := p.AcceptedRisks.Has(tp.Topic, r) || r.HasConsent(c.fullConfig, tp.Topic)
			if !isAllowed && !e.Change.ConfigsGuardMoves {
				reasons = append(reasons, e.Address.Describe()+": "+r.String())
			}
		}
	}
	return reasons
}

// NeedsOfSavedPlan returns the costly facts that HeldNow needs. The snapshot must have the ACLs.
func NeedsOfSavedPlan(d *config.Desired, p *plans.Plan, s *state.Snapshot) findings.Needs {
	return findings.NeedsOfGuards(filesForGuards(d, p), s, p)
}

// ignoredHolds returns the value of plans.Plan.IgnoredHolds.
func ignoredHolds(d *config.Desired) config.IgnoredWarnings {
	ignored := maps.Clone(d.IgnoredWarnings)
	maps.DeleteFunc(ignored, func(code diag.Code, _ []string) bool { return diag.Lookup(code).Class != diag.Held })
	if len(ignored) == 0 {
		return nil
	}
	return ignored
}

// filesForGuards returns the configuration by which guards evaluate a saved plan. Files that ask for all its changes
// decide alone, so that a removed ignore_warning block counts. Otherwise the plan adds what its own files had.
func filesForGuards(d *config.Desired, p *plans.Plan) *config.Desired {
	if len(d.Files) > 0 && Undeclared(d, p) == "" {
		return d
	}
	files := *d
	files.Cluster.Hosted = d.Cluster.Hosted || len(p.Brokers) == 0 // Only a hosted plan has no table of brokers.
	files.IgnoredWarnings = config.IgnoredWarnings{}
	// An earlier plan lacks IgnoredHolds, and has only the codes. Such a code counts if the plan shows no such warning,
	// because it was then turned off for all that the plan changes.
	for _, code := range p.IgnoredWarnings {
		if !slices.ContainsFunc(p.Diagnostics, func(w diag.Diagnostic) bool { return w.Code == code && !w.Waits }) {
			files.IgnoredWarnings[code] = nil
		}
	}
	maps.Copy(files.IgnoredWarnings, p.IgnoredHolds)
	maps.Copy(files.IgnoredWarnings, d.IgnoredWarnings)
	return &files
}

// withoutAppliedACLs returns a copy of a plan without the grants and revocations that the cluster already has.
func withoutAppliedACLs(p *plans.Plan, s *state.Snapshot) *plans.Plan {
	rest, exists := *p, lists.Set(s.ACLs())
	rest.IgnoredWarnings = slices.Clone(p.IgnoredWarnings) // Guards add to it.
	rest.Access = lists.Map(p.Access, func(c plans.AccessChange) plans.AccessChange {
		c.Grants = lists.Filter(c.Grants, func(acl state.ACL) bool { return !exists[acl] })
		c.Revocations = lists.Filter(c.Revocations, func(acl state.ACL) bool { return exists[acl] })
		return c
	})
	return &rest
}

// isApplied reports whether an earlier run of a plan has made an edit that is not about an ACL.
func isApplied(e *plans.Edit, s *state.Snapshot) bool {
	if tp, _ := e.MovedPartition(); e.Assignment != nil {
		live := s.Partition(tp)
		return live != nil && slices.Equal(live.Target(), e.Assignment.After)
	}
	_, after := e.Explicit()
	return e.ACL == nil && e.Same(e.Read(s).Value, after)
}
