package main

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"

	"github.com/urfave/cli/v2"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/importer"
	"ballast/internal/files"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow"
)

func importCommand() *cli.Command {
	return &cli.Command{
		Name:  "import",
		Usage: "write existing topics and ACLs into configuration files",
		Description: "The result matches the cluster: the next plan has no changes. Topics that are already declared are\n" +
			"left out, and so are those of Kafka Streams, Kafka Connect and the like. Only -update changes\n" +
			"existing files.\n\n" +
			"Examples:\n" +
			"  ballast import -bootstrap kafka-1:9092 prod\timport a cluster with all its topics\n" +
			"  ballast import -topic 'orders*'\tadd topics to an existing configuration\n" +
			"  ballast import -update -team payments\tkeep changes that were made by hand",
		Flags: clusterFlags(
			listFlag("topic", "import only topics that match `GLOB` (repeatable)"),
			stringFlag("team", "import only what belongs to team `NAME`"),
			boolFlag("update", "write live values into existing blocks instead of adding blocks"),
			boolFlag("internal", "import the topics that Kafka and applications manage, too"),
			stringFlag("out-dir", "write to `DIR`, like the argument"),
			stringFlag("separator", "write one file per name prefix before `SEP`"),
			snapshotFlag(),
		),
		Action: runImport,
	}
}

func runImport(c *cli.Context) error {
	dir, err := importDir(c)
	if err != nil {
		return err
	}
	if err := checkSource(c); err != nil {
		return err
	}
	ws := newWorkspace(c, dir)
	defer ws.Close()
	ws.Options.CreatesDir = true
	needsClusterBlock := !files.HasConfiguration(dir) && c.String("snapshot") == ""
	if needsClusterBlock && !ws.Options.Connect.NameCluster() {
		return fail("No cluster is configured", "To import one, use -bootstrap HOST:PORT.")
	}
	snap, err := ws.ReadForImport(c.Context)
	if err != nil {
		return err
	}
	o := importer.Options{Topics: c.StringSlice("topic"), Internal: c.Bool("internal"), Separator: c.String("separator")}
	if name := c.String("team"); name != "" {
		if o.Team, err = ws.Loaded.Desired.Team(name); err != nil {
			return fail("Invalid -team", "Cannot use it, because %v", err)
		}
	}
	whyHosted := ""
	if needsClusterBlock && !c.Bool("update") {
		o.Cluster = new(ws.Options.Connect.Block(dir, snap.ClusterID))
		if whyHosted, err = ws.WhyHosted(c.Context, snap); err != nil {
			return err
		}
		o.Cluster.Hosted = whyHosted != ""
	}
	if err := ws.CheckImport(c.Context, cmp.Or(o.Cluster, &ws.Loaded.Desired.Cluster).View(snap)); err != nil {
		return err
	}
	if c.Bool("update") {
		return updateBlocks(c, ws, snap, o)
	}
	return addBlocks(c, ws, snap, o, whyHosted)
}

// addBlocks writes new files for what is not declared yet. whyHosted explains a new place_replicas = false.
func addBlocks(c *cli.Context, ws *workflow.Workspace, snap *state.Snapshot, o importer.Options, whyHosted string) error {
	dir, loaded := ws.Options.Dir, ws.Loaded
	skipInvalidNames(c, snap)
	result := importer.Write(loaded.Desired, snap, o)
	loaded.Print(c.App.ErrWriter, result.Warnings, diagnosticOptions(c))
	switch {
	case len(result.Files) > 0:
	case len(snap.Topics) == 0:
		return fail("The cluster has no topics yet", "To create some, declare them and run `ballast apply`. `ballast init` shows how.")
	default:
		return fail("No topics to import", "All topics are declared already, managed by Kafka or applications, or not selected.\n"+
			"Use -topic GLOB for other names, -internal for managed topics, and -update for declared ones.")
	}
	for _, f := range result.Files {
		path := files.UnusedName(dir, f.Name)
		if err := files.Create(path, f.Text); err != nil {
			return err
		}
		if _, err := fmt.Fprintln(c.App.Writer, phrase.Safe(path)); err != nil {
			return err
		}
	}
	if whyHosted != "" {
		ws.View.Diagnostics(loaded, []diag.Diagnostic{{
			Severity: diag.SeverityWarning,
			Summary:  "The new cluster block has place_replicas = false",
			Detail: whyHosted + "\nWith that line, ballast plans no moves, drains or elections. " +
				"If you run the brokers yourself and only a right is missing, remove it.",
		}})
	}
	fmt.Fprintf(c.App.ErrWriter, "Imported %s into %s. Next: `%s`, which has no changes.\n",
		countBlocks(result), phrase.Count(len(result.Files), "file"), ws.Suggest("plan"))
	return nil
}

// updateBlocks writes live values into the files of a configuration.
func updateBlocks(c *cli.Context, ws *workflow.Workspace, snap *state.Snapshot, o importer.Options) error {
	dir, loaded := ws.Options.Dir, ws.Loaded
	switch want := loaded.Desired.Cluster.ClusterID; {
	case len(loaded.Desired.Files) == 0:
		return fail("No configuration to update in "+strconv.Quote(dir), "For a first import, leave out -update.")
	case given(c, "separator") || given(c, "internal"):
		return fail("-update cannot be used with -separator or -internal", "It adds no blocks. Run import again without -update for that.")
	case want != "" && want != snap.ClusterID:
		return fail("This is another cluster",
			"The configuration is for cluster %q, but the snapshot is of %q. Use another snapshot.", want, snap.ClusterID)
	}
	result := importer.Update(loaded, snap, o)
	edited := map[string][]byte{}
	for _, f := range result.Files {
		edited[f.Name] = f.Text
	}
	after := loaded.With(edited)
	if diag.HasErrors(after.Diagnostics) {
		after.Print(c.App.ErrWriter, after.Diagnostics, diagnosticOptions(c))
		return fail("The live values contradict other settings",
			"No file was changed. Edit the blocks above by hand, or select other topics with -topic.")
	}
	for _, f := range result.Files {
		file := filepath.Join(dir, f.Name)
		if err := files.Rewrite(file, f.Text); err != nil {
			return err
		}
		fmt.Fprintln(c.App.Writer, phrase.Safe(file))
	}
	left := importer.Update(after, snap, o).Warnings // with the lines of the new texts
	after.Print(c.App.ErrWriter, left, diagnosticOptions(c))
	fmt.Fprintf(c.App.ErrWriter, "Updated %s in %s. Next: `%s`, which shows what still differs.\n",
		countBlocks(result), phrase.Count(len(result.Files), "file"), ws.Suggest("plan"))
	return nil
}

func countBlocks(result importer.Result) string {
	var topics int
	for _, f := range result.Files {
		topics += f.Topics
	}
	if result.Principals > 0 {
		return phrase.Count(topics, "topic") + " and " + phrase.Count(result.Principals, "principal block")
	}
	return phrase.Count(topics, "topic")
}

// skipInvalidNames leaves out topics with names that a configuration cannot have.
func skipInvalidNames(c *cli.Context, snap *state.Snapshot) {
	snap.Topics = slices.DeleteFunc(snap.Topics, func(t state.Topic) bool {
		err := config.CheckTopicName(t.Name)
		if err != nil {
			fmt.Fprintf(c.App.ErrWriter, "Warning: skipped topic %s: %s\n", strconv.Quote(t.Name), phrase.Safe(err.Error()))
		}
		return err != nil
	})
}

// importDir returns the directory to write to, from -out-dir or the argument.
func importDir(c *cli.Context) (string, error) {
	if c.String("out-dir") == "" {
		return pathArgument(c), nil
	}
	if c.NArg() > 0 {
		return "", fail("-out-dir and DIR cannot be used together", "Leave out one of them.")
	}
	return c.String("out-dir"), nil
}
