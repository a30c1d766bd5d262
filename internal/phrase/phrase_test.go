package phrase

import (
	"errors"
	"testing"
)

func TestSentenceHasACapitalLetterAndAPeriod(t *testing.T) {
	for text, want := range map[string]string{
		"":                "",
		"use a list":      "Use a list.",
		"did you mean x?": "Did you mean x?",
		"éclair is taken": "Éclair is taken.",
	} {
		if got := Sentence(errors.New(text)); got != want {
			t.Errorf("Sentence(%q) = %q, want %q", text, got, want)
		}
	}
}

func TestBothNumbersOfACountHaveCommas(t *testing.T) {
	if got, want := CountOutOf(1437, 1443, "move"), "1,437 of 1,443 moves"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
