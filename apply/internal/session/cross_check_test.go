package session_test

import (
	"testing"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/session"
	"ballast/state"
)

func TestWhichAnswersContradictTheView(t *testing.T) {
	for name, c := range map[string]struct {
		view, answer string
		contradicts  bool
	}{
		"the same":                 {"1,2 isr=1", "1,2 isr=1", false},
		"all have caught up":       {"1,2 isr=1", "1,2", false},
		"a move has begun":         {"1,2", "1,2,3 isr=1,2", false},
		"one has fallen behind":    {"1,2", "1,2 isr=1", true},
		"only some have caught up": {"1,2,3 isr=1", "1,2,3 isr=1,2", true},
		"a new replica has failed": {"1,2", "1,2,3,4 isr=1,2,3", true},
	} {
		topic := func(text string) *state.Topic {
			return &state.Topic{Partitions: []state.Partition{ParsePartition(text)}}
		}
		Expect(t, name, session.ContradictsISRs(topic(c.view), topic(c.answer)), c.contradicts)
	}
}

func TestNoWriteReliesOnAnOutdatedViewOfItsTopic(t *testing.T) {
	for name, change := range map[string]func(*Fixture){
		"it has grown":         func(f *Fixture) { f.SetPartitions("1,2", "3,4 isr=3") },
		"it was created again": func(f *Fixture) { f.Orders.ID = "second" },
	} {
		newer := NewFixture(t, "1,2")
		change(newer)
		f := NewFixture(t, "1,2")
		f.Stub.Live = newer.Stub.Live
		confirmed := session.ConfirmedByOthers(f.Session, []string{"orders"}, func(topic string) string { return topic })
		Expect(t, name, len(confirmed), 0)
	}
}
