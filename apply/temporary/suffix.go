package temporary

import (
	"fmt"
	"strconv"
	"strings"

	"ballast/state"
)

// A steered rate is a throttle that the run keeps adjusting, for example to keep the write delay low. It can change
// thousands of times in a long run, which is too often to record in the journal. So all of its values end
// in the same three digits, the suffix, and the journal records only that. A later run recognizes
// ballast's values by their suffix.

// NewSuffix derives a three-digit suffix from a random number. It avoids common endings, so that ballast does not
// mistake somebody else's rate for its own.
func NewSuffix(random uint64) string {
	var candidates []int
	for n := range 1000 {
		if !isCommonEnding(n) {
			candidates = append(candidates, n)
		}
	}
	return fmt.Sprintf("%03d", candidates[random%uint64(len(candidates))])
}

// isCommonEnding reports whether people or other tools are likely to choose a rate whose last three digits are n.
func isCommonEnding(n int) bool {
	isEven := n%2 == 0                     // This includes all multiples of 1,024, such as 1048576.
	isRound := n%5 == 0                    // An example is 1000125.
	isNextToRound := n == 1 || n%100 == 99 // Examples are 1000001 and 1000499.
	repeatsDigit := n%111 == 0             // An example is 3333333.
	return isEven || isRound || isNextToRound || repeatsDigit
}

// lowestSuffixed is the lowest rate that gets a suffix, in bytes per second. From this rate on, a suffix
// changes the rate by at most 2 %.
const lowestSuffixed = 50_000

// withSuffix rounds a rate down to the nearest value that ends in the suffix: with 137, 2000000 becomes 1999137. A rate
// below lowestSuffixed is returned unchanged, so the journal must record each of its changes. The suffix must have
// three digits.
func withSuffix(rate, suffix string) string {
	bytesPerSecond, err := strconv.ParseInt(rate, 10, 64)
	if err != nil || bytesPerSecond < lowestSuffixed {
		return rate
	}
	// In the example, (2000000 - 137) / 1000 is 1999, and "137" is appended to that.
	thousands := (bytesPerSecond - int64(parseCount(suffix))) / 1000
	return strconv.FormatInt(thousands, 10) + suffix
}

// hasSuffix reports whether a value is one of the setting's steered rates.
func (s Setting) hasSuffix(value string) bool {
	return s.Suffix != "" && strings.HasSuffix(value, s.Suffix)
}

// Covers reports whether the journal can skip the record newer, because it already has the record s of the same
// config. After a crash, a later run must be able to do two things with s alone: recognize the rate on the broker
// as ballast's, and restore the right value.
//
// For example, s has the suffix "137". It covers a change of the rate from 1999137 to 2499137. It does not cover a
// change to 40000, which is too low to get a suffix.
func (s Setting) Covers(newer Setting) bool {
	isBeingSteered := s.Suffix != "" && !s.Restored
	if !isBeingSteered {
		return false
	}
	for _, value := range newer.Ours {
		if !s.hasWritten(&value) {
			return false // A later run would not recognize this value.
		}
	}
	restoresSameValue := state.SameOverride(s.Prior, newer.Prior)
	return restoresSameValue
}
