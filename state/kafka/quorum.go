package kafka

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// Voters returns the voters of the KRaft metadata quorum, sorted by id, or none if the cluster has no such quorum. It
// needs Describe on the cluster. It fails if the request is refused or not responded.
func (c *Client) Voters(ctx context.Context) (voters []state.Voter, err error) {
	err = c.awaitController(ctx, func(ctx context.Context) (err error) {
		voters, err = c.readVoters(ctx)
		return err
	})
	return voters, err
}

func (c *Client) readVoters(ctx context.Context) ([]state.Voter, error) {
	log, err := c.readQuorum(ctx, c.readFromAny())
	if log == nil {
		return nil, err
	}
	return votersOf(log), nil
}

// readQuorum describes the metadata log. It returns nil after an error, and if the brokers lack DescribeQuorum.
func (c *Client) readQuorum(ctx context.Context, from requester) (*kmsg.DescribeQuorumResponseTopicPartition, error) {
	req := kmsg.NewPtrDescribeQuorumRequest()
	if !c.supports(req.Key()) {
		return nil, nil
	}
	t := kmsg.NewDescribeQuorumRequestTopic()
	t.Topic = "__cluster_metadata"
	t.Partitions = append(t.Partitions, kmsg.NewDescribeQuorumRequestTopicPartition()) // This is partition 0.
	req.Topics = append(req.Topics, t)
	r, err := req.RequestWith(ctx, from)
	if err == nil {
		err = kafkaError(r.ErrorCode, r.ErrorMessage)
	}
	if err != nil {
		return nil, err
	}
	if len(r.Topics) == 0 || len(r.Topics[0].Partitions) == 0 {
		return nil, errors.New("the response to DescribeQuorum is empty")
	}
	log := &r.Topics[0].Partitions[0]
	if err := kafkaError(log.ErrorCode, log.ErrorMessage); err != nil {
		return nil, err
	}
	return log, nil
}

// AddVoters sets s.Voters, or records in s.Unread why they could not be read.
func (c *Client) AddVoters(ctx context.Context, s *state.Snapshot) {
	// With ZooKeeper there is no quorum to read, so a missing controller hides no voters.
	isKRaftControllerSilent := s.LacksController() && !c.usesZooKeeper()
	if isKRaftControllerSilent { // It has just failed to respond, so do not wait for it again.
		s.AddUnread(state.NewUnread(state.PartQuorum, "", state.ErrNoController))
		return
	}
	var err error
	if s.Voters, err = c.Voters(ctx); err != nil {
		s.AddUnread(state.NewUnread(state.PartQuorum, "", err))
	}
}

// maxVoterLag is how long a voter can be behind the quorum's leader and still count as caught up.
// It is the default of controller.quorum.fetch.timeout.ms.
const maxVoterLag = 2 * time.Second

func votersOf(log *kmsg.DescribeQuorumResponseTopicPartition) (voters []state.Voter) {
	// The quorum's leader is always caught up, so the latest timestamp is the current time on its
	// clock. Kafka before 3.3 sends no timestamps (KIP-836). They are then all -1, and now stays 0.
	var now int64
	for _, v := range log.CurrentVoters {
		now = max(now, v.LastCaughtUpTimestamp)
	}
	hasTimestamps := now != 0
	for _, v := range log.CurrentVoters {
		caughtUp := now-v.LastCaughtUpTimestamp <= maxVoterLag.Milliseconds()
		if !hasTimestamps {
			caughtUp = v.LogEndOffset >= log.HighWatermark
		}
		voters = append(voters, state.Voter{ID: state.BrokerID(v.ReplicaID), CaughtUp: caughtUp})
	}
	slices.SortFunc(voters, func(a, b state.Voter) int { return cmp.Compare(a.ID, b.ID) })
	return voters
}
