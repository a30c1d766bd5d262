package main

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"ballast/internal/phrase"
	"ballast/workflow"
)

func validateCommand() *cli.Command {
	return &cli.Command{
		Name:  "validate",
		Usage: "check the configuration without a cluster",
		Description: "Prints all errors at once, each with its line, and exits with 1 if there are any. `ballast plan`\n" +
			"checks the rest, such as whether the racks have enough brokers. Without -cluster, it checks the\n" +
			"files for each cluster.\n\n" +
			"Examples:\n" +
			"  ballast validate kafka\n" +
			"  ballast validate -cluster prod kafka\tfor only one of its clusters",
		Flags:  configFlags(),
		Action: runValidate,
	}
}

func runValidate(c *cli.Context) error {
	declared, err := workflow.Validate(optionsOf(c, pathArgument(c)))
	if err != nil {
		return err
	}
	for _, d := range declared {
		verdict := "The configuration is valid"
		if len(d.Clusters) > 1 {
			verdict += " for cluster " + phrase.Quote(d.Cluster.Name)
		}
		if _, err := fmt.Fprintf(c.App.Writer, "%s: %s in %s.\n",
			verdict, phrase.Count(len(d.Topics), "topic"), phrase.Count(len(d.Files), "file")); err != nil {
			return err
		}
	}
	return nil
}
