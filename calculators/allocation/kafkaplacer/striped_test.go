package kafkaplacer

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/google/go-cmp/cmp"

	"ballast/state"
)

func TestStripedPlacesAsKafkaDoes(t *testing.T) {
	text, err := os.ReadFile("testdata/striped-placer.json")
	if err != nil {
		t.Fatal(err)
	}
	var d struct {
		Cases []struct {
			Seed       int64
			Partitions int
			RF         int `json:"replication_factor"`
			Brokers    []struct {
				ID     state.BrokerID
				Rack   *string
				Fenced bool
			}
			Assignment [][]state.BrokerID
		}
	}
	if err := json.Unmarshal(text, &d); err != nil {
		t.Fatal(err)
	}
	for i, c := range d.Cases {
		t.Run(fmt.Sprint(i), func(t *testing.T) {
			p := Striped{Partitions: c.Partitions, RF: c.RF, Seed: c.Seed}
			for _, b := range c.Brokers {
				broker := state.Broker{ID: b.ID, Alive: !b.Fenced}
				if b.Rack != nil {
					broker.Rack = *b.Rack
				}
				p.Brokers = append(p.Brokers, broker)
			}
			got, err := p.Place()
			if diff := cmp.Diff(c.Assignment, got); err != nil || diff != "" {
				t.Error(err, diff)
			}
		})
	}
}

func TestStripedRefusesWithoutPanic(t *testing.T) {
	for _, s := range []Striped{
		{},
		{Partitions: 1, RF: 1},
		{Partitions: 1, RF: 1, Brokers: []state.Broker{{ID: 1, Alive: false}}},
		{Partitions: 1, RF: 2, Brokers: []state.Broker{{ID: 1, Alive: true}}},
		{Partitions: 0, RF: 1, Brokers: []state.Broker{{ID: 1, Alive: true}}},
	} {
		if _, err := s.Place(); err == nil {
			t.Errorf("%+v is placed", s)
		}
	}
}
