package kafka

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/phrase"
	"ballast/state"
)

// Supports reports whether the brokers support a request.
func (c *Client) Supports(api state.API) bool { return c.apis[api.Key] }

// MissingRights returns the needed rights that we do not have. A right that the cluster does
// not report on is not missing: a request will show that.
func (c *Client) MissingRights(ctx context.Context, needed []state.Right) ([]state.Right, error) {
	allowed, err := c.allowedOperations(ctx, needed)
	if err != nil {
		return nil, err
	}
	var missing []state.Right
	for _, r := range needed {
		denied, err := c.lacksRight(ctx, r, allowed)
		if err != nil {
			return nil, err
		}
		if denied && !slices.Contains(missing, r) {
			missing = append(missing, r)
		}
	}
	return missing, nil
}

func (c *Client) lacksRight(ctx context.Context, right state.Right, allowed map[string]operationSet) (bool, error) {
	if right.Operation != state.OpCreate {
		operations, known := allowed[right.Topic]
		return known && !operations.has(right.Operation), nil
	}
	if allowed[""].has(state.OpCreate) {
		return false, nil
	}
	// Metadata has no operations for a topic that does not exist, so validate its creation.
	errs, err := c.sendCreateTopics(ctx, c.readFromAny(), []state.NewTopic{{Name: right.Topic}}, validateOnly)
	if err != nil {
		return false, err
	}
	refusal, found := errs[right.Topic]
	if !found {
		return false, fmt.Errorf("the answer to CreateTopics does not mention %q", right.Topic)
	}
	return lacksRight(refusal), nil
}

// operationSet has a bit for each operation that is allowed on a resource (KIP-430).
type operationSet int32

func (set operationSet) has(op state.Operation) bool {
	bit, err := kmsg.ParseACLOperation(string(op))
	return err == nil && set&(1<<bit) != 0
}

// allowedOperations returns our operations by topic, and for the cluster under "". A resource
// is missing if Kafka does not report them.
func (c *Client) allowedOperations(ctx context.Context, needed []state.Right) (map[string]operationSet, error) {
	operations := map[string]operationSet{}
	const notReported = math.MinInt32
	describe := kmsg.NewPtrDescribeClusterRequest()
	if c.apis[describe.Key()] {
		describe.IncludeClusterAuthorizedOperations = true
		cluster, err := describe.RequestWith(ctx, c.readFromAny())
		if err != nil {
			return nil, err
		}
		if cluster.ClusterAuthorizedOperations != notReported {
			operations[""] = operationSet(cluster.ClusterAuthorizedOperations)
		}
	}
	var names []string
	for _, r := range needed {
		if r.Topic != "" {
			names = append(names, r.Topic)
		}
	}
	req := metadataRequest(state.NotNil(sortedSet(names)))
	req.IncludeTopicAuthorizedOperations = true
	m, err := req.RequestWith(ctx, c.readFromAny())
	if err != nil {
		return nil, err
	}
	for _, t := range m.Topics {
		switch {
		case t.ErrorCode == kerr.TopicAuthorizationFailed.Code:
			operations[orEmpty(t.Topic)] = 0
		case t.ErrorCode == 0 && t.AuthorizedOperations != notReported:
			operations[orEmpty(t.Topic)] = operationSet(t.AuthorizedOperations)
		}
	}
	return operations, nil
}

// hiddenTopics lists the topics that we have no right to describe. Metadata leaves them out,
// but log dirs show them. onDisk has the topics that only log dirs show, with their brokers.
func (c *Client) hiddenTopics(ctx context.Context, s *state.Snapshot, onDisk map[string][]state.BrokerID) ([]state.Unread, error) {
	names := slices.Sorted(maps.Keys(onDisk))
	names = slices.DeleteFunc(names, func(name string) bool { return s.Topic(name) != nil })
	if len(names) == 0 {
		return nil, ctx.Err()
	}
	m, err := c.metadata(ctx, anyBroker, names)
	if err != nil {
		return nil, err
	}
	var unread []state.Unread
	hiddenOn := map[state.BrokerID][]string{}
	for _, t := range m.Topics {
		if t.ErrorCode != kerr.TopicAuthorizationFailed.Code {
			continue // it was created or deleted just now
		}
		name := orEmpty(t.Topic)
		unread = append(unread, hiddenTopic(name))
		for _, id := range onDisk[name] {
			hiddenOn[id] = append(hiddenOn[id], name)
		}
	}
	for id, topics := range hiddenOn {
		slices.Sort(topics)
		unread = append(unread, state.Unread{
			What:   "replicas",
			Name:   fmt.Sprint(id),
			Reason: "there are replicas of topics that ballast has no right to describe: " + phrase.List("%s", topics),
		})
	}
	return unread, nil
}

func hiddenTopic(name string) state.Unread {
	return state.Unread{What: "topic", Name: name, Reason: "TOPIC_AUTHORIZATION_FAILED: needs Describe on the topic"}
}

// CheckTopics asks by name for topics that are missing from a snapshot. Those that
// may not be described are listed as unread: whether they exist is not known.
func (c *Client) CheckTopics(ctx context.Context, s *state.Snapshot, names []string) error {
	var missing []string
	for _, name := range names {
		if s.Topic(name) == nil && !slices.Contains(s.Unread, hiddenTopic(name)) {
			missing = append(missing, name)
		}
	}
	if len(missing) == 0 {
		return nil
	}
	named, err := c.topicsFrom(ctx, anyBroker, missing)
	if err != nil {
		return err
	}
	s.Unread = append(s.Unread, named.Unread...)
	_, err = normalized(s)
	return err
}
