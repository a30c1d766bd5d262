package kafka

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// anyBroker stands for a broker's id if any broker will do.
const anyBroker state.BrokerID = -1

// Metadata reads the brokers, dead ones included, and the partitions of the
// named topics (nil: all), with moves in flight. Topics that do not exist are
// missing from it.
func (c *Client) Metadata(ctx context.Context, topics []string) (*state.Snapshot, error) {
	return c.withMoves(ctx, func(ctx context.Context, _ []state.OngoingReassignment) (*state.Snapshot, error) {
		return c.topicsFrom(ctx, anyBroker, topics)
	})
}

// topicReader reads live brokers and topics. It gets the moves that were in flight just before.
type topicReader func(context.Context, []state.OngoingReassignment) (*state.Snapshot, error)

// withMoves reads topics, and adds the moves in flight and the dead brokers. While the topics
// contradict the moves, it reads again, for about three seconds.
func (c *Client) withMoves(ctx context.Context, read topicReader) (*state.Snapshot, error) {
	before, _, err := c.movesIfAllowed(ctx)
	if err != nil {
		return nil, err
	}
	for backoff := 50 * time.Millisecond; ; backoff *= 2 {
		taken := time.Now().UTC().Truncate(time.Second) // the read itself is not more exact
		s, err := read(ctx, before)
		if err != nil {
			return nil, err
		}
		s.TakenAt = taken
		after, unread, err := c.movesIfAllowed(ctx)
		if err != nil {
			return nil, err
		}
		if len(unread) > 0 || s.Lacks(state.ListReassignmentsAPI) {
			inferMoves(s)
		}
		consistent := addMoves(s, before, after)
		lastAttempt := backoff > 2*time.Second
		if consistent || lastAttempt {
			s.Unread = append(s.Unread, unread...)
			if err := c.addDeadBrokers(ctx, s); err != nil {
				return nil, err
			}
			return normalized(s)
		}
		if err := sleep(ctx, backoff); err != nil {
			return nil, err
		}
	}
}

// topicsFrom returns the live brokers and the named topics (nil: all) as one
// broker shows them.
func (c *Client) topicsFrom(ctx context.Context, id state.BrokerID, topics []string) (*state.Snapshot, error) {
	m, err := c.metadata(ctx, id, topics)
	if err != nil {
		return nil, err
	}
	s := &state.Snapshot{ClusterID: orEmpty(m.ClusterID), MinISRCapped: new(c.minISRCapped)}
	s.NotOffered.Requests = c.missingRequests()
	for i := range m.Brokers {
		b := &m.Brokers[i]
		s.Brokers = append(s.Brokers, state.Broker{
			ID:    state.BrokerID(b.NodeID),
			Rack:  orEmpty(b.Rack),
			Host:  b.Host,
			Port:  int(b.Port),
			Alive: true,
		})
	}
	for i := range m.Topics {
		if err := addTopic(s, &m.Topics[i]); err != nil {
			return nil, err
		}
	}
	slices.SortFunc(s.Brokers, func(a, b state.Broker) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(s.Topics, func(a, b state.Topic) int { return strings.Compare(a.Name, b.Name) })
	standInForReplicas(s)
	return s, nil
}

// metadata asks one broker for the brokers and the named topics (nil: all).
func (c *Client) metadata(ctx context.Context, id state.BrokerID, topics []string) (*kmsg.MetadataResponse, error) {
	m, err := metadataRequest(topics).RequestWith(ctx, c.readFrom(id))
	if err != nil {
		return nil, err
	}
	return m, checkCluster(m, c.clusterID)
}

// metadataRequest asks for the brokers and the named topics: all for nil, none for an empty
// list.
func metadataRequest(topics []string) *kmsg.MetadataRequest {
	req := kmsg.NewPtrMetadataRequest()
	if topics != nil {
		req.Topics = make([]kmsg.MetadataRequestTopic, len(topics))
	}
	for i := range topics {
		req.Topics[i].Topic = &topics[i]
	}
	return req
}

// checkCluster returns the error in a response, or an *OtherClusterError. If want is "", any
// cluster is accepted.
func checkCluster(m *kmsg.MetadataResponse, want string) error {
	if err := kafkaError(m.ErrorCode, nil); err != nil {
		return fmt.Errorf("reading metadata: %w", err)
	}
	if found := orEmpty(m.ClusterID); want != "" && found != want {
		return &OtherClusterError{Want: want, Found: found}
	}
	return nil
}

// liveBrokers returns the live brokers and the one that accepts writes. With ZooKeeper that is
// the controller. With KRaft it is any broker, which forwards them.
func (c *Client) liveBrokers(ctx context.Context) (live []state.BrokerID, controller state.BrokerID, err error) {
	m, err := c.metadata(ctx, anyBroker, []string{})
	if err != nil {
		return nil, 0, err
	}
	for _, b := range m.Brokers {
		live = append(live, state.BrokerID(b.NodeID))
	}
	return live, state.BrokerID(m.ControllerID), nil
}

// addTopic adds a topic of a metadata answer. It leaves out a topic that does not
// exist, and one that may not be described, which it lists as unread.
func addTopic(s *state.Snapshot, t *kmsg.MetadataResponseTopic) error {
	name := orEmpty(t.Topic)
	switch t.ErrorCode {
	case 0:
	case kerr.UnknownTopicOrPartition.Code:
		return nil
	case kerr.TopicAuthorizationFailed.Code:
		s.Unread = append(s.Unread, hiddenTopic(name))
		return nil
	default:
		return fmt.Errorf("reading topic %q: %w", name, kafkaError(t.ErrorCode, nil))
	}
	partitions := make([]state.Partition, len(t.Partitions))
	for i := range t.Partitions {
		p := &t.Partitions[i]
		inRange := p.Partition >= 0 && int(p.Partition) < len(partitions)
		if !inRange || partitions[p.Partition].Replicas != nil {
			return fmt.Errorf("the metadata of topic %q lists %d partitions, but one has the number %d", name, len(partitions), p.Partition)
		}
		partitions[p.Partition] = state.Partition{
			ID:       p.Partition,
			Leader:   state.BrokerID(p.Leader),
			Replicas: state.BrokerIDs(p.Replicas),
			ISR:      state.BrokerIDs(p.ISR),
			Offline:  state.BrokerIDs(p.OfflineReplicas),
		}
	}
	s.Topics = append(s.Topics, state.Topic{Name: name, ID: state.TopicID(t.TopicID), Internal: t.IsInternal, Partitions: partitions})
	return nil
}

// addDeadBrokers adds the brokers that are not alive: those that are registered, with
// their racks (from Kafka 4.0 on, KIP-1073), and others that replicas name.
func (c *Client) addDeadBrokers(ctx context.Context, s *state.Snapshot) error {
	known := map[state.BrokerID]bool{}
	for i := range s.Brokers {
		known[s.Brokers[i].ID] = true
	}
	add := func(b state.Broker) {
		if b.ID >= 0 && !known[b.ID] {
			known[b.ID] = true
			s.Brokers = append(s.Brokers, b)
		}
	}
	listsFenced := false
	req := kmsg.NewPtrDescribeClusterRequest()
	if c.apis[req.Key()] {
		req.IncludeFencedBrokers = true
		resp, err := req.RequestWith(ctx, c.readFromAny())
		if err != nil {
			return err
		}
		if err := kafkaError(resp.ErrorCode, resp.ErrorMessage); err != nil {
			s.Unread = append(s.Unread, state.Unread{What: "fenced_brokers", Reason: err.Error()})
		}
		listsFenced = resp.Version >= 2 && resp.ErrorCode == 0
		for _, b := range resp.Brokers {
			add(state.Broker{ID: state.BrokerID(b.NodeID), Rack: orEmpty(b.Rack), Host: b.Host, Port: int(b.Port)})
		}
	}
	for _, p := range s.Partitions {
		for _, id := range p.Replicas {
			add(state.Broker{ID: id, Unregistered: listsFenced})
		}
	}
	return nil
}
