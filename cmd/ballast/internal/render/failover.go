package render

import (
	"fmt"

	"ballast/cmd/ballast/internal/render/layout"
	"ballast/internal/phrase"
	"ballast/plans"
	"ballast/state"
)

// This file has the load of the busiest broker after a failure.

// failoverWords says how a plan changes that load, or returns "" if it does not. Without
// traffic, it counts leaders.
func failoverWords(t *plans.Takeover) string {
	before, after := t.TrafficBefore, t.TrafficAfter
	if before == nil || after == nil {
		if t.MostLeadersAfter == t.MostLeadersBefore {
			return ""
		}
		return fmt.Sprintf("If a broker fails, no other leads more than %s (%d without this plan)",
			phrase.Count(t.MostLeadersAfter, "partition"), t.MostLeadersBefore)
	}
	changes := false
	change := func(before, after *state.Peak) string {
		was, is := PerSecond(before.NetworkOut), PerSecond(after.NetworkOut)
		changes = changes || was != is
		return Arrow(was, is)
	}
	words := "The busiest broker sends " + change(before.Broker, after.Broker) + " if a broker fails"
	if before.Rack != nil && after.Rack != nil {
		words += ", and " + change(before.Rack, after.Rack) + " if a rack fails"
	}
	if before.Site != nil && after.Site != nil {
		words += ", and " + change(before.Site, after.Site) + " if a site fails"
	}
	if !changes {
		return ""
	}
	return words
}

// failoverTable returns the worst failures of a cluster, or nothing if its traffic is unknown.
func failoverTable(f *state.Failover) []layout.TitledTable {
	if f == nil {
		return nil
	}
	rows := layout.NewTable(layout.Left("fails"), layout.Right("busiest broker"), layout.Right("sends"))
	rows.Add(phrase.Brokers(f.Broker.Failed), int32(f.Broker.Broker), PerSecond(f.Broker.NetworkOut))
	if p := f.Rack; p != nil {
		rows.Add("rack "+QuoteIfNeeded(p.FailedRack), int32(p.Broker), PerSecond(p.NetworkOut))
	}
	if p := f.Site; p != nil {
		rows.Add("site "+QuoteIfNeeded(p.FailedSite), int32(p.Broker), PerSecond(p.NetworkOut))
	}
	return []layout.TitledTable{{Title: "After the worst failure", Table: rows}}
}
