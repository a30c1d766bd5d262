package state

import (
	"encoding/json"
	"testing"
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
		topic := Topic{Config: c.config}
		if got, ok := topic.MinISR(); got != c.want || ok != c.ok {
			t.Errorf("%v: got %d %v, want got = %v and ok = %v", c.config, got, ok, c.want, c.ok)
		}
	}
}

func TestTopicSizeIsUnknownIfOnePartitionIs(t *testing.T) {
	topic := Topic{Partitions: []Partition{{Size: KnownSize(3)}, {Size: KnownSize(4)}}}
	if got := topic.Size(); got != KnownSize(7) {
		t.Errorf("got %+v, want %v", got, KnownSize(7))
	}
	topic.Partitions[1].Size = Size{}
	if got := topic.Size(); got.Known {
		t.Errorf("got %+v, want Known = false", got)
	}
}

func TestNormalizedSnapshotsCanBeShared(t *testing.T) {
	s, _ := decodeText(t, small)
	done := make(chan error)
	// If Normalize writes to the shared snapshot, the race detector reports it.
	for range 4 {
		go func() { done <- s.Normalize() }()
	}
	for range 4 {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

func TestTargetLeavesOutRemovedReplicas(t *testing.T) {
	p := Partition{Replicas: []BrokerID{1, 2}, Removing: []BrokerID{2, 7, 8}}
	if got := p.Target(); len(got) != 1 || got[0] != 1 {
		t.Errorf("%v, want [1]", got)
	}
}

func TestResourcesInJSON(t *testing.T) {
	for want, r := range map[string]ConfigResource{
		`{"type":"topic","name":"orders"}`: {TopicResource, "orders"},
		`{"type":"broker","name":""}`:      {BrokerResource, ""},
	} {
		text, err := json.Marshal(r)
		if err != nil || string(text) != want {
			t.Errorf("got %s, %v, want no error and text = %v", text, err, want)
		}
	}
}
