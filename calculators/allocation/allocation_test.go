package allocation

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/google/go-cmp/cmp"

	"ballast/config"
	"ballast/state"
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
	if err != nil {
		t.Fatal(err)
	}
	var d struct{ Cases []kafkaCase }
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}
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
	r := Request{Desired: &config.Desired{Apply: config.DefaultApply()}, Snapshot: s, Allocator: allocator, Start: &h.Start, Shift: h.Shift, Seed: h.Seed,
		Topic: config.Topic{Name: "t", Partitions: h.First + h.Partitions, ReplicationFactor: h.RF}}
	if h.First > 0 {
		live := state.Topic{Name: "t"}
		for p := range h.First {
			live.Partitions = append(live.Partitions, state.Partition{ID: int32(p), Replicas: ids(s)[:h.RF], ISR: ids(s)[:h.RF], Leader: s.Brokers[0].ID})
		}
		s.Topics = []state.Topic{live}
	}
	return r
}

func ids(s *state.Snapshot) (out []state.BrokerID) {
	for _, b := range s.Brokers {
		out = append(out, b.ID)
	}
	return out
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
			if d.Refused == "" || d.Kafka != nil {
				t.Errorf("case %d: %s is not refused", i, h.Error)
			}
			continue
		}
		want, got := map[string][]state.BrokerID{}, map[string][]state.BrokerID{}
		if err := json.Unmarshal(h.Assignment, &want); err != nil {
			t.Fatal(err)
		}
		for _, r := range d.Rows {
			got[fmt.Sprint(r.Partition)] = r.Kafka
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("case %d: %s", i, diff)
		}
		checked++
	}
	if checked < 15 {
		t.Errorf("only %d answers were checked, want at least 15", checked)
	}
}

func TestRowsAreWhatKafkasStripedPlacerAnswered(t *testing.T) {
	for i, h := range recordedCases(t, "striped-placer") {
		var want, got [][]state.BrokerID
		if err := json.Unmarshal(h.Assignment, &want); err != nil {
			t.Fatal(err)
		}
		for _, r := range Make(h.request(Striped)).Rows {
			got = append(got, r.Kafka)
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("case %d: %s", i, diff)
		}
	}
}

// The racks have 4, 4 and 2 brokers. The striped placer starts at each rack equally often, so the two brokers
// of the small rack lead about a third of all partitions.
func TestFiguresShowThatTheStripedPlacerOverloadsASmallRack(t *testing.T) {
	s := &state.Snapshot{}
	for id := range 10 {
		s.Brokers = append(s.Brokers, state.Broker{ID: state.BrokerID(id), Alive: true, Rack: []string{"a", "a", "a", "a", "b", "b", "b", "b", "c", "c"}[id]})
	}
	d := Make(Request{Desired: &config.Desired{Apply: config.DefaultApply()}, Snapshot: s, Allocator: Striped, Draws: 20,
		Topic: config.Topic{Name: "t", Partitions: 240, ReplicationFactor: 3}})
	if len(d.Diagnostics) > 0 || d.Kafka == nil || d.Ballast == nil {
		t.Fatalf("got %+v, want Diagnostics empty, Kafka other than nil and Ballast other than nil", d)
	}
	if small := d.Brokers[8].Kafka.Leaders + d.Brokers[9].Kafka.Leaders; small < 75 || small > 85 || d.Kafka.Leaders.Most < 40 || d.Draws.EvenLeaders != 0 {
		t.Errorf("Kafka: the small rack leads %d; %+v, draws %+v; want 75 to 85, at least 40 on one broker, and no draw with even leaders",
			small, d.Kafka, d.Draws)
	}
	if d.Ballast.Leaders != (Span{24, 24}) || *d.Ballast.UnevenRacks != 0 {
		t.Errorf("ballast: %+v", d.Ballast)
	}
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
		return Make(Request{Desired: d, Snapshot: s, Allocator: allocator, Draws: 3, Topic: config.Topic{Name: "t", Partitions: 4, ReplicationFactor: rf}})
	}
	if d := ask(Striped, 3); d.Kafka == nil || d.Kafka.Dead != 4 || d.Ballast != nil || len(d.Diagnostics) == 0 {
		t.Errorf("got %+v, want 4 replicas on fenced brokers from Kafka, and a diagnostic instead of ballast's placement", d)
	}
	if d := ask(Classic, 3); d.Refused == "" || d.Kafka != nil || d.Draws != nil {
		t.Errorf("classic sees two brokers: %+v", d)
	}
	if d := ask(Classic, 1, 2); d.Kafka.Draining != 2 || d.Ballast.Draining != 0 || d.Ballast.Replicas != (Span{4, 4}) {
		t.Errorf("Kafka knows no draining: %+v %+v", d.Kafka, d.Ballast)
	}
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
	if got := Make(r).Brokers[0].Kafka.Replicas; got != 0 {
		t.Errorf("it gets %d replicas", got)
	}
}

func TestKafkaDoesNotKnowTheDeclaredRackOfALiveBroker(t *testing.T) {
	r := threeBrokers()
	r.Desired.Brokers = []config.Broker{{ID: 0, Rack: "a", Weight: 1}, {ID: 1, Rack: "b", Weight: 1}, {ID: 2, Rack: "b", Weight: 1}}
	if got := Make(r).Brokers[0].Kafka.Replicas; got != 2 {
		t.Errorf("it gets %d replicas, want 2", got)
	}
}

func TestErrorsOfACLsDoNotPreventAPlacement(t *testing.T) {
	r := threeBrokers()
	r.Desired.Principals = []config.Principal{{Name: "User:app"}}
	r.Snapshot.Access = &state.Access{Authorizer: true, Unreadable: "not authorized"}
	if d := Make(r); d.Ballast == nil {
		t.Errorf("got %+v, want Ballast other than nil", d.Diagnostics)
	}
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
		topic, err := Topic(d, &state.Snapshot{}, name, 0)
		if err != nil || topic.ReplicationFactor != want {
			t.Errorf("topic %s has replication factor %d and error %v, want %d", name, topic.ReplicationFactor, err, want)
		}
	}
}

// Kafka does not know the racks, and gives each of the three brokers four of the six partitions.
func TestFiguresCountThePartitionsThatMissARack(t *testing.T) {
	r := threeBrokers()
	r.Allocator, r.Topic.ReplicationFactor = Classic, 2
	r.Desired.Brokers = []config.Broker{{ID: 0, Rack: "a", Weight: 1}, {ID: 1, Rack: "b", Weight: 1}, {ID: 2, Rack: "b", Weight: 1}}
	if d := Make(r); *d.Kafka.UnevenRacks != 2 || *d.Ballast.UnevenRacks != 0 {
		t.Errorf("Kafka has %d uneven partitions, and ballast %d, want 2 and 0", *d.Kafka.UnevenRacks, *d.Ballast.UnevenRacks)
	}
}

// withPartitionsOn adds the topic to the request's cluster, with one partition on each of the given brokers.
func withPartitionsOn(r Request, brokers ...state.BrokerID) Request {
	live := state.Topic{Name: r.Topic.Name}
	for p, b := range brokers {
		live.Partitions = append(live.Partitions, state.Partition{ID: int32(p), Replicas: []state.BrokerID{b}, ISR: []state.BrokerID{b}, Leader: b})
	}
	r.Snapshot.Topics = []state.Topic{live}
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
		r := withPartitionsOn(threeBrokers(), test.leader, 0)
		r.Allocator = Classic
		for i := range r.Snapshot.Brokers {
			r.Snapshot.Brokers[i].Alive = r.Snapshot.Brokers[i].ID != test.dead
		}
		if d := Make(r); *d.Start != test.want || *d.Shift != test.want {
			t.Errorf("%s: the start is %d and the shift %d, want %d", name, *d.Start, *d.Shift, test.want)
		}
	}
}

// Broker 0 has three partitions, and each draw adds one to each broker.
func TestDrawsCountTheExistingPartitions(t *testing.T) {
	r := withPartitionsOn(threeBrokers(), 0, 0, 0)
	r.Draws = 5
	if diff := cmp.Diff(&Draws{Count: 5, MostReplicas: Span{4, 4}, MostLeaders: Span{4, 4}}, Make(r).Draws); diff != "" {
		t.Error(diff)
	}
}
