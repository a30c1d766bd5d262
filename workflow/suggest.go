package workflow

import (
	"cmp"
	"regexp"
	"slices"
	"strings"

	"ballast/internal/phrase"
)

// This file builds the commands that messages suggest. When they are pasted, they must reach the
// same cluster, configuration and journal as the command that printed them.

// Suggest returns the line that runs a command with flags on the same configuration, and with the
// same throttle.
func (ws *Workspace) Suggest(command string, flags ...string) string {
	words := slices.Concat([]string{"ballast", command}, flags)
	if ws.Options.ThrottleFlag != "" && ws.Options.HasFlag(command, "throttle") {
		words = append(words, "-throttle", ws.Options.ThrottleFlag)
	}
	words = append(words, ws.inheritedFlags(command)...)
	if ws.Options.Dir != "." {
		words = append(words, ws.Options.Dir)
	}
	return phrase.ShellLine(words...)
}

// SuggestApplyOf returns the line that applies a saved plan with the same configuration.
func (ws *Workspace) SuggestApplyOf(file string) string {
	words := append([]string{"ballast", "apply"}, ws.inheritedFlags("apply")...)
	if ws.Options.Dir != "." {
		words = append(words, "-config", ws.Options.Dir)
	}
	return phrase.ShellLine(append(words, file)...)
}

// inheritedFlags returns the flags of this run that another command needs, too.
func (ws *Workspace) inheritedFlags(command string) (words []string) {
	o := &ws.Options
	inherit := func(flag, value string) {
		if value != "" && o.HasFlag(command, flag) {
			words = append(words, "-"+flag, value)
		}
	}
	inherit("cluster", o.Config.Cluster)
	// After a rehearsal, apply rehearses again, and plan reads its snapshot.
	inherit("sandbox", o.Sandbox)
	inherit("snapshot", cmp.Or(o.Snapshot, o.Sandbox))
	if isLive := len(words) == 0; isLive {
		inherit("bootstrap", strings.Join(o.Connect.Bootstrap, ","))
		inherit("command-config", o.Connect.CommandConfig)
		inherit("local-journal", o.LocalJournal)
	}
	for _, file := range o.Config.VarFiles {
		inherit("var-file", file)
	}
	for _, assignment := range o.Config.Vars {
		if name, _, _ := strings.Cut(assignment, "="); ws.Loaded == nil || !ws.Loaded.CanShowVariable(name) {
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
	"(?m)ballast (apply|cancel|drift|elect|plan|status|throttle)((?: clear| -target (?:balance|broker\\.[0-9]+)| -[a-z]+)*)(`|$)")

// CompleteCommands adds the inherited flags and the directory to the commands in advice. Other
// packages write such advice, but know nothing of the command line. Until a configuration is
// loaded, the advice stays as it is.
func (ws *Workspace) CompleteCommands(advice string) string {
	if ws.Loaded == nil {
		return advice
	}
	return bareCommand.ReplaceAllStringFunc(advice, func(command string) string {
		parts := bareCommand.FindStringSubmatch(command)
		return ws.Suggest(parts[1], strings.Fields(parts[2])...) + parts[3]
	})
}
