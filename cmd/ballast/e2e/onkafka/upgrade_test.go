package onkafka

import (
	"fmt"
	"os"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// The brokers run the newest Kafka, but the cluster starts at the metadata.version of 3.9.
func TestUpgradeOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	if os.Getenv("BALLAST_TEST_KAFKA") == "" {
		t.Skip("make test-versions runs this test")
	}
	s := newStoryOn(t, realkafka.Options{
		Version: realkafka.DefaultVersion, MetadataVersion: "3.9", Brokers: 3, Racks: 1, Authorizer: true,
		BrokerConfig: map[string]string{state.MinISRConfig: "2"},
	})
	declare := func(more string) {
		const format = `
			cluster "real" { bootstrap = [%q] }
			journal { backend = "local" }
			apply { gate_settle = "1s" }
			%s%s
		`
		s.put("main.hcl", fmt.Sprintf(format, s.kafka.Address(1), hcltext.NewTopic("orders", 2), more))
	}
	says := func(exit int, command, want string) {
		t.Helper()
		out := s.ballast(exit, command)
		assert.Contains(t, e2etest.Unwrapped(out), want, command)
	}
	awaitDefault := func(value string) {
		wait.Until(t, "all brokers have the default min ISR "+value, func() bool {
			now, err := s.client.Snapshot(t.Context())
			return err == nil && !slices.ContainsFunc(now.Brokers, func(b state.Broker) bool {
				return b.Config[state.MinISRConfig] != state.ConfigValue{Value: value, Source: state.SourceCluster}
			})
		})
	}
	declare("")
	s.ballast(exitDone, "apply", "-auto-approve")
	errs, err := s.client.AlterConfigs(t.Context(), []state.AlterConfigs{{
		Resource: state.ConfigResource{Type: state.BrokerResource, Name: "3"},
		Changes:  []state.ConfigChange{{Name: state.CordonConfig, Value: new("*")}},
	}})
	require.NoError(t, err)
	require.ErrorIs(t, errs[0], kerr.InvalidConfig)
	declare(hcltext.ReaderInRange)
	says(exitError, "plan", "ranges of hosts")
	declare(hcltext.RemovedDefault)
	says(exitError, "plan", "Unknown config")
	declare(hcltext.DrainOf3 + "broker_defaults {}")
	s.ballast(exitDone, "apply", "-auto-approve")
	s.ballast(exitDone, "plan", "-detailed-exitcode")
	s.ballast(exitDone, "drift")

	s.tool(realkafka.FeatureCommand, "upgrade", "--release-version", "4.4")
	awaitDefault("1")
	says(exitDone, "plan", hcltext.BrokersHave2)
	says(exitDone, "status", hcltext.BrokersHave2)
	says(exitChanges, "drift", hcltext.BrokersHave2)
	declare(hcltext.DrainOf3 + hcltext.ReaderInRange + hcltext.DefaultMinISROf2)
	s.ballast(exitDone, "apply", "-auto-approve")
	s.awaitCordon(3, true)
	awaitDefault("2")
	s.ballast(exitDone, "plan", "-detailed-exitcode")
}
