package main

import (
	"errors"
	"io"
	"os"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/drift"
	"ballast/cmd/ballast/internal/files"
	"ballast/cmd/ballast/internal/flow"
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
	if err := errors.Join(files.Metrics.Check(c.String("metrics")), checkSource(c)); err != nil {
		return err
	}
	m := newPlanning(c, pathArgument(c))
	defer m.Close()
	m.ReadACLs = true
	m.MakePlan(c.Context)
	if m.Snapshot != nil {
		if d := drift.Comparable(m.Loaded.Desired, m.Snapshot); d != m.Loaded.Desired {
			m.Plan = m.PlanWithin(c.Context, d, plans.Scope{})
		}
	}
	r := drift.Make(toolName(), m.Plan, m.Snapshot, m.Loaded.Desired)
	printWithSource(c, m.Loaded, r.Diagnostics)
	if m.Snapshot == nil {
		// The metrics keep the time of the last success, so that alerts can use its age.
		if c.Bool("json") {
			if err := printJSON(c, r); err != nil {
				return err
			}
		}
		return exit(exitError)
	}
	r.AddOwners(m.Loaded.Desired, m.Snapshot, targets(c))
	if unfinished, runs := m.UnfinishedPlan(c.Context); runs {
		r.ExcuseWorkOf(unfinished)
	} else if unfinished != nil {
		r.SuggestResume(unfinished)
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
	return files.Metrics.Write(c.App.Writer, file, func(w io.Writer) error { return r.WriteMetrics(w, success) })
}

// compareDrift compares a report with the snapshot or plan in a file.
func compareDrift(m *flow.Planning, r *drift.Report, file string) error {
	isPlan, err := files.Plan.MatchesFile(file)
	if err != nil {
		return fail("Cannot read -against "+strconv.Quote(file), "%v", err)
	}
	if isPlan {
		earlier, err := files.ReadPlan(file)
		if err != nil {
			return err
		}
		if err := checkCluster(m, file, earlier.Cluster.ID); err != nil {
			return err
		}
		r.CompareWithPlan(file, m.Plan, earlier)
		return nil
	}
	earlier, _, err := files.ReadSnapshot(file)
	if err != nil {
		return err
	}
	if err := checkCluster(m, file, earlier.ClusterID); err != nil {
		return err
	}
	planned := planner.Make(m.Loaded.Desired, earlier, planner.Options{Tool: toolName(), Targets: m.Planner.Targets})
	r.CompareWithState(file, m.Plan, planned)
	return nil
}

// checkCluster refuses the file of -against if it is from another cluster.
func checkCluster(m *flow.Planning, file, cluster string) error {
	if cluster == m.Snapshot.ClusterID {
		return nil
	}
	return fail(strconv.Quote(file)+" is from another cluster",
		"It is from cluster %s, not %s.\nUse -against with an earlier snapshot or plan of the same cluster.",
		strconv.Quote(cluster), strconv.Quote(m.Snapshot.ClusterID))
}
