package kafka

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"ballast/state"
)

// Snapshot reads the whole cluster: brokers, topics, moves in flight, configs and
// sizes. Parts that cannot be read stay unknown, and are listed in Unread.
func (c *Client) Snapshot(ctx context.Context) (*state.Snapshot, error) {
	s, err := c.withMoves(ctx, c.agreedTopics)
	if err != nil {
		return nil, err
	}
	// Each of these fills in different fields.
	readers := []func(context.Context, *state.Snapshot) ([]state.Unread, error){
		c.addTopicConfigs, c.addBrokerConfigs, c.addLogDirs, c.addELR,
	}
	unread := make([][]state.Unread, len(readers))
	g, readCtx := errgroup.WithContext(ctx)
	for i, read := range readers {
		g.Go(func() (err error) {
			unread[i], err = read(readCtx, s)
			return err
		})
	}
	if err := g.Wait(); err != nil {
		return nil, err
	}
	if err := c.addSkipped(ctx, s); err != nil {
		return nil, err
	}
	severalDirs := slices.ContainsFunc(s.Brokers, func(b state.Broker) bool { return len(b.LogDirs) > 1 })
	s.FixedLogDirs = severalDirs && !c.Supports(state.AlterLogDirsAPI)
	s.TopicConfigKeys = s.ShownConfigKeys()
	s.NotOffered.Configs = missingConfigs(s)
	s.Unread = append(s.Unread, slices.Concat(unread...)...)
	return normalized(s)
}

// normalized sorts a snapshot and checks it.
func normalized(s *state.Snapshot) (*state.Snapshot, error) {
	if err := s.Normalize(); err != nil {
		return nil, fmt.Errorf("the cluster's answers contradict each other: %w", err)
	}
	return s, nil
}

// unreadReason returns why something cannot be read, with the right that is missing.
func unreadReason(err error, right string) string {
	var e *state.Error
	if !errors.As(err, &e) {
		return err.Error()
	}
	switch {
	case lacksRight(err):
		return e.Name + ": needs " + right // the broker's message can be a dump of the request
	case errors.Is(err, kerr.BrokerNotAvailable):
		return e.Message
	}
	return err.Error()
}

// unreadable lists the resources that have an error.
func unreadable(what string, resources []state.ConfigResource, errs []error, right string) (list []state.Unread) {
	for i, err := range errs {
		if err != nil {
			list = append(list, state.Unread{What: what, Name: resources[i].Name, Reason: unreadReason(err, right)})
		}
	}
	return list
}

// addTopicConfigs reads all configs of all topics.
func (c *Client) addTopicConfigs(ctx context.Context, s *state.Snapshot) ([]state.Unread, error) {
	resources := make([]state.ConfigResource, len(s.Topics))
	for i := range s.Topics {
		resources[i] = state.ConfigResource{Type: state.TopicResource, Name: s.Topics[i].Name}
	}
	values, errs, err := c.Configs(ctx, resources, nil)
	for i := range s.Topics {
		s.Topics[i].Config = values[i]
	}
	return unreadable("topic_config", resources, errs, "DescribeConfigs on the topic"), err
}

// brokerConfigs are the configs of a broker that a snapshot holds: throttles, cordons, where
// copies start, and the retention and min ISR that a topic gets if its own setting is removed.
var brokerConfigs = append(state.RetentionDefaults(),
	state.MinISRConfig, state.LeaderRate, state.FollowerRate, state.LogDirRate, state.CordonConfig, state.SkipTieredConfig)

// addBrokerConfigs reads the brokerConfigs of all brokers.
func (c *Client) addBrokerConfigs(ctx context.Context, s *state.Snapshot) ([]state.Unread, error) {
	resources := brokerResources(s)
	values, errs, err := c.Configs(ctx, resources, brokerConfigs)
	for i := range s.Brokers {
		s.Brokers[i].Config = values[i]
	}
	return unreadable("broker_config", resources, errs, "DescribeConfigs on the cluster"), err
}

func brokerResources(s *state.Snapshot) []state.ConfigResource {
	out := make([]state.ConfigResource, len(s.Brokers))
	for i := range s.Brokers {
		out[i] = state.ConfigResource{Type: state.BrokerResource, Name: strconv.Itoa(int(s.Brokers[i].ID))}
	}
	return out
}

// addLogDirs reads the brokers' log dirs. The size of a partition is that of its leader's
// replica.
func (c *Client) addLogDirs(ctx context.Context, s *state.Snapshot) ([]state.Unread, error) {
	answers := make([]state.BrokerLogDirs, len(s.Brokers))
	errs := make([]error, len(s.Brokers))
	inParallel(len(s.Brokers), func(i int) {
		b := &s.Brokers[i]
		dirs, err := c.logDirsOf(ctx, b.ID)
		b.LogDirs = dirs.Dirs
		b.Cordoned = state.AllCordoned(dirs.Dirs)
		answers[i] = dirs
		if !errors.Is(err, kerr.UnsupportedVersion) || !s.Lacks(state.DescribeLogDirsAPI) {
			errs[i] = err
		}
	})
	markIfAllClose(s, errs)
	onlyOnDisk := map[string][]state.BrokerID{}
	for i := range s.Brokers {
		id := s.Brokers[i].ID
		for _, name := range answers[i].Remote {
			if t := s.Topic(name); t != nil {
				t.RemoteLogDir = true
			}
		}
		for _, r := range answers[i].Replicas {
			if p := s.Partition(r.TopicPartition); p != nil {
				p.AddReplica(r, len(s.Brokers[i].LogDirs))
			} else if !slices.Contains(onlyOnDisk[r.Topic], id) {
				onlyOnDisk[r.Topic] = append(onlyOnDisk[r.Topic], id)
			}
		}
	}
	hidden, err := c.hiddenTopics(ctx, s, onlyOnDisk)
	return append(unreadable("log_dirs", brokerResources(s), errs, "Describe on the cluster"), hidden...), err
}

// partitionsPerPage is how many partitions one DescribeTopicPartitions returns at most;
// brokers have the same limit by default (max.request.partition.size.limit).
const partitionsPerPage = 2000

// addELR reads the eligible leader replicas (KIP-966). Only a replica out of the
// ISR can be one, so nothing is asked of a healthy cluster.
func (c *Client) addELR(ctx context.Context, s *state.Snapshot) ([]state.Unread, error) {
	req := kmsg.NewPtrDescribeTopicPartitionsRequest()
	req.ResponsePartitionLimit = partitionsPerPage
	for i := range s.Topics { // not by value: other fields are being filled in
		if outOfSync(s.Topics[i].Partitions) {
			req.Topics = append(req.Topics, kmsg.DescribeTopicPartitionsRequestTopic{Topic: s.Topics[i].Name})
		}
	}
	var unread []state.Unread
	for len(req.Topics) > 0 {
		r, err := req.RequestWith(ctx, c.readFromAny())
		if errors.Is(err, kerr.UnsupportedVersion) {
			return []state.Unread{{What: "elr", Reason: err.Error()}}, nil
		}
		if err != nil {
			return nil, err
		}
		for _, t := range r.Topics {
			if err := kafkaError(t.ErrorCode, nil); err != nil {
				unread = append(unread, state.Unread{What: "elr", Name: orEmpty(t.Topic), Reason: err.Error()})
			}
			for _, described := range t.Partitions {
				if p := s.Partition(state.TopicPartition{Topic: orEmpty(t.Topic), Partition: described.Partition}); p != nil {
					p.ELR = state.BrokerIDs(described.EligibleLeaderReplicas)
				}
			}
		}
		next := r.NextCursor
		if next == nil {
			break
		}
		req.Cursor = &kmsg.DescribeTopicPartitionsRequestCursor{Topic: next.Topic, Partition: next.Partition}
		req.Topics = slices.DeleteFunc(req.Topics, func(t kmsg.DescribeTopicPartitionsRequestTopic) bool { return t.Topic < next.Topic })
	}
	return unread, nil
}

// outOfSync reports whether any partition has a replica out of sync.
func outOfSync(partitions []state.Partition) bool {
	for i := range partitions {
		if len(partitions[i].ISR) < len(partitions[i].Replicas) {
			return true
		}
	}
	return false
}
