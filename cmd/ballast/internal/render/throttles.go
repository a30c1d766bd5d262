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
	if !t.Full && len(rows.Rows) < len(r.Throttles) {
		t.Line("  %s", t.Paint(layout.Dim, "use -full to see all"))
	}
	t.Blank()
}

// throttleTable returns a table with a row for each distinct value of each throttle config. A config with many
// values, such as the replica lists of a drain, gets a single row.
func throttleTable(o layout.Options, r *status.Report) layout.Table {
	out := layout.NewTable(layout.Left("throttle"), layout.Left("value"), layout.Left("set by"), layout.Left("on"))
	addRow := func(value string, same []temporary.Throttle) {
		setBy := initiator(same[0].Ours, r.KnowsOwnMoves)
		out.Add(quoteIfNeeded(same[0].Name), value, setBy, throttledResources(o, same))
	}
	nameAndInitiator := func(t temporary.Throttle) string { return t.Name + initiator(t.Ours, r.KnowsOwnMoves) }
	for _, ofConfig := range lists.GroupBy(r.Throttles, nameAndInitiator) {
		byValue := lists.GroupBy(ofConfig, func(t temporary.Throttle) string { return t.Value })
		rowsAllowed := o.ShownCount(len(byValue), layout.FoldSimilar)
		if len(byValue) > rowsAllowed {
			addRow(valueRange(ofConfig), ofConfig)
			continue
		}
		for _, same := range byValue {
			value := ThrottleValue(same[0].Name, same[0].Value)
			entries := strings.Count(same[0].Value, ":") // A list of replicas has entries of the form PARTITION:BROKER.
			if entries > 2 && !o.Full {
				value = phrase.Count(entries, "replica")
			}
			addRow(value, same)
		}
	}
	return out
}

// throttledResources names the brokers or topics that have a throttle, or counts them.
func throttledResources(o layout.Options, same []temporary.Throttle) string {
	const maxNamed = 2
	switch {
	case o.Full || len(same) <= maxNamed:
		return phrase.Fold(same, len(same), func(t temporary.Throttle) string { return Resource(t.Resource) })
	case same[0].Resource.Type == state.TopicResource:
		return phrase.Count(len(same), "topic")
	}
	return phrase.Count(len(same), "broker")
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
