package kafka_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/wait"
)

// Keys of the requests about groups.
const (
	findCoordinatorKey = int16(kmsg.FindCoordinator)
	describeGroupsKey  = int16(kmsg.DescribeGroups)
	listGroupsKey      = int16(kmsg.ListGroups)
)

// withGroup starts a sandbox in which a real client is the only member of a group.
func withGroup(t *testing.T) (*sandbox.Sandbox, *kafka.Client) {
	t.Helper()
	s := start(t, topics([]string{"t"}, 3))
	m, err := kgo.NewClient(kgo.SeedBrokers(s.Bootstrap()...), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"),
		kgo.Balancers(kgo.RangeBalancer()), kgo.InstanceID("i"), kgo.Rack("r1"))
	require.NoError(t, err)
	t.Cleanup(m.Close)
	c := connect(t, s)
	wait.Until(t, "the group is stable", func() bool {
		got, errs := describe(t, c, "g")
		return errs[0] == nil && got[0].State == state.GroupStable
	})
	return s, c
}

func describe(t *testing.T, c *kafka.Client, names ...string) ([]state.Group, []error) {
	t.Helper()
	var list []state.GroupListing
	for _, name := range names {
		list = append(list, state.GroupListing{Name: name})
	}
	got, errs, err := c.DescribeGroups(t.Context(), list)
	require.NoError(t, err)
	return got, errs
}

func TestAGroupIsReadWithItsMembers(t *testing.T) {
	_, c := withGroup(t)
	got, _ := describe(t, c, "g")
	m := got[0].Members[0]
	assert.Equal(t, "range", got[0].Assignor)
	assert.Equal(t, "i", m.InstanceID)
	assert.Len(t, m.Assigned, 3)
	assert.Equal(t, []string{"t"}, m.Topics)
}

func TestAnUnauthorizedGroupHasAnError(t *testing.T) {
	for name, key := range map[string]int16{"its coordinator": findCoordinatorKey, "the group": describeGroupsKey} {
		t.Run(name, func(t *testing.T) {
			s, _ := withGroup(t)
			// Without the listing, the client does not know the group's coordinator.
			s.InjectFault(sandbox.Fault{Key: listGroupsKey, Code: kerr.ClusterAuthorizationFailed.Code})
			s.InjectFault(sandbox.Fault{Key: key, Code: kerr.GroupAuthorizationFailed.Code})
			_, errs := describe(t, connect(t, s), "g")
			var of *state.Error
			require.ErrorAs(t, errs[0], &of)
			assert.Equal(t, kerr.GroupAuthorizationFailed.Code, of.Code)
		})
	}
}

// A coordinator that is loading, or has moved, is asked again.
func TestACoordinatorThatIsNotReadyIsAskedAgain(t *testing.T) {
	for name, fault := range map[string][2]int16{
		"none is known":                {findCoordinatorKey, kerr.CoordinatorNotAvailable.Code},
		"it has moved":                 {describeGroupsKey, kerr.NotCoordinator.Code},
		"it loads":                     {describeGroupsKey, kerr.CoordinatorLoadInProgress.Code},
		"it loads, asked for its list": {listGroupsKey, kerr.CoordinatorLoadInProgress.Code},
	} {
		t.Run(name, func(t *testing.T) {
			s, c := withGroup(t)
			s.InjectFault(sandbox.Fault{Key: fault[0], Code: fault[1], Times: 1})
			list, unread, err := c.ListGroups(t.Context())
			require.NoError(t, err)
			assert.Empty(t, unread)
			require.Len(t, list, 1)
			assert.Equal(t, "g", list[0].Name)
			_, errs := describe(t, c, "g")
			require.NoError(t, errs[0])
		})
	}
}

func TestABrokerThatDoesNotListItsGroupsIsReported(t *testing.T) {
	s, c := withGroup(t)
	s.InjectFault(sandbox.Fault{
		Key: listGroupsKey, Brokers: []state.BrokerID{2}, Code: kerr.ClusterAuthorizationFailed.Code,
	})
	_, unread, err := c.ListGroups(t.Context())
	require.NoError(t, err)
	require.Len(t, unread, 1)
	assert.Equal(t, "2", unread[0].Name)
	assert.Contains(t, unread[0].Reason, "CLUSTER_AUTHORIZATION_FAILED")
}

// Asking for a group's coordinator makes Kafka create __consumer_offsets.
func TestNoCoordinatorIsRequestedIfThereAreNoGroups(t *testing.T) {
	s := start(t, nil)
	s.InjectFault(sandbox.Fault{Key: findCoordinatorKey, Code: kerr.CoordinatorNotAvailable.Code})
	_, errs := describe(t, connect(t, s), "g")
	var of *state.Error
	require.ErrorAs(t, errs[0], &of)
	assert.Equal(t, kerr.GroupIDNotFound.Code, of.Code)
}

// listGroup makes the brokers list the group "g".
var listGroup = rewrite(func(r *kmsg.ListGroupsResponse) { r.Groups = []kmsg.ListGroupsResponseGroup{{Group: "g"}} })

func TestAGroupIsMissingOnlyIfBothProtocolsSaySo(t *testing.T) {
	classic := func(g kmsg.DescribeGroupsResponseGroup) sandbox.Fault {
		return rewrite(func(r *kmsg.DescribeGroupsResponse) { r.Groups = []kmsg.DescribeGroupsResponseGroup{g} })
	}
	dead := classic(kmsg.DescribeGroupsResponseGroup{State: "Dead"})
	dying := kmsg.DescribeGroupsResponseGroup{State: "Dead", Members: make([]kmsg.DescribeGroupsResponseGroupMember, 1)}
	exists := rewrite(func(r *kmsg.ConsumerGroupDescribeResponse) {
		r.Groups = []kmsg.ConsumerGroupDescribeResponseGroup{{Group: "g"}}
	})
	for name, c := range map[string]struct {
		faults faults
		listed state.GroupType
		want   string
	}{
		"classic and empty":   {faults{classic(kmsg.DescribeGroupsResponseGroup{State: "Empty"}), exists}, "", "classic"},
		"dead, with a member": {faults{classic(dying), exists}, "", "classic"},
		"of the new protocol": {faults{dead, exists}, "", "consumer"},
		"listed as classic":   {faults{dead, exists}, state.ClassicGroup, "GROUP_ID_NOT_FOUND"},
		"the new protocol is off": {
			faults{dead, refuse(kmsg.ConsumerGroupDescribe, kerr.UnsupportedVersion)},
			"",
			"GROUP_ID_NOT_FOUND",
		},
		"no second response": {faults{dead, hang(kmsg.ConsumerGroupDescribe)}, "", "no response"},
		"hidden": {
			faults{
				classic(kmsg.DescribeGroupsResponseGroup{State: "Dead", ErrorCode: kerr.GroupAuthorizationFailed.Code}), exists,
			},
			"", "GROUP_AUTHORIZATION_FAILED",
		},
		"left out": {
			faults{rewrite(func(r *kmsg.DescribeGroupsResponse) { r.Groups = nil })},
			"",
			"does not mention",
		},
		"left out in the new protocol": {
			faults{rewrite(func(r *kmsg.ConsumerGroupDescribeResponse) { r.Groups = nil })},
			state.ConsumerGroup,
			"does not mention",
		},
	} {
		t.Run(name, func(t *testing.T) {
			withFaults(t, append(c.faults, listGroup), func(t *testing.T, _ networked, client *kafka.Client) {
				groups, errs, err := client.DescribeGroups(t.Context(), []state.GroupListing{{Name: "g", Type: c.listed}})
				require.NoError(t, err)
				got := string(groups[0].Type)
				if errs[0] != nil {
					got = errs[0].Error()
				}
				assert.Contains(t, got, c.want)
			})
		})
	}
}

func TestAGroupIsReadFromTheBrokerThatListedItUntilItMoves(t *testing.T) {
	listed := listGroup
	listed.Brokers = []state.BrokerID{2}
	found := rewrite(func(r *kmsg.FindCoordinatorResponse) {
		r.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{NodeID: 5}}
	})
	for coordinator, lookups := range map[state.BrokerID]int{2: 0, 5: 1} {
		t.Run(fmt.Sprintf("coordinator=%v", coordinator), func(t *testing.T) {
			others := refuse(kmsg.DescribeGroups, kerr.NotCoordinator)
			others.Brokers = state.Without([]state.BrokerID{1, 2, 3, 4, 5, 6}, []state.BrokerID{coordinator})
			described := rewrite(func(r *kmsg.DescribeGroupsResponse) {
				r.Groups = []kmsg.DescribeGroupsResponseGroup{{State: "Empty"}}
			})
			described.Brokers = []state.BrokerID{coordinator}
			withFaults(t, faults{listed, found, others, described}, func(t *testing.T, n networked, c *kafka.Client) {
				_, errs := describe(t, c, "g")
				require.NoError(t, errs[0])
				assert.Len(t, n.Requests(findCoordinatorKey), lookups)
			})
		})
	}
}

func TestAGroupIsListedOnceWithItsTypeAndState(t *testing.T) {
	onEveryBroker := rewrite(func(r *kmsg.ListGroupsResponse) {
		r.Groups = []kmsg.ListGroupsResponseGroup{
			{Group: "g", GroupType: "classic", ProtocolType: "connect", GroupState: "Stable"},
		}
	})
	withFaults(t, faults{onEveryBroker}, func(t *testing.T, _ networked, c *kafka.Client) {
		want := []state.GroupListing{{Name: "g", Type: state.ClassicGroup, ProtocolType: "connect", State: state.GroupStable}}
		got, unread, err := c.ListGroups(t.Context())
		require.NoError(t, err)
		assert.Empty(t, unread)
		assert.Equal(t, want, got)
	})
}
