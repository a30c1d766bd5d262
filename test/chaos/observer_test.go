package chaos

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	requestTimeout = 20 * time.Second

	minISRConfig = "min.insync.replicas"
	followerRate = "follower.replication.throttled.rate"
	followerList = "follower.replication.throttled.replicas"
)

type partitionID struct {
	topic     string
	partition int32
}

func (p partitionID) String() string { return fmt.Sprintf("%s-%d", p.topic, p.partition) }

// partition is the state of a partition, as one broker and the controller show it.
type partition struct {
	partitionID
	leader      int32
	leaderEpoch int32
	replicas    []int32
	isr         []int32
	adding      []int32
	removing    []int32
}

func (p partition) isMoving() bool { return len(p.adding)+len(p.removing) > 0 }

// target returns the replicas that the partition has once its move has ended.
func (p partition) target() []int32 { return without(p.replicas, p.removing) }

// observation is the state of the cluster.
type observation struct {
	liveBrokers []int32
	// controller is the true controller only with ZooKeeper.
	controller int32
	partitions []partition
	// minISR and throttles are filled only by observeConfigs.
	minISR    map[string]int
	throttles []throttle
}

// partition returns the zero value if the partition was not seen.
func (o *observation) partition(id partitionID) partition {
	for _, p := range o.partitions {
		if p.partitionID == id {
			return p
		}
	}
	return partition{}
}

// setting names a config of either a broker or a topic.
type setting struct {
	broker int32
	topic  string
	key    string
}

func (s setting) String() string {
	return s.key + " of " + cmp.Or(s.topic, fmt.Sprint("broker ", s.broker))
}

// throttle is a replication throttle that is set on a broker or on a topic.
type throttle struct {
	setting
	value string
}

// observer reads the cluster with clients of its own.
type observer struct {
	client *kgo.Client
	admin  *kadm.Client
	// watcher sends only requests that a broker responds by itself, so none of them waits behind one for the controller.
	watcher *kgo.Client
}

// newObserver needs the addresses of all brokers, in the order of their ids.
func newObserver(bootstrap []string) (*observer, error) {
	client, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.MetadataMinAge(100*time.Millisecond))
	if err != nil {
		return nil, err
	}
	watcher, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...))
	if err != nil {
		client.Close()
		return nil, err
	}
	return &observer{client: client, admin: kadm.NewClient(client), watcher: watcher}, nil
}

// metadata returns the metadata of all topics. Unlike kadm, it never responds from a cache.
func (o *observer) metadata(ctx context.Context) (*kmsg.MetadataResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	return kmsg.NewPtrMetadataRequest().RequestWith(ctx, o.client)
}

// moves returns the partitions that the controller is moving.
func (o *observer) moves(ctx context.Context) (map[partitionID]partition, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	response, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, o.client)
	if err != nil {
		return nil, err
	}
	if response.ErrorCode != 0 {
		return nil, fmt.Errorf("listing reassignments: error %d", response.ErrorCode)
	}
	moves := map[partitionID]partition{}
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			id := partitionID{topic.Topic, p.Partition}
			moves[id] = partition{partitionID: id, replicas: p.Replicas, adding: p.AddingReplicas, removing: p.RemovingReplicas}
		}
	}
	return moves, nil
}

// reassign submits a move, or cancels one if replicas is nil.
func (o *observer) reassign(ctx context.Context, id partitionID, replicas []int32) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var request kadm.AlterPartitionAssignmentsReq
	request.Assign(id.topic, id.partition, replicas)
	response, err := o.admin.AlterPartitionAssignments(ctx, request)
	if err != nil {
		return err
	}
	return response.Error()
}

// alter changes a config, as kafka-configs does.
func (o *observer) alter(ctx context.Context, s setting, operation kadm.IncrementalOp, value string) (err error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	changes := []kadm.AlterConfig{{Op: operation, Name: s.key, Value: &value}}
	var responses kadm.AlterConfigsResponses
	if s.topic != "" {
		responses, err = o.admin.AlterTopicConfigs(ctx, changes, s.topic)
	} else {
		responses, err = o.admin.AlterBrokerConfigs(ctx, changes, s.broker)
	}
	for _, response := range responses {
		err = cmp.Or(err, response.Err)
	}
	return err
}

// activeController returns the leader of the KRaft quorum.
func (o *observer) activeController(ctx context.Context) (int32, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request := kmsg.NewPtrDescribeQuorumRequest()
	request.Topics = []kmsg.DescribeQuorumRequestTopic{
		{Topic: "__cluster_metadata", Partitions: make([]kmsg.DescribeQuorumRequestTopicPartition, 1)},
	}
	response, err := request.RequestWith(ctx, o.client)
	if err != nil {
		return 0, err
	}
	if err := kerr.ErrorForCode(response.ErrorCode); err != nil {
		return 0, err
	}
	quorum := response.Topics[0].Partitions[0]
	return quorum.LeaderID, kerr.ErrorForCode(quorum.ErrorCode)
}

// forward sends a read to the controller through one broker. A broker forwards its requests in order, so a response
// means that it holds back no earlier one.
func (o *observer) forward(ctx context.Context, broker int32) error {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	response, err := kmsg.NewPtrListPartitionReassignmentsRequest().RequestWith(ctx, o.client.SeedBrokers()[broker-1])
	if err != nil {
		return err
	}
	return kerr.ErrorForCode(response.ErrorCode)
}

// askBroker returns one broker's view of some topics, or of all. It has no moves.
func (o *observer) askBroker(ctx context.Context, broker int32, topics ...string) (*observation, error) {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	request := kmsg.NewPtrMetadataRequest()
	for _, name := range topics {
		request.Topics = append(request.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	metadata, err := request.RequestWith(ctx, o.watcher.SeedBrokers()[broker-1])
	if err != nil {
		return nil, err
	}
	return newObservation(metadata, nil), nil
}

// observe reads the brokers, the partitions and their moves.
func (o *observer) observe(ctx context.Context) (*observation, error) {
	moves, err := o.moves(ctx)
	if err != nil {
		return nil, err
	}
	metadata, err := o.metadata(ctx)
	if err != nil {
		return nil, err
	}
	seen := newObservation(metadata, moves)
	slices.SortFunc(seen.partitions, func(a, b partition) int { return strings.Compare(a.String(), b.String()) })
	return seen, nil
}

func newObservation(metadata *kmsg.MetadataResponse, moves map[partitionID]partition) *observation {
	seen := &observation{controller: metadata.ControllerID}
	for _, broker := range metadata.Brokers {
		seen.liveBrokers = append(seen.liveBrokers, broker.NodeID)
	}
	for _, topic := range metadata.Topics {
		for _, p := range topic.Partitions {
			id := partitionID{*topic.Topic, p.Partition}
			seen.partitions = append(seen.partitions, partition{
				partitionID: id,
				leader:      p.Leader,
				leaderEpoch: p.LeaderEpoch,
				replicas:    p.Replicas,
				isr:         p.ISR,
				adding:      moves[id].adding,
				removing:    moves[id].removing,
			})
		}
	}
	return seen
}

// observeConfigs is like observe, but also reads each topic's min ISR, and all throttles.
func (o *observer) observeConfigs(ctx context.Context) (*observation, error) {
	seen, err := o.observe(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	var names []string
	for _, p := range seen.partitions {
		if p.partition == 0 {
			names = append(names, p.topic)
		}
	}
	topics, err := o.admin.DescribeTopicConfigs(ctx, names...)
	if err != nil {
		return nil, err
	}
	brokers, err := o.admin.DescribeBrokerConfigs(ctx, seen.liveBrokers...)
	if err != nil {
		return nil, err
	}
	seen.minISR = map[string]int{}
	for _, resource := range slices.Concat(topics, brokers) {
		if resource.Err != nil {
			return nil, fmt.Errorf("reading the configs of %s: %w", resource.Name, resource.Err)
		}
		seen.addConfigs(resource)
	}
	return seen, nil
}

// addConfigs notes the min ISR and the throttles of a topic or a broker. No topic has a number as its name.
func (o *observation) addConfigs(resource kadm.ResourceConfig) {
	broker, _ := strconv.Atoi(resource.Name)
	for _, config := range resource.Configs {
		if config.Key == minISRConfig {
			o.minISR[resource.Name], _ = strconv.Atoi(config.MaybeValue())
		}
		isSet := config.Source != kmsg.ConfigSourceDefaultConfig
		if isSet && strings.Contains(config.Key, ".replication.throttled.") {
			s := setting{broker: int32(broker), key: config.Key}
			if broker == 0 {
				s.topic = resource.Name
			}
			o.throttles = append(o.throttles, throttle{s, config.MaybeValue()})
		}
	}
}

// canLose reports whether each partition would keep an in-sync replica without these brokers, also if its move
// ended just now.
func (o *observation) canLose(brokers []int32) bool {
	for _, p := range o.partitions {
		if len(without(p.isr, brokers)) == 0 || len(without(p.target(), brokers)) == 0 {
			return false
		}
	}
	return true
}

// outOfSync returns an error that names a replica that is not in sync, or nil. It ignores the new replicas of
// moves, and the replicas on the given brokers.
func (o *observation) outOfSync(ignored []int32) error {
	for _, p := range o.partitions {
		if missing := without(p.replicas, slices.Concat(p.isr, p.adding, ignored)); len(missing) > 0 {
			return fmt.Errorf("%s is out of sync on brokers %v", p.partitionID, missing)
		}
	}
	return nil
}

func without[T comparable](list, excluded []T) []T {
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool { return slices.Contains(excluded, item) })
}

// among returns the brokers that are also in others.
func among(brokers, others []int32) []int32 { return without(brokers, without(brokers, others)) }
