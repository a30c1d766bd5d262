package planner

import (
	"encoding/json"

	"ballast/config"
)

// declaredPlacementRules returns a topic's placement rules with JSON values, without those that have
// their default value. The fields of config.Replicas and config.Leaders have the names.
func declaredPlacementRules(d *config.Desired, want *config.Topic) map[string]string {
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
