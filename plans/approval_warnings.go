package plans

import (
	"slices"
	"strings"

	"ballast/config"
)

// ignoredWarnings need no approval.
var ignoredWarnings = map[string]bool{
	// The gates of apply watch dead replicas and full disks.
	"may_not_complete": true, "no_leader": true, "disk_headroom": true, "dead_replica_stays": true,
	// These are about how good a placement is.
	"leader_not_preferred": true, "leaders_no_replica": true,
	// These repeat what declared values say.
	"few_replicas": true, "grown_topic_in_use": true, "redundancy_lowered": true, "min_isr_equals_rf": true, "rf_below_min_isr": true,
	"new_partitions": true, "consent_unused": true,
	// Approved copies need the hold, also those of a drain.
	"min_isr_held": true,
}

// warningsOf returns the risks and warnings of single topics.
func warningsOf(p *Plan) []config.Diagnostic {
	warnings := slices.DeleteFunc(slices.Clone(p.Diagnostics), func(d config.Diagnostic) bool { return d.Topic == "" })
	for i := range p.Changes {
		for _, risk := range p.Changes[i].Risks {
			warnings = append(warnings, config.Diagnostic{Topic: p.Changes[i].Topic, Code: risk.Code, Summary: risk.Message})
		}
	}
	return warnings
}

// warningKey is equal for warnings that have the same cause.
func warningKey(d config.Diagnostic) string {
	if d.Code == "policy" {
		return d.Topic + " " + d.Summary // which names the policy
	}
	return d.Topic + " " + d.Code
}

// newWarnings returns the warnings that no reviewer has seen, by topic.
func (a *Approved) newWarnings(now *Plan) map[string][]string {
	unseen := map[string][]string{}
	for _, w := range warningsOf(now) {
		if !ignoredWarnings[w.Code] && !a.warnings[warningKey(w)] {
			unseen[w.Topic] = append(unseen[w.Topic], "have a new warning: "+strings.TrimRight(w.Summary, "."))
		}
	}
	return unseen
}
