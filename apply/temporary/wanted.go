package temporary

import (
	"ballast/state"
)

// Wanted collects the temporary settings that the tasks need in one round. The run restores every setting
// that is not in it.
type Wanted map[Key]Want

// Want is the value that a setting should have.
type Want struct {
	// Value is the wanted value. If it is empty, the setting is neither written nor restored.
	Value string
	// Brokers lists the brokers that must confirm a topic's setting.
	Brokers []state.BrokerID
	// Steered is true for a rate that changes often. The run gives all such rates the same last three digits, so
	// that a later run can recognize them (see suffix.go).
	Steered bool
	// Awaited is true if a task waits for the brokers to confirm the value. The run reads such a value back in
	// every round, so that the task starts only after a fresh confirmation.
	Awaited bool
}

// Keep prevents settings from being restored, without asking for a value.
func (w Wanted) Keep(keys ...Key) {
	for _, key := range keys {
		if _, wanted := w[key]; !wanted {
			w[key] = Want{}
		}
	}
}
