package e2e

import (
	"errors"
	"fmt"
	"maps"
	"math"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/planner"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

func TestConfigVerdictsMatchInTheSandbox(t *testing.T) {
	box, err := sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(1, 1), Speed: 1000})
	require.NoError(t, err)
	t.Cleanup(func() { box.Close() })
	compareConfigVerdicts(t, box.Bootstrap(), 10)
}

func TestConfigVerdictsMatchOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	properties := realkafka.TieredStorage(t)
	properties["log.retention.hours"] = "48"
	properties["log.local.retention.ms"] = "3600000"
	live := realkafka.Start(t, realkafka.Options{
		Brokers: 1, Racks: 1, Version: realkafka.DefaultVersion, Config: properties,
	})
	compareConfigVerdicts(t, live.Bootstrap(), 250)
}

// startingConfigs are the overrides of the topics that the random changes begin from.
var startingConfigs = []map[string]string{
	{},
	{state.CleanupPolicy: "compact", state.MinCompactionLag: "7200000"},
	{state.RetentionMs: "1", state.LocalRetentionMs: "-1", state.MaxCompactionLag: "1"},
	{state.RemoteStorage: "true"},
	{state.RemoteStorage: "true", state.RetentionMs: "-1", state.LocalRetentionMs: "999999999"},
	{state.RemoteStorage: "true", state.RetentionBytes: "7200000", state.LocalRetentionBytes: "1"},
	{state.RemoteStorage: "true", state.RemoteCopyDisable: "true", state.LocalRetentionMs: "-2"},
	{state.RemoteStorage: "true", state.RemoteCopyLagMs: "3600000", state.RemoteCopyLagBytes: "7200000"},
	{state.RemoteStorage: "true", state.RemoteDelete: "true"},
}

// compareConfigVerdicts plans random changes and creations from a snapshot, and lets the
// brokers validate the same. Both must refuse exactly the same ones.
func compareConfigVerdicts(t *testing.T, bootstrap []string, rounds int) {
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: bootstrap, Timeout: 2 * time.Minute})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	snap := createStartingTopics(t, client)
	random := rand.New(rand.NewPCG(1, 2))
	refused := 0
	for range rounds {
		var wanted, creations []state.NewTopic
		var alters []state.AlterConfigs
		for i, overrides := range startingConfigs {
			after, changes := changeRandomly(random, overrides)
			existing := topicOnBroker1(fmt.Sprint("old-", i), after)
			created := topicOnBroker1(fmt.Sprint("new-", i), after)
			wanted = append(wanted, existing, created)
			creations = append(creations, created)
			alters = append(alters, state.AlterConfigs{
				Resource: state.ConfigResource{Type: state.TopicResource, Name: existing.Name},
				Changes:  changes,
			})
		}
		theirs, _ := client.Refusals(t.Context(), kafka.DryRun{Topics: creations, Configs: alters})
		refused += len(theirs)
		for _, topic := range wanted {
			ours := refusalOffline(snap, topic)
			assert.Equal(t, theirs[topic.Name] == nil, ours == "", "%s with %v\nballast: %s\nbrokers: %v",
				topic.Name, topic.Config, ours, theirs[topic.Name])
		}
	}
	all := 2 * rounds * len(startingConfigs)
	t.Logf("the brokers refused %d of %d", refused, all)
	assert.GreaterOrEqual(t, refused, all/5, "the changes are too one-sided to compare anything")
	assert.LessOrEqual(t, refused, all*4/5, "the changes are too one-sided to compare anything")
}

func topicOnBroker1(name string, overrides map[string]string) state.NewTopic {
	return state.NewTopic{Name: name, Assignments: [][]state.BrokerID{{1}}, Config: overrides}
}

func createStartingTopics(t *testing.T, client *kafka.Client) *state.Snapshot {
	var topics []state.NewTopic
	for i, overrides := range startingConfigs {
		topics = append(topics, topicOnBroker1(fmt.Sprint("old-", i), overrides))
	}
	errs, err := client.CreateTopics(t.Context(), topics)
	require.NoError(t, errors.Join(append(errs, err)...))
	var snap *state.Snapshot
	wait.Until(t, "the topics exist", func() bool {
		snap, err = client.Snapshot(t.Context())
		require.NoError(t, err)
		missing := func(topic state.NewTopic) bool {
			return snap.Topic(topic.Name) == nil || snap.Topic(topic.Name).Config == nil
		}
		return !slices.ContainsFunc(topics, missing)
	})
	return snap
}

// changeRandomly sets or resets up to three keys, mostly those that depend on each other.
// It leaves out the keys for which ballast is stricter than Kafka on purpose.
func changeRandomly(
	random *rand.Rand, before map[string]string,
) (after map[string]string, changes []state.ConfigChange) {
	after = maps.Clone(before)
	n := 1 + random.IntN(3)
	for _, i := range random.Perm(len(state.TopicConfigs)) {
		k := state.TopicConfigs[i]
		chosen := state.IsRetentionKey(k.Name) || random.IntN(4) == 0
		if !chosen || len(changes) == n || topicconfig.IsThrottleKey(k.Name) || k.Name == state.MinISRConfig {
			continue
		}
		change := state.ConfigChange{Name: k.Name}
		delete(after, k.Name)
		if _, isSet := before[k.Name]; !isSet || random.IntN(2) == 0 {
			values := valuesToTry(k)
			change.Value = &values[random.IntN(len(values))]
			after[k.Name] = *change.Value
		}
		changes = append(changes, change)
	}
	return after, changes
}

func valuesToTry(k state.TopicConfig) []string {
	switch {
	case k.Type == state.TypeBoolean:
		return []string{"true", "false", "TRUE", "False", "true", "yes"}
	case k.Valid.Words != nil:
		return append([]string{"compact,delete", "delete, compact", "Delete", " " + k.Default}, k.Valid.Words...)
	}
	values := []string{
		k.Default, "-3", "-2", "-1", "0", "1", "0.5", "3600000", "7200000", "999999999", "9223372036854775807",
	}
	for _, edge := range []float64{k.Valid.Min - 1, k.Valid.Min, k.Valid.Max, k.Valid.Max + 1} {
		if !math.IsInf(edge, 0) {
			values = append(values, strconv.Itoa(int(edge)))
		}
	}
	return values
}

// refusalOffline returns the error with which a plan from a snapshot refuses a topic's overrides, or "" if it
// accepts them.
func refusalOffline(snap *state.Snapshot, topic state.NewTopic) string {
	for key, value := range topic.Config {
		if err := topicconfig.CheckValue(key, value); err != nil {
			return key + ": " + err.Error()
		}
	}
	d := &config.Desired{
		Apply:  config.DefaultApply(),
		Topics: []config.Topic{{Name: topic.Name, Partitions: 1, ReplicationFactor: 1, Config: topic.Config}},
	}
	for _, diagnostic := range planner.Make(d, snap, planner.Options{}).Diagnostics {
		if diagnostic.Severity == diag.SeverityError {
			return diagnostic.Summary
		}
	}
	return ""
}
