package command

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/config/diag"
	"ballast/config/habits"
	"ballast/docs"
	"ballast/internal/lists"
	"ballast/internal/phrase"
)

// helpWidth is the maximum width of help text in columns, even in a pipe.
const helpWidth = 80

func helpCommand() *cli.Command {
	return &cli.Command{
		Name:      "help",
		Usage:     "explain a command, a block, a warning or a term",
		UsageText: "ballast help [flags] [COMMAND|BLOCK|CODE|TERM]",
		Description: "Examples:\n" +
			"  ballast help plan\tthe flags of a command\n" +
			"  ballast help topic\tthe attributes of a block\n" +
			"  ballast help keys_remapped\twhat a warning means, and what to do\n" +
			"  ballast help consent\tthe meaning of a term\n" +
			"  ballast help glossary\tthe list of terms\n" +
			"  ballast help language\tthe list of blocks",
		Flags:  []cli.Flag{boolFlag("full", "show all flags of a command, and the block that has its name")},
		Before: requireOneHelpSubject,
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

// helpSubject returns the arguments of help as one name.
func helpSubject(c *cli.Context) string { return strings.Join(c.Args().Slice(), " ") }

// requireOneHelpSubject refuses several arguments, unless they are the words of one term, such as "dead broker".
func requireOneHelpSubject(c *cli.Context) error {
	if _, isTerm := findTerm(helpSubject(c)); isTerm {
		return nil
	}
	return requireArgs(0, 1)(c)
}

// runHelp explains the command, block, warning's code or term in its arguments. Without an argument, it lists all
// commands.
func runHelp(c *cli.Context) error {
	name := helpSubject(c)
	if name == "" {
		return cli.ShowAppHelp(c)
	}
	if command := c.App.Command(name); command != nil {
		return explainCommand(c, command, name)
	}
	if section, isBlock := findSection(name); isBlock {
		if term, isTerm := findTerm(name); isTerm { // For example, "drain" is a term, and leads to the broker block.
			if err := showTerm(c, term); err != nil {
				return err
			}
			fmt.Fprintln(c.App.Writer)
		}
		return showSection(c, section)
	}
	if docs.Warning(name) != "" {
		return showWarning(c, name)
	}
	if term, isTerm := findTerm(name); isTerm {
		return showTerm(c, term)
	}
	if name == glossaryName {
		return showGlossary(c)
	}
	return unknownHelpSubject(c.App, name)
}

// explainCommand prints the help of the command that the user has asked for by name. Some names, such as "apply", are
// both a command and a block. With -full, explainCommand also prints the section of the documentation on that block.
func explainCommand(c *cli.Context, command *cli.Command, name string) error {
	if !c.Bool("full") {
		return printShortHelp(c.App.Writer, command)
	}
	if err := printCommandHelp(c.App.Writer, command, command.Flags); err != nil {
		return err
	}
	section, isBlock := findSection(name)
	if !isBlock {
		return nil
	}
	fmt.Fprintln(c.App.Writer)
	return showSection(c, section)
}

// unknownHelpSubject returns the error for a name that help cannot explain. If users know the name from another tool,
// the error has a hint for that. Otherwise it suggests a similar name.
func unknownHelpSubject(app *cli.App, name string) error {
	commands := lists.Map(app.Commands, func(c *cli.Command) string { return c.Name })
	terms := lists.Map(docs.Glossary(), func(t docs.Term) string { return t.Word })
	guess := phrase.DidYouMeanAs("%q", name, slices.Concat(sectionNames(), commands, diag.WarningCodes(), terms))
	commandHint := hintOr(habits.Command, name, "")
	blockHint := hintOr(habits.Name, name, "")
	hint := cmp.Or(commandHint, blockHint, guess) // Each of the three is empty, or ends with a space.
	return fail("Unknown command or block "+phrase.Quote(name),
		"%s`ballast help` lists the commands. `ballast help language` lists the blocks.", hint)
}

// rareFlags has the flags that the short help of a command leaves out, so that it fits one screen. Unlike hidden
// flags, they are still completed by the shell.
var rareFlags = map[string][]string{
	"allocate": {"seed", "start-index", "shift", "draws", "var", "var-file"},
	"apply": {
		"config", "ignore-pause", "ignore-outage", "commit", "traffic", "full", "quiet", "since", "max-duration", "report",
		"local-journal", "log-format", "bootstrap", "command-config", "var", "var-file",
	},
	"check": {"traffic", "command-config", "var", "var-file"},
	"plan":  {"traffic", "max-snapshot-age", "command-config", "var", "var-file"},
	"size":  {"growth", "multiple", "max-replicas", "broker-network", "headroom", "command-config", "var", "var-file"},
}

// printShortHelp explains a command with its flags of everyday use, and says what -full adds.
func printShortHelp(w io.Writer, c *cli.Command) error {
	rare := rareFlags[c.Name]
	everyday := lists.Filter(c.VisibleFlags(), func(f cli.Flag) bool { return !slices.Contains(rare, f.Names()[0]) })
	if err := printCommandHelp(w, c, everyday); err != nil {
		return err
	}
	var more []string
	if len(rare) > 0 {
		more = append(more, "the other flags")
	}
	if _, isBlock := findSection(c.Name); isBlock {
		more = append(more, "the "+c.Name+" block")
	}
	if len(more) == 0 {
		return nil
	}
	_, err := fmt.Fprintf(w, "\nFor %s: ballast help -full %s\n", strings.Join(more, " and "), c.Name)
	return err
}

// init replaces the cli library's output for help and for the version, and hides its help flag.
func init() {
	cli.HelpPrinter = func(w io.Writer, _ string, subject any) {
		switch s := subject.(type) {
		case *cli.App:
			_ = printAppHelp(w, s)
		case *cli.Command:
			_ = printShortHelp(w, s)
		}
	}
	cli.HelpFlag.(*cli.BoolFlag).Hidden = true
	cli.VersionPrinter = func(c *cli.Context) { fmt.Fprintln(c.App.Writer, toolName()) }
}

// helpOptions returns the layout of help on a stream.
func helpOptions(w io.Writer) layout.Options {
	width := helpWidth
	if isTerminal(w) {
		width = min(width, terminalWidth(w))
	}
	return layout.Options{Width: width}
}

func printAppHelp(w io.Writer, app *cli.App) error {
	return layout.Write(w, helpOptions(w), func(t *layout.Writer) {
		t.Line("%s: %s", app.Name, app.Usage)
		writeDescription(t, "Usage: "+app.UsageText)
		for _, group := range lists.GroupBy(app.Commands, func(c *cli.Command) string { return c.Category }) {
			t.Blank()
			t.Line("%s", group[0].Category)
			for _, c := range group {
				t.Wrapped(fmt.Sprintf("  %-13s  ", c.Name), c.Usage)
			}
		}
		writeDescription(t, app.Description)
	})
}

func printCommandHelp(w io.Writer, c *cli.Command, flags []cli.Flag) error {
	return layout.Write(w, helpOptions(w), func(t *layout.Writer) {
		t.Line("ballast %s: %s", c.Name, c.Usage)
		t.Blank()
		t.Line("Usage:")
		for line := range strings.SplitSeq(c.UsageText, "\n") {
			t.Line("  %s", line)
		}
		writeDescription(t, c.Description)
		if len(flags) == 0 {
			return
		}
		rows := layout.NewTable(layout.Left(""), layout.Left(""))
		for _, f := range flags {
			rows.Add(flagHelp(f))
		}
		t.Blank()
		t.Line("Flags:")
		t.Table("  ", rows)
	})
}

// writeDescription wraps the paragraphs of a text. A paragraph can end with a list, whose items are lines that begin
// with two spaces. This paragraph has one item: "Examples:\n  ballast elect prod\tall topics".
func writeDescription(t *layout.Writer, text string) {
	const paragraphBreak, itemStart = "\n\n", "\n  "
	for paragraph := range strings.SplitSeq(text, paragraphBreak) {
		parts := strings.Split(paragraph, itemStart)
		prose, items := parts[0], parts[1:]
		t.Blank()
		t.Wrapped("", strings.ReplaceAll(prose, "\n", " "))
		writeTerms(t, items)
	}
}

// writeTerms writes a list in two columns. Each item is a term, optionally followed by a tab and an explanation. A term
// without a tab does not widen the first column.
func writeTerms(t *layout.Writer, items []string) {
	const maxTermWidth = 44 // If the first column is wider, each explanation gets its own line.
	termWidth := 0
	for _, item := range items {
		if term, _, isExplained := strings.Cut(item, "\t"); isExplained {
			termWidth = max(termWidth, len(term))
		}
	}
	for _, item := range items {
		term, explanation, _ := strings.Cut(item, "\t")
		switch {
		case explanation == "":
			t.Verbatim("  %s", term)
		case termWidth > maxTermWidth:
			t.Verbatim("  %s", term)
			t.Wrapped("      ", explanation)
		default:
			t.Wrapped(fmt.Sprintf("  %-*s  ", termWidth, term), explanation)
		}
	}
}

// flagHelp returns "-name VALUE" for a flag, and its usage with its default. VALUE is the word
// that the usage has in backticks.
func flagHelp(f cli.Flag) (name, usage string) {
	doc := f.(cli.DocGenerationFlag)
	name = "-" + f.Names()[0]
	usage = doc.GetUsage()
	if before, after, found := strings.Cut(usage, "`"); found {
		value, rest, _ := strings.Cut(after, "`")
		name = name + " " + value
		usage = before + value + rest
	}
	defaultText := doc.GetDefaultText()
	hasDefault := defaultText != "" && defaultText != "0" && doc.TakesValue()
	if hasDefault && !strings.Contains(usage, "default:") {
		usage += " (default: " + strings.Trim(defaultText, `"`) + ")"
	}
	return name, usage
}
