package main

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/consumers"
	"ballast/cmd/ballast/internal/render"
	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/consumer"
	"ballast/state"
	"ballast/state/kafka"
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
	m, err := planForConsumers(c)
	defer m.close()
	if err != nil {
		return err
	}
	r := &consumers.Reading{Tool: toolName(), Before: m.snapshot, After: m.snapshot, Assignors: assignors}
	if m.plan != nil {
		r.Plan = m.plan.Digest
		r.After = consumers.After(m.snapshot, m.plan)
	}
	missed, err := readGroups(c, m.Client, r)
	if err != nil {
		return err
	}
	d := consumers.Make(r)
	if formatOf(c) == formatMarkdown {
		err = render.ConsumersMarkdown(c.App.Writer, d)
	} else {
		err = printDocument(c, d, render.Consumers)
	}
	if err != nil {
		return err
	}
	if missed || (m.plan != nil && m.plan.Errored) {
		return exit(exitError)
	}
	return nil
}

// planForConsumers plans a directory, or reads a saved plan and the cluster that it is
// for. With -bootstrap and without a configuration, the plan is nil. The caller closes
// the result, also after an error.
func planForConsumers(c *cli.Context) (*planning, error) {
	m := &planning{}
	dir, file, err := planArgument(c)
	if err != nil {
		return m, err
	}
	onlyCluster := flagsNameCluster(c) && !hasConfiguration(dir)
	if file == "" && !onlyCluster {
		m = makePlan(c, dir)
		if m.plan.Errored {
			m.printDiagnostics(c)
		}
		if m.snapshot == nil {
			return m, exit(exitError)
		}
		return m, nil
	}
	if file != "" {
		if m.plan, err = readPlan(file); err != nil {
			return m, err
		}
	}
	ws, err := connect(c, dir)
	if err != nil {
		return m, err
	}
	m.workspace = *ws
	if m.plan != nil && m.plan.Cluster.ID != m.ClusterID() {
		return m, fail("The plan is for another cluster",
			"It is for cluster %s, but the brokers belong to cluster %s. Check -config and -bootstrap.",
			strconv.Quote(m.plan.Cluster.ID), strconv.Quote(m.ClusterID()))
	}
	if m.plan != nil && m.plan.Errored {
		fmt.Fprintln(c.App.ErrWriter, "Warning: the plan has errors, so the prediction can be incomplete.")
	}
	if m.snapshot, err = m.Metadata(c.Context, nil); err != nil {
		return m, readError(c, err)
	}
	return m, nil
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

// readGroups adds groups to a reading: those of -group, otherwise those that the plan
// affects or that do not read some partitions yet, and all without a plan. It reports
// whether a group of -group could not be read.
func readGroups(c *cli.Context, client *kafka.Client, r *consumers.Reading) (missed bool, err error) {
	globs := c.StringSlice("group")
	resized := consumers.Resized(r.Before, r.After)
	listed, unread, err := client.ListGroups(c.Context)
	if err != nil {
		return false, fail("Cannot read the consumer groups", "%v", err)
	}
	r.Unread = unread
	chosen, err := matchGroups(globs, listed)
	if err != nil {
		return false, err
	}
	groups, errs, err := client.DescribeGroups(c.Context, chosen)
	if err != nil {
		return false, fail("Cannot read the consumer groups", "%v", err)
	}
	for i := range groups {
		g := &groups[i]
		unread := errs[i]
		mayReadResized := len(resized) > 0 && (unread != nil || consumers.IsAffected(g, resized))
		affected := mayReadResized || (unread == nil && consumers.HasUnassigned(g, r.Before))
		if len(globs) == 0 && r.Plan != "" && !affected {
			continue
		}
		if unread != nil && slices.Contains(globs, g.Name) {
			missed = true
		}
		r.Groups = append(r.Groups, *g)
		r.Errors = append(r.Errors, explainUnread(g.Name, unread, listed))
	}
	return missed, nil
}

// matchGroups returns the groups that match globs, or all without globs. It keeps names
// that are not listed: the right to list a group can be missing.
func matchGroups(globs []string, listed []state.GroupListing) ([]state.GroupListing, error) {
	if len(globs) == 0 {
		return listed, nil
	}
	var out []state.GroupListing
	for _, l := range listed {
		if config.MatchesAny(globs, l.Name) {
			out = append(out, l)
		}
	}
	for _, glob := range globs {
		switch found := slices.ContainsFunc(out, func(l state.GroupListing) bool { return config.MatchGlob(glob, l.Name) }); {
		case found:
		case strings.ContainsAny(glob, "*?"):
			return nil, fail("No consumer group matches "+strconv.Quote(glob),
				"You can describe %s. `ballast consumers -group '*'` shows all.", phrase.Count(len(listed), "group"))
		default:
			out = append(out, state.GroupListing{Name: glob})
		}
	}
	return out, nil
}

// explainUnread adds advice to the error of a group.
func explainUnread(name string, err error, listed []state.GroupListing) error {
	var answer *state.Error
	switch {
	case !errors.As(err, &answer):
		return err
	case answer.Code == kerr.GroupIDNotFound.Code:
		names := make([]string, len(listed))
		for i, l := range listed {
			names[i] = l.Name
		}
		return fmt.Errorf("the group does not exist. %sTo list all groups: ballast consumers -group '*'", didYouMean("%q", name, names))
	case answer.Code == kerr.GroupAuthorizationFailed.Code:
		return errors.New("GROUP_AUTHORIZATION_FAILED: reading it needs Describe on the group")
	}
	return err
}
