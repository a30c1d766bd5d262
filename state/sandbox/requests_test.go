package sandbox_test

import (
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
)

func TestTopicsThatAreRefused(t *testing.T) {
	l := newLab(t)
	l.create("ct.x", ids(1, 2))
	l.kill(6)
	for _, c := range []struct {
		what, name string
		lists      [][]int32
		code       int16
		text       string
	}{
		{
			what:  "exists",
			name:  "ct.x",
			lists: [][]int32{{1}},
			code:  kerr.TopicAlreadyExists.Code,
			text:  "Topic 'ct.x' already exists.",
		},
		{
			what:  "collides",
			name:  "ct_x",
			lists: [][]int32{{1}},
			code:  kerr.InvalidTopicException.Code,
			text:  "Topic 'ct_x' collides with existing topic: ct.x",
		},
		{
			what:  "bad name",
			name:  "a b",
			lists: [][]int32{{1}},
			code:  kerr.InvalidTopicException.Code,
			text:  "Topic name is invalid: 'a b' contains one or more characters other than ASCII alphanumerics, '.', '_' and '-'",
		},
		{
			what:  "uneven",
			name:  "n",
			lists: [][]int32{{1, 2}, {3}},
			code:  kerr.InvalidReplicaAssignment.Code,
			text:  "The manual partition assignment includes a partition with 1 replica(s), but this is not consistent with previous partitions, which have 2 replica(s).",
		},
		{
			what:  "unknown broker",
			name:  "n",
			lists: [][]int32{{1, 77}},
			code:  kerr.InvalidReplicaAssignment.Code,
			text:  "The manual partition assignment includes broker 77, but no such broker is registered.",
		},
		{
			what:  "only dead ones",
			name:  "n",
			lists: [][]int32{{6}},
			code:  kerr.InvalidReplicaAssignment.Code,
			text:  "All brokers specified in the manual partition assignment for partition 0 are fenced or in controlled shutdown.",
		},
	} {
		code, text := l.tryCreate(c.name, c.lists...)
		l.refused(c.what, code, text, c.code, c.text)
	}
	code, text := l.tryCreate("dead-first", ids(6, 1))
	require.Zero(t, code, text)
	l.is("dead-first", 0, ids(6, 1), ids(1))
	l.leads("dead-first", 0, 1)
}

func TestATopicIsSpreadOverRacks(t *testing.T) {
	l := newLab(t)
	req := kmsg.NewPtrCreateTopicsRequest()
	x := kmsg.NewCreateTopicsRequestTopic()
	x.Topic, x.NumPartitions, x.ReplicationFactor = "t", 6, 3
	req.Topics = append(req.Topics, x)
	out := ask[*kmsg.CreateTopicsResponse](l, 1, req).Topics[0]
	require.Zero(t, out.ErrorCode)
	require.Len(t, out.Configs, len(state.TopicConfigs))
	require.Equal(t, int32(6), out.NumPartitions)
	require.Equal(t, int16(3), out.ReplicationFactor)
	leaders := map[int32]int{}
	for _, p := range l.Snapshot().Topic("t").Partitions {
		racks := map[int32]bool{}
		for _, b := range p.Replicas {
			racks[(int32(b)-1)/2] = true
		}
		assert.Len(t, racks, 3, "partition %d is on %v, want 3 racks", p.ID, p.Replicas)
		leaders[int32(p.Leader)]++
	}
	assert.Equal(t, map[int32]int{1: 1, 2: 1, 3: 1, 4: 1, 5: 1, 6: 1}, leaders, "leaders a broker")
	x.Topic, x.ReplicationFactor = "seven", 7
	req.Topics[0] = x
	out = ask[*kmsg.CreateTopicsResponse](l, 1, req).Topics[0]
	l.refused("seven replicas", out.ErrorCode, text(out.ErrorMessage), kerr.InvalidReplicationFactor.Code,
		"Unable to replicate the partition 7 time(s): The target replication factor of 7 cannot be reached because only 6 broker(s) are registered or some brokers have all their log directories cordoned.")
}

func (l *lab) grow(name string, count int32, lists ...[]int32) (int16, string) {
	l.Helper()
	req := kmsg.NewPtrCreatePartitionsRequest()
	x := kmsg.NewCreatePartitionsRequestTopic()
	x.Topic, x.Count = name, count
	for _, list := range lists {
		a := kmsg.NewCreatePartitionsRequestTopicAssignment()
		a.Replicas = list
		x.Assignment = append(x.Assignment, a)
	}
	req.Topics = append(req.Topics, x)
	out := ask[*kmsg.CreatePartitionsResponse](l, 4, req).Topics[0]
	return out.ErrorCode, text(out.ErrorMessage)
}

func TestPartitionsAddedInFlightTakeTheRawListsLength(t *testing.T) {
	l := newLab(t)
	l.create("p", ids(1, 2))
	l.StallMove("p", 0)
	l.move("p", 0, 3, 4)
	code, text := l.grow("p", 2, ids(1, 2))
	l.refused("an explicit RF of 2", code, text, kerr.InvalidReplicaAssignment.Code,
		"The manual partition assignment includes a partition with 2 replica(s), but this is not consistent with previous partitions, which have 4 replica(s).")
	code, text = l.grow("p", 3)
	require.Zero(t, code, text)
	l.cancel("p", 0)
	l.is("p", 0, ids(1, 2), ids(1, 2))
	code, text = l.grow("p", 4)
	require.Zero(t, code, text)
	var rf []int
	for _, p := range l.Snapshot().Topic("p").Partitions {
		rf = append(rf, len(p.Replicas))
	}
	assert.Equal(t, []int{2, 4, 4, 2}, rf, "replication factors")
}

func TestGrowthThatIsRefused(t *testing.T) {
	l := newLab(t)
	l.create("p", ids(1, 2))
	l.kill(5)
	for _, c := range []struct {
		what  string
		topic string
		count int32
		lists [][]int32
		code  int16
		text  string
	}{
		{what: "same", topic: "p", count: 1, code: kerr.InvalidPartitions.Code, text: "Topic already has 1 partition(s)."},
		{
			what:  "fewer",
			topic: "p",
			count: 0,
			code:  kerr.InvalidPartitions.Code,
			text:  "The topic p currently has 1 partition(s); 0 would not be an increase.",
		},
		{what: "unknown", topic: "nosuch", count: 5, code: kerr.UnknownTopicOrPartition.Code, text: ""},
		{
			what:  "too few lists",
			topic: "p",
			count: 3,
			lists: [][]int32{{1, 2}},
			code:  kerr.InvalidReplicaAssignment.Code,
			text:  "Attempted to add 2 additional partition(s), but only 1 assignment(s) were specified.",
		},
		{what: "too many", topic: "p", count: 10_002, code: kerr.UnknownServerError.Code, text: ""},
		{
			what:  "only dead ones",
			topic: "p",
			count: 2,
			lists: [][]int32{{5, 5}},
			code:  kerr.InvalidReplicaAssignment.Code,
			text:  "The manual partition assignment includes the broker 5 more than once.",
		},
	} {
		code, text := l.grow(c.topic, c.count, c.lists...)
		l.refused(c.what, code, text, c.code, c.text)
	}
	code, text := l.grow("p", 2, ids(1, 5))
	require.Zero(t, code, text)
	l.is("p", 1, ids(1, 5), ids(1))
}

func TestConfigsThatAreRefused(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	malformed := "Value must be the literal '*' or a list of replicas in the following format: [partitionId]:[brokerId],[partitionId]:[brokerId],..."
	for _, c := range []struct {
		kind             kmsg.ConfigResourceType
		name, key, value string
		code             int16
		text             string
	}{
		{
			kind:  topicRes,
			name:  "t",
			key:   "no.such.key",
			value: "1",
			code:  kerr.InvalidConfig.Code,
			text:  "Unknown topic config name: no.such.key",
		},
		{
			kind:  topicRes,
			name:  "t",
			key:   "retention.ms",
			value: "abc",
			code:  kerr.InvalidConfig.Code,
			text:  "Invalid value abc for configuration retention.ms: Not a number of type LONG",
		},
		{
			kind:  topicRes,
			name:  "t",
			key:   "min.insync.replicas",
			value: "0",
			code:  kerr.InvalidConfig.Code,
			text:  "Invalid value 0 for configuration min.insync.replicas: Value must be at least 1",
		},
		{
			kind:  topicRes,
			name:  "nosuch",
			key:   "retention.ms",
			value: "1",
			code:  kerr.UnknownTopicOrPartition.Code,
			text:  "The topic 'nosuch' does not exist.",
		},
		{
			kind:  topicRes,
			name:  "t",
			key:   state.LeaderList,
			value: "0:1:2",
			code:  40,
			text:  "Invalid value 0:1:2 for configuration " + state.LeaderList + ": " + malformed,
		},
		{
			kind:  topicRes,
			name:  "t",
			key:   state.LeaderList,
			value: "none",
			code:  40,
			text:  "Invalid value none for configuration " + state.LeaderList + ": " + malformed,
		},
		{
			kind:  topicRes,
			name:  "t",
			key:   state.LeaderList,
			value: "*,0:1",
			code:  40,
			text:  "Invalid value *,0:1 for configuration " + state.LeaderList + ": " + malformed,
		},
		{
			kind:  brokerRes,
			name:  "1",
			key:   "broker.rack",
			value: "r9",
			code:  kerr.InvalidRequest.Code,
			text:  "Cannot update these configs dynamically: [broker.rack]",
		},
		{
			kind:  brokerRes,
			key:   "listeners",
			value: "x",
			code:  kerr.InvalidRequest.Code,
			text:  "Cannot update these configs at default cluster level, broker id must be specified: [listeners]",
		},
		{
			kind:  brokerRes,
			name:  "1",
			key:   state.LeaderRate,
			value: "abc",
			code:  kerr.InvalidRequest.Code,
			text:  "Invalid value abc for configuration leader.replication.throttled.rate: Not a number of type LONG",
		},
		{
			kind:  brokerRes,
			name:  "1",
			key:   state.LeaderRate,
			value: "-1",
			code:  kerr.InvalidRequest.Code,
			text:  "Invalid value -1 for configuration leader.replication.throttled.rate: Value must be at least 0",
		},
		{
			kind:  brokerRes,
			name:  "1",
			key:   "min.insync.replicas",
			value: "2",
			code:  kerr.InvalidConfig.Code,
			text:  "Broker-level min.insync.replicas cannot be altered while ELR is enabled.",
		},
		{
			kind:  brokerRes,
			name:  "3",
			key:   state.LeaderRate,
			value: "1",
			code:  kerr.InvalidRequest.Code,
			text:  "Unexpected broker id, expected 1, but received 3",
		},
	} {
		code, text := l.set(1, c.kind, c.name, c.key, c.value)
		l.refused(c.key+"="+c.value, code, text, c.code, c.text)
	}
	code, text := l.set(1, topicRes, "t", "retention.ms", "5", "no.such.key", "1")
	l.refused("one good, one bad", code, text, kerr.InvalidConfig.Code, "Unknown topic config name: no.such.key")
	_, source := l.config(1, topicRes, "t", "retention.ms")
	assert.Equal(t, kmsg.ConfigSource(5), source, "the good one was taken")
	code, text = l.set(1, topicRes, "t", "retention.ms", "5", "retention.ms", "6")
	l.refused("twice", code, text, kerr.InvalidRequest.Code, "Error due to duplicate config keys")
	// Kafka accepts a min ISR above the replication factor.
	l.mustSet(1, topicRes, "t", "min.insync.replicas", "5")
	l.mustSet(1, topicRes, "t", state.LeaderList, "77:99")
}

func TestListsAreAppendedAndSubtracted(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	const set, remove, add, subtract = 0, 1, 2, 3
	step := func(op kmsg.IncrementalAlterConfigOp, value, want string, source kmsg.ConfigSource) {
		t.Helper()
		code, text := l.alter(1, topicRes, "t", op, state.LeaderList, value)
		require.Zero(t, code, text)
		got, from := l.config(2, topicRes, "t", state.LeaderList)
		assert.Equal(t, want, got)
		assert.Equal(t, source, from)
	}
	step(add, "0:1,1:2", "0:1,1:2", 1)
	step(add, "1:2,2:3", "0:1,1:2,2:3", 1)
	step(subtract, "0:1,1:2,2:3", "", 1)
	step(remove, "", "", 5)
	step(remove, "", "", 5)
	step(set, "*", "*", 1)
	code, text := l.alter(1, topicRes, "t", add, state.LeaderList, "0:1")
	assert.Equal(t, kerr.InvalidConfig.Code, code)
	assert.Contains(t, text, "must be the literal '*'")
	code, text = l.alter(1, topicRes, "t", add, "retention.ms", "1")
	l.refused("append to a number", code, text, kerr.InvalidConfig.Code,
		"Can't APPEND to key retention.ms because its type is not LIST.")
	long := strings.Repeat("100000:100000,", 2340)
	code, text = l.alter(1, topicRes, "t", set, state.FollowerList, long[:len(long)-1])
	require.Zero(t, code, text)
	code, text = l.alter(1, topicRes, "t", add, state.FollowerList, "1:1,2:2,3:3")
	l.refused("too long", code, text, kerr.InvalidConfig.Code,
		"The configuration value cannot be added because it exceeds the maximum value size of 32767 bytes.")
}

func TestAnUnknownBrokerConfigIsKeptAndNotShown(t *testing.T) {
	l := newLab(t)
	l.mustSet(2, brokerRes, "2", "ballast.lock", "x")
	req := kmsg.NewPtrDescribeConfigsRequest()
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName, r.ConfigNames = brokerRes, "2", []string{"ballast.lock"}
	req.Resources = append(req.Resources, r)
	c := ask[*kmsg.DescribeConfigsResponse](l, 2, req).Resources[0].Configs
	require.Len(t, c, 1)
	assert.Nil(t, c[0].Value)
	assert.True(t, c[0].IsSensitive)
	assert.True(t, c[0].ReadOnly)
	out := ask[*kmsg.DescribeConfigsResponse](l, 1, req).Resources[0]
	l.refused("of another broker", out.ErrorCode, text(out.ErrorMessage), kerr.InvalidRequest.Code,
		"Unexpected broker id, expected 1 or empty string, but received 2")
}

func (l *lab) elect(kind int8, topic string, p int32) (int16, string) {
	l.Helper()
	req := kmsg.NewPtrElectLeadersRequest()
	req.ElectionType = kind
	x := kmsg.NewElectLeadersRequestTopic()
	x.Topic, x.Partitions = topic, ids(p)
	req.Topics = append(req.Topics, x)
	out := ask[*kmsg.ElectLeadersResponse](l, int(l.aBroker()), req).Topics[0].Partitions[0]
	return out.ErrorCode, text(out.ErrorMessage)
}

func TestElections(t *testing.T) {
	l := newLab(t)
	l.create("e", ids(1, 2))
	code, text := l.elect(0, "e", 0)
	l.refused("leads already", code, text, kerr.ElectionNotNeeded.Code, "Leader election not needed for topic partition.")
	l.move("e", 0, 2, 1)
	l.leads("e", 0, 1)
	code, text = l.elect(0, "e", 0)
	l.refused("reordered", code, text, 0, "")
	l.leads("e", 0, 2)
	code, text = l.elect(0, "e", 9)
	l.refused("unknown partition", code, text, kerr.UnknownTopicOrPartition.Code, "No such partition as e-9")
	code, text = l.elect(0, "nosuch", 0)
	l.refused("unknown topic", code, text, kerr.UnknownTopicOrPartition.Code, "No such topic as nosuch")
	code, text = l.elect(7, "e", 0)
	l.refused("unknown type", code, text, kerr.InvalidRequest.Code, "Unknown election type 7")
	code, text = l.elect(1, "e", 0)
	l.refused("unclean on a healthy one", code, text, kerr.ElectionNotNeeded.Code,
		"Leader election not needed for topic partition.")
	l.kill(2)
	l.leads("e", 0, 1)
	code, text = l.elect(0, "e", 0)
	l.refused("preferred dead", code, text, kerr.PreferredLeaderNotAvailable.Code,
		"The preferred leader was not available.")
	l.restart(2)
	// The leadership does not move back by itself.
	l.leads("e", 0, 1)
	code, text = l.elect(0, "e", 0)
	l.refused("preferred back", code, text, 0, "")
	l.leads("e", 0, 2)
}

func TestAnUncleanElectionOfAnEmptyReplicaLosesAll(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(5))
	l.StallMove("t", 0)
	l.move("t", 0, 4)
	l.kill(5)
	code, text := l.elect(1, "t", 0)
	l.refused("unclean", code, text, 0, "")
	l.is("t", 0, ids(4), ids(4))
	assert.Zero(t, l.size("t", 0, 4), "bytes")
}

func TestABrokersDeathIsSeenWhenItsSessionExpires(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(6, 1))
	require.NoError(t, l.KillBroker(6))
	l.pass(5999 * time.Millisecond)
	l.is("t", 0, ids(6, 1), ids(1, 6))
	l.leads("t", 0, 6)
	assert.Empty(t, l.metadata("t", 0).OfflineReplicas)
	l.pass(time.Millisecond)
	l.is("t", 0, ids(6, 1), ids(1))
	l.leads("t", 0, 1)
	assert.Equal(t, ids(6), l.metadata("t", 0).OfflineReplicas)
	m := ask[*kmsg.MetadataResponse](l, 1, kmsg.NewPtrMetadataRequest())
	assert.Len(t, m.Brokers, 5, "brokers in metadata")
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	d := ask[*kmsg.DescribeClusterResponse](l, 1, req)
	assert.Len(t, d.Brokers, 6, "brokers with fenced ones")
	assert.Equal(t, "r3", *d.Brokers[5].Rack, "the dead one's rack")
	assert.True(t, d.Brokers[5].IsFenced, "the dead one's rack")
	l.restart(6)
	l.is("t", 0, ids(6, 1), ids(1, 6))
	l.leads("t", 0, 1)
}

func TestReplicasOnAFailedLogDirAreOffline(t *testing.T) {
	snap := sandbox.Empty(6, 3)
	snap.Brokers[0].LogDirs = append(snap.Brokers[0].LogDirs, state.LogDir{Path: "/b", Offline: true})
	list := []state.BrokerID{1, 2}
	snap.Topics = []state.Topic{
		{
			Name: "t",
			Partitions: []state.Partition{
				{Replicas: list, ISR: list, Leader: 1, Offline: list[:1]},
				{ID: 1, Replicas: list, ISR: list, Leader: 1},
			},
		},
	}
	l := newLab(t, from(snap))
	l.is("t", 0, ids(1, 2), ids(2))
	l.is("t", 1, ids(1, 2), ids(1, 2))
	assert.Equal(t, ids(1), l.metadata("t", 0).OfflineReplicas)
	resp := ask[*kmsg.DescribeLogDirsResponse](l, 1, kmsg.NewPtrDescribeLogDirsRequest())
	assert.Zero(t, resp.Dirs[0].ErrorCode)
	assert.Equal(t, kerr.KafkaStorageError.Code, resp.Dirs[1].ErrorCode)
}

func TestTheQuorumIsOfTheVotersThatWereNamed(t *testing.T) {
	voters := func(change ...func(*sandbox.Options)) (out []int32) {
		req := kmsg.NewPtrDescribeQuorumRequest()
		req.Topics = []kmsg.DescribeQuorumRequestTopic{
			{Topic: "__cluster_metadata", Partitions: []kmsg.DescribeQuorumRequestTopicPartition{{}}},
		}
		for _, v := range ask[*kmsg.DescribeQuorumResponse](newLab(t, change...), 1,
			req).Topics[0].Partitions[0].CurrentVoters {
			out = append(out, v.ReplicaID)
		}
		return out
	}
	assert.Equal(t, ids(1000), voters(), "by default")
	assert.Equal(t, ids(2, 3), voters(func(o *sandbox.Options) { o.Snapshot.Voters = []state.Voter{{ID: 2}, {ID: 3}} }),
		"named")
}

func TestARequestThatOnlyValidatesChangesNothing(t *testing.T) {
	l := newLab(t)
	l.create("t", ids(1, 2))
	alter := kmsg.NewPtrIncrementalAlterConfigsRequest()
	alter.ValidateOnly = true
	value := "99"
	good := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "retention.ms", Value: &value}
	null := kmsg.IncrementalAlterConfigsRequestResourceConfig{Name: "segment.ms"}
	for _, configs := range [][]kmsg.IncrementalAlterConfigsRequestResourceConfig{{good}, {good, null}} {
		alter.Resources = append(alter.Resources,
			kmsg.IncrementalAlterConfigsRequestResource{ResourceType: topicRes, ResourceName: "t", Configs: configs})
	}
	out := ask[*kmsg.IncrementalAlterConfigsResponse](l, 1, alter).Resources
	l.refused("a value", out[0].ErrorCode, text(out[0].ErrorMessage), 0, "")
	alter.Resources = alter.Resources[1:]
	out = ask[*kmsg.IncrementalAlterConfigsResponse](l, 1, alter).Resources
	l.refused("a null", out[0].ErrorCode, text(out[0].ErrorMessage), kerr.InvalidRequest.Code,
		"Null value not supported for : segment.ms")
	_, source := l.config(1, topicRes, "t", "retention.ms")
	assert.Equal(t, kmsg.ConfigSource(5), source, "the value was taken")

	create := kmsg.NewPtrCreateTopicsRequest()
	create.ValidateOnly = true
	x := kmsg.NewCreateTopicsRequestTopic()
	x.Topic, x.NumPartitions, x.ReplicationFactor = "n", 2, 2
	create.Topics = append(create.Topics, x)
	made := ask[*kmsg.CreateTopicsResponse](l, 1, create).Topics[0]
	assert.Zero(t, made.ErrorCode, "what would be made")
	assert.Equal(t, int32(2), made.NumPartitions, "what would be made")
	assert.Equal(t, int16(2), made.ReplicationFactor, "what would be made")
	assert.Len(t, made.Configs, len(state.TopicConfigs), "what would be made")

	grow := kmsg.NewPtrCreatePartitionsRequest()
	grow.ValidateOnly = true
	grow.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: "t", Count: 5}}
	assert.Zero(t, ask[*kmsg.CreatePartitionsResponse](l, 1, grow).Topics[0].ErrorCode, "growth")
	snap := l.Snapshot()
	require.Len(t, snap.Topics, 1)
	require.Len(t, snap.Topics[0].Partitions, 1)
}

// tcp sends raw bytes to broker 1 and returns what comes back before it cuts
// the connection.
func (l *lab) tcp(raw []byte) []byte {
	l.Helper()
	conn, err := net.Dial("tcp", l.Bootstrap()[0])
	require.NoError(l, err)
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(10 * time.Second))
	_, err = conn.Write(raw)
	require.NoError(l, err)
	out, _ := io.ReadAll(io.LimitReader(conn, 20))
	return out
}

func TestAnotherProtocolEndsTheConnection(t *testing.T) {
	l := newLab(t)
	assert.Empty(t, l.tcp([]byte("GET / HTTP/1.1\r\n\r\n")), "response to HTTP")
	assert.Empty(t, l.tcp([]byte{0, 0, 0, 3, 1, 2, 3}), "response to a short frame")
	assert.Empty(t, l.tcp([]byte{0, 0, 0, 10, 0, 3, 0, 99, 0, 0, 0, 1, 255, 255}),
		"response to a request of a version that is not served")
	newer := l.tcp([]byte{0, 0, 0, 10, 0, 18, 0, 99, 0, 0, 0, 7, 255, 255})
	assert.Equal(t, []byte{0, 0, 0, 7, 0, 35}, newer[4:10], "correlation and error of an ApiVersions that is too new")
}
