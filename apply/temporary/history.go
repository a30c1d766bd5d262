package temporary

import (
	"hash/fnv"
	"slices"
)

// History remembers the values that the current run has written. A Setting keeps only the last few values, but a
// throttled replica list can change every second. Without History, an older value on a lagging broker would look
// like somebody else's change.
//
// A throttle rate can change just as often, but needs no history if its Setting has a Suffix. Ballast then makes each
// rate end in the same digits, such as 1999137 for the suffix "137", and recognizes its own rates by these digits.
//
// The zero value is ready to use.
type History struct {
	written map[writtenValue]bool
}

type writtenValue struct {
	Key
	hash uint64 // Only a hash is kept, because a list can be 32 kB long.
}

func hashedValue(key Key, value string) writtenValue {
	hash := fnv.New64a()
	hash.Write([]byte(value))
	return writtenValue{key, hash.Sum64()}
}

// Add remembers the last value in record.Ours, unless it ends in the suffix. That list must not be empty.
func (h *History) Add(record Setting) {
	if h.written == nil {
		h.written = map[writtenValue]bool{}
	}
	if value := *record.Latest(); !record.hasSuffix(value) {
		h.written[hashedValue(record.Key, value)] = true
	}
}

// WithShown returns a record that recognizes the value that a lagging broker shows, if this run has written that value.
// For example, the run has written A to E, record.Ours lists only B to E, and a broker still shows A. WithShown
// then returns a copy of the record with A to E, so that the caller does not take A for somebody else's change.
//
// If there is nothing to add, WithShown returns the record itself. Both arguments can be nil.
func (h *History) WithShown(record *Setting, shown *string) *Setting {
	if record == nil || shown == nil {
		return record
	}
	isOnlyInHistory := !slices.Contains(record.Ours, *shown) && h.written[hashedValue(record.Key, *shown)]
	if !isOnlyInHistory {
		return record
	}
	completed := *record
	completed.Ours = append([]string{*shown}, record.Ours...) // Ours lists the oldest value first.
	return &completed
}
