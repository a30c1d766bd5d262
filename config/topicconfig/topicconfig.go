package topicconfig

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

	"ballast/internal/wildcard"
	"ballast/state"
)

// KafkaVersion is the release whose topic configs this build knows.
const KafkaVersion = "4.4.0"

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
func checkValid(info state.TopicConfig, value string) error {
	if err := checkWords(info, value); err != nil {
		return err
	}
	return checkRange(info.Valid, value)
}

// checkWords returns an error if a config allows only certain words, and the value has another word or repeats one.
func checkWords(info state.TopicConfig, value string) error {
	words := info.Valid.Words
	if words == nil {
		return nil
	}
	items := []string{value}
	if info.Type == state.TypeList {
		items = ListItems(value)
	}
	for i, item := range items {
		isRepeated := slices.Contains(items[:i], item)
		if !slices.Contains(words, item) || isRepeated {
			return fmt.Errorf("use %s", english.WordSeries(words, "or"))
		}
	}
	return nil
}

// checkRange returns an error if a config has a range, and no release of Kafka accepts the value as within that range.
//
// For example, Kafka 4.0 raised the minimum of segment.bytes from 14 to 1048576. The value 1000 passes here, because
// the cluster may run Kafka 3. NeedsKafka3 finds such values. The error for 5 suggests 1048576, which every release
// accepts.
func checkRange(valid state.ValidValues, value string) error {
	if valid.Min == valid.Max { // A config without a range leaves both at 0.
		return nil
	}
	if value == valid.Also { // For example, compression.gzip.level allows -1 besides its range of 1 to 9.
		return nil
	}
	lowestAccepted := valid.Min
	if valid.MinBefore4 != 0 {
		lowestAccepted = valid.MinBefore4
	}
	n, err := strconv.ParseFloat(value, 64)
	if err != nil || n < lowestAccepted || n > valid.Max {
		number := func(n float64) string { return strconv.FormatFloat(n, 'f', -1, 64) }
		if math.IsInf(valid.Max, 1) {
			return fmt.Errorf("use %s or more", number(valid.Min))
		}
		return fmt.Errorf("use a number from %s to %s", number(valid.Min), number(valid.Max))
	}
	return nil
}

// SameValue reports whether two values of a topic config mean the same to
// Kafka: numbers by value, booleans in any case, lists in any order.
func SameValue(key, a, b string) bool {
	if a == b {
		return true
	}
	info, ok := kafkaKeys[key]
	if !ok {
		return false
	}
	canonicalA, errA := Canonical(info.Type, a)
	canonicalB, errB := Canonical(info.Type, b)
	return errA == nil && errB == nil && canonicalA == canonicalB
}

// CheckValue returns an error if every release of Kafka would refuse the value of a topic config.
// For an unknown key, it checks only the value's length.
func CheckValue(key, value string) error {
	if len(value) > state.MaxConfigBytes {
		return fmt.Errorf("it has %d bytes; Kafka's limit is %d", len(value), state.MaxConfigBytes)
	}
	info, ok := kafkaKeys[key]
	if !ok {
		return nil
	}
	if info.Type == state.TypeList { // Every text parses as a list, so only the items need a check.
		return checkValid(info, value)
	}
	canonical, err := Canonical(info.Type, value)
	if err != nil {
		return err
	}
	return checkValid(info, canonical)
}

// Canonical parses a value as Kafka's ConfigDef.parseType does, and returns it in a normal form. Values that
// mean the same to Kafka have the same normal form. It fails if the value does not have the config's type.
func Canonical(t state.ConfigType, value string) (string, error) {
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
		return canonicalDouble(text)
	case state.TypeBoolean:
		text = strings.ToLower(text)
		if text != "true" && text != "false" {
			return "", errors.New("use true or false")
		}
		return text, nil
	case state.TypeString:
		return text, nil
	case state.TypeList:
		items := ListItems(value)
		slices.Sort(items)
		return strings.Join(items, ","), nil
	}
	return value, nil
}

// canonicalDouble returns the normal form of a decimal number. Go and Java accept different spellings, so javaDouble
// decides whether the text is a number, and Go computes its value. For example, only Java accepts "0.5f", and only Go
// accepts "inf".
func canonicalDouble(text string) (string, error) {
	withoutSuffix := strings.TrimRight(text, "fFdD")
	f, err := strconv.ParseFloat(withoutSuffix, 64)
	hasValue := err == nil || math.IsInf(f, 0) // For 1e999, Go returns infinity with an error. Java accepts it.
	if !javaDouble.MatchString(text) || !hasValue {
		return "", errors.New("use a number")
	}
	return strconv.FormatFloat(f, 'g', -1, 64), nil
}

// javaDouble matches the spellings that Java's Double.parseDouble accepts, except the hexadecimal ones.
var javaDouble = regexp.MustCompile(`^[+-]?(NaN|Infinity|([0-9]+\.?[0-9]*|\.[0-9]+)([eE][+-]?[0-9]+)?[fFdD]?)$`)

// javaTrim removes spaces and control characters from both ends, as Java's String.trim does.
func javaTrim(s string) string { return strings.TrimFunc(s, func(r rune) bool { return r <= ' ' }) }

// ListItems splits a list as Kafka does: at commas with the space around them.
func ListItems(value string) []string {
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

// LegalName matches config keys and topic names.
var LegalName = regexp.MustCompile(`^[A-Za-z0-9._-]+$`)

// removedKeys were topic configs until Kafka 4.0.
var removedKeys = []string{
	"message.downconversion.enable",
	"message.format.version",
	"message.timestamp.difference.max.ms",
}

// IsRemovedKey reports whether only releases before Kafka 4.0 have a topic config.
func IsRemovedKey(key string) bool { return slices.Contains(removedKeys, key) }

// RunsKafka4 reports whether the cluster runs Kafka 4 or later. It does if it has none of the topic configs that
// Kafka 4 removed. Without the complete list of keys, the release is unknown, and the result is false.
func RunsKafka4(s *state.Snapshot) bool {
	return s.TopicConfigKeys != nil && !slices.ContainsFunc(s.TopicConfigKeys, IsRemovedKey)
}

// InheritedAs returns the topic config that inherits a broker default, or "". Unlike state.ValueKey.Topic, it also
// knows the configs that Kafka 4 has removed.
func InheritedAs(key *state.ValueKey) string {
	if name := strings.TrimPrefix(key.Name, "log."); IsRemovedKey(name) {
		return name
	}
	return key.Topic
}

// NeedsKafka3 reports whether Kafka 4.0 and later refuse a config that earlier releases accept, because of its
// key or its value. It assumes that the value passes CheckValue, so it does not check the old minimum again.
func NeedsKafka3(key, value string) bool {
	if IsRemovedKey(key) {
		return true
	}
	info, isKnown := kafkaKeys[key]
	wasMinRaised := isKnown && info.Valid.MinBefore4 > 0
	return wasMinRaised && float64(IntValue(value)) < info.Valid.Min
}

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

// IntValue returns a config value as a whole number, or 0 if it is not one.
func IntValue(s string) int {
	n, _ := strconv.Atoi(strings.TrimSpace(s))
	return n
}

// IsForeignKey reports whether another tool owns a config key, and so a plan must leave it on a topic that does
// not declare it. That is true for the lists of throttled replicas, for the configs of vendors, and for keys that
// match one of the globs in ignored.
func IsForeignKey(key string, ignored []string) bool {
	return IsThrottleKey(key) || IsVendorKey(key) || wildcard.MatchAny(ignored, key)
}
