package plans

import (
	"strings"
	"testing"

	"ballast/state"
)

// wantOnly checks that there is exactly one sentence, and that it contains text. If text is "",
// there must be no sentence.
func wantOnly(t *testing.T, name string, sentences []string, text string) {
	t.Helper()
	if text == "" && len(sentences) == 0 {
		return
	}
	if text == "" || len(sentences) != 1 || !strings.Contains(sentences[0], text) {
		t.Errorf("%s: got %q, want %q", name, sentences, text)
	}
}

// planOf returns a plan that changes topic "a".
func planOf(action Action, c Change) *Plan {
	c.Topic = "a"
	c.Action = action
	return &Plan{Changes: []Change{c}}
}

func brokers(ids ...state.BrokerID) []state.BrokerID { return ids }

func retention(before, after, loss string) []ConfigChange {
	k := ConfigChange{Name: state.RetentionMs, Before: &before, After: &after, AfterSource: state.SourceTopic, DataLoss: loss}
	if loss != "" {
		k.Loss = RecordLoss{{Rule: LossByAge, From: new(ParseLimit(before)), To: ParseLimit(after)}}
	}
	return []ConfigChange{k}
}
