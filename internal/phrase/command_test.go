package phrase

import "testing"

func TestOnlyTheCommandsOfAdviceAreCompleted(t *testing.T) {
	for advice, want := range map[string]string{
		"Run `ballast plan` or `ballast cancel -all`.":         "Run `ballast plan prod` or `ballast cancel -all prod`.",
		"To stop: ballast cancel\nTo see it: ballast status":   "To stop: ballast cancel prod\nTo see it: ballast status prod",
		"See `ballast status`, or run: ballast throttle clear": "See `ballast status prod`, or run: ballast throttle clear prod",
		"To continue: ballast apply -resume dev":               "To continue: ballast apply -resume dev",
		"Note: ballast plans no moves, unlike ballast apply":   "Note: ballast plans no moves, unlike ballast apply",
	} {
		if got := CompleteCommands(advice, func(command string) string { return command + " prod" }); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestACommandIsInBackticksOrEndsItsLine(t *testing.T) {
	for advice, want := range map[string]string{
		"Run `ballast plan`, or: ballast apply": "Run `<ballast plan>`, or: <ballast apply>",
		"ballast cannot do that.":               "ballast cannot do that.",
		"Run `git pull`.":                       "Run `git pull`.",
		"Note: ballast needs `git` for that.":   "Note: ballast needs `git` for that.",
	} {
		if got := replaceCommands(advice, func(command string) string { return "<" + command + ">" }); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
