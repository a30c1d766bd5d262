package kafkaplacer

import (
	"encoding/json"
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
)

func TestStripedPlacesAsKafkaDoes(t *testing.T) {
	text, err := os.ReadFile("testdata/striped-placer.json")
	require.NoError(t, err)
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
	require.NoError(t, json.Unmarshal(text, &d))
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
			require.NoError(t, err)
			assert.Equal(t, c.Assignment, got)
		})
	}
}

func TestStripedRefusesWithoutPanic(t *testing.T) {
	for name, s := range map[string]Striped{
		"nothing":         {},
		"no brokers":      {Partitions: 1, RF: 1},
		"no live broker":  {Partitions: 1, RF: 1, Brokers: []state.Broker{{ID: 1, Alive: false}}},
		"too few brokers": {Partitions: 1, RF: 2, Brokers: []state.Broker{{ID: 1, Alive: true}}},
		"no partitions":   {Partitions: 0, RF: 1, Brokers: []state.Broker{{ID: 1, Alive: true}}},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := s.Place()
			require.Error(t, err)
		})
	}
}
