package main

import (
	"fmt"
	"path/filepath"

	"github.com/urfave/cli/v2"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/workflow"
	"ballast/workflow/files"
)

func initCommand() *cli.Command {
	return &cli.Command{
		Name:  "init",
		Usage: "create a starter configuration",
		Description: "Writes cluster.hcl with comments. An existing file is not changed.\n\n" +
			"Examples:\n" +
			"  ballast init -bootstrap kafka-1:9092 prod\tcreate prod/cluster.hcl for this cluster",
		Flags:  []cli.Flag{stringFlag("bootstrap", "fill in the cluster at `HOST:PORT,…`"), commandConfigFlag()},
		Action: runInit,
	}
}

func runInit(c *cli.Context) error {
	in := workflow.Invocation{Options: optionsOf(c, pathArgument(c)), Loaded: config.Empty()}
	var block config.Cluster
	if flags := in.Options.Connect; flags.SpecifiesCluster() {
		client, err := workflow.Dial(c.Context, flags, &config.Desired{})
		if err != nil {
			return err
		}
		defer client.Close()
		block = flags.Block(pathArgument(c), client.ClusterID())
	}
	file := filepath.Join(pathArgument(c), "cluster.hcl")
	if err := files.Create(file, config.Starter(block)); err != nil {
		return err
	}
	fmt.Fprintln(c.App.Writer, phrase.Safe(file))
	fmt.Fprintf(c.App.ErrWriter, "Next: declare topics in it, then run `%s`.\n", in.Suggest("plan"))
	return nil
}
