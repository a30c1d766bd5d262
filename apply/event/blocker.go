package event

import (
	"fmt"
	"time"

	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state"
)

// Blocker is the reason why a task has to wait. Most blockers come from a closed gate, which is a failed check before
// the task's request. A task in progress can also have a blocker, such as a copy that has stalled.
type Blocker struct {
	// Gate is the name of the gate, such as "under_replicated".
	Gate string `json:"gate"`
	// Topic and Partition name the partition with the problem. Topic is empty if there is none.
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	// Broker is the broker with the problem, or NoBroker.
	Broker state.BrokerID `json:"broker"`
	// The field Why says what is wrong, and Do says what an operator can do about it.
	Why string `json:"why"`
	Do  string `json:"do"`
	// Remedies are commands or declarations that fix the problem. They are shown after Do.
	Remedies []diag.Remedy `json:"remedies,omitempty"`
	// Seconds is how long the run has waited for the blocker.
	Seconds float64 `json:"seconds"`
	// Partitions counts the tasks that wait for the blocker. Despite the name, it counts tasks of every kind.
	Partitions int `json:"partitions,omitempty"`

	// Permanent is true if waiting will not help. The blocked tasks are then postponed at once.
	Permanent bool `json:"-"`
	// Outage is true if a partition that refuses writes holds back moves in the whole cluster. Settling is true once that
	// outage is over, while the gate waits for gate_settle.
	Outage   bool `json:"-"`
	Settling bool `json:"-"`
	// AwaitsMove is true if the gate stays closed until the move of the named partition has ended.
	AwaitsMove bool `json:"-"`
	// More lists further reasons why the same gate is closed.
	More []*Blocker `json:"-"`
	// Until is set only if a gate keeps the blocker for later checks. The blocker then applies until that time, even if
	// its cause is gone. For example, an outage still blocks moves for the time in gate_settle after it has ended.
	Until time.Time `json:"-"`
}

// NoBroker marks a blocker that concerns no particular broker.
const NoBroker state.BrokerID = -1

// PauseGate is the gate of the tasks that `ballast pause` holds back.
const PauseGate = "pause"

// WindowGate is the gate of the tasks that wait for a window. Its Blocker.Until is when the next one opens.
const WindowGate = "window"

// DescribeWindowWait is the reason of a task or a change that waits for the window which opens at the given time.
func DescribeWindowWait(opens time.Time) string {
	return "copies wait for the next window, which opens on " + phrase.LocalTime(opens)
}

// MinISRChangeGate is the gate of a write of min.insync.replicas that would stop producers, or put records at risk.
const MinISRChangeGate = "min_isr_change"

// MetadataGate is the gate at which tasks wait for brokers to show a write. Its time limit is state.LagTimeout, not
// gate_timeout.
const MetadataGate = "metadata"

// MetadataBlocker returns the blocker for writes that some brokers do not show. The list of brokers is empty if
// they are not known. The argument what names the writes.
//
// A write that was undone before any broker showed it looks the same as a late write. So the advice names both causes.
func MetadataBlocker(behind []state.BrokerID, what string) *Blocker {
	const advice = "Either the brokers are behind, or the change was undone. It is too early to know which."
	switch len(behind) {
	case 0:
		return ClusterBlocker(MetadataGate, NoBroker, advice, "brokers do not show %s", what)
	case 1:
		return ClusterBlocker(MetadataGate, behind[0], advice, "broker %d does not show %s", behind[0], what)
	}
	return ClusterBlocker(MetadataGate, NoBroker, advice, "%s do not show %s", phrase.Brokers(behind), what)
}

// IsLag reports whether b is at MetadataGate. It returns false if b is nil.
func (b *Blocker) IsLag() bool { return b != nil && b.Gate == MetadataGate }

// Several gates give this advice.
const (
	CheckReplica   = "Start the broker, or check why the replica does not catch up."
	WaitForReplica = "Wait, or check why it does not catch up."
)

// PartitionBlocker returns a blocker that is about a partition. The argument advice becomes the field Do as it is.
// whyFormat and args are formatted as by fmt.Sprintf, and become the field Why.
func PartitionBlocker(
	gate string, tp state.TopicPartition, broker state.BrokerID, advice, whyFormat string, args ...any,
) *Blocker {
	return &Blocker{
		Gate:      gate,
		Topic:     tp.Topic,
		Partition: tp.Partition,
		Broker:    broker,
		Why:       fmt.Sprintf(whyFormat, args...),
		Do:        advice,
	}
}

// ClusterBlocker is like PartitionBlocker, for a problem of a broker or of the whole cluster.
func ClusterBlocker(gate string, broker state.BrokerID, advice, whyFormat string, args ...any) *Blocker {
	return PartitionBlocker(gate, state.TopicPartition{}, broker, advice, whyFormat, args...)
}

// With sets Remedies, and returns b.
func (b *Blocker) With(remedies ...diag.Remedy) *Blocker {
	b.Remedies = remedies
	return b
}

// PermanentIf sets Permanent, and returns b.
func (b *Blocker) PermanentIf(permanent bool) *Blocker {
	b.Permanent = permanent
	return b
}

// UntilMoved sets AwaitsMove, and returns b.
func (b *Blocker) UntilMoved() *Blocker {
	b.AwaitsMove = true
	return b
}

// Key identifies a blocker across repeated checks of its gate, even if its text changes.
func (b Blocker) Key() string {
	return fmt.Sprintf("%s/%s/%d/%d", b.Gate, b.Topic, b.Partition, b.Broker)
}

func (b Blocker) String() string {
	if b.Topic == "" {
		return b.Why
	}
	return fmt.Sprintf("%s-%d: %s", b.Topic, b.Partition, b.Why)
}
