package command

import (
	"fmt"
	"math"
	"strings"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/render"
	"ballast/state"
	"ballast/workflow"
	"ballast/workflow/report/topics"
)

func topicsCommand() *cli.Command {
	return &cli.Command{
		Name:  "topics",
		Usage: "list topics with their size, traffic and users, or describe one",
		Description: "It lists the consumer groups with committed offsets, " +
			"and the principals that ACLs allow to write or read.\n\n" +
			"Examples:\n" +
			"  ballast topics -topic orders prod\tits clients, lags and configs\n" +
			"  ballast topics -principal User:app prod\twhat can it do, and why?\n" +
			"  ballast topics -topic 'orders.*' prod\twho uses these topics?\n" +
			"  ballast topics -broker 4 prod\twhat is on this broker?\n" +
			"  ballast topics -by team prod\twhich team stores most?\n" +
			"  ballast topics -idle prod\twhich topics had no traffic for a day?",
		Flags: clusterFlags(
			listFlag("topic", "list only topics that match `GLOB` (repeatable)"),
			stringFlag("principal", "show the access, login and quotas of principal `NAME`"),
			stringFlag("team", "list only the topics of team `NAME`"),
			&cli.IntSliceFlag{
				Name:    "broker",
				Usage:   "list only topics with a replica on the broker with `ID` (repeatable)",
				EnvVars: envVarsOf("broker"),
			},
			boolFlag("idle", "list only topics that had no traffic in the period of -traffic"),
			oneOf(stringFlag("by", "sum up the topics of each `team`"), "team"),
			trafficFlag(),
			snapshotFlag(),
			jsonFlag(),
			fullFlag(),
		),
		UsageText: "ballast topics [-topic NAME] [flags] [DIR]",
		Action:    runTopics,
	}
}

func runTopics(c *cli.Context) error {
	if err := checkSource(c); err != nil {
		return err
	}
	brokers, err := brokerIDsOf(c, "broker")
	if err != nil {
		return err
	}
	principal := c.String("principal")
	if principal != "" && c.String("by") != "" {
		return fail("-principal cannot be used with -by", "For the topics of one team, use -team.")
	}
	if principal != "" && !strings.Contains(principal, ":") {
		principal = "User:" + principal // The table of topics shows principals without this type.
	}
	r, err := workflow.Topics(c.Context, optionsOf(c, pathArgument(c)), topics.Options{
		Tool:      toolName(),
		Principal: principal,
		Globs:     c.StringSlice("topic"),
		Team:      c.String("team"),
		Brokers:   brokers,
		Idle:      c.Bool("idle"),
		ByTeam:    c.String("by") != "", // The flag accepts only the value "team".
	})
	if err != nil {
		return err
	}
	return printDocument(c, r, render.Topics)
}

// brokerIDsOf returns the values of a flag that names brokers.
func brokerIDsOf(c *cli.Context, flag string) (ids []state.BrokerID, err error) {
	for _, id := range c.IntSlice(flag) {
		if id < 0 || id > math.MaxInt32 {
			return nil, fail(fmt.Sprintf("Invalid -%s %d", flag, id), "Use the id of a broker. `ballast status` lists them.")
		}
		ids = append(ids, state.BrokerID(id))
	}
	return ids, nil
}
