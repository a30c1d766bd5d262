package config

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/zclconf/go-cty/cty"
)

func TestConsentIsPrintedAsItIsWritten(t *testing.T) {
	for _, want := range []string{
		`allow_data_loss = true`,
		`allow_data_loss = { "cleanup.policy" = "compact,delete", "retention.bytes" = "5GB", "retention.ms" = null }`,
		`allow_data_loss = { "remote.storage.enable" = "false", "retention.ms" = "3d" }`,
	} {
		assert.Equal(t, want, loadValid(t, `topic "a" { `+want+` }`).Topics[0].AllowDataLoss.Line())
	}
}

func TestInvalidConsentIsRefused(t *testing.T) {
	entry := func(key, value string) cty.Value {
		return cty.ObjectVal(map[string]cty.Value{key: cty.StringVal(value)})
	}
	for name, v := range map[string]cty.Value{
		"not a map":           cty.StringVal("3d"),
		"a config of brokers": entry("log.retention.ms", "3d"),
		"an invalid value":    entry("retention.ms", "soon"),
		"an empty key":        entry("", ""),
	} {
		t.Run(name, func(t *testing.T) {
			_, err := asTopicConsent(v)
			require.Error(t, err)
		})
	}
}
