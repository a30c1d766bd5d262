package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka/connection"
)

// ListGroups lists the groups of all brokers, sorted by name. Without Describe on the cluster,
// Kafka lists only those that we can describe. A broker that does not respond is returned as
// unread. The error is that of ctx.
func (c *Client) ListGroups(ctx context.Context) ([]state.GroupListing, []state.Unread, error) {
	var list []state.GroupListing
	var unread []state.Unread
	for _, shard := range c.kgo.RequestSharded(ctx, kmsg.NewPtrListGroupsRequest()) {
		err := shard.Err
		if r, ok := shard.Resp.(*kmsg.ListGroupsResponse); ok && err == nil {
			err = kafkaError(r.ErrorCode, nil)
			for _, g := range r.Groups {
				list = append(list, state.GroupListing{
					Name:         g.Group,
					Type:         state.GroupType(g.GroupType),
					ProtocolType: g.ProtocolType,
					State:        g.GroupState,
				})
			}
		}
		if err != nil {
			unread = append(unread, state.Unread{
				What:   "groups",
				Name:   strconv.Itoa(int(shard.Meta.NodeID)),
				Reason: connection.ExplainFailure(ctx, err).Error(),
			})
		}
	}
	slices.SortStableFunc(list, func(a, b state.GroupListing) int { return cmp.Compare(a.Name, b.Name) })
	// While a coordinator moves, two brokers can list the same group.
	list = slices.CompactFunc(list, func(a, b state.GroupListing) bool { return a.Name == b.Name })
	return list, unread, ctx.Err()
}

// DescribeGroups reads groups and their members from their coordinators. A listing needs only
// a name. Share and streams groups are returned as they were listed. The error of a group can
// be kerr.GroupIDNotFound or kerr.GroupAuthorizationFailed. The last error is that of ctx.
func (c *Client) DescribeGroups(ctx context.Context, list []state.GroupListing) ([]state.Group, []error, error) {
	results := c.describeByType(ctx, list)
	out := make([]state.Group, len(list))
	errs := make([]error, len(list))
	for i, listing := range list {
		out[i].GroupListing = listing
		result, found := results.of(listing)
		switch {
		case listing.Type == state.ShareGroup || listing.Type == state.StreamsGroup:
		case !found:
			errs[i] = noSuchGroup(listing.Name)
		case result.err != nil:
			errs[i] = result.err
		default:
			out[i] = result.group
		}
	}
	return out, errs, ctx.Err()
}

// groupResults are the responses about both types of consumer groups, by name.
type groupResults struct{ classic, consumer map[string]groupResult }

// describeByType sends one request for each type of group. A group of unknown type is first
// tried as a classic one.
func (c *Client) describeByType(ctx context.Context, list []state.GroupListing) (results groupResults) {
	if !c.mayHaveGroups(ctx) {
		return results
	}
	var classic, consumer []string
	for _, listing := range list {
		if listing.Type == state.ClassicGroup || listing.Type == "" {
			classic = append(classic, listing.Name)
		}
	}
	results.classic = c.askCoordinators(ctx, classic, &kmsg.DescribeGroupsRequest{Groups: classic})
	for _, listing := range list {
		notClassic := listing.Type == "" && errors.Is(results.classic[listing.Name].err, kerr.GroupIDNotFound)
		if listing.Type == state.ConsumerGroup || notClassic {
			consumer = append(consumer, listing.Name)
		}
	}
	results.consumer = c.askCoordinators(ctx, consumer, &kmsg.ConsumerGroupDescribeRequest{Groups: consumer})
	return results
}

func (r groupResults) of(listing state.GroupListing) (groupResult, bool) {
	result, found := r.consumer[listing.Name]
	isConsumerGroup := listing.Type == state.ConsumerGroup || (found && result.err == nil)
	if !isConsumerGroup {
		result, found = r.classic[listing.Name]
	}
	return result, found
}

// mayHaveGroups reports false if the cluster has never had a group. A request for a
// coordinator would then create __consumer_offsets, and reads must not change the cluster.
func (c *Client) mayHaveGroups(ctx context.Context) bool {
	m, err := c.metadata(ctx, anyBroker, []string{"__consumer_offsets"})
	topicIsMissing := err == nil && len(m.Topics) == 1 && m.Topics[0].ErrorCode == kerr.UnknownTopicOrPartition.Code
	if !topicIsMissing {
		return true
	}
	list, unread, err := c.ListGroups(ctx)
	return err != nil || len(list)+len(unread) > 0
}

// noSuchGroup returns the error for a group that does not exist.
func noSuchGroup(name string) error {
	return kafkaError(kerr.GroupIDNotFound.Code, new("Group "+name+" not found."))
}

// groupResult is a group, or why it cannot be read.
type groupResult struct {
	group state.Group
	err   error
}

// askCoordinators asks the coordinators for groups of one type. If the cluster does not
// have that type, it has no such groups.
func (c *Client) askCoordinators(ctx context.Context, names []string, req kmsg.Request) map[string]groupResult {
	found := map[string]groupResult{}
	if len(names) == 0 || !c.apis[req.Key()] {
		return found
	}
	failed := errors.New("the coordinator's answer does not mention this group")
	for _, shard := range c.kgo.RequestSharded(ctx, req) {
		if shard.Err != nil {
			failed = connection.ExplainFailure(ctx, shard.Err)
		}
		switch r := shard.Resp.(type) {
		case *kmsg.DescribeGroupsResponse:
			for i := range r.Groups {
				a := &r.Groups[i]
				err := kafkaError(a.ErrorCode, a.ErrorMessage)
				if err == nil && a.State == "Dead" && len(a.Members) == 0 { // older versions have no error for this
					err = noSuchGroup(a.Group)
				}
				found[a.Group] = groupResult{group: classicGroup(a), err: err}
			}
		case *kmsg.ConsumerGroupDescribeResponse:
			for i := range r.Groups {
				a := &r.Groups[i]
				err := kafkaError(a.ErrorCode, a.ErrorMessage)
				if a.ErrorCode == kerr.GroupIDNotFound.Code {
					err = noSuchGroup(a.Group)
				}
				found[a.Group] = groupResult{group: consumerGroup(a), err: err}
			}
		}
	}
	for _, name := range names {
		if _, ok := found[name]; !ok {
			found[name] = groupResult{err: failed}
		}
	}
	return found
}

// classicGroup converts a group whose members assign among themselves. If its
// members are not consumers, only their names are known.
func classicGroup(a *kmsg.DescribeGroupsResponseGroup) state.Group {
	g := state.Group{
		GroupListing: state.GroupListing{Name: a.Group, Type: state.ClassicGroup, ProtocolType: a.ProtocolType, State: a.State},
		Assignor:     a.Protocol,
	}
	for i := range a.Members {
		m := &a.Members[i]
		member := state.GroupMember{ID: m.MemberID, InstanceID: orEmpty(m.InstanceID), ClientID: m.ClientID, Host: m.ClientHost}
		if a.ProtocolType == state.ConsumerProtocol && a.State == state.GroupStable {
			readMember(&member, m.ProtocolMetadata, m.MemberAssignment)
		}
		g.Members = append(g.Members, member)
	}
	sortMembers(g.Members)
	return g
}

// readMember reads a consumer's subscription and assignment. These bytes come from
// other clients: anything can be in them.
func readMember(m *state.GroupMember, subscription, assignment []byte) {
	var s kmsg.ConsumerMemberMetadata
	if err := s.ReadFrom(subscription); err != nil || s.Version < 0 {
		m.Malformed = fmt.Sprintf("its subscription of %d bytes is not a consumer's", len(subscription))
		return
	}
	m.Topics = sortedSet(s.Topics)
	m.Rack = orEmpty(s.Rack)
	if len(assignment) == 0 {
		return // it has no partitions
	}
	var a kmsg.ConsumerMemberAssignment
	if err := a.ReadFrom(assignment); err != nil || a.Version < 0 {
		m.Malformed = fmt.Sprintf("its assignment of %d bytes is not a consumer's", len(assignment))
		return
	}
	for _, t := range a.Topics {
		m.Assigned = addPartitions(m.Assigned, t.Topic, t.Partitions)
	}
}

// consumerGroup converts a group whose coordinator assigns (KIP-848).
func consumerGroup(a *kmsg.ConsumerGroupDescribeResponseGroup) state.Group {
	g := state.Group{
		GroupListing: state.GroupListing{Name: a.Group, Type: state.ConsumerGroup, ProtocolType: state.ConsumerProtocol, State: a.State},
		Assignor:     a.AssignorName,
	}
	partitions := func(a kmsg.Assignment) (list []state.TopicPartition) {
		for _, t := range a.TopicPartitions {
			list = addPartitions(list, t.Topic, t.Partitions)
		}
		return list
	}
	for i := range a.Members {
		m := &a.Members[i]
		g.Members = append(g.Members, state.GroupMember{
			ID:         m.MemberID,
			InstanceID: orEmpty(m.InstanceID),
			ClientID:   m.ClientID,
			Host:       m.ClientHost,
			Rack:       orEmpty(m.RackID),
			Topics:     sortedSet(m.SubscribedTopics),
			Pattern:    orEmpty(m.SubscribedTopicRegex),
			Assigned:   partitions(m.Assignment),
			Target:     partitions(m.TargetAssignment),
		})
	}
	sortMembers(g.Members)
	return g
}

// addPartitions adds a topic's partitions to a list, which stays sorted and has
// each once.
func addPartitions(list []state.TopicPartition, topic string, numbers []int32) []state.TopicPartition {
	for _, n := range numbers {
		list = append(list, state.TopicPartition{Topic: topic, Partition: n})
	}
	slices.SortFunc(list, state.TopicPartition.Compare)
	return slices.Compact(list)
}

func sortedSet(names []string) []string { return slices.Compact(slices.Sorted(slices.Values(names))) }

func sortMembers(list []state.GroupMember) {
	slices.SortStableFunc(list, func(a, b state.GroupMember) int { return cmp.Compare(a.ID, b.ID) })
}
