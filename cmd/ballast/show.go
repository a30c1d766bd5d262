package main

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/files"
	"ballast/cmd/ballast/internal/render"
	"ballast/plans"
)

func showCommand() *cli.Command {
	return &cli.Command{
		Name:      "show",
		Usage:     "show a saved plan, or compare two",
		UsageText: "ballast show [-format FORMAT | -json] [-full | -quiet] PLAN_FILE\nballast show -against PLAN_FILE PLAN_FILE",
		Description: "Examples:\n" +
			"  ballast show prod.plan\n" +
			"  ballast show -format html prod.plan > plan.html\tas a web page\n" +
			"  ballast show -against reviewed.plan prod.plan\texit with 2 if the plans differ",
		Flags: []cli.Flag{
			planFormatFlag(),
			jsonFlag(),
			fullFlag(),
			quietFlag(),
			stringFlag("against", "show the differences from the reviewed `PLAN_FILE`, and which need another review"),
		},
		Before: requireArgs(1, 1),
		Action: runShow,
	}
}

func runShow(c *cli.Context) error {
	p, err := files.ReadPlan(c.Args().First())
	if err != nil {
		return err
	}
	format := formatOf(c)
	against := c.String("against")
	if against == "" {
		return printPlan(c, p, textOptions(c))
	}
	if format != formatText || c.Bool("quiet") {
		return fail("-against supports only text", "Leave out -json, -format and -quiet.")
	}
	earlier, err := files.ReadPlan(against)
	if err != nil {
		return err
	}
	differences := plans.Compare(earlier, p)
	if len(differences) == 0 {
		_, err := fmt.Fprintf(c.App.Writer, "Both plans make the same changes: %s\n", p.Digest)
		return err
	}
	if err := render.Differences(c.App.Writer, differences); err != nil {
		return err
	}
	return exit(exitChanges)
}
