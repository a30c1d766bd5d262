package journal

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/planner/plans"
	"ballast/state"
)

func TestItemsAreStoredWithOneNumber(t *testing.T) {
	topic := plans.TopicAddress("a")
	election := MoveRequest(plans.ElectLeaders, "a", 2)
	step := StepRequest(&plans.Step{ID: 3, Kind: plans.SetConfig, Address: topic})
	replica := state.TopicPartition{Topic: "a", Partition: 1}
	dirMove := Request{
		Op(plans.MoveLogDir), LogDirItem(&plans.LogDirMove{TopicPartition: replica, Broker: 4, Cause: topic}),
	}
	newer := Request{"new_kind", Item{Address: topic, Step: 5, Replica: "a-1"}}
	for want, value := range map[string]any{
		`{"op":"elect_leaders","address":"topic.a","n":2}`:              &election,
		`{"op":"new_kind","address":"topic.a","n":5,"partition":"a-1"}`: &newer,
		`{"op":"set_config","address":"topic.a","n":3,"at":"1970-01-01T00:00:00Z"}`: &Sent{
			step, time.Unix(0, 0).UTC(), Unanswered,
		},
		`{"op":"move_log_dir","address":"topic.a","n":4,"partition":"a-1","bytes":7}`: &Copy{dirMove, 7},
		`{"op":"set_config","address":"topic.a","n":3,"outcome":2}`:                   &requestOutcome{step, Refused},
		`{"op":"reassign","items":[{"address":"topic.a","n":2}]}`: &Write{
			Op: opReassign, Items: []Item{election.Item},
		},
	} {
		t.Run(want, func(t *testing.T) {
			text, err := marshal(value)
			require.NoError(t, err)
			assert.Equal(t, want, string(text))
			decoded := reflect.New(reflect.TypeOf(value).Elem()).Interface()
			require.NoError(t, unmarshal([]byte(want), decoded))
			assert.Equal(t, value, decoded)
		})
	}
}
