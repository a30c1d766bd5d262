package config

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestACommonMistakeGetsTheLineToWrite(t *testing.T) {
	for name, c := range map[string]struct{ hcl, advice string }{
		"a key with dots":     {`topic "a" { config = { min.insync.replicas = 3 } }`, `"min.insync.replicas" = 3`},
		"a key like a local":  {`topic "a" { config = { local.retention.ms = "1d" } }`, `"local.retention.ms" = "1d"`},
		"a key in a function": {`locals { c = merge({}, { segment.ms = "1d" }) }`, `"segment.ms" = "1d"`},
		"a broker default":    {`broker_defaults { config = { log.retention.ms = "7d" } }`, `"log.retention.ms" = "7d"`},
		"a default's unit":    {`broker_defaults { config = { "log.retention.ms" = 86400 } }`, `"log.retention.ms" = "1d"`},
		"a key outside a map": {`retention.ms = 1`, `config = { "retention.ms" = … }`},
		"a rack block":        {`rack "r1" {}`, `replicas { racks = ["r1"] }`},
		"env in a topic":      {`topic "a" { partitions = env("N") }`, "the default of a variable"},
	} {
		t.Run(name, func(t *testing.T) {
			loaded := Load(t.TempDir(), Options{Edited: map[string][]byte{"main.hcl": []byte(c.hcl)}})
			require.Len(t, loaded.Diagnostics, 1)
			assert.Contains(t, loaded.Diagnostics[0].Detail, c.advice)
		})
	}
}
