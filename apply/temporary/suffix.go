package temporary

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ballast/state"
)

// A steered rate changes thousands of times in a long run, but the journal records it once. All of
// its values end in the same three digits. That record has them, so a later run knows which values
// are ballast's.

// NewSuffix returns the last three digits for steered rates, given a random number. They never end
// a round number, a multiple of 1,024 or a run of one digit, which people and other tools choose.
func NewSuffix(random uint64) string {
	var candidates []int
	for n := 1; n < 1000; n += 2 {
		if n%5 != 0 && n%111 != 0 && n%100 != 99 && n != 1 {
			candidates = append(candidates, n)
		}
	}
	return fmt.Sprintf("%03d", candidates[random%uint64(len(candidates))])
}

// lowestSuffixed is the lowest rate that a suffix changes by 2 % at most, in bytes per second.
const lowestSuffixed = 50_000

// withSuffix returns the highest rate that ends in a suffix and is not above the given one. A very
// low rate stays as it is, so each of its changes is recorded.
func withSuffix(rate, suffix string) string {
	bytesPerSecond, err := strconv.ParseInt(rate, 10, 64)
	if err != nil || bytesPerSecond < lowestSuffixed {
		return rate
	}
	return strconv.FormatInt((bytesPerSecond-int64(count(suffix)))/1000, 10) + suffix
}

// hasSuffix reports whether a value is one of the setting's steered rates.
func (s Setting) hasSuffix(value string) bool {
	return s.Suffix != "" && strings.HasSuffix(value, s.Suffix)
}

// Covers reports whether the journal's record s is all that a later run needs to restore next, which
// is a newer record of the same config.
func (s Setting) Covers(next Setting) bool {
	hasNewValue := slices.ContainsFunc(next.Ours, func(value string) bool { return !s.hasWritten(&value) })
	return s.Suffix != "" && !hasNewValue && !s.Restored && state.SameOverride(s.Prior, next.Prior)
}
