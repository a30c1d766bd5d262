package sandbox

import (
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// This file simulates the groups of a snapshot. Clients can describe them, but the members take part in no
// rebalance, and share groups cannot be joined.

// simulatedGroup is the part of a group's state that comes from the snapshot.
type simulatedGroup struct {
	// lags has the group's constant lag, in records, for each partition that it is reading. catchUp moves the offsets of
	// these partitions along with the producers. The group's other offsets stand still. When a real client commits an
	// offset, the partition's entry is deleted, so that catchUp does not overwrite the commit.
	lags map[state.TopicPartition]int64
	// subscriptions has the topics of each member.
	subscriptions [][]string
	// sharedTopics are the topics of a share group. Other groups have none.
	sharedTopics []string
	// acknowledged is the group's state.Positions.Acknowledged in each partition.
	acknowledged map[state.TopicPartition]int64
}

const (
	maxGeneratedGroups  = 100 // for each partition; see lagsOf
	maxSimulatedMembers = 100 // for each group
)

// loadGroups creates the groups of the snapshot.
func (s *Sandbox) loadGroups() {
	for _, t := range s.cluster.Snapshot.Topics {
		for _, name := range t.ShareGroups {
			g := s.ensureSimulatedGroup(name)
			g.sharedTopics = append(g.sharedTopics, t.Name)
		}
		for name, members := range t.Members {
			s.ensureSimulatedGroup(name).subscribe(t.Name, min(members, maxSimulatedMembers))
		}
	}
	for tp, p := range s.cluster.Snapshot.Partitions {
		end := s.cluster.partition(tp.Topic, tp.Partition).log.end
		for name, lag := range lagsOf(p) {
			g := s.ensureSimulatedGroup(name)
			g.offsets[tp] = offset{offset: max(0, end-lag), epoch: -1}
			if p.Offsets != nil {
				g.acknowledged[tp] = p.Offsets.Acknowledged[name]
			}
			if isBeingRead := p.ReadRate.BytesPerSecond > 0; isBeingRead {
				g.lags[tp] = lag // From now on, catchUp keeps the group this far behind the producers.
			}
		}
	}
}

// lagsOf returns how many records each group of a partition is behind. If the snapshot has no committed offsets
// for the partition, lagsOf generates groups without lag from its rates. For example, a partition that is read three
// times as fast as it is written gets three groups.
func lagsOf(p *state.Partition) map[string]int64 {
	lags := map[string]int64{}
	switch {
	case p.Offsets != nil && len(p.Offsets.Committed) > 0:
		for name, at := range p.Offsets.Committed {
			lags[name] = p.Offsets.Latest - at
		}
	case p.WriteRate.BytesPerSecond > 0:
		readers := math.Round(float64(p.ReadRate.BytesPerSecond) / float64(p.WriteRate.BytesPerSecond))
		for i := range int(min(readers, maxGeneratedGroups)) {
			lags[fmt.Sprintf("sandbox-reader-%d", i+1)] = 0
		}
	}
	return lags
}

// ensureSimulatedGroup returns a group of the snapshot, and creates it if necessary.
func (s *Sandbox) ensureSimulatedGroup(name string) *group {
	if s.groups[name] == nil {
		s.groups[name] = &group{
			name:    name,
			state:   groupEmpty,
			offsets: map[state.TopicPartition]offset{},
			simulatedGroup: simulatedGroup{
				lags: map[state.TopicPartition]int64{}, acknowledged: map[state.TopicPartition]int64{},
			},
		}
	}
	return s.groups[name]
}

// subscribe makes the given number of members subscribe to a topic. It adds members if the group has too few.
func (g *simulatedGroup) subscribe(topic string, members int) {
	for i := range members {
		if i == len(g.subscriptions) {
			g.subscriptions = append(g.subscriptions, nil)
		}
		g.subscriptions[i] = append(g.subscriptions[i], topic)
	}
}

// catchUp moves the offset of each partition in g.lags to the current high watermark, minus the group's lag.
func (c *cluster) catchUp(g *group) {
	for tp, lag := range g.lags {
		if p := c.partition(tp.Topic, tp.Partition); p != nil {
			g.offsets[tp] = offset{offset: max(0, c.advanceHighWatermark(p)-lag), epoch: -1}
		}
	}
}

// showsSimulatedMembers reports whether the group has members from the snapshot. They disappear once a real client
// joins.
func (g *group) showsSimulatedMembers() bool {
	realClientHasJoined := g.idsIssued > 0
	return len(g.subscriptions) > 0 && !realClientHasJoined
}

func (g *group) isShareGroup() bool { return len(g.sharedTopics) > 0 }

// listing returns the group as ListGroups shows it.
func (g *group) listing() kmsg.ListGroupsResponseGroup {
	out := kmsg.ListGroupsResponseGroup{
		Group:        g.name,
		ProtocolType: g.protocolType,
		GroupState:   g.state,
		GroupType:    string(state.ClassicGroup),
	}
	if g.showsSimulatedMembers() {
		out.ProtocolType, out.GroupState = state.ConsumerProtocol, groupStable
	}
	if g.isShareGroup() {
		out.ProtocolType, out.GroupType = string(state.ShareGroup), string(state.ShareGroup)
	}
	return out
}

// describeSimulatedMembers adds the members from the snapshot to the description of a classic group.
func (g *group) describeSimulatedMembers(out *kmsg.DescribeGroupsResponseGroup) {
	for i, topics := range g.subscriptions {
		subscription := kmsg.ConsumerMemberMetadata{Topics: topics}
		out.Members = append(out.Members, kmsg.DescribeGroupsResponseGroupMember{
			MemberID:         simulatedID(i),
			ProtocolMetadata: subscription.AppendTo(nil),
		})
	}
}

func simulatedID(index int) string { return fmt.Sprint("sandbox-member-", index+1) }

// shareGroup returns a share group that this broker coordinates, or an error code.
func (c *call) shareGroup(name string) (*group, int16) {
	g, code := c.coordinatedGroup(name)
	if code == 0 && !g.isShareGroup() {
		code, _ = encodeError(noGroup(name))
	}
	return g, code
}

func describeShareGroups(c *call, req *kmsg.ShareGroupDescribeRequest, resp *kmsg.ShareGroupDescribeResponse) {
	for i, name := range req.GroupIDs {
		out := &resp.Groups[i]
		g, code := c.shareGroup(name)
		out.GroupID, out.ErrorCode = name, code
		if code != 0 {
			continue
		}
		out.GroupState = g.listing().GroupState
		for j, topics := range g.subscriptions {
			out.Members = append(out.Members, kmsg.ShareGroupDescribeResponseGroupMember{
				MemberID:             simulatedID(j),
				SubscribedTopicNames: topics,
			})
		}
	}
}

// describeShareGroupOffsets returns all offsets of each group, even if the request names some topics.
// resp arrives prefilled with the groups and topics of the request (see mirror).
func describeShareGroupOffsets(
	c *call, _ *kmsg.DescribeShareGroupOffsetsRequest, resp *kmsg.DescribeShareGroupOffsetsResponse,
) {
	for i := range resp.Groups {
		out := &resp.Groups[i]
		g, code := c.shareGroup(out.GroupID)
		out.ErrorCode = code
		out.Topics = nil
		if code != 0 {
			continue
		}
		c.catchUp(g)
		partitions := slices.SortedFunc(maps.Keys(g.offsets), state.TopicPartition.Compare)
		for _, name := range g.sharedTopics {
			topic := kmsg.DescribeShareGroupOffsetsResponseGroupTopic{Topic: name}
			for _, tp := range lists.Filter(partitions, func(tp state.TopicPartition) bool { return tp.Topic == name }) {
				item := kmsg.NewDescribeShareGroupOffsetsResponseGroupTopicPartition()
				item.Partition, item.StartOffset = tp.Partition, g.offsets[tp].offset
				if p := c.partition(tp.Topic, tp.Partition); p != nil {
					item.Lag = max(0, c.advanceHighWatermark(p)-item.StartOffset-g.acknowledged[tp])
				}
				topic.Partitions = append(topic.Partitions, item)
			}
			out.Topics = append(out.Topics, topic)
		}
	}
}
