package allocation

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/internal/lists"
	"ballast/state"
	"ballast/test/given"
)

// kafkaCase is a recorded call of one of Kafka's own placement classes, with its input and its result.
type kafkaCase struct {
	Brokers []struct {
		ID     int32
		Rack   *string
		Fenced bool
	}
	Partitions int
	RF         int  `json:"replication_factor"`
	Start      int  `json:"start_index"`
	Shift      *int `json:"shift"`
	First      int  `json:"start_partition"`
	Seed       int64
	Assignment json.RawMessage
	Error      string
}

// recordedCases reads the cases from a file in kafkaplacer/testdata.
func recordedCases(t *testing.T, name string) []kafkaCase {
	t.Helper()
	text, err := os.ReadFile("kafkaplacer/testdata/" + name + ".json")
	require.NoError(t, err)
	var d struct{ Cases []kafkaCase }
	require.NoError(t, json.Unmarshal(text, &d))
	return d.Cases
}

// request returns the Request that matches a recorded case.
func (h *kafkaCase) request(allocator Allocator) Request {
	s := &state.Snapshot{}
	for _, b := range h.Brokers {
		broker := state.Broker{ID: state.BrokerID(b.ID), Alive: !b.Fenced}
		if b.Rack != nil {
			broker.Rack = *b.Rack
		}
		s.Brokers = append(s.Brokers, broker)
	}
	r := Request{
		Desired:   &config.Desired{Apply: config.DefaultApply()},
		Snapshot:  s,
		Allocator: allocator,
		Start:     &h.Start,
		Shift:     h.Shift,
		Seed:      h.Seed,
		Topic:     config.Topic{Name: "t", Partitions: h.First + h.Partitions, ReplicationFactor: h.RF},
	}
	if h.First > 0 {
		replicas := lists.Map(s.Brokers[:h.RF], func(b state.Broker) state.BrokerID { return b.ID })
		s.Topics = []state.Topic{given.Topic("t", slices.Repeat([][]state.BrokerID{replicas}, h.First)...)}
	}
	return r
}

// sorted reports whether the case lists its brokers by ascending id.
func (h *kafkaCase) sorted() bool {
	return slices.IsSortedFunc(h.Brokers, func(a, b struct {
		ID     int32
		Rack   *string
		Fenced bool
	}) int {
		return int(a.ID - b.ID)
	})
}

func TestRowsAreWhatKafkasClassicAllocatorAnswered(t *testing.T) {
	checked := 0
	for i, h := range recordedCases(t, "classic-allocator") {
		if !h.sorted() {
			continue // Kafka's class accepts brokers in any order, but a cluster lists them by id.
		}
		d := Make(h.request(Classic))
		if h.Error != "" {
			assert.NotEmpty(t, d.Refused, "case %d", i)
			assert.Nil(t, d.Kafka, "case %d", i)
			continue
		}
		want, got := map[string][]state.BrokerID{}, map[string][]state.BrokerID{}
		require.NoError(t, json.Unmarshal(h.Assignment, &want))
		for _, r := range d.Rows {
			got[fmt.Sprint(r.Partition)] = r.Kafka
		}
		assert.Equal(t, want, got, "case %d", i)
		checked++
	}
	assert.GreaterOrEqual(t, checked, 15)
}

func TestRowsAreWhatKafkasStripedPlacerAnswered(t *testing.T) {
	for i, h := range recordedCases(t, "striped-placer") {
		var want, got [][]state.BrokerID
		require.NoError(t, json.Unmarshal(h.Assignment, &want))
		for _, r := range Make(h.request(Striped)).Rows {
			got = append(got, r.Kafka)
		}
		assert.Equal(t, want, got, "case %d", i)
	}
}

// The racks have 4, 4 and 2 brokers. The striped placer starts at each rack equally often, so the two brokers
// of the small rack lead about a third of all partitions.
func TestFiguresShowThatTheStripedPlacerOverloadsASmallRack(t *testing.T) {
	s := &state.Snapshot{}
	for id := range 10 {
		s.Brokers = append(s.Brokers, state.Broker{
			ID: state.BrokerID(id), Alive: true, Rack: []string{"a", "a", "a", "a", "b", "b", "b", "b", "c", "c"}[id],
		})
	}
	d := Make(Request{Desired: &config.Desired{Apply: config.DefaultApply()}, Snapshot: s, Allocator: Striped, Draws: 20,
		Topic: config.Topic{Name: "t", Partitions: 240, ReplicationFactor: 3}})
	require.Empty(t, d.Diagnostics)
	require.NotNil(t, d.Kafka)
	require.NotNil(t, d.Ballast)
	small := d.Brokers[8].Kafka.Leaders + d.Brokers[9].Kafka.Leaders
	assert.InDelta(t, 80, small, 5, "the small rack leads a third of the partitions")
	assert.GreaterOrEqual(t, d.Kafka.Leaders.Most, 40)
	assert.Zero(t, d.Draws.EvenLeaders)
	assert.Equal(t, Span{24, 24}, d.Ballast.Leaders)
	assert.Zero(t, *d.Ballast.UnevenRacks)
}

func TestOnePlacementIsShownIfTheOtherFails(t *testing.T) {
	s := &state.Snapshot{}
	for id := range 3 {
		s.Brokers = append(s.Brokers, state.Broker{ID: state.BrokerID(id), Alive: id > 0})
	}
	ask := func(allocator Allocator, rf int, drain ...state.BrokerID) *Document {
		d := &config.Desired{Apply: config.DefaultApply()}
		for _, id := range drain {
			d.Brokers = append(d.Brokers, config.Broker{ID: id, Drain: true, Weight: 1})
		}
		return Make(Request{
			Desired:   d,
			Snapshot:  s,
			Allocator: allocator,
			Draws:     3,
			Topic:     config.Topic{Name: "t", Partitions: 4, ReplicationFactor: rf},
		})
	}
	d := ask(Striped, 3)
	require.NotNil(t, d.Kafka)
	assert.Equal(t, 4, d.Kafka.Dead)
	assert.Nil(t, d.Ballast)
	assert.NotEmpty(t, d.Diagnostics)
	d = ask(Classic, 3)
	assert.NotEmpty(t, d.Refused)
	assert.Nil(t, d.Kafka)
	assert.Nil(t, d.Draws)
	d = ask(Classic, 1, 2)
	assert.Equal(t, 2, d.Kafka.Draining)
	assert.Zero(t, d.Ballast.Draining)
	assert.Equal(t, Span{4, 4}, d.Ballast.Replicas)
}

// threeBrokers returns a request for six partitions with one replica each, on three brokers without racks.
func threeBrokers() Request {
	return Request{
		Desired:   &config.Desired{Apply: config.DefaultApply()},
		Snapshot:  &state.Snapshot{Brokers: []state.Broker{{ID: 0, Alive: true}, {ID: 1, Alive: true}, {ID: 2, Alive: true}}},
		Topic:     config.Topic{Name: "t", Partitions: 6, ReplicationFactor: 1},
		Allocator: Striped,
	}
}

func TestKafkaSkipsACordonedBroker(t *testing.T) {
	r := threeBrokers()
	r.Snapshot.Brokers[0].Cordoned = true
	assert.Zero(t, Make(r).Brokers[0].Kafka.Replicas)
}

func TestKafkaDoesNotKnowTheDeclaredRackOfALiveBroker(t *testing.T) {
	r := threeBrokers()
	r.Desired.Brokers = []config.Broker{
		{ID: 0, Rack: "a", Weight: 1},
		{ID: 1, Rack: "b", Weight: 1},
		{ID: 2, Rack: "b", Weight: 1},
	}
	assert.Equal(t, 2, Make(r).Brokers[0].Kafka.Replicas)
}

func TestErrorsOfACLsDoNotPreventAPlacement(t *testing.T) {
	r := threeBrokers()
	r.Desired.Principals = []config.Principal{{Name: "User:app"}}
	r.Snapshot.Access = &state.Access{Authorizer: true, Unreadable: "not authorized"}
	d := Make(r)
	assert.NotNil(t, d.Ballast)
}

func TestAnUndeclaredTopicGetsTheNamedDefaultsThatMatchIt(t *testing.T) {
	const text = `
defaults { replication_factor = 3 }
defaults "dlq" {
  topics             = ["*.dlq"]
  replication_factor = 2
}`
	d := config.Load(t.TempDir(), config.Options{Edited: map[string][]byte{"main.hcl": []byte(text)}}).Desired
	for name, want := range map[string]int{"orders": 3, "orders.dlq": 2} {
		t.Run(name, func(t *testing.T) {
			topic, err := Topic(d, &state.Snapshot{}, name, 0)
			require.NoError(t, err)
			assert.Equal(t, want, topic.ReplicationFactor)
		})
	}
}

// Kafka does not know the racks, and gives each of the three brokers four of the six partitions.
func TestFiguresCountThePartitionsThatMissARack(t *testing.T) {
	r := threeBrokers()
	r.Allocator, r.Topic.ReplicationFactor = Classic, 2
	r.Desired.Brokers = []config.Broker{
		{ID: 0, Rack: "a", Weight: 1},
		{ID: 1, Rack: "b", Weight: 1},
		{ID: 2, Rack: "b", Weight: 1},
	}
	d := Make(r)
	assert.Equal(t, 2, *d.Kafka.UnevenRacks)
	assert.Zero(t, *d.Ballast.UnevenRacks)
}

// withPartitionsOn adds the topic to the request's cluster, with one partition on each of the given brokers.
func withPartitionsOn(r Request, brokers ...state.BrokerID) Request {
	r.Snapshot.Topics = []state.Topic{given.Topic(r.Topic.Name, slices.Collect(slices.Chunk(brokers, 1))...)}
	return r
}

func TestTheClassicAllocatorContinuesFromTheLeaderOfTheFirstPartition(t *testing.T) {
	for name, test := range map[string]struct {
		leader, dead state.BrokerID
		want         int
	}{
		"all are alive":             {2, -1, 2},
		"a lower broker is dead":    {2, 0, 1},
		"the leader is dead":        {1, 1, 1},
		"no higher broker is alive": {2, 2, 0},
	} {
		t.Run(name, func(t *testing.T) {
			r := withPartitionsOn(threeBrokers(), test.leader, 0)
			r.Allocator = Classic
			for i := range r.Snapshot.Brokers {
				r.Snapshot.Brokers[i].Alive = r.Snapshot.Brokers[i].ID != test.dead
			}
			d := Make(r)
			assert.Equal(t, test.want, *d.Start)
			assert.Equal(t, test.want, *d.Shift)
		})
	}
}

// Broker 0 has three partitions, and each draw adds one to each broker.
func TestDrawsCountTheExistingPartitions(t *testing.T) {
	r := withPartitionsOn(threeBrokers(), 0, 0, 0)
	r.Draws = 5
	assert.Equal(t, &Draws{Count: 5, MostReplicas: Span{4, 4}, MostLeaders: Span{4, 4}}, Make(r).Draws)
}
