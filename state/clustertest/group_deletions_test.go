package clustertest_test

import (
	"context"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/test/wait"
)

// deletions checks the deletion of offsets and of a group. The options choose the protocol of the group's consumer.
func deletions(
	t *testing.T, bootstrap []string, awaitTopics func(context.Context, ...string) error, name string, protocol ...kgo.Opt,
) {
	c, ctx := dial(t, bootstrap), t.Context()
	read, left := state.TopicPartition{Topic: name}, state.TopicPartition{Topic: name + "-left"}
	unknown := state.TopicPartition{Topic: name + "-unknown"}
	create(t, c, read.Topic, 1, awaitTopics)
	create(t, c, left.Topic, 1, awaitTopics)
	wait.Until(t, "a commit creates the group", func() bool {
		return len(c.CommitOffsets(ctx, name, map[state.TopicPartition]int64{read: 0, left: 0})) == 0
	})
	members := join(t, bootstrap, name, read.Topic, 1, append(protocol, kgo.DisableAutoCommit())...)
	g := awaitGroup(t, c, name, func(g *state.Group) bool { return len(g.Members) == 1 && g.Members[0].Assigned != nil })
	assert.True(t, g.IsUnsubscribed(left.Topic))
	assert.False(t, g.IsUnsubscribed(read.Topic))

	require.ErrorIs(t, c.DeleteGroup(ctx, name), kerr.NonEmptyGroup)
	failed := c.DeleteOffsets(ctx, name, []state.TopicPartition{read, left, unknown})
	require.ErrorIs(t, failed[read], kerr.GroupSubscribedToTopic)
	require.ErrorIs(t, failed[unknown], kerr.UnknownTopicOrPartition)
	require.NoError(t, failed[left], "each topic has its own result")
	assert.Equal(t, map[state.TopicPartition]int64{read: 0}, readGroup(t, c, name).Groups[0].Committed)
	assert.Empty(t, c.DeleteOffsets(ctx, name, []state.TopicPartition{left}), "a deletion can be repeated")

	leave(t, c, name, members)
	require.NoError(t, c.DeleteGroup(ctx, name))
	assert.True(t, readGroup(t, c, name).Groups[0].IsMissing)
	require.ErrorIs(t, c.DeleteGroup(ctx, name), kerr.GroupIDNotFound)
	require.ErrorIs(t, c.DeleteOffsets(ctx, name, []state.TopicPartition{read})[read], kerr.GroupIDNotFound)
	assert.Empty(t, c.CommitOffsets(ctx, name, map[state.TopicPartition]int64{read: 0}), "a commit brings it back")
}

// workers checks that Kafka deletes no offset beside members that are not consumers.
func workers(t *testing.T, bootstrap []string, awaitTopics func(context.Context, ...string) error) {
	const name = "gt-workers"
	c, tp := dial(t, bootstrap), state.TopicPartition{Topic: name}
	create(t, c, name, 1, awaitTopics)
	members := join(t, bootstrap, name, name, 1, kgo.GroupProtocol("connect"), kgo.DisableAutoCommit())
	awaitGroup(t, c, name, func(g *state.Group) bool { return g.State == state.GroupStable })
	require.ErrorIs(t, c.DeleteOffsets(t.Context(), name, []state.TopicPartition{tp})[tp], kerr.NonEmptyGroup)
	leave(t, c, name, members)
}

// configsOfADeletedGroup checks that a deletion leaves the group's configs, so that a group block has no drift.
func configsOfADeletedGroup(t *testing.T, bootstrap []string, awaitTopics func(context.Context, ...string) error) {
	const topic, key = "gt-configured", "consumer.session.timeout.ms"
	c := dial(t, bootstrap)
	if !c.Supports(state.API{Key: kmsg.ListConfigResources.Int16(), MinVersion: 1}) {
		t.Skip("group configs need Kafka 4.1")
	}
	alter := func(value string) {
		errs, err := c.AlterValues(t.Context(), groupChange(key, value))
		require.NoError(t, err)
		require.NoError(t, errs[0])
	}
	alter("50000")
	defer alter("")
	create(t, c, topic, 1, awaitTopics)
	require.Empty(t, c.CommitOffsets(t.Context(), configuredGroup, map[state.TopicPartition]int64{{Topic: topic}: 0}))
	require.NoError(t, c.DeleteGroup(t.Context(), configuredGroup))
	create(t, c, topic+"-later", 1, awaitTopics) // The brokers now have any metadata that the deletion has caused.
	configs, err := c.ValuesFrom(t.Context(), 2, state.GroupConfigs)
	require.NoError(t, err)
	assert.Equal(t, map[string]string{key: "50000"}, configs[configuredGroup])
}
