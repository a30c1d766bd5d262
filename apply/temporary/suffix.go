package temporary

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"ballast/state"
)

// A steered rate is a throttle that the run keeps adjusting, for example to keep the write delay low. It can change
// thousands of times in a long run, which is too often to record in the journal. So all of its values end
// in the same three digits, the suffix, and the journal records only that. A later run recognizes
// ballast's values by their suffix.

// NewSuffix derives a three-digit suffix from a random number. It avoids the endings of rates that people
// and other tools are likely to choose: round numbers, multiples of 1,024, and repeated digits.
func NewSuffix(random uint64) string {
	var candidates []int
	for n := 1; n < 1000; n += 2 { // No multiple of 1,024 is odd.
		isRound := n%5 == 0
		isNextToRound := n == 1 || n%100 == 99
		repeatsDigit := n%111 == 0
		if !isRound && !isNextToRound && !repeatsDigit {
			candidates = append(candidates, n)
		}
	}
	return fmt.Sprintf("%03d", candidates[random%uint64(len(candidates))])
}

// lowestSuffixed is the lowest rate that gets a suffix, in bytes per second. From this rate on, a suffix
// changes the rate by at most 2 %.
const lowestSuffixed = 50_000

// withSuffix rounds a rate down to the nearest value that ends in the suffix: with 137, 2000000 becomes 1999137. A rate
// below lowestSuffixed is returned unchanged, so the journal must record each of its changes.
func withSuffix(rate, suffix string) string {
	bytesPerSecond, err := strconv.ParseInt(rate, 10, 64)
	if err != nil || bytesPerSecond < lowestSuffixed {
		return rate
	}
	thousands := (bytesPerSecond - int64(parseCount(suffix))) / 1000
	return strconv.FormatInt(thousands, 10) + suffix
}

// hasSuffix reports whether a value is one of the setting's steered rates.
func (s Setting) hasSuffix(value string) bool {
	return s.Suffix != "" && strings.HasSuffix(value, s.Suffix)
}

// Covers reports whether the journal can keep the record s instead of a newer record of the same config. For that, s
// must be a steered rate, recognize all values of the newer record, and restore the same value.
func (s Setting) Covers(newer Setting) bool {
	isBeingSteered := s.Suffix != "" && !s.Restored
	hasNewValue := slices.ContainsFunc(newer.Ours, func(value string) bool { return !s.hasWritten(&value) })
	return isBeingSteered && !hasNewValue && state.SameOverride(s.Prior, newer.Prior)
}
