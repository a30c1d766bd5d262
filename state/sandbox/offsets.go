package sandbox

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// This file responds to the requests for a group's coordinator and its committed offsets.

// findCoordinator responds for one group, and from version 4 on for several (KIP-699). For those versions, resp
// already has an item with the key of each group.
func findCoordinator(c *call, req *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) {
	if req.Version < 4 {
		resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: req.CoordinatorKey}}
	}
	for i := range resp.Coordinators {
		item := &resp.Coordinators[i]
		item.NodeID = -1
		b := c.coordinator(item.Key)
		switch {
		case req.CoordinatorType != 0: // Type 0 is the coordinator of a group.
			item.ErrorCode = kerr.InvalidRequest.Code
		case item.Key == "":
			item.ErrorCode = kerr.InvalidGroupID.Code
		case b == nil:
			item.ErrorCode = kerr.CoordinatorNotAvailable.Code
		default:
			item.NodeID = b.id
			item.Host = b.host
			item.Port = b.port
		}
	}
	if req.Version < 4 {
		item := resp.Coordinators[0]
		resp.ErrorCode = item.ErrorCode
		resp.NodeID = item.NodeID
		resp.Host = item.Host
		resp.Port = item.Port
	}
}

func commitOffsets(c *call, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) {
	g, code := c.groupForCommit(req)
	for i, t := range req.Topics {
		for j, p := range t.Partitions {
			item := &resp.Topics[i].Partitions[j]
			switch {
			case code != 0:
				item.ErrorCode = code
			case c.partition(t.Topic, p.Partition) == nil:
				item.ErrorCode = kerr.UnknownTopicOrPartition.Code
			default:
				tp := state.TopicPartition{Topic: t.Topic, Partition: p.Partition}
				delete(g.lags, tp) // Stop simulating this offset, or catchUp would overwrite the commit.
				g.offsets[tp] = offset{offset: p.Offset, epoch: p.LeaderEpoch, metadata: p.Metadata}
			}
		}
	}
}

// groupForCommit returns the group whose offsets a request commits, or an error code. A request that names a
// member must be of the current generation. Any other request can commit only for a group without members.
func (c *call) groupForCommit(req *kmsg.OffsetCommitRequest) (*group, int16) {
	claimsMembership := req.Generation >= 0 || req.MemberID != ""
	if claimsMembership {
		g, m, code := c.currentMember(req.Group, req.MemberID, req.Generation)
		switch {
		case m == nil: // The request names no member of the current generation, or this broker cannot serve the group.
			return g, code
		case g.state == groupCompleting:
			return g, kerr.RebalanceInProgress.Code
		}
		// While the group prepares a rebalance, code is REBALANCE_IN_PROGRESS. A commit succeeds all the same, so that
		// a member can save its offsets before it gives up its partitions.
		return g, 0
	}
	g, code := c.ensureGroup(req.Group)
	switch {
	case code != 0:
	case g.isShareGroup():
		code = kerr.GroupIDNotFound.Code
	case g.state != groupEmpty || g.showsSimulatedMembers():
		code = kerr.UnknownMemberID.Code
	}
	return g, code
}

// fetchOffsets responds for one group, and from version 8 on for several (KIP-709).
func fetchOffsets(c *call, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	if req.Version < 8 {
		resp.Topics, resp.ErrorCode = c.offsetsOfGroup(req.Group, req.Topics)
	}
	for i, group := range req.Groups { // Before version 8, this list is empty.
		resp.Groups[i] = c.fetchOffsetsOfGroup(group)
	}
}

// fetchOffsetsOfGroup responds for one group of a request in version 8. kmsg has separate types for that version, so
// this function converts the topics to the older types that offsetsOfGroup uses, and converts the result back.
func (c *call) fetchOffsetsOfGroup(req kmsg.OffsetFetchRequestGroup) kmsg.OffsetFetchResponseGroup {
	var asked []kmsg.OffsetFetchRequestTopic
	for _, t := range req.Topics {
		asked = append(asked, kmsg.OffsetFetchRequestTopic{Topic: t.Topic, Partitions: t.Partitions})
	}
	topics, code := c.offsetsOfGroup(req.Group, asked)
	resp := kmsg.OffsetFetchResponseGroup{Group: req.Group, ErrorCode: code}
	for _, t := range topics {
		topic := kmsg.OffsetFetchResponseGroupTopic{Topic: t.Topic}
		for _, p := range t.Partitions {
			topic.Partitions = append(topic.Partitions, kmsg.OffsetFetchResponseGroupTopicPartition(p))
		}
		resp.Topics = append(resp.Topics, topic)
	}
	return resp
}

// offsetsOfGroup returns a group's offsets in the given topics, or all of its offsets if asked is nil.
func (c *call) offsetsOfGroup(
	name string, asked []kmsg.OffsetFetchRequestTopic,
) (topics []kmsg.OffsetFetchResponseTopic, code int16) {
	g, code := c.coordinatedGroup(name)
	if code != 0 {
		return nil, code
	}
	c.catchUp(g)
	if asked == nil {
		all := slices.SortedFunc(maps.Keys(g.offsets), state.TopicPartition.Compare)
		for _, ofTopic := range lists.GroupBy(all, func(tp state.TopicPartition) string { return tp.Topic }) {
			ids := lists.Map(ofTopic, func(tp state.TopicPartition) int32 { return tp.Partition })
			asked = append(asked, kmsg.OffsetFetchRequestTopic{Topic: ofTopic[0].Topic, Partitions: ids})
		}
	}
	for _, t := range asked {
		topic := kmsg.OffsetFetchResponseTopic{Topic: t.Topic}
		for _, id := range t.Partitions {
			item := kmsg.OffsetFetchResponseTopicPartition{Partition: id, Offset: -1, LeaderEpoch: -1, Metadata: new("")}
			if o, ok := g.offsets[state.TopicPartition{Topic: t.Topic, Partition: id}]; ok {
				item.Offset, item.LeaderEpoch, item.Metadata = o.offset, o.epoch, o.metadata
			}
			topic.Partitions = append(topic.Partitions, item)
		}
		topics = append(topics, topic)
	}
	return topics, 0
}

func deleteOffsets(c *call, req *kmsg.OffsetDeleteRequest, resp *kmsg.OffsetDeleteResponse) {
	g, code := c.coordinatedGroup(req.Group)
	switch {
	case code != 0:
	case g.state == groupDead || g.isShareGroup():
		code = kerr.GroupIDNotFound.Code
	case g.state != groupEmpty && g.protocolType != state.ConsumerProtocol:
		code = kerr.NonEmptyGroup.Code
	}
	if resp.ErrorCode = code; code != 0 {
		resp.Topics = nil
	}
	for _, t := range resp.Topics {
		for j, p := range t.Partitions {
			switch tp := (state.TopicPartition{Topic: t.Topic, Partition: p.Partition}); {
			case c.partition(t.Topic, p.Partition) == nil:
				t.Partitions[j].ErrorCode = kerr.UnknownTopicOrPartition.Code
			case g.subscribes(t.Topic):
				t.Partitions[j].ErrorCode = kerr.GroupSubscribedToTopic.Code
			default:
				delete(g.lags, tp)
				delete(g.offsets, tp)
			}
		}
	}
}

// subscribes reports whether a member subscribes to a topic. A subscription that cannot be read covers all topics.
func (g *group) subscribes(topic string) bool {
	if g.showsSimulatedMembers() {
		return slices.Contains(slices.Concat(g.subscriptions...), topic)
	}
	return slices.ContainsFunc(g.active(), func(m *member) bool {
		var subscription kmsg.ConsumerMemberMetadata
		return subscription.ReadFrom(m.metadata(g.protocol)) != nil || slices.Contains(subscription.Topics, topic)
	})
}
