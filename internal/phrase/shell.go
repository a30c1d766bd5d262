package phrase

import (
	"regexp"
	"strings"
)

// simpleWord matches words that a shell does not change.
var simpleWord = regexp.MustCompile(`^[A-Za-z0-9_@%+=:,./-]+$`)

// ShellWord quotes a word for a POSIX shell, if needed. Messages use it for the commands that they suggest.
// It escapes control characters with Safe, so a shell reads a word that has one as a different word.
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
