package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"ballast/internal/lists"
	"ballast/internal/waits"
	"ballast/state"
)

const (
	// configLagTimeout is how long brokers must disagree on a config. Until then, one of them may only be behind.
	configLagTimeout = 5 * time.Second
	// replicaConfigBatchSize is far above configBatchSize, because such a request names only a few keys.
	replicaConfigBatchSize = 5000
)

// CompareTopicConfigs reads some configs of topics from each live broker that has one of their replicas. The topics
// must be part of s. It returns the permanent disagreements on the topics' own values.
//
// The snapshot has the configs as any one broker shows them. If the replicas agree on another own value, or on having
// none, the snapshot gets that. A broker that does not respond is listed in s.Unread.
func (c *Client) CompareTopicConfigs(
	ctx context.Context, s *state.Snapshot, topics []*state.Topic, keys []string,
) (found []state.TopicDisagreement) {
	topics = lists.Filter(topics, func(t *state.Topic) bool { return t.Config != nil })
	var deadline time.Time
	for {
		shown := c.readFromReplicas(ctx, s, topics, keys)
		found = nil
		topics = lists.Filter(topics, func(t *state.Topic) bool {
			ofTopic := compareConfigs(t, shown[t.Name], keys)
			found = append(found, ofTopic...)
			return ofTopic != nil
		})
		if deadline.IsZero() {
			deadline = time.Now().Add(configLagTimeout)
		}
		if found == nil || !time.Now().Before(deadline) || waits.Sleep(ctx, configLagTimeout/10) != nil {
			return found
		}
	}
}

// shownConfigs has the configs of a topic as one broker shows them.
type shownConfigs struct {
	broker state.BrokerID
	values map[string]state.ConfigValue
}

// readFromReplicas returns the responses by topic, in the order of the brokers.
func (c *Client) readFromReplicas(
	ctx context.Context, s *state.Snapshot, topics []*state.Topic, keys []string,
) map[string][]shownConfigs {
	current, _ := c.brokers.current() // A broker that is known to be behind would show an outdated value.
	brokers := lists.Filter(s.LiveBrokers(), func(id state.BrokerID) bool {
		u, isUnread := s.FindUnread(state.PartBrokerConfig, fmt.Sprint(id))
		responds := !isUnread || u.Cause.IsDenial() // Do not wait again for a broker that has just failed to respond.
		return responds && slices.Contains(current, c.brokers.withID(id))
	})
	asked := topicsByBroker(topics)
	results, errs := make([][]configResult, len(brokers)), make([]error, len(brokers))
	lists.InParallel(len(brokers), maxParallel, func(i int) {
		results[i], errs[i] = c.describeTopicsOn(ctx, brokers[i], asked[brokers[i]], keys)
	})
	shown := map[string][]shownConfigs{}
	for i, id := range brokers {
		for j, result := range results[i] {
			if name := asked[id][j].Name; result.err == nil {
				shown[name] = append(shown[name], shownConfigs{id, result.values})
			} else if !errors.Is(result.err, kerr.UnknownTopicOrPartition) { // That topic was just created or deleted.
				errs[i] = result.err
			}
		}
		if errs[i] != nil {
			s.AddUnread(state.NewUnread(state.PartBrokerConfig, fmt.Sprint(id), errs[i]))
		}
	}
	return shown
}

// topicsByBroker returns the topics that have a replica on each broker.
func topicsByBroker(topics []*state.Topic) map[state.BrokerID][]state.ConfigResource {
	on := map[state.BrokerID][]state.ConfigResource{}
	for _, t := range topics {
		for i := range t.Partitions {
			for _, id := range t.Partitions[i].Replicas {
				if listed := on[id]; listed == nil || listed[len(listed)-1].Name != t.Name {
					on[id] = append(listed, state.ConfigResource{Type: state.TopicResource, Name: t.Name})
				}
			}
		}
	}
	return on
}

// describeTopicsOn returns one broker's results for the topics, up to the first request that fails.
func (c *Client) describeTopicsOn(
	ctx context.Context, id state.BrokerID, topics []state.ConfigResource, keys []string,
) (results []configResult, _ error) {
	for batch := range slices.Chunk(topics, replicaConfigBatchSize) {
		found, err := describeConfigs(ctx, c.readFrom(id), batch, keys)
		if err != nil {
			return results, err
		}
		results = append(results, found...)
	}
	return results, nil
}

// compareConfigs returns the disagreements of a topic's brokers, and corrects the topic's other keys.
func compareConfigs(t *state.Topic, shown []shownConfigs, keys []string) (found []state.TopicDisagreement) {
	// Brokers can also disagree on a default, but their own configs show that.
	own := func(v state.ConfigValue) state.ConfigValue {
		if v.Source != state.SourceTopic {
			return state.ConfigValue{}
		}
		return v
	}
	for _, key := range keys {
		var sides []state.ConfigSide
		listing := lists.Filter(shown, func(c shownConfigs) bool { return c.values[key].Source != "" })
		for _, alike := range lists.GroupBy(listing, func(c shownConfigs) state.ConfigValue { return own(c.values[key]) }) {
			brokers := lists.Map(alike, func(c shownConfigs) state.BrokerID { return c.broker })
			sides = append(sides, state.ConfigSide{ConfigValue: alike[0].values[key], Brokers: brokers})
		}
		if len(sides) > 1 {
			found = append(found, state.TopicDisagreement{Topic: t.Name, Key: key, Sides: sides})
		} else if len(sides) == 1 && own(sides[0].ConfigValue) != own(t.Config[key]) {
			t.Config[key] = sides[0].ConfigValue
		}
	}
	return found
}
