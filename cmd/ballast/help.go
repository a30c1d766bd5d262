package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// appHelp is the template of `ballast help`.
const appHelp = `{{.Name}}: {{.Usage}}

Usage: {{.UsageText}}
{{$group := ""}}{{range .Commands}}{{if ne .Category $group}}{{$group = .Category}}
{{$group}}
{{end}}{{printf "  %-12s  %s" .Name .Usage}}
{{end}}
{{.Description}}
`

// commandHelp is the template of `ballast help COMMAND`. Tabs separate columns.
const commandHelp = `ballast {{.Name}}: {{.Usage}}

Usage:
{{indent 2 .UsageText}}

{{.Description}}
{{with .VisibleFlags}}
Flags:
{{range .}}  {{.}}
{{end}}{{end}}`

func helpCommand() *cli.Command {
	return &cli.Command{
		Name:      "help",
		Usage:     "explain a command, or a block of the language",
		UsageText: "ballast help [flags] [COMMAND|BLOCK]",
		Description: "Examples:\n" +
			"  ballast help plan\tthe flags of a command\n" +
			"  ballast help topic\tthe attributes of a block\n" +
			"  ballast help language\tthe list of blocks",
		Flags:  []cli.Flag{boolFlag("full", "show all flags, including those for tests")},
		Action: runHelp,
	}
}

// runWithoutCommand runs if the command is missing or unknown.
func runWithoutCommand(c *cli.Context) error {
	if c.Args().First() == "" {
		return cli.ShowAppHelp(c)
	}
	return unknownCommand(c)
}

// runHelp explains the command or the block in the first argument, or lists all commands. For a name such as
// "apply", it explains both.
func runHelp(c *cli.Context) error {
	name := c.Args().First()
	command := c.App.Command(name)
	section, isBlock := findSection(name)
	switch {
	case name == "":
		return cli.ShowAppHelp(c)
	case command == nil && isBlock:
		return showSection(c, section)
	case command == nil:
		names := append(sectionNames(), lists.Map(c.App.Commands, func(c *cli.Command) string { return c.Name })...)
		return fail("Unknown command or block "+phrase.Quote(name),
			"%s`ballast help` lists the commands, and `ballast help language` the blocks.", phrase.DidYouMeanAs("%q", name, names))
	}
	if c.Bool("full") {
		command.CustomHelpTemplate = strings.Replace(commandHelp, ".VisibleFlags", ".Flags", 1)
	}
	if err := cli.ShowCommandHelp(c, name); err != nil || !isBlock {
		return err
	}
	fmt.Fprintln(c.App.Writer)
	return showSection(c, section)
}

func init() {
	cli.FlagStringer = flagHelp
	cli.HelpFlag.(*cli.BoolFlag).Hidden = true
	cli.VersionPrinter = func(c *cli.Context) { fmt.Fprintln(c.App.Writer, toolName()) }
}

// flagHelp returns the help line of a flag: "-name VALUE", a tab, its usage and its default. VALUE is the word
// that the usage has in backticks.
func flagHelp(f cli.Flag) string {
	doc := f.(cli.DocGenerationFlag)
	name := "-" + f.Names()[0]
	usage := doc.GetUsage()
	if before, after, found := strings.Cut(usage, "`"); found {
		value, rest, _ := strings.Cut(after, "`")
		name = name + " " + value
		usage = before + value + rest
	}
	d := doc.GetDefaultText()
	hasDefault := d != "" && d != "0" && doc.TakesValue()
	if hasDefault && !strings.Contains(usage, "default:") {
		usage += " (default: " + strings.Trim(d, `"`) + ")"
	}
	return name + "\t" + usage
}
