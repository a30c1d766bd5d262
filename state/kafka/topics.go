package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/waits"
	"ballast/state"
)

// CreateTopics creates topics, which brokers show a moment later. It returns one error per item, and a separate error
// if the whole request has failed.
//
// A topic that exceeds the quota for new partitions gets kerr.ThrottlingQuotaExceeded (KIP-599). Topics that
// Client.Refusals has merely validated count against that quota, too.
func (c *Client) CreateTopics(ctx context.Context, topics []state.NewTopic) ([]error, error) {
	return c.createTopics(ctx, topics, execute)
}

// createWithinQuota creates one topic. While the quota for new partitions is exceeded, it retries,
// for up to writeTimeout.
func (c *Client) createWithinQuota(ctx context.Context, topic state.NewTopic) error {
	began := time.Now()
	for {
		errs, _ := c.CreateTopics(ctx, []state.NewTopic{topic}) // errs[0] also has the error of the whole request.
		canRetry := errors.Is(errs[0], kerr.ThrottlingQuotaExceeded) && time.Since(began) < c.writeTimeout()
		if !canRetry || waits.Sleep(ctx, time.Second) != nil {
			return errs[0]
		}
	}
}

func (c *Client) createTopics(ctx context.Context, topics []state.NewTopic, mode requestMode) ([]error, error) {
	writer := batchWriter[state.NewTopic, string]{
		name:   "CreateTopics",
		mode:   mode,
		key:    func(t state.NewTopic) string { return t.Name },
		check:  checkNewTopic,
		weight: newTopicWeight,
		send: func(ctx context.Context, to requester, batch []state.NewTopic) (map[string]error, error) {
			return c.sendCreateTopics(ctx, to, batch, mode)
		},
	}
	return writer.write(ctx, c, anyBroker, topics)
}

// newTopicWeight returns how much of a batch a topic takes up: 1 for itself, and 1 for each partition and config.
func newTopicWeight(t state.NewTopic) int {
	partitions := max(len(t.Assignments), int(t.Partitions))
	return 1 + partitions + len(t.Config)
}

func checkNewTopic(t state.NewTopic) error {
	for _, key := range slices.Sorted(maps.Keys(t.Config)) {
		if err := checkValueLength(key, t.Config[key]); err != nil {
			return err
		}
	}
	return nil
}

func (c *Client) sendCreateTopics(
	ctx context.Context, to requester, topics []state.NewTopic, mode requestMode,
) (map[string]error, error) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.ValidateOnly = mode == validateOnly
	req.TimeoutMillis = c.brokerTimeoutMillis()
	for _, t := range topics {
		req.Topics = append(req.Topics, encodeNewTopic(t))
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	errs := map[string]error{}
	factors := map[string]int16{}
	for _, t := range resp.Topics {
		errs[t.Topic] = kafkaError(t.ErrorCode, t.ErrorMessage)
		factors[t.Topic] = t.ReplicationFactor
	}
	if mode != validateOnly {
		return errs, nil // The accepted topics exist now, whatever their replication factor is.
	}
	for _, t := range topics {
		if errs[t.Name] != nil {
			continue
		}
		if err := checkFactor(t, factors[t.Name]); err != nil {
			errs[t.Name] = err
		}
	}
	return errs, nil
}

// checkFactor returns an error if the cluster would give a new topic a replication factor other than the requested
// one. A hosted cluster can accept a request for 2 replicas without an error, and create 3. Only the broker's response
// reveals that. The argument reported is the factor in that response.
func checkFactor(t state.NewTopic, reported int16) error {
	wanted := t.ReplicationFactor
	if len(t.Assignments) > 0 {
		wanted = int16(len(t.Assignments[0]))
	}
	usesDefault := wanted <= 0
	isUnknown := reported <= 0 // Brokers report the factor since Kafka 2.4 (KIP-525).
	if usesDefault || isUnknown || reported == wanted {
		return nil
	}
	message := fmt.Sprintf("the cluster would use replication_factor = %d, not %d", reported, wanted)
	return kafkaError(kerr.InvalidReplicationFactor.Code, &message)
}

func encodeNewTopic(t state.NewTopic) kmsg.CreateTopicsRequestTopic {
	out := kmsg.NewCreateTopicsRequestTopic()
	out.Topic = t.Name
	const unset = -1
	if len(t.Assignments) > 0 {
		// Kafka takes both numbers from the assignments, and refuses a request that also sets them.
		out.NumPartitions, out.ReplicationFactor = unset, unset
	} else {
		// A 0 in t asks for the brokers' default, which Kafka uses for a number that is unset.
		out.NumPartitions = cmp.Or(t.Partitions, unset)
		out.ReplicationFactor = cmp.Or(t.ReplicationFactor, unset)
	}
	for n, replicas := range t.Assignments {
		out.ReplicaAssignment = append(out.ReplicaAssignment, kmsg.CreateTopicsRequestTopicReplicaAssignment{
			Partition: int32(n),
			Replicas:  state.Int32s(replicas),
		})
	}
	for _, key := range slices.Sorted(maps.Keys(t.Config)) {
		out.Configs = append(out.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new(t.Config[key])})
	}
	return out
}

// AddPartitions adds partitions to existing topics. It returns one error per item, and a separate error if the whole
// request has failed.
func (c *Client) AddPartitions(ctx context.Context, adds []state.NewPartitions) ([]error, error) {
	return c.addPartitions(ctx, adds, execute)
}

func (c *Client) addPartitions(ctx context.Context, adds []state.NewPartitions, mode requestMode) ([]error, error) {
	writer := batchWriter[state.NewPartitions, string]{
		name:   "CreatePartitions",
		mode:   mode,
		key:    func(add state.NewPartitions) string { return add.Topic },
		weight: addedPartitionsWeight,
		send: func(ctx context.Context, to requester, batch []state.NewPartitions) (map[string]error, error) {
			return c.sendCreatePartitions(ctx, to, batch, mode)
		},
	}
	return writer.write(ctx, c, anyBroker, adds)
}

// addedPartitionsWeight returns how much of a batch an item takes up: 1 for each new partition. Without assignments,
// the item does not say how many partitions are new. The topic's total afterwards then serves as an upper bound.
func addedPartitionsWeight(add state.NewPartitions) int {
	if len(add.Assignments) == 0 {
		return int(add.Count)
	}
	return len(add.Assignments)
}

func (c *Client) sendCreatePartitions(
	ctx context.Context, to requester, adds []state.NewPartitions, mode requestMode,
) (map[string]error, error) {
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.ValidateOnly = mode == validateOnly
	req.TimeoutMillis = c.brokerTimeoutMillis()
	for _, add := range adds {
		t := kmsg.CreatePartitionsRequestTopic{Topic: add.Topic, Count: add.Count}
		for _, replicas := range add.Assignments {
			t.Assignment = append(t.Assignment, kmsg.CreatePartitionsRequestTopicAssignment{Replicas: state.Int32s(replicas)})
		}
		req.Topics = append(req.Topics, t)
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	errs := map[string]error{}
	for _, t := range resp.Topics {
		errs[t.Topic] = kafkaError(t.ErrorCode, t.ErrorMessage)
	}
	return errs, nil
}

// DeleteTopics deletes topics. It returns one error per item, and a separate error if the whole request has failed.
// Kafka does not refuse to delete an internal topic, so the caller must check for those.
func (c *Client) DeleteTopics(ctx context.Context, topics []string) ([]error, error) {
	writer := batchWriter[string, string]{name: "DeleteTopics", key: identity[string], send: c.sendDeleteTopics}
	return writer.write(ctx, c, anyBroker, topics)
}

func (c *Client) sendDeleteTopics(ctx context.Context, to requester, topics []string) (map[string]error, error) {
	req := kmsg.NewPtrDeleteTopicsRequest()
	req.TimeoutMillis = c.brokerTimeoutMillis()
	req.TopicNames = topics
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	errs := map[string]error{}
	for _, t := range resp.Topics {
		errs[orEmpty(t.Topic)] = kafkaError(t.ErrorCode, t.ErrorMessage)
	}
	return errs, nil
}
