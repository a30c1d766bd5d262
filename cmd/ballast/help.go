package main

import (
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"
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
		Name:        "help",
		Usage:       "show examples and flags of a command",
		UsageText:   "ballast help [COMMAND]",
		Description: "Examples:\n  ballast help plan",
		Action:      runHelp,
	}
}

// runHelp shows the help of the command in the first argument, or of all commands.
func runHelp(c *cli.Context) error {
	name := c.Args().First()
	switch {
	case name == "":
		return cli.ShowAppHelp(c)
	case c.App.Command(name) == nil:
		return unknownCommand(c)
	}
	return cli.ShowCommandHelp(c, name)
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
