package command

import (
	"fmt"

	"github.com/dustin/go-humanize/english"
	"github.com/urfave/cli/v2"

	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow"
	"ballast/workflow/importer"
)

func importCommand() *cli.Command {
	return &cli.Command{
		Name:  "import",
		Usage: "write existing topics and ACLs into configuration files",
		Description: "The new blocks match the cluster, so a plan has no changes for them. Import skips topics that are\n" +
			"already declared. It also skips the internal topics of tools such as Kafka Streams and Kafka\n" +
			"Connect.\n\n" +
			"After a cluster's first import, import only adds, unless you pass -update. To add another\n" +
			"cluster, pass a new name with -cluster. Import then records how the clusters differ, with `on`\n" +
			"blocks and `clusters` attributes.\n\n" +
			"If -update cannot make an edit, it makes the others, and exits with 3.\n\n" +
			"Examples:\n" +
			"  ballast import -bootstrap kafka-1:9092 prod\timport a cluster with all its topics\n" +
			"  ballast import -cluster dev -bootstrap dev-1:9092\tadd a cluster to an existing configuration\n" +
			"  ballast import -topic 'orders*'\tadd topics to an existing configuration\n" +
			"  ballast import -update -team payments\tkeep changes that were made by hand",
		Flags: clusterFlags(
			listFlag("topic", "import only topics that match `GLOB` (repeatable)"),
			stringFlag("team", "import only what belongs to team `NAME`"),
			boolFlag("update", "write live values into existing blocks instead of adding blocks"),
			boolFlag("internal", "import the topics that Kafka and applications manage, too"),
			stringFlag("separator", "group topics into files by the part of their name before `SEP`"),
			snapshotFlag(),
		),
		Action: runImport,
	}
}

func runImport(c *cli.Context) error {
	if err := checkSource(c); err != nil {
		return err
	}
	o := importer.Options{
		Topics:    c.StringSlice("topic"),
		Team:      c.String("team"),
		Internal:  c.Bool("internal"),
		Update:    c.Bool("update"),
		Separator: c.String("separator"),
	}
	if o.Update && (given(c, "separator") || given(c, "internal")) {
		return fail("-update cannot be used with -separator or -internal",
			"-update adds no topics. To add topics, run import again without -update.")
	}
	printPath := func(path string) { fmt.Fprintln(c.App.Writer, phrase.Safe(path)) }
	r, err := workflow.Import(c.Context, optionsOf(c, pathArgument(c)), o, printPath)
	if err != nil {
		return err
	}
	blocks := importedBlocks(r.Topics, r.Principals, r.Values)
	files := phrase.Count(len(r.Files), "file")
	var done string
	switch {
	case o.Update:
		done = fmt.Sprintf("Updated %s in %s.", blocks, files)
	case r.AddedCluster != "":
		done = fmt.Sprintf("Added cluster %s. Updated %s in %s.", phrase.Quote(r.AddedCluster), blocks, files)
	default:
		done = fmt.Sprintf("Imported %s into %s.", blocks, files)
	}
	if o.Update && len(r.Declined) > 0 {
		printNotice(c, "%s\nNot updated: %s.", done, phrase.List("%s", r.Declined))
		return exit(exitPartWay)
	}
	next := "shows the remaining differences"
	if r.Matches {
		next = "should show no changes"
	}
	// The suggested command repeats the user's connection flags, unless import has saved them in the files.
	in := invocationOf(c.App)
	if r.SavedConnection {
		in.Options.Connect = workflow.ConnectFlags{}
	}
	printNotice(c, "%s\nNext: `%s`, which %s.", done, in.Suggest("plan"), next)
	return nil
}

// importedBlocks counts the blocks that were written, such as "3 topics and 1 quota". otherBlocks has the
// count for each other block type.
func importedBlocks(topics, principals int, otherBlocks map[string]int) string {
	var counts []string
	if topics > 0 {
		counts = append(counts, phrase.Count(topics, "topic"))
	}
	if principals > 0 {
		counts = append(counts, phrase.Count(principals, "principal"))
	}
	for _, kind := range state.ValueKinds {
		n := otherBlocks[kind.Block]
		if n == 0 {
			continue
		}
		if kind.IsSingle {
			counts = append(counts, "the "+kind.Noun)
		} else {
			counts = append(counts, phrase.Count(n, kind.Block))
		}
	}
	if len(counts) == 0 {
		return phrase.Count(0, "topic")
	}
	return english.WordSeries(counts, "and")
}
