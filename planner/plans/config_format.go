package plans

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"ballast/config/topicconfig"
	"ballast/internal/phrase"
	"ballast/state"
)

// FormatConfigValue returns a config's value as a person would say it: "7 days" for a
// retention.ms of 604800000. A value that is no size or duration is returned unchanged.
func FormatConfigValue(key, value string) string {
	n, err := strconv.ParseInt(value, 10, 64)
	switch {
	case err != nil:
		return value
	// In tiered storage (KIP-405), -2 means that the local limit equals the total limit.
	case n == -2 && strings.HasPrefix(key, "local.retention."):
		return "the same as " + strings.TrimPrefix(key, "local.")
	case n < 0 && strings.Contains(key, "retention."), n == math.MaxInt64 && strings.HasSuffix(key, ".ms"):
		return "unlimited"
	case strings.HasSuffix(key, ".bytes") && n >= 0:
		return phrase.Bytes(n)
	case strings.HasSuffix(key, ".ms"):
		return phrase.Milliseconds(n)
	}
	return value
}

// withoutAbout makes results of FormatConfigValue equal if they seem to be one value, as "7 days" and "about 7 days"
// do.
func withoutAbout(words string) string { return strings.TrimPrefix(words, "about ") }

// Describe returns the change as a person would say it: "retention.ms changes from
// 30 days to 7 days".
func (c *ConfigChange) Describe() string {
	words := func(value *string) string {
		if value == nil {
			return "the brokers' default (unknown, or not the same on all)"
		}
		return FormatConfigValue(c.Name, *value)
	}
	before, after := words(c.Before), words(c.After)
	valuesDiffer := c.Before != nil && c.After != nil && *c.Before != *c.After
	if valuesDiffer && withoutAbout(before) == withoutAbout(after) {
		before, after = *c.Before, *c.After // Rounding would hide the change.
	}
	return fmt.Sprintf("%s changes from %s to %s", c.Name, before, after)
}

// DescribeDrift describes the difference that the change removes, such as "retention.ms is 1000 (1 second),
// but your files say 2000 (2 seconds)". It gives the values in effect, exactly, so that they can be copied into a file.
// The sentence begins with subject, which is the config's name or a word that stands for it.
func (c *ConfigChange) DescribeDrift(subject string) string {
	words := func(value *string) string {
		switch {
		case value == nil || needsQuotes(*value):
			return state.QuoteValue(value)
		case FormatConfigValue(c.Name, *value) != *value:
			return *value + " (" + FormatConfigValue(c.Name, *value) + ")"
		}
		return *value
	}
	live := words(c.Before)
	removesOverride := c.AfterSource != state.SourceTopic
	switch {
	case c.Pins:
		return fmt.Sprintf("%s is %s only by inheritance, but your files set it on the topic", subject, live)
	case removesOverride:
		return fmt.Sprintf("%s is set to %s, but not declared", subject, live)
	}
	return fmt.Sprintf("%s is %s, but your files say %s", subject, live, words(c.After))
}

// Values returns the values before and after the change. In place of an unknown value it returns
// Kafka's default. That guess is good enough for a warning, but must never decide whether a change
// needs consent.
func (c *ConfigChange) Values() (before, after string) {
	info, _ := topicconfig.KnownKey(c.Name)
	before = info.Default
	after = info.Default
	if c.Before != nil {
		before = *c.Before
	}
	if c.After != nil {
		after = *c.After
	}
	return before, after
}
