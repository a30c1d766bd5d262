package plans

import (
	"errors"
	"strconv"

	"ballast/config/topicconfig"
	"ballast/state"
)

// This file compares a part of a change with the whole change. Both are transitions from the same live topic. The part
// takes a detour if it leaves the topic outside of both the live and the final state.

// limitPolicies has the configs that limit which records a topic keeps, each with the cleanup policy that it needs.
var limitPolicies = map[string]string{
	state.RetentionMs:        "delete",
	state.RetentionBytes:     "delete",
	state.MinCompactionLag:   "compact",
	state.TombstoneRetention: "compact",
}

// Detours returns those of the keys whose values after t cause a detour on the way to the end of whole. For the keys of
// retention, only a loss of records counts.
func (t ConfigTransition) Detours(whole ConfigTransition, keys []string) (causes []string) {
	for _, key := range keys {
		meanwhile, _ := t.After(key)
		final, _ := whole.After(key)
		if topicconfig.SameValue(key, meanwhile, final) {
			continue
		}
		var isCause bool
		switch before, _ := t.Before(key); {
		case key == state.CleanupPolicy: // A consent names the final policy, so it covers no loss under another one.
			isCause = t.LosesMoreThan(whole) || len(t.Loss(key)) > 0
		case limitPolicies[key] != "":
			isCause = t.fallsBelowBothEnds(whole, key)
		case !state.IsRetentionKey(key):
			isCause = !topicconfig.SameValue(key, meanwhile, before) && !isBetween(before, meanwhile, final)
		}
		if isCause {
			causes = append(causes, key)
		}
	}
	return causes
}

// isBetween reports whether all three values are numbers, and the second lies between the others.
func isBetween(first, second, third string) bool {
	a, errA := strconv.ParseFloat(first, 64)
	b, errB := strconv.ParseFloat(second, 64)
	c, errC := strconv.ParseFloat(third, 64)
	return errors.Join(errA, errB, errC) == nil && min(a, c) <= b && b <= max(a, c)
}

// LosesMoreThan reports whether Kafka may delete records after t that the topic keeps both now and after whole.
func (t ConfigTransition) LosesMoreThan(whole ConfigTransition) bool {
	for key := range limitPolicies {
		if t.fallsBelowBothEnds(whole, key) {
			return true
		}
	}
	return false
}

// fallsBelowBothEnds is LosesMoreThan for one key of limitPolicies.
func (t ConfigTransition) fallsBelowBothEnds(whole ConfigTransition, key string) bool {
	before, meanwhile, final := limitIn(t.Before, key), limitIn(t.After, key), limitIn(whole.After, key)
	return meanwhile != before && meanwhile != final && meanwhile.lowest < min(before.highest, final.highest)
}

// limitRange has the values that a limit can have in effect. They differ only if a config is unknown.
type limitRange struct{ lowest, highest int64 }

func limitIn(configs state.ConfigLookup, key string) limitRange {
	r := limitRange{0, noLimit}
	if value, known := configs(key); known {
		r = limitRange{ParseLimit(value), ParseLimit(value)}
	}
	if !configs.Has(state.CleanupPolicy, limitPolicies[key]) {
		r.highest = noLimit
	}
	if !configs.MayHave(state.CleanupPolicy, limitPolicies[key]) {
		r.lowest = noLimit
	}
	return r
}
