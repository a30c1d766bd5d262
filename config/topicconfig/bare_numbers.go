package topicconfig

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"

	"ballast/config/diag"
	"ballast/config/units"
	"ballast/internal/phrase"
	"ballast/state"
)

// CheckBareNumber checks a bare number, which is one without a unit. It warns if the number was probably meant in
// another unit, or as "no limit". Otherwise it returns the zero Diagnostic. The argument name is the topic config key
// as the file spells it, which differs for a broker default.
func CheckBareNumber(name, key, value string, at hcl.Range) diag.Diagnostic {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if err != nil || !isSuspicious(key, n) {
		return diag.Diagnostic{}
	}
	var detail string
	switch {
	case n == 0:
		detail = fmt.Sprintf("With 0, Kafka deletes records within minutes.\nFor no limit, write `%q = -1`.", name)
	case strings.HasSuffix(key, ".ms"):
		unit, meant := likelyDuration(n)
		detail = fmt.Sprintf("The unit is milliseconds, so this is %s.\nIf you meant %s, write `%q = %q`.",
			phrase.Milliseconds(n), unit, name, meant)
	default:
		unit, meant := likelySize(key, n)
		detail = fmt.Sprintf("The unit is bytes, so this is %s.\nIf you meant %s, write `%q = %q`.",
			phrase.Bytes(n), unit, name, meant)
	}
	detail += fmt.Sprintf("\nIf the value is right, write it as %q.", WithUnit(key, strconv.FormatInt(n, 10)))
	return diag.WarningAt("suspicious_unit", "Very small value for config "+phrase.Quote(name), detail, at)
}

// WithUnit always adds a unit to a positive duration or size below these limits.
const (
	minBareMs    = 10_000
	minBareBytes = 1 << 20
)

// lowestUsual has the configs that CheckBareNumber checks. A lower number was probably meant in another unit.
var lowestUsual = map[string]int64{
	"retention.ms":          minBareMs,
	"segment.ms":            minBareMs,
	"local.retention.ms":    minBareMs,
	"delete.retention.ms":   0,
	"min.compaction.lag.ms": 0,
	"retention.bytes":       minBareBytes,
	"local.retention.bytes": minBareBytes,
	"segment.bytes":         4096,
	"max.message.bytes":     1024,
}

const (
	secondsPerHour = 3600
	secondsPerDay  = 86_400
	minutesPerDay  = 1440
)

// isSuspicious reports whether CheckBareNumber warns of a number.
func isSuspicious(key string, n int64) bool {
	lowest, isChecked := lowestUsual[key]
	switch {
	case !isChecked || n < 0:
		return false
	case n == 0:
		return slices.Contains([]string{state.RetentionMs, state.RetentionBytes}, key)
	}
	return n < lowest || (strings.HasSuffix(key, ".ms") && isRoundInOtherUnit(n))
}

// isRoundInOtherUnit reports whether a number is a round duration in seconds or minutes, but an odd one in
// milliseconds. For example, 604800 is either 7 days, or 10 minutes and 4.8 seconds.
func isRoundInOtherUnit(n int64) bool {
	const longestMeant = 10_000 * secondsPerDay
	isWholeSeconds, isWholeHours := n%1000 == 0, n%(1000*secondsPerHour) == 0
	switch {
	case n > longestMeant:
		return false
	case n%secondsPerDay == 0:
		return !isWholeHours
	}
	return !isWholeSeconds && (n%secondsPerHour == 0 || n%minutesPerDay == 0)
}

// likelyDuration guesses the unit in which a suspicious number was meant, and returns that duration, such as "7d".
func likelyDuration(n int64) (unit, meant string) {
	unit, seconds := "seconds", n
	switch {
	case n%minutesPerDay == 0 && n%secondsPerHour != 0:
		unit, seconds = "minutes", n*60
	case n < 1000 && n%24 == 0:
		unit, seconds = "hours", n*secondsPerHour
	case n < 1000:
		unit, seconds = "days", n*secondsPerDay
	}
	return unit, units.FormatMilliseconds(seconds*1000, minBareMs)
}

// likelySize is like likelyDuration, for a config that counts bytes.
func likelySize(key string, n int64) (unit, meant string) {
	if strings.HasSuffix(key, state.RetentionBytes) && n < 1000 {
		return "gigabytes", fmt.Sprint(n, "GB")
	}
	return "megabytes", fmt.Sprint(n, "MB")
}
