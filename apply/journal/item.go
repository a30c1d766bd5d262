package journal

import (
	"cmp"
	"time"

	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// Item names a task of a plan in the journal. A task is a whole step, the move or election of one
// partition, or the move of one replica between log dirs. Only the fields for its case are set.
type Item struct {
	Address plans.Address
	// Step is the id of a step that succeeds or fails as a whole.
	Step int
	// Partition is the partition of a move or an election. Address names its topic.
	Partition int32
	// Broker and Replica are set for a move between log dirs. Replica has the form "orders-0".
	Broker  state.BrokerID
	Replica string
}

// LogDirItem names a move between log dirs.
func LogDirItem(m *plans.LogDirMove) Item {
	return Item{Address: m.Cause, Broker: m.Broker, Replica: m.TopicPartition.String()}
}

// Request names the write that carries out one task.
type Request struct {
	Op
	Item
}

// MoveRequest names the reassignment or the election of a partition. The kind must be Reassign, ElectLeaders or
// Demote, because the partition is read back from the journal only for these kinds.
func MoveRequest(kind plans.Kind, topic string, partition int32) Request {
	return Request{Op(kind), Item{Address: plans.TopicAddress(topic), Partition: partition}}
}

// StepRequest names a step that succeeds or fails as a whole, such as the creation of a topic. For a step that has a
// task per partition or replica, use MoveRequest or LogDirItem.
func StepRequest(s *plans.Step) Request {
	return Request{Op(s.Kind), Item{Address: s.Address, Step: s.ID}}
}

func (r Request) compare(other Request) int {
	return cmp.Or(
		cmp.Compare(r.Op, other.Op),
		cmp.Compare(r.Address, other.Address),
		cmp.Compare(r.Step, other.Step),
		cmp.Compare(r.Partition, other.Partition),
		cmp.Compare(r.Broker, other.Broker),
		cmp.Compare(r.Replica, other.Replica),
	)
}

// The rest of this file converts items to and from their stored form. That form has a single number for the fields
// Step, Partition and Broker. Only the Op tells which field is meant, so an Item cannot be decoded alone. Instead,
// the types that hold both an Op and items have JSON methods.
//
// A type that embeds Request needs JSON methods of its own. The promoted methods would drop its other fields.

type storedItem struct {
	Address plans.Address `json:"address"`
	// Number is the step, the partition or the broker.
	Number int32 `json:"n"`
	// Replica is Item.Replica, such as "orders-0". Despite its JSON name, it is not Item.Partition.
	Replica string `json:"partition,omitempty"`
}

func (i Item) stored() storedItem {
	// An item uses only one of the three fields, and the other two are 0. So cmp.Or returns the value of the field in
	// use, even for partition 0 or broker 0.
	number := cmp.Or(int32(i.Step), i.Partition, int32(i.Broker))
	return storedItem{Address: i.Address, Number: number, Replica: i.Replica}
}

// item is the reverse of Item.stored. The op decides which field gets the number.
func (s storedItem) item(op Op) Item {
	switch op {
	case Op(plans.Reassign), Op(plans.ElectLeaders), Op(plans.Demote):
		return Item{Address: s.Address, Partition: s.Number}
	case Op(plans.MoveLogDir):
		return Item{Address: s.Address, Broker: state.BrokerID(s.Number), Replica: s.Replica}
	default:
		// The item is a whole step. Keep Replica too, because a newer ballast may set it for a new kind of step.
		return Item{Address: s.Address, Step: int(s.Number), Replica: s.Replica}
	}
}

// storedRequest is the stored form of Request, and of the three types that add fields to it: Sent, Copy and
// requestOutcome.
type storedRequest struct {
	Op Op `json:"op"`
	storedItem

	// These pointers are set before encode or decode is called. They point at the added fields of the value
	// that is encoded or decoded, as in storedRequest{Bytes: &c.Bytes}.
	At      *time.Time `json:"at,omitempty"`
	Bytes   *int64     `json:"bytes,omitempty"`
	Outcome *Outcome   `json:"outcome,omitempty"`
}

// encode returns the JSON of r, together with the added field that s points at.
func (s storedRequest) encode(r Request) ([]byte, error) {
	s.Op, s.storedItem = r.Op, r.stored()
	return marshal(s)
}

// decode reads JSON into r, and into the added field that s points at. For example,
// storedRequest{Bytes: &c.Bytes}.decode(text, &c.Request) fills all of the Copy c.
func (s storedRequest) decode(text []byte, r *Request) error {
	err := unmarshal(text, &s) // s is a copy, but its pointer still leads to the caller's field.
	*r = Request{s.Op, s.item(s.Op)}
	return err
}

// MarshalJSON encodes the stored form.
func (r Request) MarshalJSON() ([]byte, error) { return storedRequest{}.encode(r) }

// UnmarshalJSON decodes the stored form. It fails on invalid JSON, or on a malformed field.
func (r *Request) UnmarshalJSON(text []byte) error { return storedRequest{}.decode(text, r) }

// MarshalJSON encodes the stored form.
func (s Sent) MarshalJSON() ([]byte, error) {
	stored := storedRequest{At: &s.At}
	if s.Outcome != Unanswered {
		stored.Outcome = &s.Outcome
	}
	return stored.encode(s.Request)
}

// UnmarshalJSON decodes the stored form. It fails on invalid JSON, or on a malformed field.
func (s *Sent) UnmarshalJSON(text []byte) error {
	return storedRequest{At: &s.At, Outcome: &s.Outcome}.decode(text, &s.Request)
}

// MarshalJSON encodes the stored form.
func (c Copy) MarshalJSON() ([]byte, error) { return storedRequest{Bytes: &c.Bytes}.encode(c.Request) }

// UnmarshalJSON decodes the stored form. It fails on invalid JSON, or on a malformed field.
func (c *Copy) UnmarshalJSON(text []byte) error {
	return storedRequest{Bytes: &c.Bytes}.decode(text, &c.Request)
}

func (o requestOutcome) MarshalJSON() ([]byte, error) {
	return storedRequest{Outcome: &o.Outcome}.encode(o.Request)
}

func (o *requestOutcome) UnmarshalJSON(text []byte) error {
	return storedRequest{Outcome: &o.Outcome}.decode(text, &o.Request)
}

// writeFields is Write without its methods, so that encoding it does not call them recursively.
type writeFields Write

// storedWrite is the stored form of Write. StoredItems replaces Write.Items, which has the tag json:"-".
type storedWrite struct {
	writeFields
	StoredItems []storedItem `json:"items,omitempty"`
}

// MarshalJSON encodes the stored form.
func (w Write) MarshalJSON() ([]byte, error) {
	return marshal(storedWrite{writeFields(w), lists.Map(w.Items, Item.stored)})
}

// UnmarshalJSON decodes the stored form. It fails on invalid JSON, or on a malformed field.
func (w *Write) UnmarshalJSON(text []byte) error {
	var s storedWrite
	err := unmarshal(text, &s)
	*w = Write(s.writeFields)
	for _, stored := range s.StoredItems {
		w.Items = append(w.Items, stored.item(w.Op))
	}
	return err
}
