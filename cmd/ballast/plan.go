package main

import (
	"errors"
	"fmt"
	"io"
	"runtime/debug"
	"slices"
	"strconv"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/render"
	"ballast/config"
	"ballast/internal/phrase"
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
			boolFlag("check", "exit with 1 also if the plan deletes records without allow_data_loss"),
			stringFlag("base", "plan only what differs from the configuration in `DIR`, and the targets"),
			targetFlag(),
			stringFlag("explain", "explain the placement of `topic.NAME[PARTITION]`"),
			trafficFlag(),
			snapshotFlag(),
			maxSnapshotAgeFlag(),
		),
		Action: runPlan,
	}
}

func runPlan(c *cli.Context) error {
	dir := pathArgument(c)
	out := c.String("out")
	if err := errors.Join(planOutput.check(out), checkSource(c), checkBase(c), checkExplain(c)); err != nil {
		return err
	}
	var m *planning
	if base := c.String("base"); base != "" {
		m = planFromBase(c, dir, base)
	} else {
		m = makePlan(c, dir)
	}
	defer m.close()
	if c.String("explain") != "" {
		return m.explain(c)
	}
	if m.snapshot != nil {
		if err := planOutput.write(c, out, func(w io.Writer) error { return writePlan(w, m.plan) }); err != nil {
			return err
		}
	}
	if err := m.printPlan(c); err != nil {
		return err
	}
	if formatOf(c) != formatText {
		m.printDiagnostics(c) // the plan goes to a file or a program
	} else if m.plan.Errored {
		fmt.Fprintln(c.App.ErrWriter) // between the summary and the errors
		m.printErrors(c)
	}
	if out != "" && m.snapshot != nil {
		fmt.Fprintf(c.App.ErrWriter, "\nSaved to %s. %s\n", strconv.Quote(out), m.nextAfterSaving(c, out))
	} else if out != "" {
		fmt.Fprintf(c.App.ErrWriter, "\nNo plan was made, so %s was not written.\n", strconv.Quote(out))
	}
	switch {
	case m.plan.Errored:
		return exit(exitError)
	case c.Bool("check") && len(plans.Unconfirmed(m.plan)) > 0:
		return missingConsent(m.plan)
	case c.Bool("detailed-exitcode") && !m.plan.Empty():
		return exit(exitChanges)
	}
	return nil
}

// printPlan prints the new plan. As text it has no errors: printErrors shows them with their source.
func (m *planning) printPlan(c *cli.Context) error {
	o := textOptions(c)
	o.ErrorsElsewhere = true
	return printPlan(c, m.plan, o)
}

// printDiagnostics prints the plan's errors and warnings on standard error.
func (m *planning) printDiagnostics(c *cli.Context) { m.printWithSource(c, m.plan.Diagnostics) }

// printErrors prints the plan's errors on standard error.
func (m *planning) printErrors(c *cli.Context) {
	isWarning := func(d config.Diagnostic) bool { return d.Severity != config.SeverityError }
	m.printWithSource(c, slices.DeleteFunc(slices.Clone(m.plan.Diagnostics), isWarning))
}

// printWithSource prints diagnostics with their source lines. Without -full, it prints equal
// diagnostics of several topics once.
func (m *planning) printWithSource(c *cli.Context, diags []config.Diagnostic) {
	if !c.Bool("full") {
		diags = render.MergeSimilar(diags)
	}
	if len(diags) > 0 {
		m.loaded.Print(c.App.ErrWriter, diags, diagnosticOptions(c))
	}
}

// nextAfterSaving says what to do with a saved plan.
func (m *planning) nextAfterSaving(c *cli.Context, file string) string {
	switch {
	case m.plan.Errored:
		return "It has errors and cannot be applied. To see it again: " + shellLine("ballast", "show", file)
	case m.plan.Empty():
		return "To see it again: " + shellLine("ballast", "show", file)
	case len(plans.Unconfirmed(m.plan)) > 0:
		return "It deletes records, which apply refuses until the topics set allow_data_loss = true."
	}
	return "To apply exactly this plan: " + m.suggestApplyOf(c, file)
}

// checkExplain refuses flags that -explain would ignore.
func checkExplain(c *cli.Context) error {
	if c.String("explain") == "" {
		return nil
	}
	for _, name := range []string{"out", "check", "detailed-exitcode"} {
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
func (m *planning) explain(c *cli.Context) error {
	if m.snapshot == nil {
		m.printErrors(c)
		return exit(exitError)
	}
	topic, partition, err := planner.ParsePartition(c.String("explain"))
	if err != nil {
		return fail("Invalid -explain", "%v", err)
	}
	e, err := planner.Explain(m.loaded.Desired, m.snapshot, m.options, topic, partition)
	if err != nil {
		m.printErrors(c)
		return fail("Cannot explain this partition", "%v", err)
	}
	return printDocument(c, e, render.Explanation)
}

// writePlan writes the document of a plan.
func writePlan(w io.Writer, p *plans.Plan) error {
	// The encoder's buffer would come on top of the planner's garbage, at the peak of memory.
	const manyCopies = 100_000
	if p.Optimality.ReplicaCopies.Planned > manyCopies {
		debug.FreeOSMemory()
	}
	return plans.Encode(render.Visible(w), p)
}

// readPlan reads a saved plan.
func readPlan(file string) (*plans.Plan, error) {
	f, err := openInput(file, "a plan", "ballast plan -out PLAN_FILE")
	if err != nil {
		return nil, err
	}
	defer f.Close()
	p, err := plans.Decode(f, strconv.Quote(file))
	if err != nil {
		return nil, fail("Cannot use the plan", "%v", err)
	}
	return p, nil
}

// printPlan prints a plan on standard output. The options are for the text format.
func printPlan(c *cli.Context, p *plans.Plan, o render.Options) error {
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

// missingConsent returns the error of -check for a plan that deletes records.
func missingConsent(p *plans.Plan) error {
	var topics []string
	for _, change := range plans.Unconfirmed(p) {
		topics = append(topics, change.Topic)
	}
	return fail("Apply would refuse this plan",
		"It deletes records of %s. If you agree to the loss, add allow_data_loss = true to the block of each topic.",
		phrase.List("%q", topics))
}
