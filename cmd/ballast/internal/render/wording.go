package render

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"
	"time"
	"unicode"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// This file formats durations, rates, changes and names, so that they read the same in all views.

// perSecond returns a rate, such as "50 MB/s".
func perSecond(bytes int64) string { return phrase.Bytes(bytes) + "/s" }

// formatSeconds returns a duration in its two largest units, such as "5h20m". Days are used from 48 hours on, as in
// "2d3h".
func formatSeconds(n int64) string {
	d := time.Duration(n) * time.Second
	words := d.String()
	switch {
	case d >= 48*time.Hour:
		hours := n / 3600
		words = fmt.Sprintf("%dd%dh", hours/24, hours%24)
	case d >= time.Hour:
		words = d.Truncate(time.Minute).String()
	}
	return withoutZeros.Replace(words)
}

// withoutZeros removes the smaller units of a duration if they are 0. Each pattern begins with the letter of the
// larger unit, so that it cannot match the 0 of a number such as "10s".
var withoutZeros = strings.NewReplacer(
	"d0h", "d", // "3d0h" becomes "3d".
	"h0m0s", "h", // "5h0m0s" becomes "5h".
	"m0s", "m", // "5h20m0s" becomes "5h20m".
)

// elapsed formats how long a run took.
func elapsed(seconds float64) string {
	if seconds < 1 {
		return "under a second"
	}
	return formatSeconds(int64(seconds))
}

// timestamp formats an RFC 3339 time in UTC, without fractions of a second.
func timestamp(rfc3339 string) string {
	t, err := time.Parse(time.RFC3339Nano, rfc3339)
	if err != nil {
		return quoteIfNeeded(rfc3339)
	}
	return t.UTC().Format(time.RFC3339)
}

// more says how many items a list leaves out: "28 more partitions".
func more(n int, noun string) string { return phrase.Count(n, "more "+noun) }

// CountIfAny puts a counted noun into a format: "copies %s" gives "copies 3 replicas". It
// returns "" if n is 0.
func CountIfAny(format string, n int, noun string) string {
	if n <= 0 {
		return ""
	}
	return fmt.Sprintf(format, phrase.Count(n, noun))
}

// NonEmpty returns the texts that are not "".
func NonEmpty(texts ...string) []string {
	return lists.Filter(texts, func(text string) bool { return text != "" })
}

// collapseSequences shortens each run of three or more consecutively numbered names, as in "topic-001 …
// topic-300 (300)".
func collapseSequences(names []string) (out []string) {
	isNext := func(a, b string) bool { return b == nextName(a) }
	for _, run := range splitIntoRuns(names, isNext) {
		if len(run) >= 3 {
			first, last := run[0], run[len(run)-1]
			out = append(out, fmt.Sprintf("%s … %s (%d)", quoteIfNeeded(first), quoteIfNeeded(last), len(run)))
		} else {
			for _, name := range run {
				out = append(out, quoteIfNeeded(name))
			}
		}
	}
	return out
}

// splitIntoRuns splits a list into runs of consecutive items, such as [1 2 3 7 8] into [1 2 3] and [7 8]. The function
// isNext reports whether b continues a run that ends with a.
func splitIntoRuns[T any](list []T, isNext func(a, b T) bool) (runs [][]T) {
	for len(list) > 0 {
		n := 1
		for n < len(list) && isNext(list[n-1], list[n]) {
			n++
		}
		runs = append(runs, list[:n])
		list = list[n:]
	}
	return runs
}

// nextName increments the number at the end of a name. It returns "" if the name does not end in a number.
func nextName(name string) string {
	prefix := strings.TrimRight(name, "0123456789")
	digits := name[len(prefix):]
	n, err := strconv.ParseUint(digits, 10, 64)
	if err != nil {
		return ""
	}
	return fmt.Sprintf("%s%0*d", prefix, len(digits), n+1) // Leading zeros stay: "t-009" becomes "t-010".
}

// arrow returns "BEFORE -> AFTER", or the value once if both are equal.
func arrow(before, after string) string {
	if before == after {
		return after
	}
	return before + " -> " + after
}

// arrowInt is like arrow, but for numbers.
func arrowInt(before, after int) string { return arrow(strconv.Itoa(before), strconv.Itoa(after)) }

// leaderName returns the id of a leader, or "none".
func leaderName(id state.BrokerID) string {
	if id == state.NoLeader {
		return "none"
	}
	return strconv.Itoa(int(id))
}

// partitionName names a partition as Kafka does: orders-0.
func partitionName(topic string, partition int32) string {
	return quoteIfNeeded(fmt.Sprintf("%s-%d", topic, partition))
}

// partitionNames returns the name of each partition in a list.
func partitionNames(list []state.TopicPartition) []string {
	names := make([]string, len(list))
	for i, tp := range list {
		names[i] = quoteIfNeeded(tp.String())
	}
	return names
}

// DescribeMove describes a move in progress: "orders-0: adds broker 3, removes broker 1".
func DescribeMove(m state.OngoingReassignment) string {
	return partitionName(m.Topic, m.Partition) + ": " + moveChange(m.Adding, m.Removing)
}

// moveChange is like DescribeMove, but leaves out the partition's name.
func moveChange(adding, removing []state.BrokerID) string {
	var parts []string
	if len(adding) > 0 {
		parts = append(parts, "adds "+phrase.Brokers(adding))
	}
	if len(removing) > 0 {
		parts = append(parts, "removes "+phrase.Brokers(removing))
	}
	return cmp.Or(strings.Join(parts, ", "), "reorders its replicas")
}

// quoteIfNeeded quotes a name only if it could be misread without quotes. It returns "-" for an empty name.
func quoteIfNeeded(name string) string {
	needsQuotes := func(r rune) bool { return !strconv.IsPrint(r) || unicode.IsSpace(r) || r == '"' }
	switch {
	case name == "":
		return "-"
	case strings.ContainsFunc(name, needsQuotes):
		return strconv.Quote(name)
	}
	return name
}

// initiator names who started a move or set a throttle, given a document's field Ours and the owner of all others.
func initiator(ours bool, others plans.Owner) string {
	if ours {
		return plans.Ballast.String()
	}
	return others.String()
}

// StartedBy returns words such as "started by ballast", for a line about a move.
func StartedBy(owner plans.Owner) string {
	if owner == plans.UnknownOwner {
		return "not in this journal"
	}
	return "started by " + owner.String()
}
