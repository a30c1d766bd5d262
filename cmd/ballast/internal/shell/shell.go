// Package shell quotes the words of commands that messages suggest.
package shell

import (
	"regexp"
	"strings"

	"ballast/internal/phrase"
)

// simpleWord matches words that a shell does not change.
var simpleWord = regexp.MustCompile(`^[A-Za-z0-9_@%+=:,./-]+$`)

// Word quotes a word for a POSIX shell, if needed.
func Word(text string) string {
	if simpleWord.MatchString(text) {
		return text
	}
	return "'" + strings.ReplaceAll(phrase.Safe(text), "'", `'\''`) + "'"
}

// Line quotes words and joins them.
func Line(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = Word(word)
	}
	return strings.Join(quoted, " ")
}
