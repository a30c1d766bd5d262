package plans

import (
	"slices"

	"ballast/state"
)

// Kind is a kind of step.
type Kind string

// The kinds of steps.
const (
	Cordon        Kind = "cordon"
	CreateTopic   Kind = "create_topic"
	SetConfig     Kind = "set_config"
	AddPartitions Kind = "add_partitions"
	Reassign      Kind = "reassign"
	MoveLogDir    Kind = "move_log_dir"
	ElectLeaders  Kind = "elect_leaders"
	DeleteTopic   Kind = "delete_topic"
	Grant         Kind = "grant"
	Revoke        Kind = "revoke"
	SetValues     Kind = "set_values"
)

// Step is one thing that apply does for one address. See Order.
type Step struct {
	ID          int             `json:"id"` // from 1
	Kind        Kind            `json:"kind"`
	Address     Address         `json:"address"`
	Topic       string          `json:"topic,omitempty"`
	Broker      *state.BrokerID `json:"broker,omitempty"`
	WaitsFor    []int           `json:"waits_for,omitempty"`     // the steps that it comes after, whether they succeed or not
	Needs       []int           `json:"needs,omitempty"`         // those of them that have to succeed
	Cordon      *bool           `json:"cordon,omitempty"`        // set for cordon: true sets it, false removes it
	LogDirMoves []LogDirMove    `json:"log_dir_moves,omitempty"` // set for move_log_dir
	Config      []StepConfig    `json:"config,omitempty"`
	ACLs        []state.ACL     `json:"acls,omitempty"` // set for grant and revoke
	// Instead of Moves, create_topic and add_partitions have numbers if the cluster places the replicas.
	Partitions        *BeforeAfter `json:"partitions,omitempty"`
	ReplicationFactor int          `json:"replication_factor,omitempty"` // set for create_topic

	// Moves are the partitions concerned: new ones (Before empty) of create_topic
	// and add_partitions, changed ones of reassign, and for elect_leaders those whose
	// preferred leader is elected. If Before and After are the same list, a reassign
	// step waits for a move that is in flight already.
	Moves       []Move `json:"moves,omitempty"`
	Throttle    int64  `json:"throttle_bytes_per_second,omitempty"`
	Bytes       int64  `json:"bytes,omitempty"`        // the bytes to copy, without unknown sizes
	Seconds     int64  `json:"seconds,omitempty"`      // how long its copies take if nothing else is copied
	MaxBytes    *int64 `json:"max_bytes,omitempty"`    // set for delete_topic
	AllowRemote bool   `json:"allow_remote,omitempty"` // set for delete_topic
}

// Changed returns what the step does to a config, or nil.
func (s *Step) Changed(key string) *StepConfig {
	if i := slices.IndexFunc(s.Config, func(c StepConfig) bool { return c.Name == key }); i >= 0 {
		return &s.Config[i]
	}
	return nil
}

// Growth returns how many partitions the topic has before and after a step that adds some.
func (s *Step) Growth() BeforeAfter {
	if s.Partitions != nil {
		return *s.Partitions
	}
	if len(s.Moves) == 0 {
		return BeforeAfter{}
	}
	return BeforeAfter{Before: int(s.Moves[0].Partition), After: int(s.Moves[len(s.Moves)-1].Partition) + 1}
}

// StepConfig is an override or a plain value that a step sets, or deletes if After is nil.
type StepConfig struct {
	Name   string  `json:"name"`
	Before *string `json:"before"` // the override before, or nil
	After  *string `json:"after"`
}

// Move is one partition's replica list before and after a step.
type Move struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Before    []state.BrokerID `json:"before"`
	After     []state.BrokerID `json:"after"`
}

// Key names the partition.
func (m Move) Key() state.TopicPartition {
	return state.TopicPartition{Topic: m.Topic, Partition: m.Partition}
}
