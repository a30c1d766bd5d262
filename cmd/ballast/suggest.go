package main

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"ballast/config"
)

// This file builds the commands that messages suggest. When they are pasted, they must reach the
// same cluster, configuration and journal as the command that printed them.

// suggest returns the line that runs a command with flags on the same configuration.
func (ws *workspace) suggest(c *cli.Context, command string, flags ...string) string {
	words := slices.Concat([]string{"ballast", command}, flags, ws.inheritedFlags(c, command))
	if ws.dir != "." {
		words = append(words, ws.dir)
	}
	return shellLine(words...)
}

// suggestApplyOf returns the line that applies a saved plan with the same configuration.
func (ws *workspace) suggestApplyOf(c *cli.Context, file string) string {
	words := append([]string{"ballast", "apply"}, ws.inheritedFlags(c, "apply")...)
	if ws.dir != "." {
		words = append(words, "-config", ws.dir)
	}
	return shellLine(append(words, file)...)
}

// inheritedFlags returns the flags of this run that another command needs, too.
func (ws *workspace) inheritedFlags(c *cli.Context, command string) (words []string) {
	inherit := func(flag, value string) {
		if value != "" && findFlag(c.App.Command(command), flag) != nil {
			words = append(words, "-"+flag, value)
		}
	}
	// After a rehearsal, apply rehearses again, and plan reads its snapshot.
	inherit("sandbox", c.String("sandbox"))
	inherit("snapshot", cmp.Or(c.String("snapshot"), c.String("sandbox")))
	if isLive := len(words) == 0; isLive {
		for _, flag := range []string{"bootstrap", "command-config", "local-journal"} {
			inherit(flag, c.String(flag))
		}
	}
	for _, file := range c.StringSlice("var-file") {
		inherit("var-file", file)
	}
	for _, assignment := range c.StringSlice("var") {
		if name, _, _ := strings.Cut(assignment, "="); ws.loaded == nil || !ws.loaded.CanShowVariable(name) {
			assignment = name + "=…"
		}
		inherit("var", assignment)
	}
	return words
}

// targetFlags returns a -target flag for each address.
func targetFlags(addresses []string) (words []string) {
	for _, address := range addresses {
		words = append(words, "-target", address)
	}
	return words
}

// bareCommand matches a command without a directory, at the end of a line or before a backtick.
var bareCommand = regexp.MustCompile(
	"(?m)ballast (apply|cancel|drift|elect|plan|status|throttle)((?: show| clear| -target balance| -[a-z]+)*)(`|$)")

// origin is the command line and the configuration that suggested commands repeat.
type origin struct {
	workspace
	c *cli.Context
}

// originKey is the key of the origin in the metadata of the app.
const originKey = "origin"

// rememberOrigin notes the first configuration that a command loads. Later ones are for comparison.
func rememberOrigin(c *cli.Context, dir string, loaded *config.Loaded) {
	if c.App.Metadata[originKey] == nil {
		c.App.Metadata[originKey] = &origin{workspace: workspace{dir: dir, loaded: loaded}, c: c}
	}
}

// completeCommands adds the inherited flags and the directory to the commands in advice. Other
// packages write such advice, but know nothing of the command line. Until a configuration is
// loaded, the advice stays as it is.
func completeCommands(app *cli.App, advice string) string {
	from, ok := app.Metadata[originKey].(*origin)
	if !ok {
		return advice
	}
	return bareCommand.ReplaceAllStringFunc(advice, func(command string) string {
		parts := bareCommand.FindStringSubmatch(command)
		return from.suggest(from.c, parts[1], strings.Fields(parts[2])...) + parts[3]
	})
}

// simpleWord matches words that a shell does not change.
var simpleWord = regexp.MustCompile(`^[A-Za-z0-9_@%+=:,./-]+$`)

// shellWord quotes a word for a POSIX shell, if needed.
func shellWord(text string) string {
	if simpleWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(config.Safe(text), "'", `'\''`) + "'"
}

// shellLine quotes words and joins them.
func shellLine(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = shellWord(word)
	}
	return strings.Join(quoted, " ")
}

// suggestPlan returns the command that plans what import or init has written.
func suggestPlan(c *cli.Context, dir string, loaded *config.Loaded) string {
	written := workspace{dir: dir, loaded: loaded}
	return written.suggest(c, "plan")
}
