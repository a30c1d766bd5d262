package session_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"

	. "ballast/apply/internal/fixture"
	"ballast/apply/internal/session"
	"ballast/state"
)

func TestWhichResponsesContradictTheView(t *testing.T) {
	for name, c := range map[string]struct {
		view, response string
		contradicts    bool
	}{
		"the same":                 {"1,2 isr=1", "1,2 isr=1", false},
		"all have caught up":       {"1,2 isr=1", "1,2", false},
		"a move has begun":         {"1,2", "1,2,3 isr=1,2", false},
		"one has fallen behind":    {"1,2", "1,2 isr=1", true},
		"only some have caught up": {"1,2,3 isr=1", "1,2,3 isr=1,2", true},
		"a new replica has failed": {"1,2", "1,2,3,4 isr=1,2,3", true},
	} {
		t.Run(name, func(t *testing.T) {
			topic := func(text string) *state.Topic {
				return &state.Topic{Partitions: []state.Partition{ParsePartition(text)}}
			}
			assert.Equal(t, c.contradicts, session.ContradictsISRs(topic(c.view), topic(c.response)))
		})
	}
}

func TestNoWriteReliesOnAnOutdatedViewOfItsTopic(t *testing.T) {
	for name, change := range map[string]func(*Fixture){
		"it has grown":         func(f *Fixture) { f.SetPartitions("1,2", "3,4 isr=3") },
		"it was created again": func(f *Fixture) { f.Orders.ID = "second" },
	} {
		t.Run(name, func(t *testing.T) {
			newer := NewFixture(t, "1,2")
			change(newer)
			f := NewFixture(t, "1,2")
			f.Stub.Live = newer.Stub.Live
			confirmed := session.ConfirmedByOthers(f.Session, []string{"orders"}, func(topic string) string { return topic })
			assert.Empty(t, confirmed)
		})
	}
}

func TestEachOfManyTopicsIsConfirmed(t *testing.T) {
	f := NewFixture(t, "1,2")
	f.Session.View.Topics, f.Stub.Live = nil, &state.Snapshot{}
	var names []string
	for i := range 1200 {
		names = append(names, fmt.Sprintf("t%04d", i))
		f.Session.View.Topics = append(f.Session.View.Topics, state.Topic{Name: names[i]})
	}
	f.Stub.Live.Topics = f.Session.View.Topics[1:1199]
	confirmed := session.ConfirmedByOthers(f.Session, names, func(topic string) string { return topic })
	assert.Equal(t, names[1:1199], confirmed, "all but the first and the last")
}
