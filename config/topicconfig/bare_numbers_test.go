package topicconfig

import (
	"testing"

	"github.com/hashicorp/hcl/v2"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestANumberInTheWrongUnitGetsTheLineToWrite(t *testing.T) {
	for _, c := range []struct{ key, value, meant string }{
		{"retention.ms", "86400", `"1d"`},
		{"retention.ms", "8640000", `"100d"`},
		{"retention.ms", "315360000", `"3650d"`},
		{"retention.ms", "43200", `"12h"`},
		{"retention.ms", "10080", `"7d"`},
		{"retention.ms", "168", `"7d"`},
		{"retention.ms", "7", `"7d"`},
		{"retention.ms", "0", "-1"},
		{"delete.retention.ms", "86400", `"1d"`},
		{"retention.bytes", "0", "-1"},
		{"retention.bytes", "50", `"50GB"`},
	} {
		t.Run(c.key+"="+c.value, func(t *testing.T) {
			assert.Contains(t, CheckBareNumber(c.key, c.key, c.value, hcl.Range{}).Detail, `"`+c.key+`" = `+c.meant)

			imported := WithUnit(c.key, c.value)
			assert.Empty(t, CheckBareNumber(c.key, c.key, imported, hcl.Range{}).Code)
			value, err := InKafkaUnits(c.key, imported)
			require.NoError(t, err)
			assert.Equal(t, c.value, value)
		})
	}
}

func TestAUsualRetentionGetsNoWarning(t *testing.T) {
	const key = "retention.ms"
	for _, value := range []string{
		"-1", "10000", "90000", "180000", "1800000", "3600000", "10800000", "43200000", "86400000", "604800000",
		"2629746000", "31536000000", "9223372036854775807", "86400ms",
	} {
		t.Run(value, func(t *testing.T) { assert.Empty(t, CheckBareNumber(key, key, value, hcl.Range{}).Code) })
	}
}
