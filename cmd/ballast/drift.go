package main

import (
	"errors"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/drift"
	"ballast/cmd/ballast/internal/render"
	"ballast/planner"
	"ballast/plans"
)

func driftCommand() *cli.Command {
	return &cli.Command{
		Name:  "drift",
		Usage: "report differences between the cluster and its configuration",
		Description: "Exits with 0 if the cluster matches, 2 if it differs, and 1 on an error, for use in cron jobs.\n" +
			"Temporary differences, such as a broker that is down, and leftovers, such as a throttle without a\n" +
			"move, count only with -include transient.\n\n" +
			"Examples:\n" +
			"  ballast drift prod\n" +
			"  ballast drift -metrics ballast.prom prod\texport metrics from cron\n" +
			"  ballast drift -against approved.json prod\tfind out which side has changed",
		Flags: clusterFlags(
			jsonFlag(),
			stringFlag("metrics", "write Prometheus metrics to `FILE`"),
			oneOf(stringFlag("include", "count `transient` differences and leftovers, too"), "transient"),
			stringFlag("against", "show which side has changed since the snapshot or plan in `FILE`"),
			targetFlag(),
			trafficFlag(),
			snapshotFlag(),
			maxSnapshotAgeFlag(),
			fullFlag(),
		),
		Action: runDrift,
	}
}

func runDrift(c *cli.Context) error {
	if err := errors.Join(metricsOutput.check(c.String("metrics")), checkSource(c)); err != nil {
		return err
	}
	m := makePlan(c, pathArgument(c))
	defer m.close()
	m.printErrors(c)
	r := drift.Make(toolName(), m.plan, m.snapshot, m.loaded.Desired)
	if m.snapshot == nil {
		// The metrics keep the time of the last success, so that alerts can use its age.
		if c.Bool("json") {
			if err := printJSON(c, r); err != nil {
				return err
			}
		}
		return exit(exitError)
	}
	r.AddOwners(m.loaded.Desired, m.snapshot, targets(c))
	if running := m.runningPlan(c); running != nil {
		r.ExcuseWorkOf(running)
	}
	if file := c.String("against"); file != "" {
		if err := compareDrift(m, r, file); err != nil {
			return err
		}
	}
	err := printDocument(c, r, render.Drift)
	if err := errors.Join(err, writeMetrics(c, r, err == nil)); err != nil {
		return err
	}
	othersCount := c.String("include") != "" && len(r.Transient)+len(r.Leftovers) > 0
	switch {
	case r.Errored:
		return exit(exitError)
	case r.Drifted || othersCount:
		return exit(exitChanges)
	}
	return nil
}

// writeMetrics writes the metrics file. After an error the time of the last
// success in the file does not change.
func writeMetrics(c *cli.Context, r *drift.Report, printed bool) error {
	file := c.String("metrics")
	success := time.Now()
	if (r.Errored || !printed) && file != "" {
		metrics, _ := os.ReadFile(file) // may not exist
		success = drift.LastSuccess(metrics)
	}
	return metricsOutput.write(c, file, func(w io.Writer) error { return r.WriteMetrics(w, success) })
}

// compareDrift compares a report with the snapshot or plan in a file.
func compareDrift(m *planning, r *drift.Report, file string) error {
	isPlan, err := planOutput.matchesFile(file)
	if err != nil {
		return fail("Cannot read -against "+strconv.Quote(file), "%v", err)
	}
	if isPlan {
		earlier, err := readPlan(file)
		if err != nil {
			return err
		}
		if err := m.checkCluster(file, earlier.Cluster.ID); err != nil {
			return err
		}
		r.CompareWithPlan(file, m.plan, earlier)
		return nil
	}
	earlier, _, err := readSnapshot(file)
	if err != nil {
		return err
	}
	if err := m.checkCluster(file, earlier.ClusterID); err != nil {
		return err
	}
	planned := planner.Make(m.loaded.Desired, earlier, planner.Options{Tool: toolName(), Targets: m.options.Targets})
	r.CompareWithState(file, m.plan, planned)
	return nil
}

// checkCluster refuses the file of -against if it is from another cluster.
func (m *planning) checkCluster(file, cluster string) error {
	if cluster == m.snapshot.ClusterID {
		return nil
	}
	return fail(strconv.Quote(file)+" is from another cluster",
		"It is from cluster %s, not %s.\nUse -against with an earlier snapshot or plan of the same cluster.",
		strconv.Quote(cluster), strconv.Quote(m.snapshot.ClusterID))
}

// runningPlan returns the plan that an apply is working on now. It returns nil if no apply
// runs, or if that is unknown: the differences then count as drift.
func (m *planning) runningPlan(c *cli.Context) *plans.Plan {
	if m.journal == nil {
		return nil
	}
	if holder, err := m.journal.HeldBy(c.Context); err != nil || holder == nil {
		return nil
	}
	memory, err := readJournal(c.Context, m.journal)
	if err != nil || !memory.Unfinished() {
		return nil
	}
	p, _ := memory.Begin.DecodePlan(m.journal.Name())
	return p
}
