package render

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strings"

	"ballast/internal/lists"
	"ballast/planner/plans"
)

// This file words a pull request's change of a topic's replicas or leaders block, attribute by attribute. It parses
// the text that placementOf in package merge writes for such a block.

// changedRules returns the name and the change of each changed attribute of a replicas or leaders block, such as
// "leaders.racks" and `unset -> ["r1"]`. It returns nothing for other keys.
func changedRules(k *plans.KeyChange) (words [][2]string) {
	if k.Field != plans.FieldReplicas && k.Field != plans.FieldLeaders {
		return nil
	}
	before, after := ruleAttributes(k.Before), ruleAttributes(k.After)
	allAttributes := maps.Clone(before)
	maps.Copy(allAttributes, after)
	for _, name := range slices.Sorted(maps.Keys(allAttributes)) {
		if before[name] != after[name] {
			from, to := cmp.Or(before[name], "unset"), cmp.Or(after[name], "unset")
			words = append(words, [2]string{string(k.Field) + "." + name, from + " -> " + to})
		}
	}
	return words
}

// ruleAttributes returns the attributes of a replicas or leaders block, with their values as HCL. The argument is the
// Before or After of a KeyChange, which has the block as a JSON object. If the block names a broker class, a second
// object follows: `{BLOCK} with {CLASS}`. The attributes of the class get the prefix "class.".
func ruleAttributes(rules string) map[string]string {
	attributes := map[string]string{}
	afterBlock := decodeAttributes(attributes, "", rules)
	decodeAttributes(attributes, "class.", strings.TrimPrefix(afterBlock, " with "))
	return attributes
}

// decodeAttributes decodes the JSON object at the start of a text, and adds its fields to attributes with a prefix.
// It returns the text after the object, or "" if there is no valid object.
func decodeAttributes(attributes map[string]string, prefix, text string) (rest string) {
	var object map[string]any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if err := decoder.Decode(&object); err != nil {
		return ""
	}
	for name, value := range object {
		attributes[prefix+name] = asHCL(value)
	}
	return text[decoder.InputOffset():]
}

// asHCL writes a decoded JSON value on one line.
func asHCL(value any) string {
	switch v := value.(type) {
	case string:
		return fmt.Sprintf("%q", v)
	case []any:
		return "[" + strings.Join(lists.Map(v, asHCL), ", ") + "]"
	case map[string]any:
		pair := func(key string) string { return quoteIfNeeded(key) + " = " + asHCL(v[key]) }
		return "{ " + strings.Join(lists.Map(slices.Sorted(maps.Keys(v)), pair), ", ") + " }"
	}
	return fmt.Sprint(value)
}
