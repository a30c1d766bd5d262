package plans

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
)

func TestWhichMovesAreLeft(t *testing.T) {
	type on = []state.BrokerID
	rule := func(field Field) []Key { return []Key{TopicKey("t", field, "")} }
	for name, c := range map[string]struct {
		after, live, adding on // The move starts from [1 2].
		drains              bool
		applied             []Key
		isLeft              bool
	}{
		"not started":                       {after: on{3, 2}, live: on{1, 2}, isLeft: true},
		"still moving":                      {after: on{1, 2, 3}, live: on{1, 2, 3}, adding: on{3}, isLeft: true},
		"to another broker":                 {after: on{3, 2}, live: on{2, 4}},
		"another replica has moved":         {after: on{3, 2}, live: on{1, 4}, isLeft: true},
		"after its first stage":             {after: on{3, 4}, live: on{3, 2}, isLeft: true},
		"raised with another broker":        {after: on{1, 2, 3}, live: on{1, 2, 4}},
		"moved, but not raised":             {after: on{1, 2, 3}, live: on{4, 2}, isLeft: true},
		"lowered to another broker":         {after: on{2}, live: on{1}},
		"lowered to a draining broker":      {after: on{2}, live: on{1}, drains: true, isLeft: true},
		"not reordered":                     {after: on{2, 1}, live: on{1, 2}, isLeft: true},
		"reordered":                         {after: on{2, 1}, live: on{2, 1}},
		"its rule was met without it":       {after: on{3, 2}, live: on{1, 2}, applied: rule(FieldReplicas)},
		"another rule of its topic was met": {after: on{3, 2}, live: on{1, 2}, applied: rule(FieldLeaders), isLeft: true},
	} {
		t.Run(name, func(t *testing.T) {
			move := Assignment{Before: on{1, 2}, After: c.after, LeaderBefore: 1}
			p := &Plan{
				Changes: []Change{{Topic: "t", Action: Update, Assignments: []Assignment{move}}},
				Brokers: []Broker{{ID: 1, Drains: c.drains}},
			}
			partition := state.Partition{Replicas: c.live, Adding: c.adding, Leader: c.live[0]}
			live := &state.Snapshot{Topics: []state.Topic{{Name: "t", Partitions: []state.Partition{partition}}}}
			assert.Equal(t, c.isLeft, p.HasWorkLeft(live, c.applied))
		})
	}
}

func TestAConfigIsLeftWhileItMayHaveItsOldValue(t *testing.T) {
	change := ConfigChange{Name: "segment.ms", After: new("2"), AfterSource: state.SourceTopic}
	p := &Plan{Changes: []Change{{Topic: "t", Action: Update, Config: []ConfigChange{change}}}}
	type configs = map[string]state.ConfigValue
	isLeft := func(live configs) bool {
		return p.HasWorkLeft(&state.Snapshot{Topics: []state.Topic{{Name: "t", Config: live}}}, nil)
	}
	assert.True(t, isLeft(configs{}), "old")
	assert.True(t, isLeft(nil), "unreadable")
	assert.False(t, isLeft(configs{"segment.ms": {Value: "2", Source: state.SourceTopic}}), "as planned")
	assert.False(t, isLeft(configs{"segment.ms": {Value: "3", Source: state.SourceTopic}}), "superseded")
}
