package render

import (
	"slices"
	"strconv"
	"strings"

	"ballast/apply/temporary"
	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow/report/status"
)

// This file shows the replication throttles in a status report.

func writeThrottles(t *layout.Writer, r *status.Report) {
	if len(r.Throttles) == 0 {
		return
	}
	t.Line("Throttles:")
	rows := throttleTable(t.Options, r)
	t.Table("  ", rows)
	someShareARow := len(rows.Rows) < len(r.Throttles) // A shared row may only count its brokers, topics or values.
	if !t.Full && someShareARow {
		t.Line("  %s", t.Paint(layout.Dim, "use -full to see all"))
	}
	t.Blank()
}

// throttleTable returns a table in which throttles share a row if they have the same config name, initiator and value.
// If a config has many values, such as the replica lists of a drain, it gets only one row per initiator.
func throttleTable(o layout.Options, r *status.Report) layout.Table {
	out := layout.NewTable(layout.Left("throttle"), layout.Left("value"), layout.Left("set by"), layout.Left("on"))
	nameAndInitiator := func(t temporary.Throttle) string { return t.Name + initiator(t.Ours, r.OwnerOfOthers) }
	for _, group := range lists.GroupBy(r.Throttles, nameAndInitiator) {
		name := quoteIfNeeded(group[0].Name)
		setBy := initiator(group[0].Ours, r.OwnerOfOthers)
		byValue := lists.GroupBy(group, func(t temporary.Throttle) string { return t.Value })
		if hasManyValues(o, len(byValue)) {
			out.Add(name, valueRange(group), setBy, throttledResources(o, group))
			continue
		}
		for _, sameValue := range byValue {
			out.Add(name, shortThrottleValue(o, sameValue[0]), setBy, throttledResources(o, sameValue))
		}
	}
	return out
}

// hasManyValues reports whether a config has too many distinct values to give each a row. The limit is the same as
// for similar changes in a plan: 4 values get their own rows, and 5 do not. With -full, there is no limit.
func hasManyValues(o layout.Options, values int) bool {
	return values > o.ShownCount(values, layout.FoldSimilar)
}

// shortThrottleValue is like ThrottleValue, but without -full it only counts a long list, as in "12 replicas".
func shortThrottleValue(o layout.Options, t temporary.Throttle) string {
	const maxListed = 2
	replicas := strings.Count(t.Value, ":") // A list of replicas has entries of the form PARTITION:BROKER.
	if replicas > maxListed && !o.Full {
		return phrase.Count(replicas, "replica")
	}
	return ThrottleValue(t.Name, t.Value)
}

// throttledResources names the brokers or topics that have a throttle, or counts them.
func throttledResources(o layout.Options, throttles []temporary.Throttle) string {
	const maxNamed = 2
	switch {
	case o.Full || len(throttles) <= maxNamed:
		names := lists.Map(throttles, func(t temporary.Throttle) string { return Resource(t.Resource) })
		return strings.Join(names, ", ")
	case throttles[0].Resource.Type == state.TopicResource:
		return phrase.Count(len(throttles), "topic")
	}
	return phrase.Count(len(throttles), "broker")
}

// valueRange sums up the values of one throttle config as a range of rates, or as "various" if they are not
// rates.
func valueRange(throttles []temporary.Throttle) string {
	var rates []int64
	for _, t := range throttles {
		rate, err := strconv.ParseInt(t.Value, 10, 64)
		if err != nil {
			return "various"
		}
		rates = append(rates, rate)
	}
	return perSecond(slices.Min(rates)) + " to " + perSecond(slices.Max(rates))
}

// ThrottleValue returns the value of a throttle, with rates in readable units.
func ThrottleValue(name, text string) string {
	if n, err := strconv.ParseInt(text, 10, 64); err == nil && !strings.HasSuffix(name, ".replicas") {
		// A rate of 0 is shown as a rate, too: it stops all copies and does not mean "unlimited".
		return perSecond(n)
	}
	return configValue(&text)
}

// Resource names the topic or broker that a config belongs to.
func Resource(r state.ConfigResource) string {
	switch {
	case r.Type == state.TopicResource:
		return "topic " + strconv.Quote(r.Name)
	case r.Name == "":
		return "all brokers"
	}
	return "broker " + quoteIfNeeded(r.Name)
}
