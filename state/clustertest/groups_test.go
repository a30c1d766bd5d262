package clustertest_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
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
	if err != nil {
		t.Fatal(err)
	}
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
			if now.Type != state.ClassicGroup || now.ProtocolType != state.ConsumerProtocol || now.Assignor != string(a) || len(now.Members) != 2 {
				t.Fatalf("the group is %+v, want a classic group of 2 consumers with the assignor %s", now, a)
			}
			for _, m := range now.Members {
				if !slices.Equal(m.Topics, []string{topic}) || m.ClientID != "client" || m.Malformed != "" || m.Host == "" {
					t.Errorf("a member is %+v", m)
				}
			}
			grows(t, c, topic, a, now)
			leave(t, c, name, members)
		})
	}
	t.Run("one that rebalances", func(t *testing.T) { rebalancing(t, c, bootstrap) })
}

// grows adds partitions, and compares the group's new assignment with the prediction.
func grows(t *testing.T, c *kafka.Client, topic string, a consumers.Assignor, now state.Group) {
	t.Helper()
	predicted := consumers.Predict(a, &now, &state.Snapshot{Topics: []state.Topic{{Name: topic, Partitions: make([]state.Partition, 8)}}})
	errs, err := c.AddPartitions(t.Context(), []state.NewPartitions{{Topic: topic, Count: 8, Assignments: [][]state.BrokerID{{1}, {2}, {3}}}})
	if err != nil || errs[0] != nil {
		t.Fatalf("got %v, %v, want no error and errs[0] = nil", err, errs)
	}
	after := awaitStable(t, c, now.Name, 8)
	want, got := consumers.Assignment{}, consumers.Present(&after)
	for _, x := range predicted.Members {
		want[x.ID] = x.After
	}
	if a == consumers.Range || a == consumers.RoundRobin {
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("predicted, but not so: %s", diff)
		}
		return
	}
	lost := 0
	for _, x := range consumers.Compare(&now, got) {
		lost += len(x.Lost)
	}
	if g, w := lost, len(predicted.Moved); g != w {
		t.Errorf("%d partitions changed hands, and %d were predicted", g, w)
	}
}

// checkEmptyAndUnknownGroups checks how the client lists and describes the empty groups that groups
// has left, and groups that do not exist.
func checkEmptyAndUnknownGroups(t *testing.T, c *kafka.Client) {
	list, unread, err := c.ListGroups(t.Context())
	if err != nil || len(unread) > 0 {
		t.Fatalf("got %v, %+v, want no error and unread empty", err, unread)
	}
	var found []string
	for _, l := range list {
		if l.ProtocolType == state.ConsumerProtocol && (l.Type == state.ClassicGroup || l.Type == "") && l.State == state.GroupEmpty {
			found = append(found, l.Name)
		}
	}
	for _, a := range consumers.Assignors {
		if !slices.Contains(found, "group-"+string(a)) {
			t.Errorf("the empty group of %s is not in %+v", a, list)
		}
	}
	got, errs, err := c.DescribeGroups(t.Context(), []state.GroupListing{{Name: "group-range"}, {Name: "nobody"}, {Name: "nobody", Type: state.ConsumerGroup}, {Name: "group-range", Type: state.ConsumerGroup}})
	if err != nil || errs[0] != nil || got[0].State != state.GroupEmpty || len(got[0].Members) > 0 {
		t.Errorf("an empty group is %+v: %v %v", got, errs, err)
	}
	for _, err := range errs[1:] {
		var of *state.Error
		if !errors.As(err, &of) || of.Code != kerr.GroupIDNotFound.Code {
			t.Errorf("a group that is not there: %v", err)
		}
	}
}

// rebalancing checks that only the members' identities are known until the group's leader has
// assigned the partitions.
func rebalancing(t *testing.T, c *kafka.Client, bootstrap []string) {
	m, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.ClientID("client"))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(m.Close)
	req := kmsg.NewPtrJoinGroupRequest()
	req.Group, req.ProtocolType, req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = "half", state.ConsumerProtocol, 30_000, 30_000
	subscription := kmsg.NewConsumerMemberMetadata()
	subscription.Topics = []string{"t"}
	p := kmsg.NewJoinGroupRequestProtocol()
	p.Name, p.Metadata = "range", subscription.AppendTo(nil)
	req.Protocols = append(req.Protocols, p)
	// The first response only assigns the member's id (KIP-394), so joining takes two requests. A
	// coordinator that is still loading refuses both.
	wait.UntilNil(t, "the member has joined", func() error {
		resp, err := req.RequestWith(t.Context(), m)
		if err != nil {
			t.Fatal(err)
		}
		req.MemberID = resp.MemberID
		return kerr.ErrorForCode(resp.ErrorCode)
	})
	g := awaitGroup(t, c, "half", func(g *state.Group) bool { return g.State != state.GroupEmpty })
	if g.State != "CompletingRebalance" || g.Assignor != "" || len(g.Members) != 1 || g.Members[0].ID != req.MemberID || g.Members[0].Topics != nil || g.Members[0].Malformed != "" {
		t.Errorf("the group is %+v, want it to be completing a rebalance with no assignor, and one valid member %q without topics",
			g, req.MemberID)
	}
}

func TestAGroupThatTheCoordinatorAssignsInApacheKafka(t *testing.T) {
	k := realkafka.Shared(t)
	if k.Options.Major() < 4 {
		t.Skip("before 4.0 there is no such protocol by default")
	}
	c := dial(t, k.Bootstrap())
	create(t, c, "gt-next", 5, k.AwaitTopics)
	members := join(t, k.Bootstrap(), "group-next", "gt-next", 2, kgo.Balancers(kgo.StickyBalancer()), kgo.ServerSideBalancer())
	g := awaitStable(t, c, "group-next", 5)
	if g.Type != state.ConsumerGroup || g.Assignor != "uniform" || len(g.Members) != 2 || g.Members[0].Topics[0] != "gt-next" {
		t.Errorf("the group is %+v, want a consumer group with the uniform assignor, and 2 members that read gt-next", g)
	}
	listed, _, err := c.ListGroups(t.Context())
	if err != nil || !slices.ContainsFunc(listed, func(l state.GroupListing) bool { return l.Name == "group-next" && l.Type == state.ConsumerGroup }) {
		t.Errorf("it is listed as %+v: %v", listed, err)
	}
	leave(t, c, "group-next", members)
}

// create creates a topic with one replica per partition, and deletes it when the test ends.
func create(t *testing.T, c *kafka.Client, topic string, partitions int, awaitTopics func(context.Context, ...string) error) {
	t.Helper()
	n := state.NewTopic{Name: topic}
	for i := range partitions {
		n.Assignments = append(n.Assignments, []state.BrokerID{state.BrokerID(i%6 + 1)})
	}
	errs, err := c.CreateTopics(t.Context(), []state.NewTopic{n})
	if err != nil || errs[0] != nil {
		t.Fatalf("got %v, %v, want no error and errs[0] = nil", err, errs)
	}
	t.Cleanup(func() { remove(t, c, topic) })
	if err := awaitTopics(t.Context(), topic); err != nil {
		t.Fatal(err)
	}
}

// join lets clients join a group, one after another.
func join(t *testing.T, bootstrap []string, group, topic string, n int, more ...kgo.Opt) (members []*kgo.Client) {
	t.Helper()
	for range n {
		m, err := kgo.NewClient(append([]kgo.Opt{
			kgo.SeedBrokers(bootstrap...), kgo.ConsumerGroup(group), kgo.ConsumeTopics(topic), kgo.ClientID("client"),
			kgo.HeartbeatInterval(200 * time.Millisecond), kgo.MetadataMinAge(200 * time.Millisecond), kgo.MetadataMaxAge(500 * time.Millisecond),
		}, more...)...)
		if err != nil {
			t.Fatal(err)
		}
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
		if err != nil {
			t.Fatal(err)
		}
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
