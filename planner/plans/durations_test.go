package plans

import (
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestADurationIsShownInAUnitThatFits(t *testing.T) {
	for value, want := range map[string]string{
		"500":                 "500 ms",
		"86400":               "about 1.4 minutes",
		"604800":              "about 10 minutes",
		"2592000":             "about 43 minutes",
		"129600000":           "36 hours",
		"2629746000":          "about 30 days",
		"31536000000":         "365 days",
		"9223372036854775807": "unlimited",
	} {
		t.Run(value, func(t *testing.T) { assert.Equal(t, want, FormatConfigValue("retention.ms", value)) })
	}
}

func TestRoundingHidesNoChangeOfADuration(t *testing.T) {
	before, after := "604800000", "604700000"
	assert.Equal(t, []string{before, after}, ConfigKey("a", "retention.ms").ShowApart(SetTo(before), SetTo(after)))
	change := ConfigChange{Name: "retention.ms", Before: &before, After: &after}
	assert.Contains(t, change.Describe(), after)
}
