package phrase

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// These are the commands that advice can suggest without knowing the command line. Before advice is
// shown, CompleteCommands adds the directory and the flags of the present run to them. JSON
// documents keep the short form.
//
// Advice must put a command in backticks, or after a colon at the end of a line.
const (
	ApplyCommand          = "ballast apply"
	ApplyChangedCommand   = "ballast apply -changed"
	BalanceCommand        = "ballast apply -target balance"
	ResumeCommand         = "ballast apply -resume"
	CancelCommand         = "ballast cancel"
	CancelAllCommand      = "ballast cancel -all"
	ClearThrottlesCommand = "ballast throttle clear"
	DriftCommand          = "ballast drift"
	ElectCommand          = "ballast elect"
	PauseCommand          = "ballast pause"
	UnpauseCommand        = "ballast unpause"
	PlanCommand           = "ballast plan"
	StatusCommand         = "ballast status"
	FullStatusCommand     = "ballast status -full"
)

var adviceCommands = []string{
	ApplyCommand, ApplyChangedCommand, BalanceCommand, ResumeCommand, CancelCommand, CancelAllCommand,
	ClearThrottlesCommand, DriftCommand, ElectCommand, PauseCommand, UnpauseCommand, PlanCommand, StatusCommand, FullStatusCommand,
}

// ApplyBrokersCommand returns the command that applies only the blocks of the given brokers. Like the commands
// above, it is completed before it is shown.
func ApplyBrokersCommand[ID ~int32](ids ...ID) string {
	command := ApplyCommand
	for _, id := range ids {
		command += fmt.Sprint(" -target broker.", id)
	}
	return command
}

// ApplyTargetsCommand is like ApplyBrokersCommand for any addresses. It returns false for an empty list, and if a
// shell would need quotes for an address.
func ApplyTargetsCommand[Address ~string](addresses []Address) (command string, ok bool) {
	command = ApplyCommand
	for _, address := range addresses {
		command += " -target " + ShellWord(string(address))
	}
	return command, applyOfTargets.MatchString(command)
}

var applyOfTargets = regexp.MustCompile(`^ballast apply( -target [\w.-]+)+$`)

// CompleteCommands finds the commands above in a text of advice, and replaces each with what the
// given function returns for it. Other commands stay as they are, because they are examples or
// already have their arguments.
func CompleteCommands(advice string, complete func(command string) string) string {
	return replaceCommands(advice, func(command string) string {
		if slices.Contains(adviceCommands, command) || applyOfTargets.MatchString(command) {
			return complete(command)
		}
		return command
	})
}

// replaceCommands replaces each ballast command in a text of advice with what the given function
// returns for it. A command is in backticks, or reaches from a colon to the end of its line.
func replaceCommands(advice string, replace func(command string) string) string {
	lines := strings.Split(advice, "\n")
	for i, line := range lines {
		parts := strings.Split(line, "`") // The parts with odd indexes are in backticks.
		for j, part := range parts {
			if j%2 == 1 && strings.HasPrefix(part, "ballast ") {
				parts[j] = replace(part)
			} else if sentence, args, found := strings.Cut(part, ": ballast "); found && j == len(parts)-1 {
				parts[j] = sentence + ": " + replace("ballast "+args)
			}
		}
		lines[i] = strings.Join(parts, "`")
	}
	return strings.Join(lines, "\n")
}
