package sandbox_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/wait"
)

// The keys of the requests that these tests are about.
const (
	keyDescribeConfigs = int16(kmsg.DescribeConfigs)
	keyDelete          = int16(kmsg.DeleteTopics)
	keyGrow            = int16(kmsg.CreatePartitions)
	keyReassign        = int16(kmsg.AlterPartitionAssignments)
)

func TestARequestThatFailsDoesNothing(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.InjectFault(sandbox.Fault{Key: keyReassign, Code: kerr.InvalidReplicaAssignment.Code, Times: 2})
	for range 2 {
		code, _ := l.reassign("t", 0, ids(1, 3))
		assert.Equal(t, kerr.InvalidReplicaAssignment.Code, code)
	}
	l.is("t", 0, ids(1, 2), ids(1, 2))
	l.move("t", 0, 1, 3)
}

func TestEveryRequestCanBeMadeToFail(t *testing.T) {
	l := newLab(t)
	del := kmsg.NewPtrDeleteTopicsRequest()
	del.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: new("t")}}
	l.InjectFault(sandbox.Fault{Key: keyDelete, Code: kerr.NotController.Code, Times: 1})
	out := ask[*kmsg.DeleteTopicsResponse](l, 1, del).Topics
	require.Len(t, out, 1)
	assert.Equal(t, kerr.NotController.Code, out[0].ErrorCode)
	assert.Equal(t, "t", *out[0].Topic)
	elect := kmsg.NewPtrElectLeadersRequest()
	elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: ids(3, 4)}}
	l.InjectFault(sandbox.Fault{Key: kmsg.ElectLeaders.Int16(), Code: kerr.ClusterAuthorizationFailed.Code, Times: 1})
	e := ask[*kmsg.ElectLeadersResponse](l, 1, elect)
	assert.Equal(t, kerr.ClusterAuthorizationFailed.Code, e.ErrorCode)
	require.Len(t, e.Topics[0].Partitions, 2)
	assert.Equal(t, int32(4), e.Topics[0].Partitions[1].Partition)
	assert.Equal(t, kerr.ClusterAuthorizationFailed.Code, e.Topics[0].Partitions[1].ErrorCode)
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKeys = []string{"g"}
	l.InjectFault(sandbox.Fault{Key: kmsg.FindCoordinator.Int16(), Code: kerr.CoordinatorNotAvailable.Code, Times: 1})
	f := ask[*kmsg.FindCoordinatorResponse](l, 1, find).Coordinators
	require.Len(t, f, 1)
	assert.Equal(t, "g", f[0].Key)
	assert.Equal(t, kerr.CoordinatorNotAvailable.Code, f[0].ErrorCode)
}

func TestAFaultAffectsOnlyItsRequestsAndBrokers(t *testing.T) {
	l := newLab(t)
	l.create("a", ids(1, 2))
	l.create("b", ids(1, 2))
	ofB := func(r kmsg.Request) bool { return r.(*kmsg.AlterPartitionAssignmentsRequest).Topics[0].Topic == "b" }
	remove := l.InjectFault(sandbox.Fault{
		Key: keyReassign, Only: ofB, Brokers: []state.BrokerID{2}, Code: kerr.ClusterAuthorizationFailed.Code,
	})
	l.move("a", 0, 1, 3)
	code, _ := l.reassign("b", 0, ids(1, 3))
	assert.Equal(t, kerr.ClusterAuthorizationFailed.Code, code)
	resp, err := try(l, 4, reassignment("b", 0, ids(1, 3)))
	require.NoError(t, err, "by broker 4")
	assert.Zero(t, resp.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode, "by broker 4")
	remove()
	l.move("b", 0, 1, 3)
}

func TestAWriteTakesEffectIfOnlyItsResponseIsLost(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.InjectFault(sandbox.Fault{Key: keyReassign, NoResponse: true, Times: 1})
	_, err := try(l, 2, reassignment("t", 0, ids(1, 3)))
	require.Error(t, err, "a response came")
	l.pass(time.Second)
	l.is("t", 0, ids(1, 3), ids(1, 3))
	l.InjectFault(sandbox.Fault{Key: keyReassign, NoRequest: true, Times: 1})
	_, err = try(l, 2, reassignment("t", 0, ids(1, 4)))
	require.Error(t, err, "a response came")
	l.is("t", 0, ids(1, 3), ids(1, 3))
}

func TestADelayFollowsTheClock(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	remove := l.InjectFault(sandbox.Fault{Key: keyReassign, Delay: 30 * time.Second})
	responded := make(chan error)
	go func() {
		_, err := try(l, 2, reassignment("t", 0, ids(1, 3)))
		responded <- err
	}()
	wait.Until(t, "the request is delayed", func() bool { return l.clock.Sleeping() > 0 })
	l.pass(29 * time.Second)
	l.is("t", 0, ids(1, 2), ids(1, 2))
	l.pass(time.Second)
	require.NoError(t, <-responded)
	remove()
	l.pass(time.Second)
	l.is("t", 0, ids(1, 3), ids(1, 3))
}

func TestAQuotaSetsTheThrottleTime(t *testing.T) {
	l := newLab(t)
	l.InjectFault(sandbox.Fault{Key: kmsg.DescribeCluster.Int16(), Throttle: 15 * time.Millisecond, Times: 1})
	assert.Equal(t, int32(15),
		ask[*kmsg.DescribeClusterResponse](l, 1, kmsg.NewPtrDescribeClusterRequest()).ThrottleMillis)
	assert.Zero(t, ask[*kmsg.DescribeClusterResponse](l, 1, kmsg.NewPtrDescribeClusterRequest()).ThrottleMillis)
}

func TestAHiddenConfigShowsItsOldValueForAWhile(t *testing.T) {
	l := newLab(t)
	l.HideConfig(state.FollowerRate, time.Second, 2)
	l.mustSet(3, brokerRes, "3", state.FollowerRate, "5")
	_, source := l.config(3, brokerRes, "3", state.FollowerRate)
	assert.Zero(t, source, "it shows before its time")
	l.pass(time.Second)
	_, source = l.config(3, brokerRes, "3", state.FollowerRate)
	assert.Zero(t, source, "it shows at the second read")
	value, _ := l.config(3, brokerRes, "3", state.FollowerRate)
	assert.Equal(t, "5", value)
}

func TestConfigsThatMayNotBeRead(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1))
	l.DenyConfigs("t")
	req := kmsg.NewPtrDescribeConfigsRequest()
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName = topicRes, "t"
	req.Resources = append(req.Resources, r)
	out := ask[*kmsg.DescribeConfigsResponse](l, 1, req).Resources[0]
	assert.Equal(t, kerr.TopicAuthorizationFailed.Code, out.ErrorCode)
	assert.Empty(t, out.Configs)
	assert.Nil(t, l.Snapshot().Topic("t").Config, "the snapshot has its configs")
}

func TestTheRequestLogListsWrites(t *testing.T) {
	l := newLab(t)
	l.create("a", ids(1, 2))
	l.create("b", ids(1, 2))
	l.ForgetRequests()
	l.StallMove("a", 0)
	l.config(1, topicRes, "a", "retention.ms")
	dry := kmsg.NewPtrCreatePartitionsRequest()
	dry.ValidateOnly = true
	ask[*kmsg.CreatePartitionsResponse](l, 1, dry)
	ask[*kmsg.AlterClientQuotasResponse](l, 1, &kmsg.AlterClientQuotasRequest{ValidateOnly: true})
	require.Empty(t, l.Writes())
	l.move("a", 0, 1, 3)
	code, text := l.grow("b", 2)
	require.Zero(t, code, text)
	w := l.Writes()
	require.Len(t, w, 2)
	require.Equal(t, keyReassign, w[0].Key)
	require.Equal(t, state.BrokerID(2), w[0].Broker)
	require.Empty(t, w[0].InFlight)
	require.Equal(t, keyGrow, w[1].Key)
	assert.Equal(t, []string{"a"}, w[1].InFlight, "topics in flight at the second")
	assert.Equal(t, ids(1, 3), w[0].Message.(*kmsg.AlterPartitionAssignmentsRequest).Topics[0].Partitions[0].Replicas,
		"what was asked")
	assert.Len(t, l.Requests(keyDescribeConfigs), 1, "reads of configs")
}

func TestAForeignReassignmentIsNotLogged(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.ForgetRequests()
	require.NoError(t, l.ForeignReassignment("t", 0, 3, 4))
	require.Error(t, l.ForeignReassignment("t", 0, 99), "broker 99 was taken")
	l.is("t", 0, ids(3, 4, 1, 2), ids(1, 2))
	assert.Empty(t, l.Writes(), "requests that write")
}

func TestDroppedConnectionsCanBeOpenedAgain(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.DropConnections(2)
	l.move("t", 0, 1, 3)
}

func TestForeignChangesTakeEffectAndAreNotLogged(t *testing.T) {
	l := newLab(t)
	l.create("a", ids(1, 2))
	l.create("b", ids(1, 2))
	l.ForgetRequests()
	value := "7"
	for what, err := range map[string]error{
		"delete": l.ForeignDelete("a"),
		"grow":   l.ForeignPartitions("b", 4),
		"a topic's config": l.ForeignConfig(state.ConfigResource{Type: state.TopicResource, Name: "b"},
			"retention.ms", &value),
		"a broker's config": l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "4"},
			state.LeaderRate, &value),
		"everyone's config":  l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource}, state.FollowerRate, &value),
		"start of a move":    l.ForeignReassignment("b", 0, 3, 4),
		"cancel of the move": l.ForeignReassignment("b", 0),
	} {
		t.Run(what, func(t *testing.T) {
			require.NoError(t, err)
		})
	}
	require.Error(t, l.ForeignDelete("a"))
	require.Error(t, l.ForeignPartitions("b", 1))
	require.Error(t, l.ForeignReassignment("b", 0))
	assert.Empty(t, l.Writes(), "requests that write")
	snap := l.Snapshot()
	require.Len(t, snap.Topics, 1)
	require.Len(t, snap.Topics[0].Partitions, 4)
	assert.Equal(t, state.ConfigValue{Value: "7", Source: state.SourceTopic}, snap.Topics[0].Config["retention.ms"],
		"the topic's config")
	assert.Equal(t, state.ConfigValue{Value: "7", Source: state.SourceBroker}, snap.Brokers[3].Config[state.LeaderRate],
		"the broker's config")
	assert.Equal(t, state.ConfigValue{Value: "7", Source: state.SourceCluster}, snap.Brokers[3].Config[state.FollowerRate],
		"everyone's config")
}

func TestABrokerThatIsCutOffRespondsToNothing(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	remove := l.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Brokers: []state.BrokerID{3}, NoRequest: true})
	_, err := try(l, 3, kmsg.NewPtrDescribeClusterRequest())
	require.Error(t, err, "it responds")
	remove()
	ask[*kmsg.DescribeClusterResponse](l, 3, kmsg.NewPtrDescribeClusterRequest())
}

func TestAnOrderlyShutdownIsKnownAtOnce(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(6, 1))
	require.NoError(t, l.StopBroker(6))
	l.is("t", 0, ids(6, 1), ids(1))
	l.leads("t", 0, 1)
	l.restart(6)
	l.is("t", 0, ids(6, 1), ids(1, 6))
}

func TestOnlyAKnownBrokerCanBeReconnected(t *testing.T) {
	l := newLab(t)
	require.NoError(t, l.Reconnect(1), "broker 1 exists, but Reconnect fails")
	require.Error(t, l.Reconnect(99), "broker 99 does not exist, but Reconnect succeeds")
}
