package merge

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file lists a pull request's change of a topic's replicas or leaders block, attribute by attribute.

// changedRules returns the attributes that the change gives other values, sorted by name. It returns nil unless the key
// is that of a replicas or leaders block.
func (c *change) changedRules() (changed []plans.RuleChange) {
	before, after := c.before.ruleAttributes(), c.target.ruleAttributes()
	all := maps.Clone(before)
	maps.Copy(all, after)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		if before[name] != after[name] {
			rule := plans.RuleChange{Name: string(c.Field) + "." + name, Before: before[name], After: after[name]}
			changed = append(changed, rule)
		}
	}
	return changed
}

// warnOfLooserRules names the topics that lose their leader preference, or can use more brokers, and that stay as they
// are. Neither edit moves anything by itself. Call markMatches first.
func (r *reviewer) warnOfLooserRules() {
	isMoved := map[string]bool{}
	for _, c := range r.plan.Changes {
		isMoved[c.Topic] = len(c.Assignments) > 0
	}
	for _, k := range r.plan.Review.Keys {
		name := topicOf(k.Key)
		old, now := r.base.Topic(name), r.head.Topic(name)
		if !k.Matches || isMoved[name] || old == nil || now == nil {
			continue
		}
		becomesAllowed := func(b state.Broker) bool {
			rack := cmp.Or(b.Rack, r.head.DeclaredBroker(b.ID).Rack)
			return plans.ExcludedBy(&r.base.Desired, &old.Replicas, b.ID, rack) != "" &&
				plans.ExcludedBy(&r.head.Desired, &now.Replicas, b.ID, rack) == ""
		}
		losesPreference := old.Leaders.Places() > 0 && now.Leaders.Places() == 0
		switch {
		case k.Field == plans.FieldLeaders && now.Leaders.Balance != config.BalanceTopic && losesPreference:
			r.warn(name, "moves_nothing", fmt.Sprintf("The leaders of topic %q stay where they are", name), "",
				diag.Remedy{Purpose: "To even them out", In: "its block", Declare: `leaders { balance = "topic" }`})
		case k.Field == plans.FieldReplicas && now.Replicas.Balance != config.BalanceTopic &&
			slices.ContainsFunc(r.live.Brokers, becomesAllowed):
			r.warn(name, "moves_nothing", fmt.Sprintf("The replicas of topic %q stay where they are", name), "",
				diag.Remedy{Purpose: "To use the added brokers", In: "its block", Declare: `replicas { balance = "topic" }`})
		}
	}
}

// ruleAttributes returns the attributes that a replicas or leaders block sets, with their values as HCL. The members of
// its broker class get the prefix "class.".
func (v value) ruleAttributes() map[string]string {
	attributes := map[string]string{}
	for prefix, block := range map[string]any{"": v.rules, "class.": v.class} {
		// The JSON of a block has the names of its attributes, and leaves out those that are not set.
		var fields map[string]any
		decoder := json.NewDecoder(strings.NewReader(string(asJSON(block))))
		decoder.UseNumber()
		_ = decoder.Decode(&fields) // A block always gives an object, and a missing block gives null.
		for name, field := range fields {
			attributes[prefix+name] = asHCL(field)
		}
	}
	return attributes
}

// asHCL writes a decoded JSON value on one line.
func asHCL(value any) string {
	switch v := value.(type) {
	case string:
		return fmt.Sprintf("%q", v)
	case []any:
		return "[" + strings.Join(lists.Map(v, asHCL), ", ") + "]"
	case map[string]any:
		pair := func(key string) string { return hclKey(key) + " = " + asHCL(v[key]) }
		return "{ " + strings.Join(lists.Map(slices.Sorted(maps.Keys(v)), pair), ", ") + " }"
	}
	return fmt.Sprint(value)
}

// hclKey quotes the key of a map, such as a rack, if it could be misread without quotes.
func hclKey(key string) string {
	if quoted := strconv.Quote(key); quoted != `"`+key+`"` || strings.Contains(key, " ") {
		return quoted
	}
	return key
}
