package realkafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// awaitAlive waits until all running brokers show the given brokers as alive. It uses franz-go, so
// that it does not depend on the client under test.
func (c *Cluster) awaitAlive(ctx context.Context, ids ...state.BrokerID) error {
	err := c.awaitMetadata(ctx, append(ids, ControllerID), nil, func(m *kmsg.MetadataResponse) error {
		for _, id := range ids {
			if id < ControllerID && !listsBroker(m, id) {
				return fmt.Errorf("broker %d is not alive", id)
			}
		}
		return nil
	})
	if err != nil {
		return fmt.Errorf("not all brokers came alive: %w", err)
	}
	return nil
}

// awaitDead waits until no running broker shows the given broker as alive.
func (c *Cluster) awaitDead(ctx context.Context, id state.BrokerID) error {
	return c.awaitMetadata(ctx, nil, nil, func(m *kmsg.MetadataResponse) error {
		if listsBroker(m, id) {
			return fmt.Errorf("broker %d is still registered", id)
		}
		return nil
	})
}

func listsBroker(m *kmsg.MetadataResponse, id state.BrokerID) bool {
	return slices.ContainsFunc(m.Brokers, func(b kmsg.MetadataResponseBroker) bool { return b.NodeID == int32(id) })
}

// AwaitTopics waits until every running broker shows the topics, with a leader for each partition.
// A busy broker learns of a new topic later than the controller.
func (c *Cluster) AwaitTopics(ctx context.Context, topics ...string) error {
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	isLeaderless := func(p kmsg.MetadataResponseTopicPartition) bool { return p.Leader < 0 }
	return c.awaitMetadata(ctx, nil, topics, func(m *kmsg.MetadataResponse) error {
		for _, t := range m.Topics {
			if t.ErrorCode != 0 || slices.ContainsFunc(t.Partitions, isLeaderless) {
				return fmt.Errorf("the topic %q, or a leader of it, is not known", *t.Topic)
			}
		}
		return nil
	})
}

// Reset prepares the cluster for another test. It restarts the brokers that have ended, deletes all
// ACLs and all topics but Kafka's own, and waits until every broker knows that. Groups, quotas and
// broker configs stay.
func (c *Cluster) Reset(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTimeout)
	defer cancel()
	for _, id := range c.Brokers() {
		if c.nodes[id].running() {
			continue
		}
		if err := c.Restart(id); err != nil {
			return err
		}
	}
	admin := kadm.NewClient(c.client)
	if c.Options.Authorizer {
		all := kadm.NewACLs().AnyResource().ResourcePatternType(kadm.ACLPatternAny).
			Allow().AllowHosts().Deny().DenyHosts().Operations()
		if _, err := admin.DeleteACLs(ctx, all); err != nil {
			return err
		}
	}
	topics, err := c.listTopics(ctx)
	if err != nil || len(topics) == 0 {
		return err
	}
	c.client.PurgeTopicsFromClient(topics...) // a new topic of the same name has another id
	// Brokers apply changes in order, so a broker that shows the topics as deleted has also dropped the ACLs.
	if deleted, err := admin.DeleteTopics(ctx, topics...); err != nil || deleted.Error() != nil {
		return cmp.Or(err, deleted.Error())
	}
	return c.awaitMetadata(ctx, nil, topics, func(m *kmsg.MetadataResponse) error {
		for _, t := range m.Topics {
			if t.ErrorCode != kerr.UnknownTopicOrPartition.Code {
				return fmt.Errorf("the topic %q still exists", *t.Topic)
			}
		}
		return nil
	})
}

// listTopics returns all topics but Kafka's own. Unlike kadm, it never responds from a cache.
func (c *Cluster) listTopics(ctx context.Context) (names []string, err error) {
	m, err := kmsg.NewPtrMetadataRequest().RequestWith(ctx, c.client)
	if err != nil {
		return nil, err
	}
	for _, t := range m.Topics {
		if !t.IsInternal {
			names = append(names, *t.Topic)
		}
	}
	return names, nil
}

// metadataCheck returns what is still wrong in a response, or nil.
type metadataCheck func(*kmsg.MetadataResponse) error

// awaitMetadata waits until the metadata of every running broker passes a check. It fails at
// once if one of the given nodes has exited.
func (c *Cluster) awaitMetadata(
	ctx context.Context, nodes []state.BrokerID, topics []string, check metadataCheck,
) error {
	for {
		err := c.checkAllBrokers(ctx, topics, check)
		if err == nil {
			return nil
		}
		for _, id := range nodes {
			if n := c.nodes[id]; !n.running() {
				return fmt.Errorf("node %d has ended:\n%s", id, n.tail(3000))
			}
		}
		select {
		case <-ctx.Done():
			return err
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// checkAllBrokers returns the first error of the check on any running broker.
func (c *Cluster) checkAllBrokers(ctx context.Context, topics []string, check metadataCheck) error {
	for _, asked := range c.Brokers() {
		if !c.nodes[asked].running() {
			continue
		}
		m, err := c.metadata(ctx, asked, topics...)
		if err == nil {
			err = check(m)
		}
		if err != nil {
			return fmt.Errorf("broker %d: %w", asked, err)
		}
	}
	return nil
}

// metadata asks one broker for the live brokers and the named topics.
func (c *Cluster) metadata(
	ctx context.Context, asked state.BrokerID, topics ...string,
) (*kmsg.MetadataResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = make([]kmsg.MetadataRequestTopic, len(topics))
	for i := range topics {
		req.Topics[i].Topic = &topics[i]
	}
	return req.RequestWith(ctx, c.client.SeedBrokers()[asked-1])
}

// Fill appends about the given number of bytes to a partition, with acks=all. The client caches
// topic ids, so tests that share a cluster must use different topic names.
func (c *Cluster) Fill(ctx context.Context, topic string, partition int32, bytes int64) error {
	value := make([]byte, 10_000)
	for i := range value {
		value[i] = byte(i * 7)
	}
	var records []*kgo.Record
	for range (bytes + int64(len(value)) - 1) / int64(len(value)) {
		records = append(records, &kgo.Record{Topic: topic, Partition: partition, Value: value})
	}
	return c.client.ProduceSync(ctx, records...).FirstErr()
}
