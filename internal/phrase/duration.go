package phrase

import (
	"fmt"
	"math"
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

// Milliseconds returns the duration of a config in a unit that fits. It is exact if that takes a small number, as in
// "36 hours". Otherwise it rounds, as in "about 10 minutes" or "about 4.2 days".
func Milliseconds(n int64) string {
	const day, maxExactCount = 86_400_000, 120
	units := []struct {
		ms   int64
		name string
	}{{day, "day"}, {3_600_000, "hour"}, {60_000, "minute"}, {1000, "second"}}
	for _, u := range units {
		if n > 0 && n%u.ms == 0 && (u.ms == day || n/u.ms <= maxExactCount) {
			return Count(int(n/u.ms), u.name)
		}
	}
	for _, u := range units {
		if n < u.ms {
			continue
		}
		count := float64(n) / float64(u.ms)
		if tenths := int64(math.Round(count * 10)); tenths < 100 && tenths%10 != 0 {
			return fmt.Sprintf("about %d.%d %ss", tenths/10, tenths%10, u.name)
		}
		return "about " + Count(int(math.Round(count)), u.name)
	}
	return fmt.Sprint(n, " ms")
}

// LocalTime names a moment in its own zone, as in "Monday, 11 January, at 22:00 (Europe/Berlin)".
func LocalTime(t time.Time) string {
	return t.Format("Monday, 2 January, at 15:04") + " (" + t.Location().String() + ")"
}
