package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"

	"github.com/urfave/cli/v2"

	"ballast/config"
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
	var block config.Cluster
	if flagsNameCluster(c) {
		client, err := dial(c, &config.Desired{})
		if err != nil {
			return err
		}
		defer client.Close()
		block = clusterOfFlags(c, pathArgument(c), client.ClusterID())
	}
	file := filepath.Join(pathArgument(c), "cluster.hcl")
	if err := writeNew(file, config.Starter(block)); err != nil {
		return err
	}
	fmt.Fprintln(c.App.Writer, config.Safe(file))
	fmt.Fprintf(c.App.ErrWriter, "Next: declare topics in it, then run `%s`.\n", suggestPlan(c, pathArgument(c), noConfiguration()))
	return nil
}

// writeNew creates a file and its directory. It never changes an existing file.
func writeNew(file string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		return fail("Cannot write the configuration", "%v", err)
	}
	f, err := os.OpenFile(file, os.O_WRONLY|os.O_CREATE|os.O_EXCL, 0o644)
	if errors.Is(err, fs.ErrExist) {
		return fail(strconv.Quote(file)+" already exists", "It was not changed. Move it, or use another directory: ballast init DIR")
	}
	if err == nil {
		_, err = f.Write(text)
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		return fail("Cannot write the configuration", "%v", err)
	}
	return nil
}
