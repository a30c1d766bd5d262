package units

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"ballast/internal/phrase"
)

// sizePattern is stricter than humanize, which reads the megabits of "50Mb" as megabytes. The limits on
// the digits are rough choices that keep huge numbers away from the parser.
var sizePattern = regexp.MustCompile(`^[0-9]{1,20}(\.[0-9]{1,200})? ?([kKMGTP]i?B|B)?\s*$`)

// ParseBytes reads a size, and returns it in bytes. "500GB" is decimal, "500GiB" is binary, and a number
// without a unit counts bytes. It fails if the text is not a size, or does not fit into 64 bits.
func ParseBytes(s string) (int64, error) {
	if sizePattern.MatchString(s) {
		// ParseBigBytes is exact, while humanize.ParseBytes would round through a float64.
		if n, err := humanize.ParseBigBytes(s); err == nil && n.IsInt64() {
			return n.Int64(), nil
		}
	}
	return 0, fmt.Errorf(`invalid size %s; use one such as "500GB" or "64MiB"`, phrase.Quote(s))
}

// ParseRate reads a rate in bytes per second: a size followed by "/s". For any other text, it returns an
// error with an example.
func ParseRate(s string) (int64, error) {
	size, ok := strings.CutSuffix(strings.TrimSpace(s), "/s")
	n, err := ParseBytes(size)
	if !ok || err != nil {
		return 0, fmt.Errorf(`invalid rate %s; use one such as "50MB/s"`, phrase.Quote(s))
	}
	return n, nil
}

// daysPattern splits "2d3h" into "2" and "3h", because time.ParseDuration does not know days. It allows five digits,
// so that the days alone cannot overflow: a time.Duration holds about 106,000 days.
var daysPattern = regexp.MustCompile(`^([0-9]{1,5})d(.*)$`)

// ParseDuration reads a duration such as "30m", "1h30m" or "2d". For any other text, it returns an error with
// an example.
func ParseDuration(s string) (time.Duration, error) {
	rest := s
	days := time.Duration(0)
	if m := daysPattern.FindStringSubmatch(s); m != nil {
		dayCount, afterDays := m[1], m[2]
		n, _ := strconv.Atoi(dayCount) // The pattern has matched only digits.
		days = time.Duration(n) * 24 * time.Hour
		rest = cmp.Or(afterDays, "0")
	}
	d, err := time.ParseDuration(rest)
	overflows := days+d < 0
	if err != nil || d < 0 || overflows {
		return 0, fmt.Errorf(`invalid duration %s; use one such as "30m", "1h30m" or "2d"`, phrase.Quote(s))
	}
	return days + d, nil
}

// ParseMilliseconds reads a duration as ParseDuration does, and returns it in milliseconds, the unit of
// Kafka's configs. A fraction of a millisecond is an error.
func ParseMilliseconds(s string) (int64, error) {
	d, err := ParseDuration(s)
	if err == nil && d%time.Millisecond != 0 {
		err = fmt.Errorf("%s is not a whole number of milliseconds", phrase.Quote(s))
	}
	return d.Milliseconds(), err
}
