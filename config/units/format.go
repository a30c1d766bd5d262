package units

import "strconv"

// longestMilliseconds is 99,999 days, the most that ParseDuration reads.
const longestMilliseconds = 99_999 * 86_400_000

// FormatMilliseconds returns a duration in the largest unit that divides it, such as "7d". It returns a bare number,
// without a unit, if n is below 1 or more than 99,999 days.
//
// If only "ms" divides n, minBare decides: with a minBare of 1000, 999 is "999ms" and 1001 is "1001". Small numbers
// get the unit because ballast warns of a small bare number in a configuration. See topicconfig.CheckBareNumber.
func FormatMilliseconds(n, minBare int64) string {
	if n <= 0 || n > longestMilliseconds {
		return strconv.FormatInt(n, 10)
	}
	return format(n, minBare, []unit{{"d", 86_400_000}, {"h", 3_600_000}, {"m", 60_000}, {"s", 1000}, {"ms", 1}})
}

// FormatBytes returns a size in the largest unit that divides it, such as "5GB". It returns a bare number if n is
// negative. If only "B" divides n, minBare decides as in FormatMilliseconds.
func FormatBytes(n, minBare int64) string {
	largestFirst := []unit{{"GiB", 1 << 30}, {"GB", 1e9}, {"MiB", 1 << 20}, {"MB", 1e6}, {"KiB", 1 << 10}, {"B", 1}}
	return format(n, minBare, largestFirst)
}

type unit struct {
	name string
	size int64
}

// format writes n in the first unit that fits, or as a bare number if no unit fits.
func format(n, minBare int64, largestFirst []unit) string {
	for _, u := range largestFirst {
		var fits bool
		if isBaseUnit := u.size == 1; isBaseUnit {
			fits = n >= 0 && n < minBare
		} else {
			fits = n >= u.size && n%u.size == 0
		}
		if fits {
			return strconv.FormatInt(n/u.size, 10) + u.name
		}
	}
	return strconv.FormatInt(n, 10)
}
