package config

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/hashicorp/hcl/v2"

	"ballast/state"
)

// KafkaVersion is the release whose topic configs this build knows.
const KafkaVersion = "4.3.0"

// kafkaKeys are Kafka's topic configs by name.
var kafkaKeys = byName(state.TopicConfigs)

func byName(list []state.TopicConfig) map[string]state.TopicConfig {
	out := map[string]state.TopicConfig{}
	for _, k := range list {
		out[k.Name] = k
	}
	return out
}

// KnownKey returns the definition of a topic config, or false if Kafka does not have it.
func KnownKey(key string) (state.TopicConfig, bool) {
	info, ok := kafkaKeys[key]
	return info, ok
}

// KnownKeys returns the names of Kafka's topic configs, sorted.
func KnownKeys() []string { return slices.Sorted(maps.Keys(kafkaKeys)) }

// checkValid returns an error if a value of the right type is outside of the config's range or
// choices.
func checkValid(key state.TopicConfig, value string) error {
	valid := key.Valid
	number := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
	if valid.Words != nil {
		items := []string{value}
		if key.Type == state.TypeList {
			items = listItems(value)
		}
		for i, item := range items {
			isRepeated := slices.Contains(items[:i], item)
			if !slices.Contains(valid.Words, item) || isRepeated {
				return fmt.Errorf("use %s", english.WordSeries(valid.Words, "or"))
			}
		}
	}
	n, err := strconv.ParseFloat(value, 64)
	hasRange := valid.Min != valid.Max
	outOfRange := err != nil || n < valid.Min || n > valid.Max
	if !hasRange || !outOfRange || value == valid.Also {
		return nil
	}
	if math.IsInf(valid.Max, 1) {
		return fmt.Errorf("use %s or more", number(valid.Min))
	}
	return fmt.Errorf("use a number from %s to %s", number(valid.Min), number(valid.Max))
}

// SameValue reports whether two values of a topic config mean the same to
// Kafka: numbers by value, booleans in any case, lists in any order.
func SameValue(key, a, b string) bool {
	info, ok := kafkaKeys[key]
	if a == b || !ok {
		return a == b
	}
	canonicalA, errA := canonical(info.Type, a)
	canonicalB, errB := canonical(info.Type, b)
	return errA == nil && errB == nil && canonicalA == canonicalB
}

// CheckValue returns an error if Kafka would refuse the value of a topic config.
// All values of an unknown key pass.
func CheckValue(key, value string) error {
	info, ok := kafkaKeys[key]
	if len(value) > state.MaxConfigBytes {
		return fmt.Errorf("it has %d bytes; Kafka's limit is %d", len(value), state.MaxConfigBytes)
	}
	if !ok {
		return nil
	}
	text, err := canonical(info.Type, value)
	if err != nil {
		return err
	}
	if info.Type == state.TypeList {
		text = value // as written, since checkValid splits it
	}
	return checkValid(info, text)
}

// canonical parses a value as Kafka's ConfigDef.parseType does, and writes equal
// values in the same way.
func canonical(t state.ConfigType, value string) (string, error) {
	text := javaTrim(value)
	switch t {
	case state.TypeInt, state.TypeLong:
		bits := 64
		if t == state.TypeInt {
			bits = 32
		}
		n, err := strconv.ParseInt(text, 10, bits)
		if err != nil {
			return "", fmt.Errorf("use a whole number of %d bits", bits)
		}
		return strconv.FormatInt(n, 10), nil
	case state.TypeDouble:
		f, err := strconv.ParseFloat(strings.TrimRight(text, "fFdD"), 64)
		parsed := err == nil || math.IsInf(f, 0) // Java rounds a huge number to infinity
		if !parsed || !javaDouble.MatchString(text) {
			return "", errors.New("use a number")
		}
		return strconv.FormatFloat(f, 'g', -1, 64), nil
	case state.TypeBoolean:
		if text = strings.ToLower(text); text != "true" && text != "false" {
			return "", errors.New("use true or false")
		}
		return text, nil
	case state.TypeString:
		return text, nil
	case state.TypeList:
		items := listItems(value)
		slices.Sort(items)
		return strings.Join(items, ","), nil
	}
	return value, nil
}

// javaTrim removes spaces and control characters from both ends, as Java's String.trim does.
func javaTrim(s string) string { return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' }) }

var javaDouble = regexp.MustCompile(`^[+-]?(NaN|Infinity|([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?[fFdD]?)$`)

// listItems splits a list as Kafka does: at commas with the space around them.
func listItems(value string) []string {
	value = javaTrim(value)
	if value == "" {
		return nil
	}
	items := strings.Split(value, ",")
	for i := range items {
		items[i] = strings.Trim(items[i], " \t\n\v\f\r")
	}
	return items
}

// legalName matches config keys and topic names.
var legalName = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

// removedKeys were topic configs until Kafka 4.0.
var removedKeys = []string{"message.downconversion.enable", "message.format.version", "message.timestamp.difference.max.ms"}

// IsRemovedKey reports whether only releases before Kafka 4.0 have a topic config.
func IsRemovedKey(key string) bool { return slices.Contains(removedKeys, key) }

// checkConfig returns the problem of a declared config, or the zero Diagnostic. An unknown key
// is only a warning, because brokers can be newer or come from a vendor.
func checkConfig(key, value string, at hcl.Range) Diagnostic {
	name := "config " + quote(key)
	_, known := kafkaKeys[key]
	err := CheckValue(key, value)
	switch {
	case !legalName.MatchString(key):
		return errorAt("invalid_config_key", "Invalid config key "+quote(key), "Use letters, digits, '.', '_' and '-'.", at)
	case IsThrottleKey(key):
		return errorAt("reserved_config", "Reserved "+name, "Tools that move replicas set and remove it. Remove the line.", at)
	case value == "":
		return errorAt("empty_config", "Empty value for "+name, "Remove the line, or set null to undo a default.", at)
	case err != nil:
		return errorAt("invalid_config_value", "Invalid value for "+name, sentence(err), at)
	case IsVendorKey(key):
		return warningAt("vendor_config_key", "Vendor "+name,
			"Apache Kafka does not have it, so only the vendor's brokers can check it.", at)
	case !known && !IsRemovedKey(key):
		detail := fmt.Sprintf("Kafka %s does not have it.%s", KafkaVersion, suggestion(SuggestKey(key)))
		return warningAt("unknown_config_key", "Unknown "+name, detail, at)
	}
	return Diagnostic{}
}

// checkBareNumber warns if a value without a unit was probably meant in another unit. Otherwise
// it returns the zero Diagnostic.
func checkBareNumber(key, value string, at hcl.Range) Diagnostic {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	if err == nil && n > 0 && n < smallValues[key].usual {
		return warningAt("suspicious_unit", "Very small value for config "+quote(key), fmt.Sprintf(smallValues[key].hint, n), at)
	}
	return Diagnostic{}
}

// IsClean reports whether a configuration can declare a config with a unit, without
// an error or a warning.
func IsClean(key, value string) bool { return checkConfig(key, value, hcl.Range{}).Code == "" }

// IsVendorKey reports whether only a vendor's brokers have a config key.
func IsVendorKey(key string) bool {
	vendor, _, _ := strings.Cut(key, ".")
	return slices.Contains([]string{"confluent", "redpanda", "aws", "aiven", "warpstream"}, vendor)
}

// IsThrottleKey reports whether a config key lists throttled replicas. These
// keys exist only while replicas move.
func IsThrottleKey(key string) bool {
	return strings.HasSuffix(key, ".replication.throttled.replicas")
}

// smallValues has, by config, the lowest value that is usual. Below it, the value was probably
// meant in another unit.
var smallValues = map[string]struct {
	usual int64
	hint  string
}{
	"retention.ms":          {10_000, millisecondsHint},
	"segment.ms":            {10_000, millisecondsHint},
	"local.retention.ms":    {10_000, millisecondsHint},
	"retention.bytes":       {1 << 20, bytesHint},
	"local.retention.bytes": {1 << 20, bytesHint},
	"max.message.bytes":     {1024, "Most batches of records have more than %d bytes. A megabyte is \"1MB\"."},
}

const (
	millisecondsHint = "%d milliseconds are less than 10 seconds. A day is \"1d\"."
	bytesHint        = "%d bytes per partition are less than 1 MB. A gigabyte is \"1GB\"."
)

// unitSuffixes maps the endings that people expect of config keys to those that Kafka uses.
var unitSuffixes = map[string]string{
	"hours": "ms", "hour": "ms", "minutes": "ms", "seconds": "ms", "secs": "ms", "days": "ms", "millis": "ms", "milliseconds": "ms",
	"kb": "bytes", "mb": "bytes", "gb": "bytes", "size": "bytes",
}

// SuggestKey returns the topic config that was probably meant by an unknown key,
// or "". It knows the names of broker configs and common units.
func SuggestKey(key string) string {
	if _, known := kafkaKeys[key]; known {
		return ""
	}
	key = strings.ToLower(strings.NewReplacer("_", ".", "-", ".").Replace(key))
	inUnits := key
	if i := strings.LastIndexByte(key, '.'); i > 0 && unitSuffixes[key[i+1:]] != "" {
		inUnits = key[:i+1] + unitSuffixes[key[i+1:]]
	}
	for _, k := range []string{key, inUnits, strings.TrimPrefix(key, "log."), strings.TrimPrefix(inUnits, "log.")} {
		for _, known := range state.TopicConfigs {
			if known.Name == k || known.Broker == k {
				return known.Name
			}
		}
	}
	return Nearest(key, KnownKeys())
}

// IntValue returns a config value as a whole number, or 0 if it is not one.
func IntValue(s string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(s))
	return n
}

// IsForeignKey reports whether an undeclared override stays: throttles of moves, vendors'
// configs, and those in ignore_config.
func IsForeignKey(key string, ignored []string) bool {
	return IsThrottleKey(key) || IsVendorKey(key) || MatchesAny(ignored, key)
}
