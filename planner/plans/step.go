package plans

import (
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// Kind is a kind of step.
type Kind string

// These are the kinds of steps. Package apply has an implementation of each.
const (
	Cordon        Kind = "cordon"
	Demote        Kind = "demote"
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

// Step is one unit of work for apply, such as creating a topic or moving its partitions. Order
// derives the steps of a plan. Kind decides which of the optional fields are set.
type Step struct {
	// ID is the position of the step in Plan.Steps, counted from 1.
	ID      int             `json:"id"`
	Kind    Kind            `json:"kind"`
	Address Address         `json:"address"`
	Topic   string          `json:"topic,omitempty"`
	Broker  *state.BrokerID `json:"broker,omitempty"`
	// WaitsFor has the ids of the steps that must end before this step starts, whether they succeed
	// or not.
	WaitsFor []int `json:"waits_for,omitempty"`
	// Needs has the ids in WaitsFor whose steps must also succeed.
	Needs []int `json:"needs,omitempty"`
	// Cordon is set in cordon steps. It is true to cordon the broker, and false to remove the cordon.
	Cordon *bool `json:"cordon,omitempty"`
	// LogDirMoves is set in move_log_dir steps.
	LogDirMoves []LogDirMove `json:"log_dir_moves,omitempty"`
	// Config is set in create_topic, set_config and set_values steps.
	Config []StepConfig `json:"config,omitempty"`
	// ACLs is set in grant and revoke steps.
	ACLs []state.ACL `json:"acls,omitempty"`
	// Partitions is the partition count. It is set in create_topic and add_partitions steps that let the cluster
	// place the replicas. Such a step has no Moves. If it creates a topic, it also has ReplicationFactor.
	Partitions        *BeforeAfter `json:"partitions,omitempty"`
	ReplicationFactor int          `json:"replication_factor,omitempty"`

	// Moves lists the partitions that the step works on:
	//   - In create_topic and add_partitions steps, they are new, and Before is empty.
	//   - In an elect_leaders step, their preferred leader is elected.
	//   - In a reassign step, they move. If Before equals After, the step only waits for a running reassignment.
	//   - In a demote step, their replicas are only reordered, so that the new leader is first. See Assignment.Interim.
	Moves []Move `json:"moves,omitempty"`
	// Throttle is the rate that a step that copies data is planned with, in bytes per second.
	Throttle int64 `json:"throttle_bytes_per_second,omitempty"`
	// Bytes is how much the step copies, without partitions of unknown size.
	Bytes int64 `json:"bytes,omitempty"`
	// Seconds is how long the step's copies take if nothing else is copied at the same time.
	Seconds int64 `json:"seconds,omitempty"`
	// MaxBytes and AllowRemote are set in delete_topic steps. They mean the same as in Change.
	MaxBytes    *int64 `json:"max_bytes,omitempty"`
	AllowRemote bool   `json:"allow_remote,omitempty"`
}

// Changed returns the step's change of a config key, or nil if the step does not change it.
func (s *Step) Changed(key string) *StepConfig {
	if i := slices.IndexFunc(s.Config, func(c StepConfig) bool { return c.Name == key }); i >= 0 {
		return &s.Config[i]
	}
	return nil
}

// SetsOnlyRetention reports whether the step changes the retention of an existing topic, and nothing else.
func (s *Step) SetsOnlyRetention() bool {
	return s.Kind == SetConfig && lists.All(s.Config, func(c StepConfig) bool { return state.IsRetentionKey(c.Name) })
}

// Growth returns how many partitions the topic has before and after a step that adds some. It relies on Moves
// being sorted by partition.
func (s *Step) Growth() BeforeAfter {
	if s.Partitions != nil {
		return *s.Partitions
	}
	if len(s.Moves) == 0 {
		return BeforeAfter{}
	}
	// Partitions are numbered from 0, so adding partitions 3 to 5 grows a topic from 3 to 6.
	first, last := s.Moves[0].Partition, s.Moves[len(s.Moves)-1].Partition
	return BeforeAfter{Before: int(first), After: int(last) + 1}
}

// StepConfig is a change of one topic override or plain value, such as a quota. Before is nil if
// the value was not set, and After is nil if the step deletes it.
type StepConfig struct {
	Name   string  `json:"name"`
	Before *string `json:"before"`
	After  *string `json:"after"`
}

// Move is one partition's replica list before and after a step.
type Move struct {
	Topic     string           `json:"topic"`
	Partition int32            `json:"partition"`
	Before    []state.BrokerID `json:"before"`
	After     []state.BrokerID `json:"after"`
}

// Key returns the topic and the number of the partition.
func (m Move) Key() state.TopicPartition {
	return state.TopicPartition{Topic: m.Topic, Partition: m.Partition}
}

// OnlyReorders reports whether a move changes only the order of the replicas. Kafka completes such a move at once, even
// if replicas are out of sync. It is false if Before equals After, which stands for the wait for an earlier copy.
func (m Move) OnlyReorders() bool {
	return state.SameSet(m.Before, m.After) && !slices.Equal(m.Before, m.After)
}

// OnlyReordersFollowers is like OnlyReorders, for a move that also keeps the preferred leader.
func (m Move) OnlyReordersFollowers() bool { return m.OnlyReorders() && m.Before[0] == m.After[0] }
