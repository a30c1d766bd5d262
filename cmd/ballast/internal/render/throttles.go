package render

import (
	"slices"
	"strconv"
	"strings"

	"ballast/internal/phrase"
	"ballast/state"
	"ballast/status"
)

func (t *text) throttles(list []status.Throttle) {
	if len(list) == 0 {
		return
	}
	t.line("Throttles:")
	rows := t.throttleTable(list)
	t.table("  ", rows)
	if !t.Full && len(rows.Rows) < len(list) {
		t.line("  %s", t.paint(dim, "-full shows all"))
	}
	t.blank()
}

// throttleTable has a row for each value of each kind of throttle. A kind with many values,
// such as the replica lists of a drain, is summed up in one.
func (o Options) throttleTable(list []status.Throttle) table {
	out := newTable(left("throttle"), left("value"), left("set by"), left("on"))
	describe := func(value string, same []status.Throttle) {
		out.add(quoteIfNeeded(same[0].Name), value, Initiator(same[0].Ours), o.throttledResources(same))
	}
	for _, kind := range groupBy(list, func(t status.Throttle) string { return t.Name + Initiator(t.Ours) }) {
		values := groupBy(kind, func(t status.Throttle) string { return t.Value })
		if o.shownCount(len(values), foldSimilar) < len(values) {
			describe(valueRange(kind), kind)
			continue
		}
		for _, same := range values {
			describe(ThrottleValue(same[0].Name, same[0].Value), same)
		}
	}
	return out
}

// throttledResources names the brokers or topics that have a throttle, or counts them.
func (o Options) throttledResources(same []status.Throttle) string {
	switch {
	case o.shownCount(len(same), 1) == len(same):
		return phrase.Fold(same, len(same), func(t status.Throttle) string { return Resource(t.Resource) })
	case same[0].Resource.Type == state.TopicResource:
		return phrase.Count(len(same), "topic")
	}
	return phrase.Count(len(same), "broker")
}

// valueRange sums up the values of throttles with the same name.
func valueRange(kind []status.Throttle) string {
	var rates []int64
	for _, t := range kind {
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
		return perSecond(n) // 0 stops all copies
	}
	return configValue(&text)
}

// Resource names what a config belongs to.
func Resource(r state.ConfigResource) string {
	switch {
	case r.Type == state.TopicResource:
		return "topic " + strconv.Quote(r.Name)
	case r.Name == "":
		return "all brokers"
	}
	return "broker " + quoteIfNeeded(r.Name)
}
