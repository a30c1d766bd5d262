package plans

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/test/given"
)

func TestWhichMovesAreLeft(t *testing.T) {
	rule := func(field Field) []Key { return []Key{TopicKey("t", field, "")} }
	for name, c := range map[string]struct {
		after, live, adding []state.BrokerID // The move starts from [1 2].
		drains              bool
		applied             []Key
		isLeft              bool
	}{
		"not started": {after: given.On(3, 2), live: given.On(1, 2), isLeft: true},
		"still moving": {
			after: given.On(1, 2, 3), live: given.On(1, 2, 3), adding: given.On(3), isLeft: true,
		},
		"to another broker":            {after: given.On(3, 2), live: given.On(2, 4)},
		"another replica has moved":    {after: given.On(3, 2), live: given.On(1, 4), isLeft: true},
		"after its first stage":        {after: given.On(3, 4), live: given.On(3, 2), isLeft: true},
		"raised with another broker":   {after: given.On(1, 2, 3), live: given.On(1, 2, 4)},
		"moved, but not raised":        {after: given.On(1, 2, 3), live: given.On(4, 2), isLeft: true},
		"lowered to another broker":    {after: given.On(2), live: given.On(1)},
		"lowered to a draining broker": {after: given.On(2), live: given.On(1), drains: true, isLeft: true},
		"not reordered":                {after: given.On(2, 1), live: given.On(1, 2), isLeft: true},
		"reordered":                    {after: given.On(2, 1), live: given.On(2, 1)},
		"its rule was met without it":  {after: given.On(3, 2), live: given.On(1, 2), applied: rule(FieldReplicas)},
		"another rule of its topic was met": {
			after: given.On(3, 2), live: given.On(1, 2), applied: rule(FieldLeaders), isLeft: true,
		},
		"its drain was reverted": {
			after: given.On(3, 2), live: given.On(1, 2), drains: true, applied: []Key{BrokerKey(1, FieldDrain, "")},
		},
		"its broker was only demoted": {
			after: given.On(3, 2), live: given.On(1, 2), drains: true, applied: []Key{BrokerKey(1, FieldLeaders, "")}, isLeft: true,
		},
	} {
		t.Run(name, func(t *testing.T) {
			move := Assignment{Before: given.On(1, 2), After: c.after, LeaderBefore: 1}
			if c.drains {
				move.Causes = []Address{BrokerAddress(1)}
			}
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

func TestASmallerTopicFinishesNoCreation(t *testing.T) {
	p := &Plan{Changes: []Change{
		{Topic: "t", Action: Create, Partitions: &BeforeAfter{After: 1}, ReplicationFactor: &BeforeAfter{After: 2}},
	}}
	on := func(replicas ...state.BrokerID) *state.Snapshot {
		return &state.Snapshot{Topics: []state.Topic{{Name: "t", Partitions: []state.Partition{{Replicas: replicas}}}}}
	}
	assert.True(t, p.HasWorkLeft(&state.Snapshot{}, nil))
	assert.True(t, p.HasWorkLeft(on(1), nil))
	assert.False(t, p.HasWorkLeft(on(1, 2), nil))
}
