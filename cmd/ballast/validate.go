package main

import (
	"fmt"

	"ballast/internal/phrase"

	"github.com/urfave/cli/v2"
)

func validateCommand() *cli.Command {
	return &cli.Command{
		Name:  "validate",
		Usage: "check the configuration without a cluster",
		Description: "Prints all errors at once, each with its line, and exits with 1 if there are any. `ballast plan`\n" +
			"checks the rest, such as whether the racks have enough brokers.\n\n" +
			"Examples:\n" +
			"  ballast validate prod\n" +
			"  ballast validate -var-file prod.hclvars prod\twith values for its variables",
		Flags:  configFlags(),
		Action: runValidate,
	}
}

func runValidate(c *cli.Context) error {
	ws := newWorkspace(c, pathArgument(c))
	ws.Options.Config.Offline = true // a pull request's configuration is not reviewed yet
	if err := ws.LoadValid(); err != nil {
		return err
	}
	_, err := fmt.Fprintf(c.App.Writer, "The configuration is valid: %s in %s.\n",
		phrase.Count(len(ws.Loaded.Desired.Topics), "topic"), phrase.Count(len(ws.Loaded.Desired.Files), "file"))
	return err
}
