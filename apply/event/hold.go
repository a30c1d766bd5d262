package event

import (
	"fmt"
	"time"

	"ballast/state"
)

// Hold is a closed gate: one thing that parts of the plan wait for. It has nothing to do with
// a plans.MinISRHold, which is a temporary config.
type Hold struct {
	Gate       string         `json:"gate"`            // the gate's name, e.g. "under_replicated"
	Topic      string         `json:"topic,omitempty"` // "" if it is about a broker
	Partition  int32          `json:"partition"`
	Broker     state.BrokerID `json:"broker"`               // -1 if it is about none
	Why        string         `json:"why"`                  // what is wrong
	Do         string         `json:"do"`                   // what an operator can do
	Seconds    float64        `json:"seconds"`              // how long it has been waited for
	Partitions int            `json:"partitions,omitempty"` // how many wait for it

	Lasting bool      `json:"-"` // waiting does not help, so its tasks are postponed at once
	More    []*Hold   `json:"-"` // further reasons of the same gate
	Until   time.Time `json:"-"` // of unhealthy partitions and brokers: they stay on hold until then
}

// NoBroker marks a hold that concerns no particular broker.
const NoBroker state.BrokerID = -1

// Advice that several gates give.
const (
	CheckReplica   = "Start the broker, or check why the replica does not catch up."
	WaitForReplica = "Wait, or check why it does not catch up."
)

// PartitionHold returns a hold that is about a partition. Advice says what an operator can do. Why is a
// format for the arguments.
func PartitionHold(gate string, tp state.TopicPartition, broker state.BrokerID, advice, why string, args ...any) *Hold {
	return &Hold{Gate: gate, Topic: tp.Topic, Partition: tp.Partition, Broker: broker, Why: fmt.Sprintf(why, args...), Do: advice}
}

// ClusterHold returns a hold that is not about one partition.
func ClusterHold(gate string, broker state.BrokerID, advice, why string, args ...any) *Hold {
	return PartitionHold(gate, state.TopicPartition{}, broker, advice, why, args...)
}

// LastingIf marks a hold for which waiting does not help. Its task is postponed at once.
func (h *Hold) LastingIf(lasting bool) *Hold {
	h.Lasting = lasting
	return h
}

// Key identifies a hold from one round to the next.
func (h Hold) Key() string { return fmt.Sprintf("%s/%s/%d/%d", h.Gate, h.Topic, h.Partition, h.Broker) }

func (h Hold) String() string {
	if h.Topic == "" {
		return h.Why
	}
	return fmt.Sprintf("%s-%d: %s", h.Topic, h.Partition, h.Why)
}
