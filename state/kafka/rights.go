package kafka

import (
	"context"
	"fmt"
	"maps"
	"math"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// Supports reports whether the brokers support a request.
func (c *Client) Supports(api state.API) bool { return c.supports(api.Key) }

// MissingRights returns those of the needed rights that the client does not have. If the cluster
// does not say whether the client has a right, the right is assumed to be granted. A wrong
// assumption shows later, when the request that needs the right fails.
func (c *Client) MissingRights(ctx context.Context, needed []state.Right) ([]state.Right, error) {
	onCluster, err := c.clusterOperations(ctx)
	if err != nil && !state.CauseOf(err).IsDenial() {
		return nil, err
	}
	existing, toCreate := topicsToCheck(needed, onCluster)
	allowed, err := c.topicOperations(ctx, lists.SortedUnique(existing))
	if err != nil {
		return nil, err
	}
	allowed[""] = onCluster // allowed is indexed by Right.Topic, which is "" for a right on the cluster.
	mayNotCreate, err := c.deniedCreations(ctx, lists.SortedUnique(toCreate))
	if err != nil {
		return nil, err
	}
	isDenied := func(r state.Right) bool {
		if r.Operation == state.OpCreate {
			return mayNotCreate[r.Topic]
		}
		reported := allowed[r.Topic]
		return reported != nil && !reported.has(r.Operation)
	}
	var missing []state.Right
	for _, denied := range lists.Filter(needed, isDenied) {
		if r := rightToReport(denied, onCluster); !slices.Contains(missing, r) {
			missing = append(missing, r)
		}
	}
	return missing, nil
}

// rightToReport returns the right that the user must grant. That is usually the denied right itself.
//
// The exception is a client without Describe on the cluster. Kafka 4.4 tells such a client that no operation on the
// cluster is allowed, even if it has AlterConfigs, for example. Only Describe is then known to be missing.
func rightToReport(denied state.Right, onCluster *operationSet) state.Right {
	if denied.Operation == state.OpAlter {
		// Alter is really missing in either case: it implies Describe, so a client without Describe cannot have it.
		return denied
	}
	isClusterRight := denied.Topic == ""
	noOperationAllowed := onCluster != nil && *onCluster == 0
	if isClusterRight && noOperationAllowed {
		return state.Right{Operation: state.OpDescribe}
	}
	return denied
}

// topicsToCheck returns the topics on which rights are needed: the existing ones, and those to be created. The latter
// need no check if the client has Create on the cluster, which allows it to create any topic.
func topicsToCheck(needed []state.Right, onCluster *operationSet) (existing, toCreate []string) {
	mayCreateAny := onCluster != nil && onCluster.has(state.OpCreate)
	for _, r := range needed {
		if r.Topic == "" {
			continue
		}
		if r.Operation != state.OpCreate {
			existing = append(existing, r.Topic)
		} else if !mayCreateAny {
			toCreate = append(toCreate, r.Topic)
		}
	}
	return existing, toCreate
}

// deniedCreations reports for each topic whether the client lacks the right to create it. Metadata
// reports no rights for a topic that does not exist, so deniedCreations asks the brokers to
// validate the creation. A valid request would count against the quota for new partitions, so it
// asks for an invalid number of partitions. That works because Kafka checks the right first.
func (c *Client) deniedCreations(ctx context.Context, names []string) (map[string]bool, error) {
	const invalidCount = -2 // -1 would be valid: it stands for the brokers' default.
	trial := lists.Map(names, func(name string) state.NewTopic {
		return state.NewTopic{Name: name, Partitions: invalidCount}
	})
	errs, err := c.createTopics(ctx, trial, validateOnly)
	if err != nil && !state.CauseOf(err).IsDenial() {
		return nil, err
	}
	denied := map[string]bool{}
	for i, name := range names {
		denied[name] = lacksRight(errs[i])
	}
	return denied, nil
}

// operationSet has a bit for each operation that is allowed on a resource (KIP-430).
type operationSet int32

// reportedOperations returns the operations in an answer, or nil if Kafka does not report them.
func reportedOperations(bits int32) *operationSet {
	const notReported = math.MinInt32
	if bits == notReported {
		return nil
	}
	return new(operationSet(bits))
}

func (set operationSet) has(op state.Operation) bool {
	bit, err := kmsg.ParseACLOperation(string(op))
	return err == nil && set&(1<<bit) != 0
}

// clusterOperations returns the operations that the client is allowed on the cluster, or nil if
// they are unknown.
func (c *Client) clusterOperations(ctx context.Context) (*operationSet, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeClusterAuthorizedOperations = true
	resp, err := req.RequestWith(ctx, c.readFromAny())
	if err != nil {
		return nil, err
	}
	if resp.ErrorCode != 0 {
		return nil, kafkaError(resp.ErrorCode, resp.ErrorMessage)
	}
	return reportedOperations(resp.ClusterAuthorizedOperations), nil
}

// topicOperations returns the operations that the client is allowed on each topic. An entry is nil
// if Kafka does not report them.
func (c *Client) topicOperations(ctx context.Context, names []string) (map[string]*operationSet, error) {
	req := metadataRequest(state.NotNil(names)) // A nil list would ask for all topics.
	req.IncludeTopicAuthorizedOperations = true
	m, err := req.RequestWith(ctx, c.readFromAny())
	if err != nil {
		return nil, err
	}
	operations := map[string]*operationSet{}
	for _, t := range m.Topics {
		switch t.ErrorCode {
		case kerr.TopicAuthorizationFailed.Code:
			operations[orEmpty(t.Topic)] = new(operationSet) // Nothing is allowed.
		case 0:
			operations[orEmpty(t.Topic)] = reportedOperations(t.AuthorizedOperations)
		}
	}
	return operations, nil
}

// hiddenTopics returns Unread entries for the topics that the client has no right to describe, and
// for the brokers that hold their replicas. Metadata leaves such topics out, but log dirs show
// them. The argument onDisk has the topics that appear only in log dirs, each with its brokers.
func (c *Client) hiddenTopics(
	ctx context.Context, s *state.Snapshot, onDisk map[string][]state.BrokerID,
) []state.Unread {
	names := slices.Sorted(maps.Keys(onDisk))
	names = slices.DeleteFunc(names, func(name string) bool { return s.Topic(name) != nil })
	if len(names) == 0 {
		return nil
	}
	m, err := c.metadata(ctx, anyBroker, names)
	if err != nil {
		return lists.Map(names, func(name string) state.Unread { return state.NewUnread(state.PartTopic, name, err) })
	}
	var unread []state.Unread
	hiddenOn := map[state.BrokerID][]string{}
	for _, t := range m.Topics {
		if t.ErrorCode != kerr.TopicAuthorizationFailed.Code {
			continue // The topic was created or deleted just now.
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
			What:   state.PartReplicas,
			Cause:  state.CauseUnauthorized,
			Name:   fmt.Sprint(id),
			Reason: "there are replicas of topics that ballast has no right to describe: " + phrase.List("%s", topics),
		})
	}
	return unread
}

// unreadTopicList returns an Unread entry if the list of topics may be incomplete. Metadata silently leaves out the
// topics that the client has no right to describe. So unreadTopicList asks for a made-up topic: a client that may
// describe it is assumed to see all topics.
func (c *Client) unreadTopicList(ctx context.Context) []state.Unread {
	const anyName = "any-topic-that-ballast-may-describe"
	m, err := c.metadata(ctx, anyBroker, []string{anyName})
	if err == nil && len(m.Topics) > 0 && m.Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code {
		err = kafkaError(m.Topics[0].ErrorCode, nil)
	}
	if err == nil {
		return nil
	}
	return []state.Unread{state.NewUnread(state.PartTopicList, "", err)}
}

func hiddenTopic(name string) state.Unread {
	return state.NewUnread(state.PartTopic, name, kafkaError(kerr.TopicAuthorizationFailed.Code, nil))
}

// CheckTopics asks by name for the given topics if they are missing from a snapshot. If the client
// has no right to describe one of them, CheckTopics lists it as unread, because it may exist. It fails if the
// metadata cannot be read.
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
