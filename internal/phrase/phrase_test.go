package phrase

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestSentenceHasACapitalLetterAndAPeriod(t *testing.T) {
	for text, want := range map[string]string{
		"":                "",
		"use a list":      "Use a list.",
		"did you mean x?": "Did you mean x?",
		"éclair is taken": "Éclair is taken.",
	} {
		t.Run(text, func(t *testing.T) {
			assert.Equal(t, want, Sentence(errors.New(text)))
		})
	}
}

func TestBothNumbersOfACountHaveCommas(t *testing.T) {
	assert.Equal(t, "1,437 of 1,443 moves", CountOutOf(1437, 1443, "move"))
}
