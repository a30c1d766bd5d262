package sandbox_test

import (
	"testing"
	"time"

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
		if code, _ := l.reassign("t", 0, ids(1, 3)); code != kerr.InvalidReplicaAssignment.Code {
			t.Errorf("code %d", code)
		}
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
	if len(out) != 1 || out[0].ErrorCode != kerr.NotController.Code || *out[0].Topic != "t" {
		t.Errorf("got %+v, want length = 1, out[0].ErrorCode = %v and out[0].Topic = %q", out, kerr.NotController.Code, "t")
	}
	elect := kmsg.NewPtrElectLeadersRequest()
	elect.Topics = []kmsg.ElectLeadersRequestTopic{{Topic: "t", Partitions: ids(3, 4)}}
	l.InjectFault(sandbox.Fault{Key: kmsg.ElectLeaders.Int16(), Code: kerr.ClusterAuthorizationFailed.Code, Times: 1})
	e := ask[*kmsg.ElectLeadersResponse](l, 1, elect)
	if e.ErrorCode != kerr.ClusterAuthorizationFailed.Code || len(e.Topics[0].Partitions) != 2 || e.Topics[0].Partitions[1].Partition != 4 || e.Topics[0].Partitions[1].ErrorCode != kerr.ClusterAuthorizationFailed.Code {
		t.Errorf("got %+v, want ErrorCode = %v, len(Topics[0].Partitions) = 2, Topics[0].Partitions[1].Partition = 4 and Topics[0].Partitions[1].ErrorCode = %v",
			e, kerr.ClusterAuthorizationFailed.Code, kerr.ClusterAuthorizationFailed.Code)
	}
	find := kmsg.NewPtrFindCoordinatorRequest()
	find.CoordinatorKeys = []string{"g"}
	l.InjectFault(sandbox.Fault{Key: kmsg.FindCoordinator.Int16(), Code: kerr.CoordinatorNotAvailable.Code, Times: 1})
	f := ask[*kmsg.FindCoordinatorResponse](l, 1, find).Coordinators
	if len(f) != 1 || f[0].Key != "g" || f[0].ErrorCode != kerr.CoordinatorNotAvailable.Code {
		t.Errorf("got %+v, want length = 1, f[0].Key = %q and f[0].ErrorCode = %v", f, "g", kerr.CoordinatorNotAvailable.Code)
	}
}

func TestAFaultAffectsOnlyItsRequestsAndBrokers(t *testing.T) {
	l := newLab(t)
	l.create("a", ids(1, 2))
	l.create("b", ids(1, 2))
	ofB := func(r kmsg.Request) bool { return r.(*kmsg.AlterPartitionAssignmentsRequest).Topics[0].Topic == "b" }
	remove := l.InjectFault(sandbox.Fault{Key: keyReassign, Only: ofB, Brokers: []state.BrokerID{2}, Code: kerr.ClusterAuthorizationFailed.Code})
	l.move("a", 0, 1, 3)
	if code, _ := l.reassign("b", 0, ids(1, 3)); code != kerr.ClusterAuthorizationFailed.Code {
		t.Errorf("code %d", code)
	}
	if resp, err := try(l, 4, reassignment("b", 0, ids(1, 3))); err != nil || resp.(*kmsg.AlterPartitionAssignmentsResponse).ErrorCode != 0 {
		t.Errorf("by broker 4: %v %v", resp, err)
	}
	remove()
	l.move("b", 0, 1, 3)
}

func TestAWriteTakesEffectIfOnlyItsAnswerIsLost(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.InjectFault(sandbox.Fault{Key: keyReassign, NoAnswer: true, Times: 1})
	if resp, err := try(l, 2, reassignment("t", 0, ids(1, 3))); err == nil {
		t.Fatalf("an answer came: %v", resp)
	}
	l.pass(time.Second)
	l.is("t", 0, ids(1, 3), ids(1, 3))
	l.InjectFault(sandbox.Fault{Key: keyReassign, NoRequest: true, Times: 1})
	if resp, err := try(l, 2, reassignment("t", 0, ids(1, 4))); err == nil {
		t.Fatalf("an answer came: %v", resp)
	}
	l.is("t", 0, ids(1, 3), ids(1, 3))
}

func TestADelayFollowsTheClock(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	remove := l.InjectFault(sandbox.Fault{Key: keyReassign, Delay: 30 * time.Second})
	answered := make(chan error)
	go func() {
		_, err := try(l, 2, reassignment("t", 0, ids(1, 3)))
		answered <- err
	}()
	wait.Until(t, "the request is delayed", func() bool { return l.clock.Sleeping() > 0 })
	l.pass(29 * time.Second)
	l.is("t", 0, ids(1, 2), ids(1, 2))
	l.pass(time.Second)
	if err := <-answered; err != nil {
		t.Fatal(err)
	}
	remove()
	l.pass(time.Second)
	l.is("t", 0, ids(1, 3), ids(1, 3))
}

func TestAQuotaSetsTheThrottleTime(t *testing.T) {
	l := newLab(t)
	l.InjectFault(sandbox.Fault{Key: kmsg.DescribeCluster.Int16(), Throttle: 15 * time.Millisecond, Times: 1})
	same(t, "throttle time", ask[*kmsg.DescribeClusterResponse](l, 1, kmsg.NewPtrDescribeClusterRequest()).ThrottleMillis, int32(15))
	same(t, "throttle time", ask[*kmsg.DescribeClusterResponse](l, 1, kmsg.NewPtrDescribeClusterRequest()).ThrottleMillis, int32(0))
}

func TestAHiddenConfigShowsItsOldValueForAWhile(t *testing.T) {
	l := newLab(t)
	l.HideConfig(state.FollowerRate, time.Second, 2)
	l.mustSet(3, brokerRes, "3", state.FollowerRate, "5")
	if _, source := l.config(3, brokerRes, "3", state.FollowerRate); source != 0 {
		t.Error("it shows before its time")
	}
	l.pass(time.Second)
	if _, source := l.config(3, brokerRes, "3", state.FollowerRate); source != 0 {
		t.Error("it shows at the second read")
	}
	if value, _ := l.config(3, brokerRes, "3", state.FollowerRate); value != "5" {
		t.Errorf("the third read shows %q", value)
	}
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
	same(t, "code and configs", []any{out.ErrorCode, len(out.Configs)}, []any{kerr.TopicAuthorizationFailed.Code, 0})
	if l.Snapshot().Topic("t").Config != nil {
		t.Error("the snapshot has its configs")
	}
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
	if w := l.Writes(); len(w) != 0 {
		t.Fatalf("got %+v, want none", w)
	}
	l.move("a", 0, 1, 3)
	if code, text := l.grow("b", 2); code != 0 {
		t.Fatalf("got %v, %v, want code = 0", code, text)
	}
	w := l.Writes()
	if len(w) != 2 || w[0].Key != keyReassign || w[0].Broker != 2 || len(w[0].InFlight) != 0 || w[1].Key != keyGrow {
		t.Fatalf("got %+v, want length = 2, w[0].Key = %v, w[0].Broker = 2, w[0].InFlight empty and w[1].Key = %v",
			w, keyReassign, keyGrow)
	}
	same(t, "topics in flight at the second", w[1].InFlight, []string{"a"})
	same(t, "what was asked", w[0].Message.(*kmsg.AlterPartitionAssignmentsRequest).Topics[0].Partitions[0].Replicas, ids(1, 3))
	same(t, "reads of configs", len(l.Requests(keyDescribeConfigs)), 1)
}

func TestAForeignReassignmentIsNotLogged(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	l.ForgetRequests()
	if err := l.ForeignReassignment("t", 0, 3, 4); err != nil {
		t.Fatal(err)
	}
	if err := l.ForeignReassignment("t", 0, 99); err == nil {
		t.Error("broker 99 was taken")
	}
	l.is("t", 0, ids(3, 4, 1, 2), ids(1, 2))
	same(t, "requests that write", len(l.Writes()), 0)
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
		"delete":             l.ForeignDelete("a"),
		"grow":               l.ForeignPartitions("b", 4),
		"a topic's config":   l.ForeignConfig(state.ConfigResource{Type: state.TopicResource, Name: "b"}, "retention.ms", &value),
		"a broker's config":  l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource, Name: "4"}, state.LeaderRate, &value),
		"everyone's config":  l.ForeignConfig(state.ConfigResource{Type: state.BrokerResource}, state.FollowerRate, &value),
		"start of a move":    l.ForeignReassignment("b", 0, 3, 4),
		"cancel of the move": l.ForeignReassignment("b", 0),
	} {
		if err != nil {
			t.Errorf("%s: %v", what, err)
		}
	}
	if l.ForeignDelete("a") == nil || l.ForeignPartitions("b", 1) == nil || l.ForeignReassignment("b", 0) == nil {
		t.Error("what cannot be done was done")
	}
	same(t, "requests that write", len(l.Writes()), 0)
	snap := l.Snapshot()
	same(t, "topics and partitions", []int{len(snap.Topics), len(snap.Topics[0].Partitions)}, []int{1, 4})
	same(t, "the topic's config", snap.Topics[0].Config["retention.ms"], state.ConfigValue{Value: "7", Source: state.SourceTopic})
	same(t, "the broker's config", snap.Brokers[3].Config[state.LeaderRate], state.ConfigValue{Value: "7", Source: state.SourceBroker})
	same(t, "everyone's config", snap.Brokers[3].Config[state.FollowerRate], state.ConfigValue{Value: "7", Source: state.SourceCluster})
}

func TestABrokerThatIsCutOffAnswersNothing(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	remove := l.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Brokers: []state.BrokerID{3}, NoRequest: true})
	if _, err := try(l, 3, kmsg.NewPtrDescribeClusterRequest()); err == nil {
		t.Error("it answers")
	}
	remove()
	ask[*kmsg.DescribeClusterResponse](l, 3, kmsg.NewPtrDescribeClusterRequest())
}

func TestAnOrderlyShutdownIsKnownAtOnce(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(6, 1))
	if err := l.StopBroker(6); err != nil {
		t.Fatal(err)
	}
	l.is("t", 0, ids(6, 1), ids(1))
	l.leads("t", 0, 1)
	l.restart(6)
	l.is("t", 0, ids(6, 1), ids(1, 6))
}

func TestOnlyAKnownBrokerCanBeReconnected(t *testing.T) {
	l := newLab(t)
	if err := l.Reconnect(1); err != nil {
		t.Errorf("broker 1 exists, but Reconnect fails: %v", err)
	}
	if l.Reconnect(99) == nil {
		t.Error("broker 99 does not exist, but Reconnect succeeds")
	}
}
