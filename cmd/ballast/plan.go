package main

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/files"
	"ballast/cmd/ballast/internal/flow"
	"ballast/cmd/ballast/internal/render"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/cmd/ballast/internal/shell"
	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/plans"
)

func planCommand() *cli.Command {
	return &cli.Command{
		Name:  "plan",
		Usage: "show what apply would change",
		Description: "Compares the configuration in DIR with the cluster and shows the differences.\n" +
			"It changes nothing.\n\n" +
			"Examples:\n" +
			"  ballast plan\tcompare this directory with its cluster\n" +
			"  ballast plan -out prod.plan\tsave the plan for `ballast apply prod.plan`\n" +
			"  ballast plan -snapshot prod.json\tplan without access to the cluster\n" +
			"  ballast plan -base ../main\tplan only what a pull request changes\n" +
			"  ballast plan -target 'topic.orders*'\tplan only some topics",
		Flags: clusterFlags(
			stringFlag("out", "save the plan to `FILE`"),
			planFormatFlag(),
			jsonFlag(),
			fullFlag(),
			quietFlag(),
			boolFlag("detailed-exitcode", "exit with 2 if there are changes"),
			stringFlag("base", "review a pull request: plan only what differs from the configuration in `DIR`"),
			targetFlag(),
			stringFlag("explain", "explain the placement of `topic.NAME[PARTITION]`"),
			boolFlag("what-if", "take declared brokers that do not exist as new and empty"),
			trafficFlag(),
			snapshotFlag(),
			maxSnapshotAgeFlag(),
		),
		Action: runPlan,
	}
}

func runPlan(c *cli.Context) error {
	out := c.String("out")
	if err := errors.Join(files.Plan.Check(out), checkSource(c), checkBase(c), checkExplain(c), checkWhatIf(c)); err != nil {
		return err
	}
	m := newPlanning(c, pathArgument(c))
	defer m.Close()
	m.Options.WhatIf = c.Bool("what-if")
	m.Options.Config.Offline = m.Options.Snapshot != "" // a pull request's configuration is not reviewed yet
	if base := c.String("base"); base != "" {
		m.Review(c.Context, base)
	} else {
		m.MakePlan(c.Context)
		m.LeaveOutTeams(c.Context)
	}
	if c.String("explain") != "" {
		return explain(c, m)
	}
	if m.Snapshot != nil {
		if err := files.Plan.Write(c.App.Writer, out, func(w io.Writer) error { return writePlan(w, m.Plan) }); err != nil {
			return err
		}
	}
	if err := printNewPlan(c, m.Plan); err != nil {
		return err
	}
	if formatOf(c) != formatText {
		printDiagnostics(c, m) // the plan goes to a file or a program
	} else if m.Plan.Errored {
		fmt.Fprintln(c.App.ErrWriter) // between the summary and the errors
		printErrors(c, m)
	}
	if out != "" && m.Snapshot != nil {
		fmt.Fprintf(c.App.ErrWriter, "\nSaved to %s. %s\n", strconv.Quote(out), nextAfterSaving(m, out))
	} else if out != "" {
		fmt.Fprintf(c.App.ErrWriter, "\nNo plan was made, so %s was not written.\n", strconv.Quote(out))
	}
	switch {
	case m.Plan.Errored:
		return exit(exitError)
	case c.Bool("detailed-exitcode") && (!m.Plan.Empty() || len(m.Plan.ReviewedKeys()) > 0):
		return exit(exitChanges)
	}
	return nil
}

// printNewPlan prints a new plan. As text it has no errors: printErrors shows them with their source.
func printNewPlan(c *cli.Context, p *plans.Plan) error {
	o := textOptions(c)
	o.ErrorsElsewhere = true
	return printPlan(c, p, o)
}

// printDiagnostics prints the plan's errors and warnings on standard error.
func printDiagnostics(c *cli.Context, m *flow.Planning) {
	printWithSource(c, m.Loaded, m.Plan.Diagnostics)
}

// printErrors prints the plan's errors on standard error.
func printErrors(c *cli.Context, m *flow.Planning) {
	isWarning := func(d diag.Diagnostic) bool { return d.Severity != diag.SeverityError }
	printWithSource(c, m.Loaded, slices.DeleteFunc(slices.Clone(m.Plan.Diagnostics), isWarning))
}

// printWithSource prints diagnostics with their source lines. Without -full, it prints equal
// diagnostics of several topics once.
func printWithSource(c *cli.Context, loaded *config.Loaded, diags []diag.Diagnostic) {
	if !c.Bool("full") {
		diags = render.MergeSimilar(diags)
	}
	if len(diags) > 0 {
		loaded.Print(c.App.ErrWriter, diags, diagnosticOptions(c))
	}
}

// nextAfterSaving says what to do with a saved plan.
func nextAfterSaving(m *flow.Planning, file string) string {
	switch {
	case m.Plan.Errored && len(m.Plan.LeftOut) == 0:
		return "It has errors and cannot be applied. To see it again: " + shell.Line("ballast", "show", file)
	case m.Plan.Empty():
		return "To see it again: " + shell.Line("ballast", "show", file)
	case len(plans.Unconfirmed(m.Plan)) > 0:
		return "It deletes records, which apply refuses until the topics set allow_data_loss = true."
	}
	return "To apply exactly this plan: " + m.SuggestApplyOf(file)
}

// checkWhatIf refuses to save a plan for brokers that do not exist.
func checkWhatIf(c *cli.Context) error {
	if c.Bool("what-if") && c.String("out") != "" {
		return fail("A plan with -what-if cannot be saved", "Leave out -out. To keep its figures, use -json or -format html.")
	}
	return nil
}

// checkExplain refuses flags that -explain would ignore.
func checkExplain(c *cli.Context) error {
	if c.String("explain") == "" {
		return nil
	}
	for _, name := range []string{"out", "base", "detailed-exitcode"} {
		if given(c, name) {
			return fail("-"+name+" has no effect with -explain", "Leave out one of them.")
		}
	}
	if format := formatOf(c); format != formatText && format != formatJSON {
		return fail("-explain supports only text and json", "Leave out -format.")
	}
	return nil
}

// explain prints the reasons for the placement of one partition.
func explain(c *cli.Context, m *flow.Planning) error {
	if m.Snapshot == nil {
		printErrors(c, m)
		return exit(exitError)
	}
	topic, partition, err := planner.ParsePartition(c.String("explain"))
	if err != nil {
		return fail("Invalid -explain", "%v", err)
	}
	e, err := planner.Explain(m.Loaded.Desired, m.Snapshot, m.Planner, topic, partition)
	if err != nil {
		printErrors(c, m)
		return fail("Cannot explain this partition", "%v", err)
	}
	return printDocument(c, e, render.Explanation)
}

// writePlan writes the document of a plan.
func writePlan(w io.Writer, p *plans.Plan) error {
	return plans.Encode(layout.Visible(w), p)
}

// printPlan prints a plan on standard output. The options are for the text format.
func printPlan(c *cli.Context, p *plans.Plan, o layout.Options) error {
	switch formatOf(c) {
	case formatJSON:
		return writePlan(c.App.Writer, p)
	case formatMarkdown:
		return render.Markdown(c.App.Writer, p, time.Now())
	case formatHTML:
		return render.HTML(c.App.Writer, p)
	}
	return render.Text(c.App.Writer, p, o)
}

// checkBase refuses a -base that is not a directory: a typo must not widen the scope.
func checkBase(c *cli.Context) error {
	dir := c.String("base")
	if dir == "" {
		return nil
	}
	if len(targets(c)) > 0 {
		return fail("-base and -target cannot be used together", "A review shows what the merge applies: all that differs, and no more.")
	}
	if _, err := os.ReadDir(dir); err != nil {
		return fail("Cannot read -base "+strconv.Quote(dir),
			"Use the directory with the configuration before the change. For a new cluster, use an empty directory.")
	}
	return nil
}
