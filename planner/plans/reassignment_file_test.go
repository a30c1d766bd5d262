package plans

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/test/given"
)

func TestWhatKafkaRefusesIsRefused(t *testing.T) {
	for name, test := range map[string]struct{ document, want string }{
		"an empty file":   {``, "not in the JSON"},
		"another version": {`{"version":2,"partitions":[]}`, "version 2"},
		"no replicas": {
			`{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[]}]}`, "a-0 has no replicas",
		},
		"a broker twice": {`{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1,1]}]}`, "listed once"},
		"a negative id":  {`{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[-1]}]}`, "ids start at 0"},
		"a partition twice": {
			`{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1]},{"topic":"a","partition":0,"replicas":[2]}]}`,
			"listed twice",
		},
		"no topic":           {`{"version":1,"partitions":[{"topic":"","partition":0,"replicas":[1]}]}`, `of topic ""`},
		"text after the end": {`{"version":1,"partitions":[]} x`, "more text"},
		"an unknown field":   {`{"version":1,"partitions":[],"extra":1}`, "unknown field"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := DecodeReassignment(strings.NewReader(test.document))
			require.ErrorContains(t, err, test.want)
		})
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(`{"version":1,"partitions":[{"topic":"a","partition":0,"replicas":[1,2],"log_dirs":["any","any"]}]}`)
	f.Fuzz(func(t *testing.T, document string) {
		d, err := DecodeReassignment(strings.NewReader(document))
		if err != nil {
			return
		}
		var b strings.Builder
		require.NoError(t, d.Encode(&b))
		_, err = DecodeReassignment(strings.NewReader(b.String()))
		require.NoError(t, err)
	})
}

func TestAMissingNumberIsNotZero(t *testing.T) {
	for _, partition := range []string{`{"topic":"a","replicas":[1]}`, `{"topic":"a","partition":0,"replicas":[1,null]}`} {
		_, err := DecodeReassignment(strings.NewReader(`{"version":1,"partitions":[` + partition + `]}`))
		require.Error(t, err, partition)
	}
}

func TestAReassignmentFileHasOnlyExistingPartitionsThatMove(t *testing.T) {
	d := ReassignmentOf(&Plan{Changes: []Change{
		{Topic: "new", Action: Create, Assignments: []Assignment{{After: given.On(1)}}},
		{Topic: "old", Action: Delete, Assignments: []Assignment{{Before: given.On(1)}}},
		{Topic: "orders", Action: Update, Assignments: []Assignment{
			{Partition: 1, Before: given.On(1, 2), After: given.On(1, 2)},
			{Partition: 2, Before: given.On(1, 2), After: given.On(1, 3)},
			{Partition: 3, After: given.On(1, 2)},
		}},
	}})
	require.Len(t, d.Partitions, 1)
	p := d.Partitions[0]
	assert.Equal(t, "orders", p.Topic)
	assert.Equal(t, int32(2), p.Partition)
	assert.Equal(t, given.On(1, 3), p.Replicas)
}
