package config

import (
	"cmp"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"

	"ballast/state"
)

// sizePattern is stricter than humanize, which reads the megabits of "50Mb" as megabytes.
var sizePattern = regexp.MustCompile(`^[0-9]{1,20}(\.[0-9]{1,200})? ?([kKMGTP]i?B|B)?\s*$`)

// ParseBytes reads a size in bytes: "500GB" is decimal, "500GiB" binary, a bare
// number is bytes.
func ParseBytes(s string) (int64, error) {
	if sizePattern.MatchString(s) {
		// humanize.ParseBytes would round through a float64.
		if n, err := humanize.ParseBigBytes(s); err == nil && n.IsInt64() {
			return n.Int64(), nil
		}
	}
	return 0, fmt.Errorf(`invalid size %s; use one such as "500GB" or "64MiB"`, quote(s))
}

// ParseRate reads a rate in bytes per second: a size followed by "/s".
func ParseRate(s string) (int64, error) {
	size, ok := strings.CutSuffix(strings.TrimSpace(s), "/s")
	n, err := ParseBytes(size)
	if !ok || err != nil {
		return 0, fmt.Errorf(`invalid rate %s; use one such as "50MB/s"`, quote(s))
	}
	return n, nil
}

// lowestRate is the lowest throttle in bytes per second. Kafka accepts 0, and
// then nothing moves.
const lowestRate = 1000

// ParseThrottle reads a throttle: a rate per broker, or "none".
func ParseThrottle(s string) (Throttle, error) {
	if s == "none" {
		return Throttle{}, nil
	}
	n, err := ParseRate(s)
	if err != nil {
		return Throttle{}, fmt.Errorf(`invalid throttle %s; use a rate such as "50MB/s", or "none"`, quote(s))
	}
	if n < lowestRate {
		return Throttle{}, fmt.Errorf("throttle %s is too low: copies would never finish. The minimum is 1kB/s", quote(s))
	}
	return Throttle{BytesPerSecond: n}, nil
}

var daysPattern = regexp.MustCompile(`^([0-9]{1,5})d(.*)$`)

// ParseDuration reads a duration such as "30m", "1h30m" or "2d".
func ParseDuration(s string) (time.Duration, error) {
	rest := s
	days := time.Duration(0)
	if m := daysPattern.FindStringSubmatch(s); m != nil {
		n, _ := strconv.Atoi(m[1])
		days = time.Duration(n) * 24 * time.Hour
		rest = cmp.Or(m[2], "0")
	}
	d, err := time.ParseDuration(rest)
	if err != nil || d < 0 || days+d < 0 {
		return 0, fmt.Errorf(`invalid duration %s; use one such as "30m", "1h30m" or "2d"`, quote(s))
	}
	return days + d, nil
}

var quantityPattern = regexp.MustCompile(`^[0-9].*[A-Za-z]$`)

// inKafkaUnits replaces a size or duration by the number that Kafka takes, if
// the config counts bytes or milliseconds.
func inKafkaUnits(key, value string) (string, error) {
	t := kafkaKeys[key].Type
	isWholeNumber := t == state.TypeInt || t == state.TypeLong
	if !isWholeNumber || !quantityPattern.MatchString(value) {
		return value, nil
	}
	switch {
	case strings.HasSuffix(key, ".bytes"):
		n, err := ParseBytes(value)
		return strconv.FormatInt(n, 10), err
	case strings.HasSuffix(key, ".ms"):
		d, err := ParseDuration(value)
		if err == nil && d%time.Millisecond != 0 {
			err = fmt.Errorf("%s is not a whole number of milliseconds", quote(value))
		}
		return strconv.FormatInt(d.Milliseconds(), 10), err
	}
	return value, nil
}
