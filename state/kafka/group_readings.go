package kafka

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/internal/lists"
	"ballast/state"
)

// ReadGroups reads the groups that choose returns, and the logs of the given topics. Without topics, it reads the logs
// of the groups' topics. choose can add the name of a group that is not listed. ReadGroups needs no controller.
func (c *Client) ReadGroups(
	ctx context.Context, choose func(listed []state.GroupListing) []state.GroupListing, topics []string,
) (*state.GroupsReading, error) {
	s, err := c.topicsFrom(ctx, anyBroker, nil)
	if err != nil {
		return nil, err
	}
	if err := c.CheckTopics(ctx, s, topics); err != nil {
		return nil, err
	}
	listed, unread := c.listEveryGroup(ctx, s)
	s.AddUnread(append(unread, c.unreadTopicList(ctx)...)...)
	r := &state.GroupsReading{Cluster: s, Names: lists.Map(listed, func(g state.GroupListing) string { return g.Name })}
	var offsets map[string]groupOffsets
	r.Groups, offsets = c.readMembersAndOffsets(ctx, choose(listed))
	if len(topics) == 0 {
		topics = slices.Concat(lists.Map(r.Groups, func(g state.GroupReading) []string { return g.Topics() })...)
	}
	c.addEnds(ctx, s, lists.Set(topics)) // Ends that were read first could be older than the groups' offsets.
	for name, o := range offsets {
		o.addShareLags(s, name)
	}
	return r, ctx.Err()
}

// readMembersAndOffsets returns the groups sorted by name. They share their maps of offsets with the second result.
func (c *Client) readMembersAndOffsets(
	ctx context.Context, list []state.GroupListing,
) (readings []state.GroupReading, _ map[string]groupOffsets) {
	found := &offsetCollector{}
	mayExist := c.mayHaveGroups(ctx)
	if mayExist {
		found = c.collectOffsets(ctx, list)
	}
	groups, errs := c.describeMany(ctx, list)
	for i, g := range groups {
		offsets, wasAsked := found.byGroup[g.Name]
		if mayExist && !wasAsked {
			offsets.err = errors.New("its coordinator has failed to return the offsets of other groups")
		}
		r := state.GroupReading{Group: g, Committed: offsets.committed, WithMetadata: offsets.withMetadata}
		if r.Err = cmp.Or(offsets.err, errs[i]); errors.Is(r.Err, kerr.GroupIDNotFound) {
			r.IsMissing, r.Err = len(r.Committed) == 0, nil
		}
		readings = append(readings, r)
	}
	slices.SortFunc(readings, func(a, b state.GroupReading) int { return cmp.Compare(a.Name, b.Name) })
	return readings, found.byGroup
}

// addEnds sets Partition.Offsets of some topics. The snapshot must have no configs, so that the earliest offsets
// include the records in tiered storage.
func (c *Client) addEnds(ctx context.Context, s *state.Snapshot, topics map[string]bool) {
	queries := lists.Filter(s.OffsetQueries(), func(q state.OffsetQuery) bool { return topics[q.Topic] })
	offsets, errs := c.partitionOffsets(ctx, queries)
	addUnreadOffsets(s, errs)
	for tp, ends := range offsets {
		s.Partition(tp).Offsets = &state.Positions{Offsets: ends}
	}
	c.addOpenTransactions(ctx, s, lists.Filter(queries, func(q state.OffsetQuery) bool {
		return s.Partition(q.TopicPartition).Offsets != nil
	}))
}
