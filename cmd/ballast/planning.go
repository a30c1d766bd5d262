package main

import (
	"slices"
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
	live     // without a client and a journal if a snapshot is planned
	plan     *plans.Plan
	options  planner.Options
	snapshot *state.Snapshot // nil if nothing could be read

	beforeRead    func() error  // runs between connecting to a cluster and reading it; can be nil
	trafficWindow time.Duration // used if the balance needs traffic and -traffic is not given
}

// makePlan loads the configuration, reads a snapshot or the cluster, and plans. It
// always returns a plan, which contains the errors. A throttle replaces the configured
// one, unless it is nil.
func makePlan(c *cli.Context, dir string, targets []string, throttle *config.Throttle) *planning {
	m := newPlanning(c, dir, targets, throttle)
	if m.observe(c) {
		m.plan = m.planWithin(c, m.loaded.Desired, plans.Scope{})
	}
	return m
}

// newPlanning is the first part of makePlan: it loads the configuration.
func newPlanning(c *cli.Context, dir string, targets []string, throttle *config.Throttle) *planning {
	m := &planning{live: live{dir: dir, loaded: load(c, dir)}, trafficWindow: defaultTrafficWindow}
	m.options = planner.Options{
		Tool:              tool(),
		Targets:           targets,
		WarnOfUnchanged:   c.Command.Name == "drift",
		ConfigDiagnostics: slices.Clone(m.loaded.Diagnostics),
	}
	if throttle != nil && m.loaded.Desired != nil {
		m.loaded.Desired.Apply.Throttle = *throttle
	}
	return m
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
	if file := c.String("snapshot"); file != "" {
		snap, warnings, err := readSnapshot(file, c.Duration("max-snapshot-age"))
		m.options.ConfigDiagnostics = append(m.options.ConfigDiagnostics, warnings...)
		if err == nil {
			err = withCode("traffic_invalid", traffic.measureSaved(snap))
		}
		return snap, withCode("snapshot_unreadable", err)
	}
	d := m.loaded.Desired
	if m.Client, err = dial(c, d); err != nil {
		return nil, withCode("cluster_unreachable", err)
	}
	if err := m.openJournal(c, nil); err != nil {
		return nil, withCode("journal_unusable", err)
	}
	if m.beforeRead != nil {
		if err := m.beforeRead(); err != nil {
			return nil, err
		}
	}
	snap, err := m.readCluster(c, traffic)
	if err == nil {
		var names []string
		for i := range d.Topics {
			names = append(names, d.Topics[i].Name)
		}
		for i := range d.Absent {
			names = append(names, d.Absent[i].Name)
		}
		err = m.CheckTopics(c.Context, snap, names)
	}
	if err == nil && len(d.Principals) > 0 {
		snap.Access, err = m.Access(c.Context)
	}
	if err != nil {
		return nil, notRead(c, err)
	}
	memory, err := readJournal(c.Context, m.journal)
	if err != nil {
		m.options.ConfigDiagnostics = append(m.options.ConfigDiagnostics, config.Diagnostic{Severity: config.SeverityWarning, Code: "journal_unreadable",
			Summary: "Cannot read the journal", Detail: "All moves in progress count as another tool's, and apply will refuse the plan: " + err.Error()})
	}
	m.options.Ours = memory.HasMove
	m.options.OursInLogDir = memory.HasLogDirMove
	return temporary.WithoutHolds(snap, memory.SortedSettings()), nil
}

// withCode returns an error with a code for documents, if it has none.
func withCode(code string, err error) error {
	if err == nil {
		return nil
	}
	return &failure{Diagnostic: diagnosticOf(err, code)}
}
