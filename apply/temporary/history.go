package temporary

import (
	"hash/fnv"
	"slices"
)

// History remembers the values that the current run has written. A Setting keeps only the last few values, but a
// throttled replica list can change every second. Without History, an older value on a lagging broker would look
// like somebody else's change.
//
// History skips a rate that ends in the digits of Setting.Suffix, because those digits already identify the rate as
// ballast's. The zero value is ready to use.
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

// Add remembers the last value in record.Ours, which must not be empty.
func (h *History) Add(record Setting) {
	if h.written == nil {
		h.written = map[writtenValue]bool{}
	}
	if value := *record.Latest(); !record.hasSuffix(value) {
		h.written[valueOf(record.Key, value)] = true
	}
}

// WithShown handles a lagging broker that still shows an older value. If this run has written the shown value and
// record.Ours no longer lists it, WithShown returns a copy of the record with that value added to Ours. Otherwise it
// returns the record itself. Both arguments can be nil.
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
