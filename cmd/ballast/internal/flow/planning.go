package flow

import (
	"context"
	"slices"
	"sync"
	"time"

	"ballast/apply/temporary"
	"ballast/cmd/ballast/internal/connect"
	"ballast/cmd/ballast/internal/failure"
	"ballast/cmd/ballast/internal/files"
	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/plans"
	"ballast/state"
)

// Planning is a plan with what it was made from. plan, apply, drift and consumers share
// it, so that they see the same changes.
type Planning struct {
	*Workspace // without a client and a journal if a snapshot is planned
	Plan       *plans.Plan
	Planner    planner.Options
	Snapshot   *state.Snapshot // nil if nothing could be read

	// These can be set between Start and Observe.
	BeforeRead    func() error  // runs between opening a cluster with its journal, and reading it; can be nil
	ReadACLs      bool          // also if the configuration has no principal block
	TrafficWindow time.Duration // used if the balance needs traffic and Options.Traffic is empty

	saved            savedSnapshot
	declaredThrottle *config.Throttle // if Options.Throttle has replaced it; otherwise nil
}

// savedSnapshot is the result of reading the file of -snapshot.
type savedSnapshot struct {
	snapshot *state.Snapshot
	warnings []diag.Diagnostic
	err      error
}

// MakePlan loads the configuration, reads a snapshot or the cluster, and plans the targets. It
// always sets Plan, which contains the errors.
func (m *Planning) MakePlan(ctx context.Context) {
	m.Start()
	m.Planner.Targets = m.Options.Targets
	if m.Observe(ctx) {
		m.Plan = m.PlanWithin(ctx, m.Loaded.Desired, plans.Scope{})
	}
}

// Start is the first part of MakePlan: it loads the configuration, and the snapshot file at the
// same time. For thousands of topics, both take about as long.
func (m *Planning) Start() {
	var reading sync.WaitGroup
	if file := m.Options.Snapshot; file != "" {
		reading.Go(func() { m.saved.snapshot, m.saved.warnings, m.saved.err = files.ReadSnapshot(file) })
	}
	m.Load()
	reading.Wait()
	if m.Options.Throttle != nil && m.Loaded.Desired != nil {
		m.declaredThrottle = new(m.Loaded.Desired.Apply.Throttle)
		m.Loaded.Desired.Apply.Throttle = *m.Options.Throttle
	}
	m.TrafficWindow = defaultTrafficWindow
	m.Planner = planner.Options{
		Tool:              m.Options.Tool,
		WhatIf:            m.Options.WhatIf,
		ConfigDiagnostics: slices.Clone(m.Loaded.Diagnostics),
	}
}

// Observe reads the state to plan from. If that fails, it sets a plan with the errors and
// returns false.
func (m *Planning) Observe(ctx context.Context) bool {
	if m.Loaded.Desired == nil {
		m.Plan = planner.Errored(m.Planner, nil)
		return false
	}
	snap, err := m.read(ctx)
	if err != nil {
		m.Plan = planner.Errored(m.Planner, []diag.Diagnostic{failure.Diagnostic(err, "cluster_unreadable")})
		return false
	}
	m.Snapshot = m.Loaded.Desired.Cluster.View(snap)
	return true
}

// PlanWithin makes a plan from the observed state. If the brokers would refuse the changes
// of some topics, it plans again with these as errors.
func (m *Planning) PlanWithin(ctx context.Context, d *config.Desired, scope plans.Scope) *plans.Plan {
	m.Planner.Scope = scope
	options := m.Planner
	p := planner.Make(d, m.Snapshot, options)
	refused := m.refusalsOf(ctx, p)
	if len(refused) > 0 && m.Client.AddFixedOverrides(ctx, m.Snapshot) {
		p = planner.Make(d, m.Snapshot, options)
		refused = m.refusalsOf(ctx, p)
	}
	if options.Refused = refused; len(refused) > 0 {
		return planner.Make(d, m.Snapshot, options)
	}
	return p
}

// read reads the snapshot file, or else the cluster and its journal.
func (m *Planning) read(ctx context.Context) (*state.Snapshot, error) {
	traffic, err := m.TrafficMeter()
	if err != nil {
		return nil, failure.WithCode("traffic_invalid", err)
	}
	if m.Options.Snapshot != "" {
		return m.readSaved(m.Options.MaxSnapshotAge, traffic)
	}
	return m.readLive(ctx, traffic)
}

// readSaved checks and returns the snapshot of -snapshot. A maxAge of 0 allows any age.
func (m *Planning) readSaved(maxAge time.Duration, t *TrafficMeter) (*state.Snapshot, error) {
	if m.saved.err != nil {
		return nil, failure.WithCode("snapshot_unreadable", m.saved.err)
	}
	snap := m.saved.snapshot
	if err := checkSnapshotAge(snap, maxAge); err != nil {
		return nil, err
	}
	m.Planner.ConfigDiagnostics = append(m.Planner.ConfigDiagnostics, m.saved.warnings...)
	return snap, failure.WithCode("traffic_invalid", t.measureSaved(snap))
}

// readLive connects to the cluster and reads it. The result does not show a min ISR that an apply
// holds during a copy, so that a new plan does not reset it early.
func (m *Planning) readLive(ctx context.Context, t *TrafficMeter) (_ *state.Snapshot, err error) {
	d := m.Loaded.Desired
	if m.Client, err = connect.Dial(ctx, m.Options.Connect, d); err != nil {
		return nil, failure.WithCode(connect.CodeUnreachable, err)
	}
	if err := m.OpenJournal(ctx, nil); err != nil {
		return nil, failure.WithCode("journal_unusable", err)
	}
	if m.BeforeRead != nil {
		if err := m.BeforeRead(); err != nil {
			return nil, err
		}
	}
	snap, err := m.readCluster(ctx, t)
	if err == nil {
		err = m.Client.CheckTopics(ctx, snap, declaredNames(d))
	}
	if err == nil && (m.ReadACLs || len(d.Principals) > 0) {
		snap.Access, err = m.Client.Access(ctx)
	}
	if err != nil {
		return nil, ReadError(ctx, err)
	}
	m.addGroups(ctx, snap)
	memory, err := m.ReadJournal(ctx)
	if err != nil {
		m.Planner.ConfigDiagnostics = append(m.Planner.ConfigDiagnostics, diag.Diagnostic{
			Severity: diag.SeverityWarning,
			Code:     "journal_unreadable",
			Summary:  "Cannot read the journal",
			Detail:   "All moves in progress count as another tool's, and apply will refuse the plan: " + err.Error(),
		})
	}
	m.Planner.Ours = memory.HasMove
	m.Planner.OursInLogDir = memory.HasLogDirMove
	return temporary.WithoutHolds(snap, memory.SortedSettings()), nil
}

// addGroups reads the consumer groups of the topics that are declared absent or with more partitions,
// so that the plan can name them. If that fails, they stay unknown.
func (m *Planning) addGroups(ctx context.Context, snap *state.Snapshot) {
	d := m.Loaded.Desired
	affected := &state.Snapshot{} // shares its partitions with snap
	for _, t := range snap.Topics {
		want := d.Topic(t.Name)
		grows := want != nil && want.Partitions > len(t.Partitions)
		isAbsent := slices.ContainsFunc(d.Absent, func(a config.AbsentTopic) bool { return a.Name == t.Name })
		if (grows || isAbsent) && len(t.Partitions) > 0 && t.Partitions[0].Offsets == nil {
			affected.Topics = append(affected.Topics, t)
		}
	}
	if len(affected.Topics) > 0 {
		_, _ = m.Client.AddOffsets(ctx, affected)
	}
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
func (m *Planning) readCluster(ctx context.Context, t *TrafficMeter) (*state.Snapshot, error) {
	if file := m.Options.Sandbox; file != "" {
		return m.readRehearsal(ctx, t, file)
	}
	if m.Options.Traffic == "" && m.needsTraffic() {
		t.window = m.TrafficWindow
		t.optional = true
	}
	return t.read(ctx, m.Client)
}

// needsTraffic reports whether the plan balances by network.
func (m *Planning) needsTraffic() bool {
	if !m.Loaded.Desired.Balance.Uses(config.ByNetwork) {
		return false
	}
	scope, _ := planner.ScopeOf(m.Loaded.Desired, &state.Snapshot{}, m.Planner) // for balance, live topics do not matter
	return scope.Has(plans.BalanceAddress)
}

// readRehearsal reads an embedded cluster. It has its own clock, so the rates are those of the
// snapshot that it started from.
func (m *Planning) readRehearsal(ctx context.Context, t *TrafficMeter, file string) (*state.Snapshot, error) {
	saved, _, err := files.ReadSnapshot(file)
	if err == nil {
		err = t.measureSaved(saved)
	}
	if err != nil {
		return nil, err
	}
	snap, err := m.Client.Snapshot(ctx)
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

// checkSnapshotAge refuses a snapshot that is older than the limit. 0 means no limit.
func checkSnapshotAge(snap *state.Snapshot, limit time.Duration) error {
	now := time.Now()
	age := now.Sub(snap.TakenAt)
	if limit == 0 || age.Abs() <= limit {
		return nil
	}
	summary := "The snapshot is too old"
	if age < 0 {
		summary = "The snapshot is from the future"
	}
	return failure.At(config.Source{}, "snapshot_too_old", summary,
		"It was taken at %s. Now it is %s, and -max-snapshot-age allows %s.\nTake a new one: ballast snapshot -out FILE",
		snap.TakenAt.UTC().Format(time.RFC3339), now.UTC().Format(time.RFC3339), limit)
}
