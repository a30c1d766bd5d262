package topics_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/state"
	"ballast/workflow/report/topics"
)

// list returns the report on a topic with the given partitions. The cluster's traffic was measured for an hour.
func list(t *testing.T, o topics.Options, partitions ...state.Partition) *topics.Report {
	t.Helper()
	busy := state.Topic{Name: "busy", Partitions: []state.Partition{{WriteRate: state.KnownRate(1)}}}
	s := &state.Snapshot{TrafficPeriod: time.Hour, Topics: []state.Topic{{Name: "a", Partitions: partitions}, busy}}
	o.Globs = []string{"a"}
	r, err := topics.Make(&config.Desired{}, s, o)
	require.NoError(t, err)
	return r
}

func TestATopicIsIdleOnlyIfItWasMeasuredForTheWholePeriod(t *testing.T) {
	none := state.KnownRate(0)
	for name, test := range map[string]struct {
		partition        state.Partition
		idle, unmeasured int
	}{
		"idle":           {state.Partition{WriteRate: none, ReadRate: none, TrafficPeriod: time.Hour}, 1, 0},
		"read":           {state.Partition{WriteRate: none, ReadRate: state.KnownRate(1), TrafficPeriod: time.Hour}, 0, 0},
		"unknown writes": {state.Partition{ReadRate: none, TrafficPeriod: time.Hour}, 0, 1},
		"unknown reads":  {state.Partition{WriteRate: none, TrafficPeriod: time.Hour}, 0, 1},
		"a short period": {state.Partition{WriteRate: none, ReadRate: none, TrafficPeriod: time.Minute}, 0, 1},
	} {
		t.Run(name, func(t *testing.T) {
			r := list(t, topics.Options{Idle: true}, test.partition)
			assert.Len(t, r.Topics, test.idle)
			assert.Equal(t, test.unmeasured, r.Unmeasured)
			r = list(t, topics.Options{}, test.partition)
			assert.Len(t, r.Topics, 1)
		})
	}
}

func TestOnlyKnownRatesHaveAPeriodAndAPrecision(t *testing.T) {
	exact := state.Partition{WriteRate: state.KnownRate(1), TrafficPeriod: time.Hour}
	rough := state.Partition{WriteRate: state.Rate{Known: true, Approximate: true}, TrafficPeriod: time.Minute}
	for name, test := range map[string]struct {
		partitions  []state.Partition
		seconds     int64
		approximate bool
	}{
		"exact":          {[]state.Partition{exact}, 3600, false},
		"partly rough":   {[]state.Partition{exact, rough}, 60, true},
		"partly unknown": {[]state.Partition{rough, {TrafficPeriod: time.Hour}}, 0, false},
		"no partitions":  {nil, 0, false},
	} {
		t.Run(name, func(t *testing.T) {
			got := list(t, topics.Options{}, test.partitions...).Topics[0]
			assert.Equal(t, test.seconds, got.TrafficSeconds)
			assert.Equal(t, test.approximate, got.Approximate)
		})
	}
}

func TestATopicNamesTheApplicationThatManagesIt(t *testing.T) {
	for name, want := range map[string]string{"app-sums-changelog": "Kafka Streams", "orders": ""} {
		t.Run(name, func(t *testing.T) {
			r, err := topics.Make(&config.Desired{}, &state.Snapshot{Topics: []state.Topic{{Name: name}}}, topics.Options{})
			require.NoError(t, err)
			assert.Equal(t, want, r.Topics[0].ManagedBy)
		})
	}
}

func TestUnknownWritesAreNotIdleInASnapshotWithoutAPeriod(t *testing.T) {
	s := &state.Snapshot{Topics: []state.Topic{
		{Name: "a", Partitions: []state.Partition{{ReadRate: state.KnownRate(0)}}},
		{Name: "busy", Partitions: []state.Partition{{WriteRate: state.KnownRate(1)}}},
	}}
	r, err := topics.Make(&config.Desired{}, s, topics.Options{Idle: true})
	require.NoError(t, err)
	assert.Empty(t, r.Topics)
	assert.Equal(t, 1, r.Unmeasured)
}
