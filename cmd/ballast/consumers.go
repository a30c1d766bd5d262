package main

import (
	"fmt"
	"strconv"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/consumers"
	"ballast/cmd/ballast/internal/files"
	"ballast/cmd/ballast/internal/flow"
	"ballast/cmd/ballast/internal/render/calculators"
	"ballast/planner/consumer"
)

func consumersCommand() *cli.Command {
	return &cli.Command{
		Name:      "consumers",
		Usage:     "show which consumer reads which partitions, before and after a plan",
		UsageText: "ballast consumers [flags] [DIR|PLAN_FILE]",
		Description: "Predicts the next rebalance of each group that the plan affects: who reads what, which partitions\n" +
			"move to another member, and who is idle. A PLAN_FILE is compared with the present cluster.\n\n" +
			"The prediction follows Kafka's own assignors. Other clients can differ. Groups whose coordinator\n" +
			"assigns partitions (KIP-848) are predicted with -assignor only.\n\n" +
			"Examples:\n" +
			"  ballast consumers prod\tthe groups that the plan affects\n" +
			"  ballast consumers -group 'etl-*' prod.plan\tsome groups, after a saved plan\n" +
			"  ballast consumers -group billing -assignor all prod\tcompare Kafka's assignors",
		Flags: clusterFlags(
			listFlag("group", "show only the group `NAME`, which can be a glob (repeatable)"),
			listFlag("assignor",
				"predict `ASSIGNOR`: range, roundrobin, sticky, cooperative-sticky or all (repeatable; default: each group's own)"),
			oneOf(stringFlag("format", "print as `FORMAT`: text, markdown (for a pull request) or json"),
				formatText, formatMarkdown, formatJSON),
			jsonFlag(),
			fullFlag(),
			configFlag(),
		),
		Action: runConsumers,
	}
}

func runConsumers(c *cli.Context) error {
	assignors, err := assignorsOf(c)
	if err != nil {
		return err
	}
	dir, file, err := planArgument(c)
	if err != nil {
		return err
	}
	m := newPlanning(c, dir)
	defer m.Close()
	if err := planForConsumers(c, m, file); err != nil {
		return err
	}
	r := &consumers.Reading{Tool: toolName(), Before: m.Snapshot, After: m.Snapshot, Assignors: assignors}
	if m.Plan != nil {
		r.Plan = m.Plan.Digest
		r.After = consumers.After(m.Snapshot, m.Plan)
	}
	missed, err := r.ReadGroups(c.Context, m.Client, c.StringSlice("group"))
	if err != nil {
		return err
	}
	d := consumers.Make(r)
	if formatOf(c) == formatMarkdown {
		err = calculators.ConsumersMarkdown(c.App.Writer, d)
	} else {
		err = printDocument(c, d, calculators.Consumers)
	}
	if err != nil {
		return err
	}
	if missed || (m.Plan != nil && m.Plan.Errored) {
		return exit(exitError)
	}
	return nil
}

// planForConsumers plans a directory, or reads a saved plan and the cluster that it is
// for. With -bootstrap and without a configuration, the plan is nil.
func planForConsumers(c *cli.Context, m *flow.Planning, file string) (err error) {
	onlyCluster := m.Options.Connect.NameCluster() && !files.HasConfiguration(m.Options.Dir)
	if file == "" && !onlyCluster {
		m.MakePlan(c.Context)
		if m.Plan.Errored {
			printDiagnostics(c, m)
		}
		if m.Snapshot == nil {
			return exit(exitError)
		}
		return nil
	}
	if file != "" {
		if m.Plan, err = files.ReadPlan(file); err != nil {
			return err
		}
	}
	if err := m.Connect(c.Context); err != nil {
		return err
	}
	if m.Plan != nil && m.Plan.Cluster.ID != m.Client.ClusterID() {
		return fail("The plan is for another cluster",
			"It is for cluster %s, but the brokers belong to cluster %s. Check -config and -bootstrap.",
			strconv.Quote(m.Plan.Cluster.ID), strconv.Quote(m.Client.ClusterID()))
	}
	if m.Plan != nil && m.Plan.Errored {
		fmt.Fprintln(c.App.ErrWriter, "Warning: the plan has errors, so the prediction can be incomplete.")
	}
	if m.Snapshot, err = m.Client.Metadata(c.Context, nil); err != nil {
		return flow.ReadError(c.Context, err)
	}
	return nil
}

// assignorsOf returns the assignors of the flag, or nil for each group's own.
func assignorsOf(c *cli.Context) (out []consumer.Assignor, err error) {
	for _, name := range c.StringSlice("assignor") {
		if name == "all" {
			return consumer.Assignors, nil
		}
		if err := checkChoice("assignor", name, []string{"range", "roundrobin", "sticky", "cooperative-sticky", "all"}); err != nil {
			return nil, err
		}
		out = append(out, consumer.Assignor(name))
	}
	return out, nil
}
