package config

import (
	"testing"

	"github.com/zclconf/go-cty/cty"
)

func TestConsentIsPrintedAsItIsWritten(t *testing.T) {
	for _, want := range []string{
		`allow_data_loss = true`,
		`allow_data_loss = { "cleanup.policy" = "compact,delete", "retention.bytes" = "5GB", "retention.ms" = null }`,
		`allow_data_loss = { "remote.storage.enable" = "false", "retention.ms" = "3d" }`,
	} {
		if got := loadValid(t, `topic "a" { `+want+` }`).Topics[0].AllowDataLoss.Line(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestInvalidConsentIsRefused(t *testing.T) {
	entry := func(key, value string) cty.Value {
		return cty.ObjectVal(map[string]cty.Value{key: cty.StringVal(value)})
	}
	for _, v := range []cty.Value{cty.StringVal("3d"), entry("log.retention.ms", "3d"), entry("retention.ms", "soon"), entry("", "")} {
		if got, err := asTopicConsent(v); err == nil {
			t.Errorf("%#v gives %s, want an error", v, got)
		}
	}
}
