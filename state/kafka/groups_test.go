package kafka_test

import (
	"errors"
	"slices"
	"strings"
	"testing"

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
	m, err := kgo.NewClient(kgo.SeedBrokers(s.Bootstrap()...), kgo.ConsumerGroup("g"), kgo.ConsumeTopics("t"), kgo.Balancers(kgo.RangeBalancer()), kgo.InstanceID("i"), kgo.Rack("r1"))
	if err != nil {
		t.Fatal(err)
	}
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
	if err != nil {
		t.Fatal(err)
	}
	return got, errs
}

func TestAGroupIsReadWithItsMembers(t *testing.T) {
	_, c := withGroup(t)
	got, _ := describe(t, c, "g")
	m := got[0].Members[0]
	if got[0].Assignor != "range" || m.InstanceID != "i" || len(m.Assigned) != 3 || !slices.Equal(m.Topics, []string{"t"}) {
		t.Errorf("got %+v, want got[0].Assignor = %q, InstanceID = %q, len(Assigned) = 3 and Topics = %+v",
			got[0], "range", "i", []string{"t"})
	}
}

func TestAnUnauthorizedGroupHasAnError(t *testing.T) {
	for name, key := range map[string]int16{"its coordinator": findCoordinatorKey, "the group": describeGroupsKey} {
		s, _ := withGroup(t)
		// Without the listing, the client does not know the group's coordinator.
		s.InjectFault(sandbox.Fault{Key: listGroupsKey, Code: kerr.ClusterAuthorizationFailed.Code})
		s.InjectFault(sandbox.Fault{Key: key, Code: kerr.GroupAuthorizationFailed.Code})
		_, errs := describe(t, connect(t, s), "g")
		var of *state.Error
		if !errors.As(errs[0], &of) || of.Code != kerr.GroupAuthorizationFailed.Code {
			t.Errorf("%s: got %v, want GROUP_AUTHORIZATION_FAILED", name, errs[0])
		}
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
		s, c := withGroup(t)
		s.InjectFault(sandbox.Fault{Key: fault[0], Code: fault[1], Times: 1})
		list, unread, err := c.ListGroups(t.Context())
		if err != nil || len(unread) > 0 || len(list) != 1 || list[0].Name != "g" {
			t.Errorf("%s: got %v %v %v, want no error, unread empty, len(list) = 1 and list[0].Name = %q", name, list, unread, err, "g")
		}
		if _, errs := describe(t, c, "g"); errs[0] != nil {
			t.Errorf("%s: %v", name, errs[0])
		}
	}
}

func TestABrokerThatDoesNotListItsGroupsIsReported(t *testing.T) {
	s, c := withGroup(t)
	s.InjectFault(sandbox.Fault{Key: listGroupsKey, Brokers: []state.BrokerID{2}, Code: kerr.ClusterAuthorizationFailed.Code})
	_, unread, err := c.ListGroups(t.Context())
	if err != nil || len(unread) != 1 || unread[0].Name != "2" || !strings.Contains(unread[0].Reason, "CLUSTER_AUTHORIZATION_FAILED") {
		t.Errorf("got %v %v, want no error, len(unread) = 1, unread[0].Name = %q and %q in unread[0].Reason",
			unread, err, "2", "CLUSTER_AUTHORIZATION_FAILED")
	}
}

// Asking for a group's coordinator makes Kafka create __consumer_offsets.
func TestNoCoordinatorIsRequestedIfThereAreNoGroups(t *testing.T) {
	s := start(t, nil)
	s.InjectFault(sandbox.Fault{Key: findCoordinatorKey, Code: kerr.CoordinatorNotAvailable.Code})
	_, errs := describe(t, connect(t, s), "g")
	var of *state.Error
	if !errors.As(errs[0], &of) || of.Code != kerr.GroupIDNotFound.Code {
		t.Errorf("got %v, want GROUP_ID_NOT_FOUND", errs[0])
	}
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
		"classic and empty":       {faults{classic(kmsg.DescribeGroupsResponseGroup{State: "Empty"}), exists}, "", "classic"},
		"dead, with a member":     {faults{classic(dying), exists}, "", "classic"},
		"of the new protocol":     {faults{dead, exists}, "", "consumer"},
		"listed as classic":       {faults{dead, exists}, state.ClassicGroup, "GROUP_ID_NOT_FOUND"},
		"the new protocol is off": {faults{dead, refuse(kmsg.ConsumerGroupDescribe, kerr.UnsupportedVersion)}, "", "GROUP_ID_NOT_FOUND"},
		"no second answer":        {faults{dead, hang(kmsg.ConsumerGroupDescribe)}, "", "no answer"},
		"hidden": {
			faults{classic(kmsg.DescribeGroupsResponseGroup{State: "Dead", ErrorCode: kerr.GroupAuthorizationFailed.Code}), exists},
			"", "GROUP_AUTHORIZATION_FAILED",
		},
		"left out":                     {faults{rewrite(func(r *kmsg.DescribeGroupsResponse) { r.Groups = nil })}, "", "does not mention"},
		"left out in the new protocol": {faults{rewrite(func(r *kmsg.ConsumerGroupDescribeResponse) { r.Groups = nil })}, state.ConsumerGroup, "does not mention"},
	} {
		withFaults(t, append(c.faults, listGroup), func(t *testing.T, _ networked, client *kafka.Client) {
			groups, errs, err := client.DescribeGroups(t.Context(), []state.GroupListing{{Name: "g", Type: c.listed}})
			must(t, err)
			got := string(groups[0].Type)
			if errs[0] != nil {
				got = errs[0].Error()
			}
			if !strings.Contains(got, c.want) {
				t.Errorf("%s: got %q, want %q", name, got, c.want)
			}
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
		others := refuse(kmsg.DescribeGroups, kerr.NotCoordinator)
		others.Brokers = state.Without([]state.BrokerID{1, 2, 3, 4, 5, 6}, []state.BrokerID{coordinator})
		described := rewrite(func(r *kmsg.DescribeGroupsResponse) { r.Groups = []kmsg.DescribeGroupsResponseGroup{{State: "Empty"}} })
		described.Brokers = []state.BrokerID{coordinator}
		withFaults(t, faults{listed, found, others, described}, func(t *testing.T, n networked, c *kafka.Client) {
			if _, errs := describe(t, c, "g"); errs[0] != nil || len(n.Requests(findCoordinatorKey)) != lookups {
				t.Errorf("at broker %d: %v, after %d lookups", coordinator, errs[0], len(n.Requests(findCoordinatorKey)))
			}
		})
	}
}

func TestAGroupIsListedOnceWithItsTypeAndState(t *testing.T) {
	onEveryBroker := rewrite(func(r *kmsg.ListGroupsResponse) {
		r.Groups = []kmsg.ListGroupsResponseGroup{{Group: "g", GroupType: "classic", ProtocolType: "connect", GroupState: "Stable"}}
	})
	withFaults(t, faults{onEveryBroker}, func(t *testing.T, _ networked, c *kafka.Client) {
		want := []state.GroupListing{{Name: "g", Type: state.ClassicGroup, ProtocolType: "connect", State: state.GroupStable}}
		if got, unread, err := c.ListGroups(t.Context()); err != nil || len(unread) > 0 || !slices.Equal(got, want) {
			t.Errorf("got %+v, %v, %v, want no error, unread empty and got = %v", got, unread, err, want)
		}
	})
}
