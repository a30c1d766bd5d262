package phrase

import (
	"time"
)

// Round rounds a duration for a message: to tenths of a second below ten seconds, and otherwise to seconds.
func Round(d time.Duration) time.Duration {
	if d < 10*time.Second {
		return d.Round(100 * time.Millisecond)
	}
	return d.Round(time.Second)
}

// Roughly writes a duration in the largest unit that fits into it at least twice, such as "90 minutes" or "5 days".
func Roughly(d time.Duration) string {
	const day = 24 * time.Hour
	switch {
	case d >= 2*day:
		return Count(int(d.Round(day)/day), "day")
	case d >= 2*time.Hour:
		return Count(int(d.Round(time.Hour).Hours()), "hour")
	case d >= 2*time.Minute:
		return Count(int(d.Round(time.Minute).Minutes()), "minute")
	}
	return Count(int(d.Seconds()), "second")
}
