package findings_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/planner/findings"
	"ballast/test/given"
)

func TestSkippedTopicsWithOneReplicaAreNamed(t *testing.T) {
	const offsets = "__consumer_offsets"
	for name, c := range map[string]struct {
		brokers    int
		topic, hcl string
		// advice is "" if there is no warning.
		advice string
	}{
		"many brokers":      {5, offsets, "", "replication_factor = 3"},
		"two brokers":       {2, offsets, "", "replication_factor = 2"},
		"a drain":           {3, offsets, `broker "3" { drain = true }`, "replication_factor = 2"},
		"another tool":      {3, "_schemas", "", `["_schemas"]`},
		"the journal":       {3, "ballast-journal", `journal { backend = "kafka" }`, `["ballast-journal"]`},
		"an excluded topic": {3, offsets, `unmanaged { exclude = ["__*"] }`, "unmanaged.exclude"},
		"one broker":        {1, offsets, "", ""},
		"an ordinary topic": {3, "orders", "", ""},
		"a declared topic":  {3, "_schemas", `topic "_schemas" {}`, ""},
		"a hosted cluster":  {3, offsets, `cluster "a" { place_replicas = false }`, ""},
		"turned off":        {3, offsets, `ignore_warning "single_replica" {}`, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.Cluster(c.brokers, 0, given.Topic(c.topic, given.On(1)))
			loaded := config.Load(t.TempDir(), config.Options{Edited: map[string][]byte{"main.hcl": []byte(c.hcl)}})
			require.Empty(t, loaded.Diagnostics)

			found := findings.Diagnostics(findings.SingleReplicas(loaded.Desired, s))
			if c.advice == "" {
				assert.Empty(t, found)
				return
			}
			require.Len(t, found, 1)
			assert.Contains(t, found[0].Summary, c.topic)
			assert.Contains(t, found[0].FullDetail(), c.advice)
		})
	}
}
