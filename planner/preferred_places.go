package planner

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/internal/phrase"
	"ballast/planner/placement"
	"ballast/state"
)

// preferredPlaces describes a leader preference: "on broker 1, then in rack "r1"".
func preferredPlaces(l *config.Leaders) string {
	var places []string
	if len(l.Brokers) > 0 {
		places = append(places, "on "+phrase.Brokers(l.Brokers))
	}
	if len(l.Racks) > 0 {
		places = append(places, "in "+phrase.NounAndList("rack", "%q", l.Racks))
	}
	if len(l.Sites) > 0 {
		places = append(places, "in "+phrase.NounAndList("site", "%q", l.Sites))
	}
	return strings.Join(places, ", then ")
}

// hasPreferredPlace reports whether a list has a broker that the topic's leader preference names.
func hasPreferredPlace(topo *topology, rules *placement.Topic, list []state.BrokerID) bool {
	return slices.ContainsFunc(list, func(id state.BrokerID) bool { return rules.LeaderRank[topo.broker(id).index] < rules.LeaderRanks })
}
