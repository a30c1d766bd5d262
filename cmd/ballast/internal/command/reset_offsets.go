package command

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/render"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/workflow"
	"ballast/workflow/offsets"
)

func resetOffsetsCommand() *cli.Command {
	return &cli.Command{
		Name:      "reset-offsets",
		Usage:     "make a consumer group skip or replay records, or delete it",
		UsageText: "ballast reset-offsets -group NAME -to|-back|-shift|-from-file|-delete … [flags] [DIR]",
		Description: "Shows a plan, and asks for confirmation. Stop the group's consumers first, " +
			"unless you only delete the offsets of a topic that they have left. " +
			"The old offsets are saved in a new file in the current directory, with which you can undo the change.\n\n" +
			"To skip a bad record, add 1 to the offset in the consumer's error.\n\n" +
			"Examples:\n" +
			"  ballast reset-offsets -group app -topic orders:3 -to 105\tskip the record at offset 104\n" +
			"  ballast reset-offsets -group app -back 2h -dry-run\tplan a replay of two hours\n" +
			"  ballast reset-offsets -group app -topic old -delete\tforget a topic that the group has left\n" +
			"  ballast reset-offsets -group app -delete\tdelete the group",
		Flags: clusterFlags(
			groupFlag("change the group `NAME`"),
			listFlag("topic", "change only `NAME[:P,P…]`, a topic or some of its partitions (repeatable)"),
			stringFlag("to", "move to `POSITION`: earliest, latest, an offset, or a time such as 2027-01-05T10:00:00Z"),
			durationFlag("back", "move to the first record of the last `TIME`, such as 2h"),
			stringFlag("shift", "move `N` offsets forward, or back if N is negative"),
			stringFlag("from-file", "use the offsets in `FILE`, as kafka-consumer-groups --export prints them"),
			boolFlag("delete", "delete the group, or with -topic only those offsets"),
			boolFlag("dry-run", "only print the plan"),
			boolFlag("auto-approve", "write to the cluster without asking for confirmation"),
		),
		Action: runResetOffsets,
	}
}

func runResetOffsets(c *cli.Context) error {
	request, err := resetRequestOf(c)
	if err != nil {
		return err
	}
	reset, err := workflow.PlanReset(c.Context, optionsOf(c, pathArgument(c)), request, c.Bool("dry-run"))
	if err != nil {
		return err
	}
	defer reset.Close()
	err = render.ResetPlan(c.App.Writer, reset.Plan, textOptions(c))
	if err != nil || c.Bool("dry-run") || !reset.Plan.HasWrites() {
		return err
	}
	if !c.Bool("auto-approve") {
		fmt.Fprintln(c.App.ErrWriter)
		if err := confirm(c, resetQuestion(request)+" on "+reset.Cluster()+"?"); err != nil {
			return err
		}
	}
	result, err := reset.Apply(c.Context)
	if result == nil {
		return err
	}
	err = cmp.Or(render.ResetResult(c.App.Writer, result, textOptions(c)), err)
	if err != nil || !result.IsVerified() {
		printError(c.App, err)
		return exit(exitPartWay) // Exit code 1 would promise that nothing was written.
	}
	return nil
}

func resetQuestion(r offsets.Request) string {
	switch {
	case r.DeletesGroup():
		return "Delete this group"
	case r.Deletes():
		return "Delete these offsets"
	}
	return "Reset these offsets"
}

func resetRequestOf(c *cli.Context) (r offsets.Request, err error) {
	if err := checkSafeguardVariables(c, "topic", "dry-run"); err != nil {
		return r, err
	}
	groups := c.StringSlice("group")
	if len(groups) != 1 || groups[0] == "" {
		return r, fail("`ballast reset-offsets` needs one group", "Add -group NAME once. `ballast groups` lists them.")
	}
	r.Group = groups[0]
	for _, text := range c.StringSlice("topic") {
		selection, err := parseSelection(text)
		if err != nil {
			return r, err
		}
		r.Selected = append(r.Selected, selection)
	}
	r.To, err = resetTargetOf(c, r.Group)
	return r, err
}

// parseSelection parses a value of -topic, such as "orders" or "orders:0,3".
func parseSelection(text string) (offsets.Selection, error) {
	topic, list, hasList := strings.Cut(text, ":")
	selection := offsets.Selection{Topic: topic}
	if err := config.CheckTopicName(topic); err != nil {
		return selection, fail("Invalid -topic "+phrase.Quote(text), "%s", phrase.Sentence(err))
	} else if !hasList {
		return selection, nil
	}
	for item := range strings.SplitSeq(list, ",") {
		id, err := strconv.ParseUint(strings.TrimSpace(item), 10, 31)
		if err != nil {
			return selection, fail("Invalid -topic "+phrase.Quote(text), "Use a topic, or its partitions: orders:0,3")
		}
		selection.Partitions = append(selection.Partitions, int32(id))
	}
	return selection, nil
}

func resetTargetOf(c *cli.Context, group string) (offsets.Target, error) {
	flags := lists.Filter([]string{"to", "back", "shift", "from-file"}, c.IsSet)
	if c.Bool("delete") {
		flags = append(flags, "delete")
	}
	if len(flags) != 1 {
		return nil, fail("`ballast reset-offsets` needs one new position",
			"Use exactly one of -to, -back, -shift, -from-file and -delete.")
	}
	switch text := c.String(flags[0]); flags[0] {
	case "delete":
		return offsets.Delete{}, nil
	case "back":
		return offsets.Time{Time: time.Now().Add(-c.Duration("back"))}, nil
	case "shift":
		n, err := strconv.ParseInt(text, 10, 62) // Two spare bits keep the sum with an offset from overflowing.
		if err != nil {
			return nil, fail("Invalid -shift "+phrase.Quote(text), "Use a whole number, such as 1 or -100.")
		}
		return offsets.Shift(n), nil
	case "from-file":
		return offsets.ReadFile(text, group)
	default:
		return parsePosition(text)
	}
}

// parsePosition parses the value of -to.
func parsePosition(text string) (offsets.Target, error) {
	offset, offsetErr := strconv.ParseUint(text, 10, 63)
	at, timeErr := time.Parse(time.RFC3339, text)
	switch {
	case text == "earliest":
		return offsets.Earliest{}, nil
	case text == "latest":
		return offsets.Latest{}, nil
	case offsetErr == nil:
		return offsets.Offset(offset), nil
	case timeErr == nil:
		return offsets.Time{Time: at}, nil
	}
	return nil, fail("Invalid -to "+phrase.Quote(text), "Use earliest, latest, an offset, or a time with its zone, "+
		"such as 2027-01-05T10:00:00Z or 2027-01-05T11:00:00+01:00.")
}
