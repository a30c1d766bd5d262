package temporary

import (
	"hash/fnv"
	"slices"
)

// History has the values that the present run has written, except for steered rates. Lists can change
// every second, so a broker that lags can show an older value than a record has. The zero value is empty.
type History struct {
	written map[writtenValue]bool
}

type writtenValue struct {
	Key
	hash uint64 // a list can have 32 kB
}

func valueOf(key Key, value string) writtenValue {
	hash := fnv.New64a()
	hash.Write([]byte(value))
	return writtenValue{key, hash.Sum64()}
}

// Add notes the latest value of a record.
func (h *History) Add(record Setting) {
	if h.written == nil {
		h.written = map[writtenValue]bool{}
	}
	if value := *record.Latest(); !record.hasSuffix(value) {
		h.written[valueOf(record.Key, value)] = true
	}
}

// Complete returns a record that also has a shown value, if the run has written that earlier.
// The record and the value can be nil.
func (h *History) Complete(record *Setting, shown *string) *Setting {
	if record == nil || shown == nil || slices.Contains(record.Ours, *shown) || !h.written[valueOf(record.Key, *shown)] {
		return record
	}
	completed := *record
	completed.Ours = append([]string{*shown}, record.Ours...)
	return &completed
}
