package diag

import "strings"

// Remedy is advice that can be followed literally: lines for a file, a ballast command, or both. Other advice,
// such as "start broker 3", is plain text.
//
// Each Remedy in the code needs a case in cmd/ballast/remedy_cases_test.go, which provokes the problem, follows the
// printed remedy, and checks that the problem is gone. The tests fail without one.
type Remedy struct {
	// Purpose begins the sentence, such as "If it never comes back". It must be a string literal, by which the tests
	// find the remedy.
	Purpose string
	// In names the block that Declare belongs into, such as "the cluster block". It is "" for the top of a file.
	In string
	// Declare is HCL. It replaces attributes of the same name, and extends blocks that already exist.
	Declare string
	// Command is a command line that begins with "ballast". Views add the flags that reach the same cluster: see
	// phrase.CompleteCommands.
	Command string
}

// String returns the remedy as a user reads it. Whatever is to be copied ends its line, so no text can follow
// without a line break.
func (r Remedy) String() string {
	if r.Declare == "" {
		return r.Purpose + ": " + r.Command
	}
	text := r.Purpose + ", declare"
	if r.In != "" {
		text += " in " + r.In
	}
	if strings.Contains(r.Declare, "\n") {
		text += ":" + strings.ReplaceAll("\n"+r.Declare, "\n", "\n  ")
	} else {
		text += ": " + r.Declare
	}
	if r.Command != "" {
		text += "\nThen run: " + r.Command
	}
	return text
}

// Advise returns a text, followed by remedies on lines of their own. The text can be empty.
func Advise(text string, remedies ...Remedy) string {
	for _, r := range remedies {
		text += "\n" + r.String()
	}
	return strings.TrimPrefix(text, "\n")
}
