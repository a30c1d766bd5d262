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
