package config

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/hashicorp/hcl/v2"
	"github.com/hashicorp/hcl/v2/hclsyntax"
	"github.com/zclconf/go-cty/cty"

	"ballast/config/diag"
	"ballast/config/habits"
	"ballast/config/internal/budget"
	"ballast/config/topicconfig"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file reads Kafka's topic configs from a topic or defaults block. Package topicconfig knows the keys and
// their valid values.

// configValue is the value of a Kafka config in one block.
type configValue struct {
	// text is "" if the value is null. A null hides the value that the block would inherit from defaults.
	text    string
	invalid bool
	at      hcl.Range
}

// readConfig reads the attributes "config" and "min_insync_replicas" of a block. It returns false
// if "config" is invalid as a whole, so that its keys are unknown.
func readConfig(original *block) (configs map[string]configValue, keysKnown bool) {
	// Topic.Lines must list each config as "config.KEY", and must have no entry "config" or "min_insync_replicas". The
	// function read would add these two entries. So it gets a copy of the block, whose lines are thrown away.
	b := original.withScratchLines()
	read(b, "config", &configs, b.asConfigs)
	// configs is still nil if the attribute is missing, null or invalid. Of these, only an invalid one counts as set.
	isInvalid := configs == nil && b.isSet("config")
	if configs == nil {
		configs = map[string]configValue{}
	}
	b.addMinISR(configs)
	return configs, !isInvalid
}

// withScratchLines returns a copy of the block with its own, empty map of lines. An error in the copy still marks the
// original as failed, because the field failed is a pointer.
func (b *block) withScratchLines() *block {
	scratch := *b
	scratch.lines = map[string]diag.Source{}
	return &scratch
}

// addMinISR adds the attribute min_insync_replicas to configs, as the config min.insync.replicas.
func (b *block) addMinISR(configs map[string]configValue) {
	attribute := b.attribute("min_insync_replicas")
	if attribute == nil {
		return
	}
	var minISR int
	read(b, "min_insync_replicas", &minISR, asInteger(1, maxReplicas))
	if first, twice := configs[state.MinISRConfig]; twice {
		b.fail("duplicate_config", "Duplicate min.insync.replicas",
			fmt.Sprintf("It is also at %s. Remove one of them.", place(first.at)), attribute.SrcRange)
	}
	isNull := !b.isSet("min_insync_replicas")
	switch {
	case isNull:
		configs[state.MinISRConfig] = configValue{at: attribute.SrcRange}
	case minISR == 0: // read has rejected the value.
		configs[state.MinISRConfig] = configValue{invalid: true, at: attribute.SrcRange}
	default:
		configs[state.MinISRConfig] = configValue{text: strconv.Itoa(minISR), at: attribute.SrcRange}
	}
}

// asConfigs accepts the value of the block's config attribute. It reports each invalid entry
// at its own line.
func (b *block) asConfigs(v cty.Value) (map[string]configValue, error) {
	if !v.Type().IsObjectType() && !v.Type().IsMapType() {
		return nil, errors.New(`use a map such as { "retention.ms" = "7d" }`)
	}
	attribute := b.attribute("config")
	places := b.keyPlaces(attribute.Expr)
	configs := map[string]configValue{}
	for it := v.ElementIterator(); it.Next(); {
		key, value := it.Element()
		c := configValue{at: attribute.SrcRange}
		if at, ok := places[key.AsString()]; ok {
			c.at = at
		}
		if !value.IsNull() {
			c.text, c.invalid = b.configText(key.AsString(), value, c.at)
		}
		configs[key.AsString()] = c
	}
	return configs, nil
}

// keyPlaces returns the range of each entry of an object literal, and reports duplicate keys. It
// returns no ranges if the object is computed, for instance by merge().
func (b *block) keyPlaces(e hclsyntax.Expression) map[string]hcl.Range {
	out := map[string]hcl.Range{}
	object, ok := e.(*hclsyntax.ObjectConsExpr)
	if !ok {
		return out
	}
	for _, item := range object.Items {
		v, _ := item.KeyExpr.Value(b.ctx)
		key, err := asText(v)
		if err != nil {
			continue
		}
		at := hcl.RangeBetween(item.KeyExpr.Range(), item.ValueExpr.Range())
		if before, twice := out[key]; twice {
			b.fail("duplicate_config", "Duplicate config "+phrase.Quote(key),
				fmt.Sprintf("It is also at %s. Remove one of them.", place(before)), at)
		}
		out[key] = at
	}
	return out
}

// retentionLimits are the configs for which -1 means unlimited retention.
var retentionLimits = []string{"retention.ms", "retention.bytes", "local.retention.ms", "local.retention.bytes"}

// configText returns the value of a config in the form that Kafka expects, and reports its errors and
// warnings.
func (b *block) configText(key string, v cty.Value, at hcl.Range) (text string, invalid bool) {
	info, known := topicconfig.KnownKey(key)
	// For an unknown key, topicconfig.Check searches for a similar one. That work counts against the loader's budget.
	needsSuggestion := !known && !topicconfig.IsVendorKey(key)
	if needsSuggestion && b.loader.budget.Spend(len(key)*budget.SuggestionCost) != nil {
		return "", true // The loader reports an exhausted budget later.
	}
	given, text, err := parseConfigValue(key, info.Type, v)
	if err != nil {
		b.fail("invalid_config_value", "Invalid value for config "+phrase.Quote(key), phrase.Sentence(err), at)
		return "", true
	}
	problem := topicconfig.Check(key, text, at)
	if problem.Code == "" {
		problem = topicconfig.CheckBareNumber(key, key, given, at)
	}
	if problem.Code != "" {
		b.loader.add(problem.About(b.topic))
	}
	if problem.Severity == diag.SeverityError {
		*b.failed = true
		return text, true
	}
	if info.Type == state.TypeList {
		return strings.Join(topicconfig.ListItems(text), ","), false // Canonical would sort the list.
	}
	// For instance, " 5" becomes "5", so that callers can parse numbers. An unknown key has no type, so its text stays.
	text, _ = topicconfig.Canonical(info.Type, text)
	return text, false
}

// parseConfigValue returns a config's value as the file gives it, such as "7d", and in Kafka's units, such as
// "604800000". A word from another tool, such as "forever", is an error that says what to write instead.
func parseConfigValue(key string, t state.ConfigType, v cty.Value) (given, inKafkaUnits string, err error) {
	given, err = asConfigText(v)
	if hint := hintForConfigValue(key, t, given); hint != "" {
		return "", "", errors.New(hint)
	}
	if err != nil {
		return "", "", err
	}
	inKafkaUnits, err = topicconfig.InKafkaUnits(key, given)
	return given, inKafkaUnits, err
}

// hintForConfigValue says what to write in place of a word from another tool. It returns "" for any other value.
func hintForConfigValue(key string, t state.ConfigType, given string) string {
	if hint := habits.Hint(habits.Retention, given); hint != "" && slices.Contains(retentionLimits, key) {
		return hint
	}
	if t == state.TypeLong {
		return habits.Hint(habits.Value, given)
	}
	return ""
}

// asConfigText accepts a single value, or a list, which it joins with commas.
func asConfigText(v cty.Value) (string, error) {
	if t := v.Type(); t.IsTupleType() || t.IsListType() || t.IsSetType() {
		items, err := convertValue[[]string](v, cty.List(cty.String), "a list of strings")
		return strings.Join(items, ","), err
	}
	return asText(v)
}

// isConstantNull reports whether an expression is null without any variable or function.
// For example, it is true for `null`, and false for `var.x` even if that variable is null.
func isConstantNull(e hclsyntax.Expression) bool {
	v, diags := e.Value(nil)
	return !diags.HasErrors() && v.IsNull()
}
