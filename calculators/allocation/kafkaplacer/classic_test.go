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

// classicCase is a recorded call of Kafka's own classic allocator, with its input and its result.
type classicCase struct {
	Kind, Description string
	Brokers           []struct {
		ID   state.BrokerID
		Rack *string
	}
	Partitions int
	RF         int  `json:"replication_factor"`
	Start      int  `json:"start_index"`
	Shift      *int `json:"shift"`
	First      int  `json:"start_partition"`
	Assignment map[string][]state.BrokerID
	Error      string
}

// problem returns the input of the case.
func (c *classicCase) problem() Classic {
	p := Classic{Partitions: c.Partitions, RF: c.RF, Start: c.Start, Shift: c.Start, First: c.First}
	if c.Shift != nil {
		p.Shift = *c.Shift
	}
	for _, b := range c.Brokers {
		broker := state.Broker{ID: b.ID}
		if b.Rack != nil {
			broker.Rack = *b.Rack
		}
		p.Brokers = append(p.Brokers, broker)
	}
	return p
}

func TestClassicPlacesAsKafkaDoes(t *testing.T) {
	text, err := os.ReadFile("testdata/classic-allocator.json")
	require.NoError(t, err)
	var d struct{ Cases []classicCase }
	require.NoError(t, json.Unmarshal(text, &d))
	for _, c := range d.Cases {
		t.Run(c.Kind+"/"+c.Description, func(t *testing.T) {
			lists, err := c.problem().Place()
			if c.Error != "" {
				require.Error(t, err)
				if c.Error == "AdminOperationException" {
					require.ErrorIs(t, err, errSomeRacks)
				}
				if c.Error == "InvalidPartitionsException" {
					require.ErrorIs(t, err, errNoPartitions)
				}
				return
			}
			got := map[string][]state.BrokerID{}
			for i, list := range lists {
				got[fmt.Sprint(c.First+i)] = list
			}
			require.NoError(t, err)
			assert.Equal(t, c.Assignment, got)
		})
	}
}

func TestClassicRefusesWithoutPanic(t *testing.T) {
	for name, c := range map[string]Classic{
		"nothing":          {},
		"no brokers":       {Partitions: 1, RF: 1},
		"no replicas":      {Partitions: 1, RF: 0, Brokers: []state.Broker{{ID: 1}}},
		"too few brokers":  {Partitions: 1, RF: 2, Brokers: []state.Broker{{ID: 1}}},
		"a negative start": {Partitions: 1, RF: 1, Start: -1, Brokers: []state.Broker{{ID: 1}}},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := c.Place()
			require.Error(t, err)
		})
	}
}
