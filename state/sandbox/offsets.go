package sandbox

import (
	"maps"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file answers the requests for a group's coordinator and its committed offsets.

func findCoordinator(c *call, req *kmsg.FindCoordinatorRequest, resp *kmsg.FindCoordinatorResponse) {
	if req.Version < 4 {
		resp.Coordinators = []kmsg.FindCoordinatorResponseCoordinator{{Key: req.CoordinatorKey}}
	}
	for i := range resp.Coordinators {
		x := &resp.Coordinators[i]
		x.NodeID = -1
		b := c.coordinator(x.Key)
		switch {
		case req.CoordinatorType != 0:
			x.ErrorCode = kerr.InvalidRequest.Code
		case x.Key == "":
			x.ErrorCode = kerr.InvalidGroupID.Code
		case b == nil:
			x.ErrorCode = kerr.CoordinatorNotAvailable.Code
		default:
			x.NodeID = b.id
			x.Host = b.host
			x.Port = b.port
		}
	}
	if req.Version < 4 {
		x := resp.Coordinators[0]
		resp.ErrorCode = x.ErrorCode
		resp.NodeID = x.NodeID
		resp.Host = x.Host
		resp.Port = x.Port
	}
}

func commitOffsets(c *call, req *kmsg.OffsetCommitRequest, resp *kmsg.OffsetCommitResponse) {
	g, code := c.committer(req)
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
				g.offsets[tp] = offset{offset: p.Offset, epoch: p.LeaderEpoch, metadata: p.Metadata}
			}
		}
	}
}

// committer returns the group whose offsets a request commits, or an error code. The request must
// come from a member of the current generation. A request without a member can commit only for a
// group without members.
func (c *call) committer(req *kmsg.OffsetCommitRequest) (*group, int16) {
	if req.Generation >= 0 || req.MemberID != "" {
		g, m, code := c.currentMember(req.Group, req.MemberID, req.Generation)
		if m != nil { // A member can still commit while the group prepares a rebalance.
			code = 0
		}
		if code == 0 && g.state == groupCompleting {
			code = kerr.RebalanceInProgress.Code
		}
		return g, code
	}
	g, code := c.ensureGroup(req.Group)
	if code == 0 && g.state != groupEmpty {
		return nil, kerr.UnknownMemberID.Code
	}
	return g, code
}

func fetchOffsets(c *call, req *kmsg.OffsetFetchRequest, resp *kmsg.OffsetFetchResponse) {
	g, code := c.coordinatedGroup(req.Group)
	resp.ErrorCode = code
	if code != 0 {
		return
	}
	if g.keepsUp {
		c.catchUp(g)
	}
	if req.Topics == nil { // Nil asks for all offsets of the group.
		for _, at := range slices.SortedFunc(maps.Keys(g.offsets), state.TopicPartition.Compare) {
			resp.Topics = append(resp.Topics, kmsg.OffsetFetchResponseTopic{
				Topic:      at.Topic,
				Partitions: []kmsg.OffsetFetchResponseTopicPartition{{Partition: at.Partition}},
			})
		}
	}
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			item := &resp.Topics[i].Partitions[j]
			item.Offset = -1
			item.LeaderEpoch = -1
			item.Metadata = new("")
			if o, ok := g.offsets[state.TopicPartition{Topic: resp.Topics[i].Topic, Partition: item.Partition}]; ok {
				item.Offset = o.offset
				item.LeaderEpoch = o.epoch
				item.Metadata = o.metadata
			}
		}
	}
}
