package temporary

import (
	"ballast/state"
)

// Wanted has the temporary settings that tasks need.
type Wanted map[Key]Want

// Want is the value that a setting should have.
type Want struct {
	Value   string           // "" keeps a setting as it is
	Brokers []state.BrokerID // the brokers that must show a topic's setting
	Steered bool             // the value is a rate that changes often, and its last digits do not matter
	Awaited bool             // a task starts once it shows, so it is read again in every round
}

// Keep prevents settings from being restored, without asking for a value.
func (w Wanted) Keep(keys ...Key) {
	for _, key := range keys {
		if _, wanted := w[key]; !wanted {
			w[key] = Want{}
		}
	}
}
