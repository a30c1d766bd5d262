package planner

import (
	"cmp"
	"encoding/json"
	"maps"
	"slices"
	"strconv"

	"ballast/config"
	"ballast/plans"
)

// This file writes declarations as attributes with text values, which approvals compare.
// Their names are those of config.Topic.Lines.

// placementRules returns a topic's placement rules with JSON values, without those that have
// their default value. The fields of config.Replicas and config.Leaders have the names.
func placementRules(d *config.Desired, want *config.Topic) map[string]string {
	blocks := map[string]any{"replicas": want.Replicas, "leaders": want.Leaders}
	if class := classOf(d, want); class != nil {
		blocks["broker_class"] = config.Replicas{Brokers: class.Brokers, Racks: class.Racks}
	}
	rules := map[string]string{}
	for block, fields := range blocks {
		doc, _ := json.Marshal(fields) // cannot fail for lists, maps, strings and bools
		values := map[string]json.RawMessage{}
		_ = json.Unmarshal(doc, &values)
		for name, value := range values {
			isDefault := name == "balance" && string(value) == `"keep"`
			if !isDefault {
				rules[block+"."+name] = string(value)
			}
		}
	}
	if len(rules) == 0 {
		return nil
	}
	return rules
}

// attributes returns all values that a new topic would get from a declaration.
func attributes(d *config.Desired, want *config.Topic) map[string]string {
	values := map[string]string{}
	maps.Copy(values, placementRules(d, want))
	if want.Partitions > 0 {
		values["partitions"] = strconv.Itoa(want.Partitions)
	}
	if want.ReplicationFactor > 0 {
		values["replication_factor"] = strconv.Itoa(want.ReplicationFactor)
	}
	for key, value := range want.Config {
		values["config."+key] = cmp.Or(value, `""`)
	}
	return values
}

// statedAttributes returns the attributes in which a topic differs from its defaults, sorted.
func statedAttributes(d *config.Desired, want *config.Topic) []string {
	defaults, _ := d.DefaultsOf(want.Name)
	inherited := attributes(d, &defaults)
	own := attributes(d, want)
	differing := maps.Clone(inherited)
	maps.Copy(differing, own)
	maps.DeleteFunc(differing, func(name, _ string) bool { return own[name] == inherited[name] })
	return slices.Sorted(maps.Keys(differing))
}

// defaultValues returns the values that the defaults blocks have for each attribute.
func defaultValues(d *config.Desired) map[string][]string {
	blocks := []*config.Topic{&d.Defaults}
	for i := range d.Patterns {
		blocks = append(blocks, &d.Patterns[i].Settings)
	}
	values := map[string][]string{}
	for _, block := range blocks {
		for name, value := range attributes(d, block) {
			values[name] = append(values[name], value)
		}
	}
	if len(values) == 0 {
		return nil
	}
	return values
}

// DefaultInEffect reports whether most existing topics that inherit a value from defaults
// already match their declarations. The value "" stands for an attribute that is not set.
// drift is a plan for all topics. A topic with errors does not match.
func DefaultInEffect(d *config.Desired, drift *plans.Plan, attribute, value string) bool {
	all := drift.Work()
	hasErrors := map[string]bool{}
	for _, diagnostic := range drift.Diagnostics {
		if diagnostic.Severity == config.SeverityError {
			hasErrors[diagnostic.Topic] = true
		}
	}
	var matching, differing int
	for i := range d.Topics {
		want := &d.Topics[i]
		defaults, _ := d.DefaultsOf(want.Name)
		inherits := want.Lines[attribute] == defaults.Lines[attribute] && attributes(d, want)[attribute] == value
		switch work := all[plans.TopicAddress(want.Name)]; {
		case !inherits:
		case hasErrors[want.Name]:
			differing++
		case work == nil || work.Change == nil:
			matching++
		case work.Change.Action == plans.Update:
			differing++
		}
	}
	return matching > differing
}
