package render

import (
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"ballast/calculators/sizing"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/phrase"
)

// Size writes the result of `ballast size`: how many partitions a throughput needs, why, and whether the
// brokers' limits allow it.
func Size(w io.Writer, r *sizing.Report, o layout.Options) error {
	return layout.Write(w, o, func(t *layout.Writer) {
		growth := ""
		if r.Growth != 1 {
			growth = ", grown by " + humanize.Ftoa(r.Growth)
		}
		t.Line("Topic %s at %s/s%s, %s, on %s%s", strconv.Quote(r.Topic), phrase.Bytes(r.Demand), growth,
			phrase.Count(r.RF, "replica"), phrase.Count(r.Brokers, "broker"), inRacks(r.Racks))
		t.Blank()
		writeNeeds(t, r)
		writeLimits(t, r)
		for _, c := range r.Checks {
			if whyUnchecked := c.Unchecked; whyUnchecked != "" {
				t.Wrapped("- ", "Not checked, "+sizeChecks[c.Code].name+": "+whyUnchecked+".")
			}
		}
		writeSizeNotes(t, r)
		t.Blank()
		for line := range strings.Lines(r.HCL) {
			t.Verbatim("%s", strings.TrimSuffix(line, "\n"))
		}
	})
}

// writeSizeNotes writes the assumptions behind the figures.
func writeSizeNotes(t *layout.Writer, r *sizing.Report) {
	if r.Brokers > 1 {
		t.Wrapped("- ", "The column 'one dead' shows the highest load "+
			"after a broker fails and the others take over its replicas.")
	}
	for _, c := range r.Checks {
		if c.Code == "network_in" && c.Unchecked == "" {
			t.Wrapped("- ", "The network figures include only this topic.")
		}
	}
	growsExistingTopic := r.Existing > 0 && r.Partitions > r.Existing
	if growsExistingTopic {
		t.Wrapped("- ", fmt.Sprintf("The topic has %s. If you add more, existing keys map to different partitions.",
			phrase.Count(r.Existing, "partition")))
	}
	hasConsumers := slices.ContainsFunc(r.Needs, func(n sizing.Need) bool { return n.Code == "consumers" })
	if hasConsumers {
		t.Wrapped("- ", fmt.Sprintf("A consumer group needs at least %s to keep up. At most %s can read at the same time.",
			phrase.Count(r.ConsumersNeeded, "member"), humanize.Comma(int64(r.Partitions))))
	}
}

func inRacks(n int) string {
	if n == 0 {
		return ""
	}
	return " in " + phrase.Count(n, "rack")
}

// needText describes each need, by its code. Only producers and consumers have a Rate, so only their texts have
// a %s for it.
var needText = map[string]string{
	"producers": "producers, at %s/s per partition",
	"consumers": "consumers, at %s/s per partition",
	"members":   "members of the largest consumer group",
	"existing":  "existing partitions",
}

func writeNeeds(t *layout.Writer, r *sizing.Report) {
	rows := layout.NewTable(layout.Left("needed by"), layout.Right("minimum partitions"))
	for _, n := range r.Needs {
		words := needText[n.Code]
		if n.Rate > 0 {
			words = fmt.Sprintf(words, phrase.Bytes(n.Rate))
		}
		rows.Add(words, strconv.Itoa(n.Partitions))
	}
	t.Table("  ", rows)
	t.Blank()
	t.Line("%s", t.Paint(layout.Bold, phrase.Count(r.Partitions, "partition")+formatMultiple(r)))
	t.Blank()
}

// formatMultiple returns a suffix that says why the number of partitions was rounded up, or "".
func formatMultiple(r *sizing.Report) string {
	const evenLeaders = ": a multiple of the %s, so that each leads the same number of partitions"
	switch r.MultipleOf {
	case sizing.OfBrokers:
		return fmt.Sprintf(evenLeaders, phrase.Count(r.Multiple, "broker"))
	case sizing.OfWeights:
		return fmt.Sprintf(": a multiple of %d, the sum of the broker weights, so that each leads its share", r.Multiple)
	case sizing.OfRacks:
		return fmt.Sprintf(evenLeaders, phrase.Count(r.Multiple, "rack"))
	case sizing.OfGiven:
		return fmt.Sprintf(": a multiple of %d, as asked", r.Multiple)
	case sizing.OfNothing:
	}
	return ""
}

// sizeChecks has the name of each check, and the advice for when its limit is exceeded.
var sizeChecks = map[string]struct{ name, remedy string }{
	"replication_factor": {
		name:   "replicas of a partition",
		remedy: "Use fewer replicas or more brokers.",
	},
	"replicas": {
		name:   "replicas per broker",
		remedy: "Use more brokers, or faster clients that need fewer partitions. -max-replicas changes the limit.",
	},
	"network_in": {
		name:   "inbound traffic per broker",
		remedy: "Use more brokers or fewer replicas.",
	},
	"network_out": {
		name:   "outbound traffic per broker",
		remedy: "Use more brokers or fewer consumer groups, or let consumers fetch from followers.",
	},
	"disk": {
		name:   "space on a log dir",
		remedy: "Use a shorter -retention, more brokers or larger log dirs.",
	},
	"consumers": {
		name:   "read rate per consumer",
		remedy: "Add consumers to the group, or make them faster.",
	},
	"request": {
		name:   "partitions in one request",
		remedy: "Create the topic with fewer partitions and add the others in steps.",
	},
}

func writeLimits(t *layout.Writer, r *sizing.Report) {
	rows := layout.NewTable(
		layout.Left("check"), layout.Right("all alive"), layout.Right("limit"), layout.Right("one dead"),
		layout.Right("limit"), layout.Left("verdict"), layout.Left("worst on").Optional(1),
	)
	for _, c := range r.Checks {
		alive, limit := measureCells(c.Alive, c.Unit)
		dead, deadLimit := measureCells(c.Dead, c.Unit)
		rows.Add(sizeChecks[c.Code].name, alive, limit, dead, deadLimit, strings.ToUpper(verdictWord(c.Verdict)), worstOn(c))
	}
	t.Table("  ", rows)
	t.Blank()
}

func verdictWord(v sizing.Verdict) string {
	if v == sizing.Unchecked {
		return "?"
	}
	return string(v)
}

func measureCells(m *sizing.Measure, unit sizing.Unit) (value, limit string) {
	if m == nil {
		return "-", "-"
	}
	return inUnit(m.Value, unit), inUnit(m.Limit, unit)
}

func inUnit(n int64, unit sizing.Unit) string {
	switch unit {
	case sizing.Bytes:
		return phrase.Bytes(n)
	case sizing.BytesPerSecond:
		return perSecond(n)
	default:
		return humanize.Comma(n)
	}
}

// worstOn names the broker that is nearest to its limit. A check has a measure with all brokers alive (c.Alive), and
// can have one with a failed broker (c.Dead). worstOn prefers c.Dead, because a failure adds load to the other brokers.
func worstOn(c sizing.Check) string {
	switch {
	case c.Dead != nil && c.Dead.Broker != nil && c.Dead.Failed != nil:
		return fmt.Sprintf("broker %d, with %d dead", *c.Dead.Broker, *c.Dead.Failed)
	case c.Alive != nil && c.Alive.Broker != nil:
		return fmt.Sprintf("broker %d", *c.Alive.Broker)
	}
	return ""
}

// BrokenLimits describes each limit that the result exceeds, with advice.
func BrokenLimits(r *sizing.Report) string {
	var lines []string
	for _, c := range r.Checks {
		if c.Verdict != sizing.Broken {
			continue
		}
		m, when := exceededMeasure(c)
		lines = append(lines, fmt.Sprintf("%s%s: %s, but the limit is %s. %s",
			sizeChecks[c.Code].name, when, inUnit(m.Value, c.Unit), inUnit(m.Limit, c.Unit), sizeChecks[c.Code].remedy))
	}
	return strings.Join(lines, "\n")
}

// exceededMeasure returns the measure that exceeds the limit of a broken check. If the limit is exceeded only after a
// broker fails, when is a suffix that names that broker.
func exceededMeasure(c sizing.Check) (m *sizing.Measure, when string) {
	if c.Alive != nil && c.Alive.Value > c.Alive.Limit {
		return c.Alive, ""
	}
	// The check is broken, so its other measure must exceed the limit. Package sizing sets Failed in every c.Dead.
	return c.Dead, fmt.Sprintf(" if broker %d fails", *c.Dead.Failed)
}
