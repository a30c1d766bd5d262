package state

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestMinISRIsTheEffectiveValue(t *testing.T) {
	for _, c := range []struct {
		config map[string]ConfigValue
		want   int
		ok     bool
	}{
		{nil, 0, false},
		{map[string]ConfigValue{}, 0, false},
		{map[string]ConfigValue{MinISRConfig: {Value: "2", Source: SourceTopic}}, 2, true},
		{map[string]ConfigValue{MinISRConfig: {Value: "3", Source: SourceCluster}}, 3, true},
		{map[string]ConfigValue{MinISRConfig: {Value: "many", Source: SourceTopic}}, 0, false},
	} {
		t.Run(fmt.Sprintf("config=%v", c.config), func(t *testing.T) {
			topic := Topic{Config: c.config}
			got, ok := topic.MinISR()
			assert.Equal(t, c.want, got)
			assert.Equal(t, c.ok, ok)
		})
	}
}

func TestTopicSizeIsUnknownIfOnePartitionIs(t *testing.T) {
	topic := Topic{Partitions: []Partition{{Size: KnownSize(3)}, {Size: KnownSize(4)}}}
	got := topic.Size()
	assert.Equal(t, KnownSize(7), got)
	topic.Partitions[1].Size = Size{}
	assert.False(t, topic.Size().Known)
}

func TestNormalizedSnapshotsCanBeShared(t *testing.T) {
	s, _ := decodeText(t, small)
	done := make(chan error)
	// If Normalize writes to the shared snapshot, the race detector reports it.
	for range 4 {
		go func() { done <- s.Normalize() }()
	}
	for range 4 {
		require.NoError(t, <-done)
	}
}

func TestTargetLeavesOutRemovedReplicas(t *testing.T) {
	p := Partition{Replicas: []BrokerID{1, 2}, Removing: []BrokerID{2, 7, 8}}
	got := p.Target()
	require.Len(t, got, 1)
	assert.Equal(t, BrokerID(1), got[0])
}

func TestResourcesInJSON(t *testing.T) {
	for want, r := range map[string]ConfigResource{
		`{"type":"topic","name":"orders"}`: {TopicResource, "orders"},
		`{"type":"broker","name":""}`:      {BrokerResource, ""},
	} {
		t.Run(want, func(t *testing.T) {
			text, err := json.Marshal(r)
			require.NoError(t, err)
			assert.Equal(t, want, string(text))
		})
	}
}

func TestALogDirWithoutALimitHasNoSize(t *testing.T) {
	const endless = 1<<63 - 1
	s := Snapshot{Brokers: []Broker{{LogDirs: []LogDir{
		{Path: "/a", Total: KnownSize(endless), Usable: KnownSize(endless - 1e12)},
	}}}}
	require.NoError(t, s.Normalize())
	assert.Equal(t, LogDir{Path: "/a"}, s.Brokers[0].LogDirs[0])
}
