package findings

import (
	"slices"
	"strings"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// This file reports the risks of the leaders that Kafka elects when brokers stop.

// LostByStop returns a finding with the ways out, unless the list is empty.
func (list RiskyPartitions) LostByStop(d *config.Desired, live *state.Snapshot) []Finding {
	if len(list) == 0 {
		return nil
	}
	advice := riskAdvice{config: d, live: live, plan: &plans.Plan{}}
	f := list.finding(plans.MoveLosesData, "A new leader could delete records of %s", "at risk")
	f.Detail += "\n" + joinSentences(advice.explain(list),
		"To restart anyway and lose those records, add `-accept "+strings.Join(list.topics(), " -accept ")+"`.")
	return []Finding{f.with(slices.Concat(advice.toEnd(list), advice.toAccept(list))...)}
}

// AcceptedByStop returns a finding for risks that the user has accepted, unless the list is empty.
func (list RiskyPartitions) AcceptedByStop() []Finding {
	if len(list) == 0 {
		return nil
	}
	return []Finding{list.finding(plans.MoveLosesData, "A new leader could delete records of %s", "accepted")}
}
