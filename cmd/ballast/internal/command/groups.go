package command

import (
	"slices"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/render"
	"ballast/workflow"
	"ballast/workflow/report/groups"
)

func groupsCommand() *cli.Command {
	return &cli.Command{
		Name:      "groups",
		Usage:     "list consumer groups with their lag, or show their partitions",
		UsageText: "ballast groups [-group NAME] [flags] [DIR]",
		Description: "The group with the most lag comes first. " +
			"Missed records were deleted before the group had read them. They do not count as lag. " +
			"A partition in which the group has no offset counts with \"up to\" all of its records.\n\n" +
			"A note marks an offset beyond the end of its log, and a topic to which no running member subscribes. " +
			"`ballast reset-offsets -delete` removes the offsets of such a topic, or a whole group.\n\n" +
			"Examples:\n" +
			"  ballast groups prod\twhich group is behind?\n" +
			"  ballast groups -group billing prod\twhich partition is stuck?\n" +
			"  ballast groups -bootstrap kafka-1:9092\twithout any files",
		Flags: clusterFlags(
			groupFlag("show each partition of the group `NAME`, which can be a glob (repeatable)"),
			jsonFlag(),
			fullFlag(),
		),
		Action: runGroups,
	}
}

// groupFlag returns the flag -group. Spaces can be part of a group's name.
func groupFlag(usage string) cli.Flag {
	f := listFlag("group", usage)
	f.KeepSpace = true
	return f
}

func runGroups(c *cli.Context) error {
	globs := c.StringSlice("group")
	report, err := workflow.Groups(c.Context, optionsOf(c, pathArgument(c)), globs)
	if err != nil {
		return err
	}
	if len(globs) == 0 {
		return printDocument(c, report, render.Groups)
	}
	isNamedButUnread := func(g groups.Group) bool { return g.Members == nil && slices.Contains(globs, g.Name) }
	err = printDocument(c, report, render.GroupPartitions)
	if err == nil && slices.ContainsFunc(report.Groups, isNamedButUnread) {
		return exit(exitError)
	}
	return err
}
