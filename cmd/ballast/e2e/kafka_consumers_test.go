package e2e

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/calculators/consumers"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/realkafka"
)

func TestConsumersOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	live := realkafka.Start(t, realkafka.Options{Brokers: 3, Racks: 3})
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: live.Bootstrap()})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	errs, err := client.CreateTopics(t.Context(), []state.NewTopic{
		{Name: "orders", Assignments: [][]state.BrokerID{{1}, {2}, {3}, {1}, {2}}},
	})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	require.NoError(t, live.AwaitTopics(t.Context(), "orders"))
	g := &groupTest{T: t, dir: t.TempDir()}
	g.configure(live.Bootstrap())
	code, out := g.ballast("consumers", "-group", "billing")
	assert.Equal(t, exitError, code, "before anybody joins")
	assert.Contains(t, out, "the group does not exist", "before anybody joins")
	s, err := client.Metadata(t.Context(), []string{"__consumer_offsets"})
	require.NoError(t, err)
	assert.Nil(t, s.Topic("__consumer_offsets"), "to look for a group made the topic of groups")
	for group, assignor := range map[string]string{"billing": "range", "audit": serverSideAssignor} {
		joinMembers(t, live.Bootstrap(), group, assignor, "orders", 2)
	}
	g.assignedByTheCoordinator()
	g.checkPrediction()
}

// assignedByTheCoordinator checks a group that uses the KIP-848 protocol. It must be shown, but has a
// forecast only with -assignor.
func (g *groupTest) assignedByTheCoordinator() {
	g.Helper()
	for _, assignor := range []string{"", "sticky"} {
		args := []string{"-json", "-group", "audit"}
		if assignor != "" {
			args = append(args, "-assignor", assignor)
		}
		_, out := g.ballast("consumers", args...)
		var d consumers.Document
		require.NoError(g, json.Unmarshal([]byte(out), &d), out)
		require.Len(g, d.Groups, 1)
		got := d.Groups[0]
		assert.Equal(g, state.ConsumerGroup, got.Type, "-assignor %q\n%s", assignor, out)
		assert.Equal(g, serverSideAssignor, got.Assignor, "-assignor %q", assignor)
		require.NotNil(g, got.Now, "-assignor %q", assignor)
		assert.Equal(g, 5, got.Now.Partitions, "-assignor %q", assignor)
		assert.Equal(g, assignor != "", len(got.Forecasts) == 1, "-assignor %q", assignor)
	}
}
