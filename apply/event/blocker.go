package event

import (
	"fmt"
	"time"

	"ballast/state"
)

// Blocker is the reason why a gate is closed: one thing that parts of the plan wait for.
type Blocker struct {
	Gate       string         `json:"gate"`            // the gate's name, e.g. "under_replicated"
	Topic      string         `json:"topic,omitempty"` // "" if it is about a broker
	Partition  int32          `json:"partition"`
	Broker     state.BrokerID `json:"broker"`               // -1 if it is about none
	Why        string         `json:"why"`                  // what is wrong
	Do         string         `json:"do"`                   // what an operator can do
	Seconds    float64        `json:"seconds"`              // how long it has been waited for
	Partitions int            `json:"partitions,omitempty"` // how many wait for it

	Lasting bool       `json:"-"` // waiting does not help, so its tasks are postponed at once
	More    []*Blocker `json:"-"` // further reasons of the same gate
	Until   time.Time  `json:"-"` // an unhealthy partition or broker blocks moves until then
}

// NoBroker marks a blocker that concerns no particular broker.
const NoBroker state.BrokerID = -1

// Advice that several gates give.
const (
	CheckReplica   = "Start the broker, or check why the replica does not catch up."
	WaitForReplica = "Wait, or check why it does not catch up."
)

// PartitionBlocker returns a blocker that is about a partition. Advice says what an operator can do. Why is a
// format for the arguments.
func PartitionBlocker(gate string, tp state.TopicPartition, broker state.BrokerID, advice, why string, args ...any) *Blocker {
	return &Blocker{Gate: gate, Topic: tp.Topic, Partition: tp.Partition, Broker: broker, Why: fmt.Sprintf(why, args...), Do: advice}
}

// ClusterBlocker returns a blocker that is not about one partition.
func ClusterBlocker(gate string, broker state.BrokerID, advice, why string, args ...any) *Blocker {
	return PartitionBlocker(gate, state.TopicPartition{}, broker, advice, why, args...)
}

// LastingIf marks a blocker for which waiting does not help. Its task is postponed at once.
func (b *Blocker) LastingIf(lasting bool) *Blocker {
	b.Lasting = lasting
	return b
}

// Key identifies a blocker from one round to the next.
func (b Blocker) Key() string {
	return fmt.Sprintf("%s/%s/%d/%d", b.Gate, b.Topic, b.Partition, b.Broker)
}

func (b Blocker) String() string {
	if b.Topic == "" {
		return b.Why
	}
	return fmt.Sprintf("%s-%d: %s", b.Topic, b.Partition, b.Why)
}
