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
	// written has only a hash of each value, because a list can be 32 kB long.
	written map[Key]map[uint64]bool
}

func hashOf(value string) uint64 {
	hash := fnv.New64a()
	hash.Write([]byte(value))
	return hash.Sum64()
}

// Add remembers the last value in record.Ours, unless it ends in the suffix. That list must not be empty.
func (h *History) Add(record Setting) {
	if h.written == nil {
		h.written = map[Key]map[uint64]bool{}
	}
	if h.written[record.Key] == nil {
		h.written[record.Key] = map[uint64]bool{}
	}
	if value := *record.Latest(); !record.hasSuffix(value) {
		h.written[record.Key][hashOf(value)] = true
	}
}

// Forget drops the values of a config. Call it once no broker can show them late.
func (h *History) Forget(key Key) { delete(h.written, key) }

// WithShown returns a record that recognizes the value that a lagging broker shows, if this run has written that value.
// For example, the run has written A to E, record.Ours lists only B to E, and a broker still shows A. WithShown
// then returns a copy of the record with A to E, so that the caller does not take A for somebody else's change.
//
// If there is nothing to add, WithShown returns the record itself. Both arguments can be nil.
func (h *History) WithShown(record *Setting, shown *string) *Setting {
	if record == nil || shown == nil {
		return record
	}
	isOnlyInHistory := !slices.Contains(record.Ours, *shown) && h.written[record.Key][hashOf(*shown)]
	if !isOnlyInHistory {
		return record
	}
	completed := *record
	completed.Ours = append([]string{*shown}, record.Ours...) // Ours lists the oldest value first.
	return &completed
}
