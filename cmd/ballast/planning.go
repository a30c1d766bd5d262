package main

import (
	"slices"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/apply/temporary"
	"ballast/config"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
)

// planning is a plan with what it was made from. plan, apply, drift and consumers share
// it, so that they see the same changes.
type planning struct {
	workspace // without a client and a journal if a snapshot is planned
	plan      *plans.Plan
	options   planner.Options
	snapshot  *state.Snapshot // nil if nothing could be read
	saved     savedSnapshot

	beforeRead    func() error  // runs between connecting to a cluster and reading it; can be nil
	trafficWindow time.Duration // used if the balance needs traffic and -traffic is not given
}

// savedSnapshot is the result of reading the file of -snapshot.
type savedSnapshot struct {
	snapshot *state.Snapshot
	warnings []config.Diagnostic
	err      error
}

// makePlan loads the configuration, reads a snapshot or the cluster, and plans. It
// always returns a plan, which contains the errors.
func makePlan(c *cli.Context, dir string) *planning {
	m := newPlanning(c, dir)
	m.options.Targets = targets(c)
	m.overrideThrottle(throttleOf(c))
	if m.observe(c) {
		m.plan = m.planWithin(c, m.loaded.Desired, plans.Scope{})
	}
	return m
}

// newPlanning is the first part of makePlan: it loads the configuration, and the file of
// -snapshot at the same time. For thousands of topics, both take about as long.
func newPlanning(c *cli.Context, dir string) *planning {
	m := &planning{workspace: workspace{dir: dir}, trafficWindow: defaultTrafficWindow}
	var reading sync.WaitGroup
	if file := c.String("snapshot"); file != "" {
		reading.Go(func() { m.saved.snapshot, m.saved.warnings, m.saved.err = readSnapshot(file) })
	}
	m.loaded = load(c, dir)
	reading.Wait()
	m.options = planner.Options{
		Tool:              toolName(),
		WarnOfUnchanged:   c.Command.Name == "drift",
		ConfigDiagnostics: slices.Clone(m.loaded.Diagnostics),
	}
	return m
}

// overrideThrottle replaces the configured throttle, unless the new one is nil.
func (m *planning) overrideThrottle(throttle *config.Throttle) {
	if throttle != nil && m.loaded.Desired != nil {
		m.loaded.Desired.Apply.Throttle = *throttle
	}
}

// observe reads the state to plan from. If that fails, it sets a plan with the errors and
// returns false.
func (m *planning) observe(c *cli.Context) bool {
	if m.loaded.Desired == nil {
		m.plan = planner.Errored(m.options, nil)
		return false
	}
	snap, err := m.read(c)
	if err != nil {
		m.plan = planner.Errored(m.options, []config.Diagnostic{diagnosticOf(err, "cluster_unreadable")})
		return false
	}
	m.snapshot = snap
	return true
}

// planWithin makes a plan from the observed state. If the brokers would refuse the changes
// of some topics, it plans again with these as errors.
func (m *planning) planWithin(c *cli.Context, d *config.Desired, scope plans.Scope) *plans.Plan {
	m.options.Scope = scope
	options := m.options
	p := planner.Make(d, m.snapshot, options)
	if options.Refused = m.refusalsOf(c.Context, p); len(options.Refused) > 0 {
		return planner.Make(d, m.snapshot, options)
	}
	return p
}

// read reads the snapshot of the flags, or else the cluster and its journal.
func (m *planning) read(c *cli.Context) (*state.Snapshot, error) {
	traffic, err := trafficOf(c)
	if err != nil {
		return nil, withCode("traffic_invalid", err)
	}
	if c.String("snapshot") != "" {
		return m.readSaved(c.Duration("max-snapshot-age"), traffic)
	}
	return m.readLive(c, traffic)
}

// readSaved checks and returns the snapshot of -snapshot. A maxAge of 0 allows any age.
func (m *planning) readSaved(maxAge time.Duration, t *trafficMeter) (*state.Snapshot, error) {
	if m.saved.err != nil {
		return nil, withCode("snapshot_unreadable", m.saved.err)
	}
	snap := m.saved.snapshot
	if err := checkSnapshotAge(snap, maxAge); err != nil {
		return nil, err
	}
	m.options.ConfigDiagnostics = append(m.options.ConfigDiagnostics, m.saved.warnings...)
	return snap, withCode("traffic_invalid", t.measureSaved(snap))
}

// readLive connects to the cluster and reads it. The result does not show a min ISR that an apply
// holds during a copy, so that a new plan does not reset it early.
func (m *planning) readLive(c *cli.Context, t *trafficMeter) (_ *state.Snapshot, err error) {
	d := m.loaded.Desired
	if m.Client, err = dial(c, d); err != nil {
		return nil, withCode(codeUnreachable, err)
	}
	if err := m.openJournal(c, nil); err != nil {
		return nil, withCode("journal_unusable", err)
	}
	if m.beforeRead != nil {
		if err := m.beforeRead(); err != nil {
			return nil, err
		}
	}
	snap, err := m.readCluster(c, t)
	if err == nil {
		err = m.CheckTopics(c.Context, snap, declaredNames(d))
	}
	if err == nil && len(d.Principals) > 0 {
		snap.Access, err = m.Access(c.Context)
	}
	if err != nil {
		return nil, readError(c, err)
	}
	memory, err := readJournal(c.Context, m.journal)
	if err != nil {
		m.options.ConfigDiagnostics = append(m.options.ConfigDiagnostics, config.Diagnostic{
			Severity: config.SeverityWarning,
			Code:     "journal_unreadable",
			Summary:  "Cannot read the journal",
			Detail:   "All moves in progress count as another tool's, and apply will refuse the plan: " + err.Error(),
		})
	}
	m.options.Ours = memory.HasMove
	m.options.OursInLogDir = memory.HasLogDirMove
	return temporary.WithoutHolds(snap, memory.SortedSettings()), nil
}

// declaredNames returns the names of all topics that must exist, or must be absent.
func declaredNames(d *config.Desired) (names []string) {
	for i := range d.Topics {
		names = append(names, d.Topics[i].Name)
	}
	for i := range d.Absent {
		names = append(names, d.Absent[i].Name)
	}
	return names
}

// readCluster reads the live cluster of a plan. It measures by itself if the plan needs rates.
func (m *planning) readCluster(c *cli.Context, t *trafficMeter) (*state.Snapshot, error) {
	if file := c.String("sandbox"); file != "" {
		return m.readRehearsal(c, t, file)
	}
	if c.String("traffic") == "" && m.needsTraffic() {
		t.window = m.trafficWindow
		t.optional = true
	}
	return t.read(c.Context, m.Client)
}

// needsTraffic reports whether the plan balances by network.
func (m *planning) needsTraffic() bool {
	if !m.loaded.Desired.Balance.Uses(config.ByNetwork) {
		return false
	}
	scope, _ := planner.ScopeOf(m.loaded.Desired, &state.Snapshot{}, m.options) // for balance, live topics do not matter
	return scope.Has(plans.BalanceAddress)
}

// readRehearsal reads an embedded cluster. It has its own clock, so the rates are those of the
// snapshot that it started from.
func (m *planning) readRehearsal(c *cli.Context, t *trafficMeter, file string) (*state.Snapshot, error) {
	saved, _, err := readSnapshot(file)
	if err == nil {
		err = t.measureSaved(saved)
	}
	if err != nil {
		return nil, err
	}
	snap, err := m.Snapshot(c.Context)
	if err != nil {
		return nil, err
	}
	for tp, p := range snap.Partitions {
		if original := saved.Partition(tp); original != nil {
			p.WriteRate = original.WriteRate
			p.ReadRate = original.ReadRate
		}
	}
	return snap, nil
}
