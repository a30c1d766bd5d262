package kafka

import (
	"context"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// subscription encodes a member's metadata in a version of the protocol.
func subscription(version int16) []byte {
	rack := "r1"
	s := kmsg.NewConsumerMemberMetadata()
	s.Version, s.Topics, s.UserData, s.Generation, s.Rack = version, []string{"b", "a", "b"}, []byte("x"), 7, &rack
	o := kmsg.NewConsumerMemberMetadataOwnedPartition()
	o.Topic, o.Partitions = "a", []int32{1}
	s.OwnedPartitions = append(s.OwnedPartitions, o)
	return s.AppendTo(nil)
}

func assigned(version int16) []byte {
	a := kmsg.NewConsumerMemberAssignment()
	a.Version = version
	for _, name := range []string{"b", "a"} {
		t := kmsg.NewConsumerMemberAssignmentTopic()
		t.Topic, t.Partitions = name, []int32{2, 0, 2}
		a.Topics = append(a.Topics, t)
	}
	return a.AppendTo(nil)
}

func TestEveryVersionOfMemberMetadataIsRead(t *testing.T) {
	want := []state.TopicPartition{
		{Topic: "a", Partition: 0}, {Topic: "a", Partition: 2}, {Topic: "b", Partition: 0}, {Topic: "b", Partition: 2},
	}
	// This includes one version that does not exist yet. A new version only adds fields at the end.
	for version := range int16(5) {
		var m state.GroupMember
		decodeMember(&m, subscription(version), assigned(version))
		assert.Empty(t, m.Malformed, "version %d", version)
		assert.Equal(t, []string{"a", "b"}, m.Topics, "version %d", version)
		assert.Equal(t, want, m.Assigned, "version %d", version)
		assert.Equal(t, version >= 3, m.Rack == "r1", "version %d: %q", version, m.Rack)
	}
}

func TestAnEmptyAssignmentIsValid(t *testing.T) {
	var m state.GroupMember
	decodeMember(&m, subscription(1), nil)
	assert.Empty(t, m.Malformed)
	assert.Nil(t, m.Assigned)
}

func TestInvalidMemberMetadataIsMarkedAsMalformed(t *testing.T) {
	for name, c := range map[string][2][]byte{
		"an empty subscription":    {nil, assigned(0)},
		"a cut subscription":       {subscription(3)[:9], assigned(0)},
		"a negative version":       {[]byte("\xff\xff\x00\x00\x00\x00"), nil},
		"a count beyond the bytes": {[]byte("\x00\x00\x7f\xff\xff\xff"), nil},
		"a cut assignment":         {subscription(3), assigned(1)[:8]},
	} {
		t.Run(name, func(t *testing.T) {
			var m state.GroupMember
			decodeMember(&m, c[0], c[1])
			assert.NotEmpty(t, m.Malformed)
		})
	}
}

// FuzzReadMember checks that no metadata causes a panic, and that the topics are sorted.
func FuzzReadMember(f *testing.F) {
	for version := range int16(4) {
		f.Add(subscription(version), assigned(version))
	}
	f.Add([]byte("\x00\x00\x7f\xff\xff\xff"), []byte("\x00\x00\x00\x00\x00\x01\x00\x01t\x7f\xff\xff\xff"))
	f.Add([]byte("\xff\xff"), []byte("\x00\x01\x80\x00\x00\x00"))
	f.Fuzz(func(t *testing.T, subscription, assignment []byte) {
		var m state.GroupMember
		decodeMember(&m, subscription, assignment)
		assert.True(t, slices.IsSorted(m.Topics), "%q", m.Topics)
	})
}

// respondWith returns a requester that gives the same response to every request.
func respondWith(resp kmsg.Response) requester {
	return func(context.Context, kmsg.Request) (kmsg.Response, error) { return resp, nil }
}

func TestTheTasksOfAStreamsGroupReadTheirSourceTopics(t *testing.T) {
	group := kmsg.StreamsGroupDescribeResponseGroup{Members: make([]kmsg.StreamsGroupDescribeResponseGroupMember, 1)}
	group.Members[0].Assignment.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "0", Partitions: []int32{2}}}
	topology := &kmsg.StreamsGroupDescribeResponseGroupTopology{
		Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"a"}}, {SubtopologyID: "1", SourceTopics: []string{"b"}},
		},
	}
	for name, c := range map[string]struct {
		topology *kmsg.StreamsGroupDescribeResponseGroupTopology
		want     []state.TopicPartition
	}{
		"without a topology": {},
		"with a topology":    {topology, []state.TopicPartition{{Topic: "a", Partition: 2}}},
	} {
		t.Run(name, func(t *testing.T) {
			group.Topology = c.topology
			from := respondWith(&kmsg.StreamsGroupDescribeResponse{Groups: []kmsg.StreamsGroupDescribeResponseGroup{group}})
			g, err := describeStreamsGroup(t.Context(), from, state.GroupListing{})
			require.NoError(t, err)
			assert.Equal(t, c.want, g.Members[0].Assigned)
		})
	}
}

func TestAShareOrStreamsGroupThatTheResponseLeavesOutIsAnError(t *testing.T) {
	_, ofShare := describeShareGroup(t.Context(), respondWith(&kmsg.ShareGroupDescribeResponse{}), state.GroupListing{})
	_, ofStreams := describeStreamsGroup(t.Context(), respondWith(&kmsg.StreamsGroupDescribeResponse{}),
		state.GroupListing{})
	require.Error(t, ofShare)
	require.Error(t, ofStreams)
}

func TestAShareOrStreamsGroupHasTheStateThatItsCoordinatorReports(t *testing.T) {
	listing := state.GroupListing{Name: "g", State: "Empty"}
	share := &kmsg.ShareGroupDescribeResponse{
		Groups: []kmsg.ShareGroupDescribeResponseGroup{{GroupState: state.GroupStable}},
	}
	g, err := describeShareGroup(t.Context(), respondWith(share), listing)
	require.NoError(t, err)
	assert.Equal(t, "g", g.Name)
	assert.Equal(t, state.GroupStable, g.State)
	streams := &kmsg.StreamsGroupDescribeResponse{
		Groups: []kmsg.StreamsGroupDescribeResponseGroup{{State: state.GroupStable}},
	}
	g, err = describeStreamsGroup(t.Context(), respondWith(streams), listing)
	require.NoError(t, err)
	assert.Equal(t, "g", g.Name)
	assert.Equal(t, state.GroupStable, g.State)
}

func TestAMemberOfAShareOrConsumerGroupHasItsClientAndItsTopics(t *testing.T) {
	want := []state.GroupMember{{ID: "m", ClientID: "app", Host: "/10.0.0.1", Rack: "r1", Topics: []string{"a", "b"}}}
	subscribed := []string{"b", "a", "b"}
	share := &kmsg.ShareGroupDescribeResponse{Groups: []kmsg.ShareGroupDescribeResponseGroup{{
		Assignor: "simple",
		Members: []kmsg.ShareGroupDescribeResponseGroupMember{
			{MemberID: "m", ClientID: "app", ClientHost: "/10.0.0.1", RackID: new("r1"), SubscribedTopicNames: subscribed},
		},
	}}}
	g, err := describeShareGroup(t.Context(), respondWith(share), state.GroupListing{})
	require.NoError(t, err)
	assert.Equal(t, "simple", g.Assignor)
	assert.Equal(t, want, g.Members)
	consumer := &kmsg.ConsumerGroupDescribeResponse{Groups: []kmsg.ConsumerGroupDescribeResponseGroup{{
		AssignorName: "uniform",
		Members: []kmsg.ConsumerGroupDescribeResponseGroupMember{
			{MemberID: "m", ClientID: "app", ClientHost: "/10.0.0.1", RackID: new("r1"), SubscribedTopics: subscribed},
		},
	}}}
	g, err = describeConsumerGroup(t.Context(), respondWith(consumer), "g")
	require.NoError(t, err)
	assert.Equal(t, "uniform", g.Assignor)
	assert.Equal(t, want, g.Members)
}

func TestAMemberOfAStreamsGroupSubscribesToAllSourceAndRepartitionTopics(t *testing.T) {
	group := kmsg.StreamsGroupDescribeResponseGroup{Members: make([]kmsg.StreamsGroupDescribeResponseGroupMember, 1)}
	group.Members[0].Assignment.ActiveTasks = []kmsg.TaskIDs{{SubtopologyID: "1", Partitions: []int32{2}}}
	group.Topology = &kmsg.StreamsGroupDescribeResponseGroupTopology{
		Subtopologies: []kmsg.StreamsGroupDescribeResponseGroupTopologySubtopology{
			{SubtopologyID: "0", SourceTopics: []string{"orders"}},
			{SubtopologyID: "1", RepartitionSourceTopics: []kmsg.TopicInfo{{Topic: "by-customer"}}},
		},
	}
	from := respondWith(&kmsg.StreamsGroupDescribeResponse{Groups: []kmsg.StreamsGroupDescribeResponseGroup{group}})
	want := []state.GroupMember{
		{Topics: []string{"by-customer", "orders"}, Assigned: []state.TopicPartition{{Topic: "by-customer", Partition: 2}}},
	}
	g, err := describeStreamsGroup(t.Context(), from, state.GroupListing{})
	require.NoError(t, err)
	assert.Equal(t, want, g.Members)
}
