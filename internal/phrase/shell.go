package phrase

import (
	"regexp"
	"strings"
)

// simpleWord matches words that a shell does not change.
var simpleWord = regexp.MustCompile(`^[A-Za-z0-9_@%+=:,./-]+$`)

// ShellWord quotes a word for a POSIX shell, if needed. Messages use it for the commands that they suggest.
//
// The result is safe to print, because [Safe] replaces unprintable characters other than line feeds. For example, a
// tab becomes the two characters \t. A shell does not turn them back into a tab, so a command with such a word must
// be corrected by hand.
func ShellWord(text string) string {
	if simpleWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(Safe(text), "'", `'\''`) + "'"
}

// ShellLine quotes words and joins them.
func ShellLine(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = ShellWord(word)
	}
	return strings.Join(quoted, " ")
}
