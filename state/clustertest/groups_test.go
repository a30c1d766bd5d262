package clustertest_test

import (
	"context"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/calculators/consumers"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

func TestGroupsInTheSandbox(t *testing.T) {
	s, err := sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(6, 3), Speed: 1, SessionTimeout: 2 * time.Second})
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	groups(t, s.Bootstrap(), func(context.Context, ...string) error { return nil })
	t.Run("listed, empty and unknown ones", func(t *testing.T) { checkEmptyAndUnknownGroups(t, dial(t, s.Bootstrap())) })
}

func TestGroupsInApacheKafka(t *testing.T) {
	c := realkafka.Shared(t)
	groups(t, c.Bootstrap(), c.AwaitTopics)
	// Kafka 4 keeps a group without members and offsets for a while.
	if c.Options.Major() >= 4 {
		t.Run("listed, empty and unknown ones", func(t *testing.T) { checkEmptyAndUnknownGroups(t, dial(t, c.Bootstrap())) })
	}
}

// balancers maps Kafka's assignors to those of franz-go.
var balancers = map[consumers.Assignor]kgo.GroupBalancer{
	consumers.Range:             kgo.RangeBalancer(),
	consumers.RoundRobin:        kgo.RoundRobinBalancer(),
	consumers.Sticky:            kgo.StickyBalancer(),
	consumers.CooperativeSticky: kgo.CooperativeStickyBalancer(),
}

// groups checks that the client reads real consumer groups correctly, and that the predicted
// assignment after adding partitions is the one that the group gets.
func groups(t *testing.T, bootstrap []string, awaitTopics func(context.Context, ...string) error) {
	c := dial(t, bootstrap)
	for _, a := range consumers.Assignors {
		t.Run(string(a), func(t *testing.T) {
			topic, name := "gt-"+string(a), "group-"+string(a)
			create(t, c, topic, 5, awaitTopics)
			members := join(t, bootstrap, name, topic, 2, kgo.Balancers(balancers[a]))
			now := awaitStable(t, c, name, 5)
			require.Equal(t, state.ClassicGroup, now.Type)
			require.Equal(t, state.ConsumerProtocol, now.ProtocolType)
			require.Equal(t, string(a), now.Assignor)
			require.Len(t, now.Members, 2)
			for _, m := range now.Members {
				assert.Equal(t, []string{topic}, m.Topics)
				assert.Equal(t, "client", m.ClientID)
				assert.Empty(t, m.Malformed)
				assert.NotEmpty(t, m.Host)
			}
			grows(t, c, topic, a, now)
			leave(t, c, name, members)
		})
	}
	t.Run("commits", func(t *testing.T) { commits(t, bootstrap, awaitTopics, "gt-commits") })
	t.Run("deletions", func(t *testing.T) { deletions(t, bootstrap, awaitTopics, "gt-deletions") })
	t.Run("deletions beside workers", func(t *testing.T) { workers(t, bootstrap, awaitTopics) })
	t.Run("deletions leave configs", func(t *testing.T) { configsOfADeletedGroup(t, bootstrap, awaitTopics) })
	t.Run("records", func(t *testing.T) { compressedRecords(t, bootstrap, awaitTopics) })
	t.Run("one that rebalances", func(t *testing.T) { rebalancing(t, c, bootstrap) })
}

// grows adds partitions, and compares the group's new assignment with the prediction.
func grows(t *testing.T, c *kafka.Client, topic string, a consumers.Assignor, now state.Group) {
	t.Helper()
	predicted := consumers.Predict(a, &now, &state.Snapshot{
		Topics: []state.Topic{{Name: topic, Partitions: make([]state.Partition, 8)}},
	})
	errs, err := c.AddPartitions(t.Context(), []state.NewPartitions{
		{Topic: topic, Count: 8, Assignments: [][]state.BrokerID{{1}, {2}, {3}}},
	})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	after := awaitStable(t, c, now.Name, 8)
	want, got := consumers.Assignment{}, consumers.Present(&after)
	for _, x := range predicted.Members {
		want[x.ID] = x.After
	}
	if a == consumers.Range || a == consumers.RoundRobin {
		assert.Equal(t, want, got, "predicted, but not so")
		return
	}
	lost := 0
	for _, x := range consumers.Compare(&now, got) {
		lost += len(x.Lost)
	}
	assert.Len(t, predicted.Moved, lost)
}

// checkEmptyAndUnknownGroups checks how the client lists and describes the empty groups that groups
// has left, and groups that do not exist.
func checkEmptyAndUnknownGroups(t *testing.T, c *kafka.Client) {
	list, unread, err := c.ListGroups(t.Context())
	require.NoError(t, err)
	require.Empty(t, unread)
	var found []string
	for _, l := range list {
		if l.ProtocolType == state.ConsumerProtocol && (l.Type == state.ClassicGroup || l.Type == "") &&
			l.State == state.GroupEmpty {
			found = append(found, l.Name)
		}
	}
	for _, a := range consumers.Assignors {
		assert.Contains(t, found, "group-"+string(a))
	}
	got, errs, err := c.DescribeGroups(t.Context(), []state.GroupListing{
		{Name: "group-range"},
		{Name: "nobody"},
		{Name: "nobody", Type: state.ConsumerGroup},
		{Name: "group-range", Type: state.ConsumerGroup},
	})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	assert.Equal(t, state.GroupEmpty, got[0].State)
	assert.Empty(t, got[0].Members)
	for _, err := range errs[1:] {
		var of *state.Error
		require.ErrorAs(t, err, &of)
		assert.Equal(t, kerr.GroupIDNotFound.Code, of.Code, "a group that is not there")
	}
}

// rebalancing checks that only the members' identities are known until the group's leader has
// assigned the partitions.
func rebalancing(t *testing.T, c *kafka.Client, bootstrap []string) {
	m, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.ClientID("client"))
	require.NoError(t, err)
	t.Cleanup(m.Close)
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.ProtocolType = "half", state.ConsumerProtocol
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 30_000, 30_000
	subscription := kmsg.NewConsumerMemberMetadata()
	subscription.Topics = []string{"t"}
	p := kmsg.NewJoinGroupRequestProtocol()
	p.Name, p.Metadata = "range", subscription.AppendTo(nil)
	req.Protocols = append(req.Protocols, p)
	// The first response only assigns the member's id (KIP-394), so joining takes two requests. A
	// coordinator that is still loading refuses both.
	wait.UntilNil(t, "the member has joined", func() error {
		resp, err := req.RequestWith(t.Context(), m)
		require.NoError(t, err)
		req.MemberID = resp.MemberID
		if resp.ErrorCode == kerr.UnknownMemberID.Code { // The coordinator has forgotten the id, so ask for a new one.
			req.MemberID = ""
		}
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	g := awaitGroup(t, c, "half", func(g *state.Group) bool { return g.State != state.GroupEmpty })
	assert.Equal(t, "CompletingRebalance", g.State)
	assert.Empty(t, g.Assignor)
	require.Len(t, g.Members, 1)
	assert.Equal(t, req.MemberID, g.Members[0].ID)
	assert.Nil(t, g.Members[0].Topics)
	assert.Empty(t, g.Members[0].Malformed)
	assert.False(t, g.IsUnsubscribed("other"), "the subscriptions are unknown")
}

func TestAGroupThatTheCoordinatorAssignsInApacheKafka(t *testing.T) {
	k := realkafka.Shared(t)
	if k.Options.Major() < 4 {
		t.Skip("before 4.0 there is no such protocol by default")
	}
	c := dial(t, k.Bootstrap())
	create(t, c, "gt-next", 5, k.AwaitTopics)
	members := join(t, k.Bootstrap(), "group-next", "gt-next", 2, kgo.Balancers(kgo.StickyBalancer()),
		kgo.ServerSideBalancer())
	g := awaitStable(t, c, "group-next", 5)
	assert.Equal(t, state.ConsumerGroup, g.Type)
	assert.Equal(t, "uniform", g.Assignor)
	require.Len(t, g.Members, 2)
	assert.Equal(t, "gt-next", g.Members[0].Topics[0])
	listed, _, err := c.ListGroups(t.Context())
	require.NoError(t, err)
	assert.True(t, slices.ContainsFunc(listed, func(l state.GroupListing) bool {
		return l.Name == "group-next" && l.Type == state.ConsumerGroup
	}), "%+v", listed)
	leave(t, c, "group-next", members)
	protocol := []kgo.Opt{kgo.Balancers(kgo.StickyBalancer()), kgo.ServerSideBalancer()}
	commits(t, k.Bootstrap(), k.AwaitTopics, "gt-next-commits", protocol...)
	deletions(t, k.Bootstrap(), k.AwaitTopics, "gt-next-deletions", protocol...)
}

// create creates a topic with one replica per partition, and deletes it when the test ends.
func create(
	t *testing.T, c *kafka.Client, topic string, partitions int, awaitTopics func(context.Context, ...string) error,
) {
	t.Helper()
	n := state.NewTopic{Name: topic}
	for i := range partitions {
		n.Assignments = append(n.Assignments, []state.BrokerID{state.BrokerID(i%6 + 1)})
	}
	errs, err := c.CreateTopics(t.Context(), []state.NewTopic{n})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	t.Cleanup(func() { remove(t, c, topic) })
	require.NoError(t, awaitTopics(t.Context(), topic))
}

// join lets clients join a group, one after another.
func join(t *testing.T, bootstrap []string, group, topic string, n int, more ...kgo.Opt) (members []*kgo.Client) {
	t.Helper()
	for range n {
		m, err := kgo.NewClient(append([]kgo.Opt{
			kgo.SeedBrokers(bootstrap...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.ClientID("client"),
			kgo.HeartbeatInterval(200 * time.Millisecond), kgo.MetadataMinAge(200 * time.Millisecond),
			kgo.MetadataMaxAge(500 * time.Millisecond),
		}, more...)...)
		require.NoError(t, err)
		t.Cleanup(m.Close)
		members = append(members, m)
	}
	return members
}

// awaitStable waits until a group is stable with two members, and has the given number of
// partitions assigned.
func awaitStable(t *testing.T, c *kafka.Client, name string, partitions int) state.Group {
	t.Helper()
	return awaitGroup(t, c, name, func(g *state.Group) bool {
		n := 0
		for _, m := range g.Members {
			n += len(m.Assigned)
		}
		return g.State == state.GroupStable && len(g.Members) == 2 && n == partitions
	})
}

func awaitGroup(t *testing.T, c *kafka.Client, name string, ready func(*state.Group) bool) (group state.Group) {
	t.Helper()
	wait.UntilNil(t, "group "+name+" is ready", func() error {
		got, errs, err := c.DescribeGroups(t.Context(), []state.GroupListing{{Name: name}})
		require.NoError(t, err)
		group = got[0]
		if errs[0] == nil && !ready(&group) {
			return fmt.Errorf("it is %+v", group)
		}
		return errs[0]
	})
	return group
}

// leave lets all members leave, and waits until the group is empty.
func leave(t *testing.T, c *kafka.Client, name string, members []*kgo.Client) {
	t.Helper()
	for _, m := range members {
		m.LeaveGroup()
		m.Close()
	}
	awaitGroup(t, c, name, func(g *state.Group) bool { return g.State == state.GroupEmpty })
}
