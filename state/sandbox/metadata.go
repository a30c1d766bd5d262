package sandbox

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// This file answers the requests that describe the cluster's brokers, partitions and quorum.

// metadata answers a Metadata request. A broker that is cut off gives its outdated answer; see
// Sandbox.CutOff.
func metadata(c *call, req *kmsg.MetadataRequest, resp *kmsg.MetadataResponse) {
	// A null list asks for all topics. Version 0 has no null, and uses the empty list instead.
	all := req.Topics == nil || (req.Version == 0 && len(req.Topics) == 0)
	if old := c.broker.outdated; old != nil {
		old.answerTo(all, resp)
		c.lastFault = c.now
		if hasLimit := old.left > 0; hasLimit {
			old.left--
			if old.left == 0 {
				c.broker.outdated = nil // The broker reconnects after its last outdated answer.
			}
		}
		return
	}
	c = c.asShown() // A broker that lags shows the topics of an earlier time.
	resp.ClusterID = &c.id
	resp.ControllerID = c.controller
	for _, b := range c.live() {
		resp.Brokers = append(resp.Brokers, kmsg.MetadataResponseBroker{
			NodeID: b.id,
			Host:   b.host,
			Port:   b.port,
			Rack:   b.rackPtr(),
		})
	}
	if all {
		resp.Topics = make([]kmsg.MetadataResponseTopic, len(c.names))
		for i, name := range c.names {
			c.showTopic(c.topics[name], &resp.Topics[i])
		}
		return
	}
	// The response already has an item for each requested topic, with its name or only its id.
	for i := range resp.Topics {
		out := &resp.Topics[i]
		t := c.topicIDs[out.TopicID]
		if out.Topic != nil {
			t = c.topics[*out.Topic]
		}
		switch {
		case t != nil:
			c.showTopic(t, out)
		case out.Topic == nil:
			out.ErrorCode = kerr.UnknownTopicID.Code
		case nameProblem(*out.Topic) != "":
			out.ErrorCode = kerr.InvalidTopicException.Code
		default:
			out.ErrorCode = kerr.UnknownTopicOrPartition.Code
		}
	}
}

func (c *call) showTopic(t *topic, out *kmsg.MetadataResponseTopic) {
	out.Default()
	out.ErrorCode = 0
	out.Topic = &t.name
	out.TopicID = t.id
	out.IsInternal = t.internal
	out.Partitions = make([]kmsg.MetadataResponseTopicPartition, len(t.partitions))
	for i, p := range t.partitions {
		m := &out.Partitions[i]
		shown := c.laggingMetadata(p, c.broker.lag)
		m.Partition = p.id
		m.Leader = shown.leader
		m.LeaderEpoch = shown.epoch
		m.Replicas = shown.replicas
		m.ISR = shown.isr
		m.OfflineReplicas = c.offline(p, shown.replicas)
		c.hideReplicas(p, m)
		if shown.leader < 0 {
			m.ErrorCode = kerr.LeaderNotAvailable.Code
		}
	}
}

// offline returns the replicas whose broker is fenced or whose log directory has failed. A replica in the ISR never
// counts as offline.
func (c *cluster) offline(p *partition, replicas []int32) []int32 {
	var out []int32
	for _, id := range replicas {
		if !slices.Contains(p.isr, id) && !c.usable(p, id) {
			out = append(out, id)
		}
	}
	return out
}

// usable reports whether a broker is alive and its log directory for p is online.
func (c *cluster) usable(p *partition, id int32) bool {
	return c.alive(id) && !c.byID[id].dir(p).offline
}

func (b *broker) rackPtr() *string {
	if b.rack == "" {
		return nil
	}
	return &b.rack
}

func describeCluster(c *call, req *kmsg.DescribeClusterRequest, resp *kmsg.DescribeClusterResponse) {
	const brokerEndpoint = 1 // KIP-919 defines the endpoint types.
	if req.EndpointType != brokerEndpoint {
		resp.ErrorCode = kerr.MismatchedEndpointType.Code
		resp.ErrorMessage = new("The given endpoint type is not served here.")
		return
	}
	resp.ClusterID = c.id
	resp.ControllerID = c.controller
	for _, b := range c.brokers {
		if !b.fenced || (req.IncludeFencedBrokers && !b.isUnregistered()) {
			resp.Brokers = append(resp.Brokers, kmsg.DescribeClusterResponseBroker{
				NodeID:   b.id,
				Host:     b.host,
				Port:     b.port,
				Rack:     b.rackPtr(),
				IsFenced: b.fenced,
			})
		}
	}
}

// pageLimit is how many partitions one answer holds at most, Kafka's
// max.request.partition.size.limit.
const pageLimit = 2000

func describeTopicPartitions(
	c *call, req *kmsg.DescribeTopicPartitionsRequest, resp *kmsg.DescribeTopicPartitionsResponse,
) {
	c = c.asShown()
	resp.Topics = nil
	names := slices.Clone(c.names)
	if len(req.Topics) > 0 {
		names = nil
		for _, t := range req.Topics {
			names = append(names, t.Topic)
		}
		slices.Sort(names)
	}
	left := pageLimit
	if n := int(req.ResponsePartitionLimit); n > 0 {
		left = min(left, n)
	}
	for _, name := range slices.Compact(names) {
		from := 0
		if req.Cursor != nil && name < req.Cursor.Topic {
			continue
		}
		if req.Cursor != nil && name == req.Cursor.Topic {
			from = max(0, int(req.Cursor.Partition))
		}
		out := kmsg.NewDescribeTopicPartitionsResponseTopic()
		out.Topic = &name
		out.ErrorCode = kerr.UnknownTopicOrPartition.Code
		if t := c.topics[name]; t != nil {
			out.ErrorCode = 0
			out.TopicID = t.id
			out.IsInternal = t.internal
			for _, p := range t.partitions[min(from, len(t.partitions)):] {
				if left == 0 {
					resp.NextCursor = &kmsg.DescribeTopicPartitionsResponseNextCursor{Topic: name, Partition: p.id}
					break
				}
				left--
				out.Partitions = append(out.Partitions, c.describePartition(p))
			}
		}
		if isPageFull := resp.NextCursor != nil; isPageFull {
			if len(out.Partitions) > 0 { // Otherwise the topic starts on the next page.
				resp.Topics = append(resp.Topics, out)
			}
			return
		}
		resp.Topics = append(resp.Topics, out)
	}
}

func (c *call) describePartition(p *partition) kmsg.DescribeTopicPartitionsResponseTopicPartition {
	shown := c.laggingMetadata(p, c.broker.lag)
	out := kmsg.DescribeTopicPartitionsResponseTopicPartition{
		Partition:              p.id,
		LeaderID:               shown.leader,
		LeaderEpoch:            shown.epoch,
		Replicas:               shown.replicas,
		ISR:                    shown.isr,
		OfflineReplicas:        c.offline(p, shown.replicas),
		EligibleLeaderReplicas: state.NotNil(shown.elr),
		LastKnownELR:           []int32{},
	}
	if shown.leader < 0 {
		out.ErrorCode = kerr.LeaderNotAvailable.Code
	}
	return out
}

// separateController is the node id of the controller if the snapshot has no voters.
const separateController = 1000

// describeQuorum returns the voters of the metadata quorum: those of the snapshot, or one
// separate controller. A dedicated controller that lags in the snapshot never catches up.
func describeQuorum(c *call, _ *kmsg.DescribeQuorumRequest, resp *kmsg.DescribeQuorumResponse) {
	voters := lists.Map(c.Snapshot.Voters, func(v state.Voter) int32 { return int32(v.ID) })
	if len(voters) == 0 {
		voters = []int32{separateController}
	}
	replicaState := func(id int32) kmsg.DescribeQuorumResponseTopicPartitionReplicaState {
		const never = -1
		node := state.BrokerID(id)
		isDedicatedController := c.Snapshot.Broker(node) == nil
		lagsInSnapshot := slices.Contains(c.Snapshot.Voters, state.Voter{ID: node, CaughtUp: false})
		caughtUpAt := c.now.UnixMilli()
		if isDedicatedController && lagsInSnapshot {
			caughtUpAt = never
		}
		return kmsg.DescribeQuorumResponseTopicPartitionReplicaState{
			ReplicaID:             id,
			LastFetchTimestamp:    caughtUpAt,
			LastCaughtUpTimestamp: caughtUpAt,
		}
	}
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			item := &resp.Topics[i].Partitions[j]
			if resp.Topics[i].Topic != "__cluster_metadata" || item.Partition != 0 {
				item.ErrorCode = kerr.UnknownTopicOrPartition.Code
				continue
			}
			item.LeaderID = voters[0]
			item.LeaderEpoch = 1
			for _, id := range voters {
				item.CurrentVoters = append(item.CurrentVoters, replicaState(id))
			}
			for _, b := range c.live() {
				if !slices.Contains(voters, b.id) {
					item.Observers = append(item.Observers, replicaState(b.id))
				}
			}
		}
	}
}

// ballast does not send the requests below, but Kafka's own tools do.

func describeScram(
	_ *call, req *kmsg.DescribeUserSCRAMCredentialsRequest, resp *kmsg.DescribeUserSCRAMCredentialsResponse,
) {
	for _, u := range req.Users {
		r := kmsg.DescribeUserSCRAMCredentialsResponseResult{User: u.Name}
		r.ErrorCode, r.ErrorMessage = encodeError(refuse(kerr.ResourceNotFound,
			"Attempt to describe a user credential that does not exist: %s", u.Name))
		resp.Results = append(resp.Results, r)
	}
}

func listConfigResources(c *call, req *kmsg.ListConfigResourcesRequest, resp *kmsg.ListConfigResourcesResponse) {
	add := func(kind kmsg.ConfigResourceType, name string) {
		isAsked := len(req.ResourceTypes) == 0 || slices.Contains(req.ResourceTypes, int8(kind))
		if req.Version >= 1 && isAsked { // Version 0 lists only client metrics.
			resource := kmsg.ListConfigResourcesResponseConfigResource{Name: name, Type: int8(kind)}
			resp.ConfigResources = append(resp.ConfigResources, resource)
		}
	}
	for _, name := range c.names {
		add(kmsg.ConfigResourceTypeTopic, name)
	}
	for _, b := range c.live() {
		add(kmsg.ConfigResourceTypeBroker, itoa(b.id))
	}
}
