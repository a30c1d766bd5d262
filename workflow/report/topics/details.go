package topics

import (
	"slices"

	"ballast/config"
	"ballast/state"
)

// Details describes a topic that was asked for by its name.
type Details struct {
	// DeclaredAt is the place of its block, such as "topics.hcl:2", or "" if no block could be read.
	DeclaredAt string `json:"declared_at,omitempty"`
	// Config is nil if the configs could not be read.
	Config map[string]state.ConfigValue `json:"config,omitzero"`
	// BrokerValues has the inherited configs on which the brokers disagree. Config has the strictest value of each.
	BrokerValues map[string][]state.BrokerValue `json:"broker_values,omitempty"`
	Partitions   []Partition                    `json:"partitions"`
	// PartialGroups means that some groups or their members could not be read.
	PartialGroups bool `json:"partial_groups,omitempty"`
	// PartialLags means that the offsets of some partition are unknown, so that the lags of groups can be too low.
	PartialLags bool `json:"partial_lags,omitempty"`
}

// Partition is the state of one partition. Its values come from state.Partition.
type Partition struct {
	ID       int32            `json:"id"`
	Leader   state.BrokerID   `json:"leader"`
	Replicas []state.BrokerID `json:"replicas"`
	ISR      []state.BrokerID `json:"isr"`
	Adding   []state.BrokerID `json:"adding,omitempty"`
	Removing []state.BrokerID `json:"removing,omitempty"`
	// Bytes is the size of the leader's replica, or nil if it is unknown.
	Bytes *int64 `json:"bytes,omitempty"`
}

func detailsOf(d *config.Desired, s *state.Snapshot, t *state.Topic) *Details {
	details := &Details{Config: t.Config, BrokerValues: map[string][]state.BrokerValue{}, Partitions: []Partition{}}
	details.PartialGroups = s.IsUnread(state.GroupParts...)
	details.PartialLags = slices.ContainsFunc(t.Partitions, func(p state.Partition) bool { return p.Offsets == nil })
	for key := range t.Config {
		if values := s.Disagreement(key); values != nil && t.Inherits(key) {
			details.BrokerValues[key] = values
		}
	}
	if block := d.Topic(t.Name); block != nil {
		details.DeclaredAt = block.Source.Place()
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		details.Partitions = append(details.Partitions, Partition{
			ID:       p.ID,
			Leader:   p.Leader,
			Replicas: state.NotNil(p.Replicas),
			ISR:      state.NotNil(p.ISR),
			Adding:   p.Adding,
			Removing: p.Removing,
			Bytes:    ifKnown(p.Size.Bytes, p.Size.Known),
		})
	}
	return details
}
