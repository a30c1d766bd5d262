package temporary

import (
	"ballast/state"
)

// Wanted collects the temporary settings that the tasks need in one round. The run restores every setting
// that is not in it.
type Wanted map[Key]Want

// Want is the value that a setting should have.
type Want struct {
	// Value is the wanted value. An empty Value leaves the setting as it is: neither written nor restored. See Keep.
	Value string
	// Brokers lists the brokers that must confirm a topic's setting. A broker's setting is confirmed by that broker.
	Brokers []state.BrokerID
	// Steered is true for a throttle rate that the run keeps adjusting. Such a rate changes too often to record each
	// value in the journal. Instead, the run signs the values: it makes them all end in the same three digits, such
	// as 1999137 and 2499137. A later run recognizes ballast's values by those digits. See suffix.go.
	Steered bool
	// Awaited is true if a task waits for the brokers to confirm the value. The run reads such a value back in
	// every round, so that the task starts only after a fresh confirmation.
	Awaited bool
	// Urgent is true for a rate that a copy needs in order to restore writes. No ceiling limits it. See ceiling.go.
	Urgent bool
}

// Keep prevents settings from being restored, without asking for a value.
func (w Wanted) Keep(keys ...Key) {
	for _, key := range keys {
		if _, wanted := w[key]; !wanted {
			w[key] = Want{}
		}
	}
}
