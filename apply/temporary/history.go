package temporary

import (
	"hash/fnv"
	"slices"
)

// History remembers all values that the current run has written, except for rates that are marked by a
// suffix (see suffix.go). A Setting keeps only the last few values, but a throttled replica list can
// change every second. Without History, an older value on a lagging broker would look like somebody else's
// change. The zero value is ready to use.
type History struct {
	written map[writtenValue]bool
}

type writtenValue struct {
	Key
	hash uint64 // Only a hash is kept, because a list can be 32 kB long.
}

func valueOf(key Key, value string) writtenValue {
	hash := fnv.New64a()
	hash.Write([]byte(value))
	return writtenValue{key, hash.Sum64()}
}

// Add remembers the latest value of a record.
func (h *History) Add(record Setting) {
	if h.written == nil {
		h.written = map[writtenValue]bool{}
	}
	if value := *record.Latest(); !record.hasSuffix(value) {
		h.written[valueOf(record.Key, value)] = true
	}
}

// WithShown makes a record recognize an older value of this run that a lagging broker still shows. If Ours has
// dropped that value, WithShown returns a copy of the record that has it again. Otherwise it returns the record
// itself. Both arguments can be nil.
func (h *History) WithShown(record *Setting, shown *string) *Setting {
	if record == nil || shown == nil {
		return record
	}
	isOnlyInHistory := !slices.Contains(record.Ours, *shown) && h.written[valueOf(record.Key, *shown)]
	if !isOnlyInHistory {
		return record
	}
	completed := *record
	completed.Ours = append([]string{*shown}, record.Ours...) // Ours lists the oldest value first.
	return &completed
}
