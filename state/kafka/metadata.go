package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/internal/waits"
	"ballast/state"
)

// anyBroker is passed instead of a broker's id if any broker can serve the request.
const anyBroker state.BrokerID = -1

// Metadata reads all brokers, including those that are down, and the partitions of the named topics with their moves in
// flight. If topics is nil, it reads all topics. Topics that do not exist are left out. A part that the brokers refuse
// is listed in Unread. If a part gets no response, Metadata returns an error instead, so that a caller who polls tries
// again.
func (c *Client) Metadata(ctx context.Context, topics []string) (*state.Snapshot, error) {
	return c.poll(ctx, func(ctx context.Context, _ []state.OngoingReassignment) (*state.Snapshot, error) {
		return c.topicsFrom(ctx, anyBroker, topics)
	})
}

// RefreshMetadata is like Metadata for all topics, and fails in the same way. Pass its previous result, or nil. The two
// snapshots share the partitions of each topic that has not changed, so copy the partitions before you modify them.
func (c *Client) RefreshMetadata(ctx context.Context, previous *state.Snapshot) (*state.Snapshot, error) {
	return c.poll(ctx, func(ctx context.Context, moves []state.OngoingReassignment) (*state.Snapshot, error) {
		m, err := c.metadata(ctx, anyBroker, nil)
		if err != nil {
			return nil, err
		}
		known := map[string][]state.Partition{} // These are the partitions that the new snapshot may reuse, by topic.
		if previous != nil {
			for _, t := range previous.Topics {
				known[t.Name] = t.Partitions
			}
		}
		// rereadEnded and addMoves modify the partitions of these moving topics in place, so those must not be shared.
		// If a move starts during the read, addMoves copies the partitions of its topic before it modifies them.
		for _, move := range moves {
			delete(known, move.Topic)
		}
		return c.snapshotOf(m, known)
	})
}

// poll is like withMoves, but fails if any part of the snapshot got no response.
func (c *Client) poll(ctx context.Context, read topicReader) (*state.Snapshot, error) {
	s, partErrs, err := c.withMoves(ctx, read, c.rereadEnded)
	if err != nil {
		return nil, err
	}
	for _, err := range partErrs {
		if lacksResponse(err) || errors.Is(err, state.ErrNoController) {
			return nil, err
		}
	}
	if err := ctx.Err(); err != nil {
		return nil, err
	}
	return s, nil
}

// topicReader reads the live brokers and the topics. Its second argument lists the moves that were
// in flight just before the call.
type topicReader func(context.Context, []state.OngoingReassignment) (*state.Snapshot, error)

// endedUpdater updates the partitions of a snapshot whose moves ended while the topics were being read.
type endedUpdater func(ctx context.Context, s *state.Snapshot, ended []state.OngoingReassignment)

// withMoves calls read, and adds the moves in flight and the brokers that are down to the resulting snapshot.
//
// Topics and moves come from separate requests, so they can contradict each other. withMoves then reads again, for up
// to about three seconds. After that, it returns the last snapshot even if the contradiction remains.
// updateEnded can resolve a contradiction without another call of read. It can be nil.
//
// withMoves still returns a snapshot if the moves or the brokers that are down cannot be read. Those errors are in the
// snapshot's Unread. partErrs has them too, with a nil for each of the two parts that was read.
func (c *Client) withMoves(
	ctx context.Context, read topicReader, updateEnded endedUpdater,
) (_ *state.Snapshot, partErrs []error, _ error) {
	const maxAttempts = 7
	backoff := 50 * time.Millisecond // It doubles each time, so the six waits add up to 3.15 s.
	// The moves are listed once before the first attempt, and again after each read. A move that is only in the first
	// list has ended in between. Each listing overwrites movesErr, so only the last error is reported.
	before, movesErr := c.movesIfOffered(ctx)
	for attempt := 1; ; attempt++ {
		taken := time.Now().UTC().Truncate(time.Second) // The read takes time, so more precision would mean nothing.
		s, err := read(ctx, before)
		if err != nil {
			return nil, nil, err
		}
		s.TakenAt = taken
		var after []state.OngoingReassignment
		after, movesErr = c.listMovesAgain(ctx, s.Topics, movesErr)
		if movesErr != nil {
			s.Unread = append(s.Unread, state.NewUnread(state.PartReassignments, "", movesErr))
		}
		if s.MovesUnknown() { // The listing has just failed, or the cluster does not offer it.
			inferMoves(s)
		}
		// If listing the moves has failed, after can be empty, and every move would seem to have ended.
		canUpdate := updateEnded != nil && movesErr == nil
		if ended := endedButStillShown(s, before, after); len(ended) > 0 && canUpdate {
			updateEnded(ctx, s, ended)
		}
		consistent := addMoves(s, before, after)
		if consistent || attempt == maxAttempts {
			deadErr := c.addDeadBrokers(ctx, s)
			if deadErr != nil {
				s.Unread = append(s.Unread, state.NewUnread(state.PartFencedBrokers, "", deadErr))
			}
			s, err = normalized(s)
			return s, []error{movesErr, deadErr}, err
		}
		if err := waits.Sleep(ctx, backoff); err != nil {
			return nil, nil, err
		}
		backoff *= 2
	}
}

// listMovesAgain lists the moves in flight, and checks that the controller works. previousErr is the error of the
// previous listing. If that was a timeout, listMovesAgain returns it and sends no request. So after one timeout, all
// remaining attempts of withMoves go without a listing.
func (c *Client) listMovesAgain(
	ctx context.Context, topics []state.Topic, previousErr error,
) ([]state.OngoingReassignment, error) {
	if state.CauseOf(previousErr) == state.CauseTimeout {
		return nil, previousErr
	}
	moves, err := c.movesIfOffered(ctx)
	// A controller that has lost ZooKeeper may still list moves, so its response does not prove that it works.
	if zooKeeperErr := c.checkZooKeeper(ctx, topics); zooKeeperErr != nil {
		return moves, zooKeeperErr
	}
	return moves, err
}

// rereadEnded reads only the topics of the given moves again, and updates the partitions that have reached their
// targets. In a large run, some move ends during almost every read of all topics, so repeating that read would
// double the load on the cluster. After an error, the snapshot stays as it is.
//
// The snapshot must have the partition of each given move.
func (c *Client) rereadEnded(ctx context.Context, s *state.Snapshot, ended []state.OngoingReassignment) {
	topics := lists.SortedUnique(lists.Map(ended, func(m state.OngoingReassignment) string { return m.Topic }))
	newer, err := c.topicsFrom(ctx, anyBroker, topics)
	if err != nil {
		return
	}
	for _, m := range ended {
		p := newer.Partition(m.TopicPartition)
		target := state.Without(m.Replicas, m.Removing)
		if !p.IsOn(target) {
			continue // The partition is gone (p is nil), or the broker does not show it on its target.
		}
		if s.Topic(m.Topic).HasDifferentID(newer.Topic(m.Topic)) {
			continue // The topic was deleted and created again.
		}
		*s.Partition(m.TopicPartition) = *p
	}
}

// topicsFrom returns the live brokers and the named topics as one broker shows them. If topics is
// nil, it returns all topics.
func (c *Client) topicsFrom(ctx context.Context, id state.BrokerID, topics []string) (*state.Snapshot, error) {
	m, err := c.metadata(ctx, id, topics)
	if err != nil {
		return nil, err
	}
	return c.snapshotOf(m, nil)
}

// snapshotOf converts a Metadata response to a snapshot. It reuses a topic's known partitions if they are unchanged.
// It removes the partitions from the response.
func (c *Client) snapshotOf(m *kmsg.MetadataResponse, known map[string][]state.Partition) (*state.Snapshot, error) {
	s := &state.Snapshot{ClusterID: orEmpty(m.ClusterID), MinISRCapped: new(c.capsMinISR()), ByIAM: c.usesIAM()}
	s.SetFeatures(c.features())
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
		if err := addTopic(s, &m.Topics[i], known); err != nil {
			return nil, err
		}
		m.Topics[i].Partitions = nil // This avoids holding a large cluster in memory twice.
	}
	slices.SortFunc(s.Brokers, func(a, b state.Broker) int { return cmp.Compare(a.ID, b.ID) })
	slices.SortFunc(s.Topics, func(a, b state.Topic) int { return strings.Compare(a.Name, b.Name) })
	addPlaceholderReplicas(s)
	return s, nil
}

// metadata asks one broker for the live brokers and the named topics. If topics is nil, it asks for
// all topics.
func (c *Client) metadata(ctx context.Context, id state.BrokerID, topics []string) (*kmsg.MetadataResponse, error) {
	m, err := metadataRequest(topics).RequestWith(ctx, c.readFrom(id))
	if err != nil {
		return nil, err
	}
	if err := checkCluster(m, c.clusterID); err != nil {
		return nil, err
	}
	// A broker that the caller chose may be cut off from the controller, so its list of brokers is
	// not trusted.
	if id == anyBroker {
		c.brokers.update(m)
	}
	return m, nil
}

// metadataRequest asks for the brokers and the named topics. Nil asks for all topics, and an empty list for none.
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

// checkCluster returns the error in a response, or an *OtherClusterError. If the wanted id is "",
// any cluster is accepted.
func checkCluster(m *kmsg.MetadataResponse, want string) error {
	if err := kafkaError(m.ErrorCode, nil); err != nil {
		return fmt.Errorf("reading metadata: %w", err)
	}
	if found := orEmpty(m.ClusterID); want != "" && found != want {
		return &OtherClusterError{Want: want, Found: found}
	}
	return nil
}

// liveBrokers returns the live brokers and the broker that accepts writes. With ZooKeeper, that is
// the controller. With KRaft, it is a random broker, which forwards writes to the controller.
func (c *Client) liveBrokers(ctx context.Context) (live []state.BrokerID, controller state.BrokerID, err error) {
	noTopics := []string{}
	m, err := c.metadata(ctx, anyBroker, noTopics)
	if err != nil {
		return nil, 0, err
	}
	for _, b := range m.Brokers {
		live = append(live, state.BrokerID(b.NodeID))
	}
	return live, state.BrokerID(m.ControllerID), nil
}

// addTopic adds one topic of a metadata response to a snapshot. It leaves out a topic that does not
// exist. A topic that the client has no permission to describe is listed as unread.
//
// known has the partitions of an earlier snapshot, by topic. If they are unchanged, both snapshots share them.
func addTopic(s *state.Snapshot, t *kmsg.MetadataResponseTopic, known map[string][]state.Partition) (err error) {
	name := orEmpty(t.Topic)
	switch t.ErrorCode {
	case 0: // The topic is added below.
	case kerr.UnknownTopicOrPartition.Code:
		return nil
	case kerr.TopicAuthorizationFailed.Code:
		s.Unread = append(s.Unread, hiddenTopic(name))
		return nil
	default:
		return fmt.Errorf("reading topic %q: %w", name, kafkaError(t.ErrorCode, nil))
	}
	partitions := known[name]
	if partitions == nil || !showsSame(t, partitions) {
		if partitions, err = decodePartitions(t); err != nil {
			return err
		}
	}
	s.Topics = append(s.Topics, state.Topic{
		Name:       name,
		ID:         state.TopicID(t.TopicID),
		Internal:   t.IsInternal,
		Partitions: partitions,
	})
	return nil
}

// showsSame reports whether a response has exactly the known partitions, and none of them was moving.
// It sorts the response's ISRs and offline replicas in place.
func showsSame(t *kmsg.MetadataResponseTopic, known []state.Partition) bool {
	same := func(shown []int32, ids []state.BrokerID) bool {
		return slices.EqualFunc(shown, ids, func(a int32, b state.BrokerID) bool { return state.BrokerID(a) == b })
	}
	if len(t.Partitions) != len(known) {
		return false
	}
	seen := make([]bool, len(known))
	for i := range t.Partitions {
		p := &t.Partitions[i]
		inRange := p.Partition >= 0 && int(p.Partition) < len(known)
		if !inRange || seen[p.Partition] {
			return false
		}
		seen[p.Partition] = true
		slices.Sort(p.ISR) // A snapshot keeps ISR and Offline sorted.
		slices.Sort(p.OfflineReplicas)
		was := &known[p.Partition]
		sameBrokers := same(p.Replicas, was.Replicas) && same(p.ISR, was.ISR) && same(p.OfflineReplicas, was.Offline)
		if !sameBrokers || state.BrokerID(p.Leader) != was.Leader || was.InFlight() {
			return false
		}
	}
	return true
}

func decodePartitions(t *kmsg.MetadataResponseTopic) ([]state.Partition, error) {
	partitions := make([]state.Partition, len(t.Partitions))
	for i := range t.Partitions {
		p := &t.Partitions[i]
		inRange := p.Partition >= 0 && int(p.Partition) < len(partitions)
		isDuplicate := inRange && partitions[p.Partition].Replicas != nil
		if !inRange || isDuplicate {
			return nil, fmt.Errorf("the metadata of topic %q lists %d partitions, but one has the number %d",
				orEmpty(t.Topic), len(partitions), p.Partition)
		}
		partitions[p.Partition] = state.Partition{
			ID:       p.Partition,
			Leader:   state.BrokerID(p.Leader),
			Replicas: state.BrokerIDs(p.Replicas),
			ISR:      state.BrokerIDs(p.ISR),
			Offline:  state.BrokerIDs(p.OfflineReplicas),
		}
	}
	return partitions, nil
}

// addDeadBrokers adds the brokers that are not alive to a snapshot. Since Kafka 4.0, the cluster
// lists those that are still registered, with their racks (KIP-1073). All others are found in the
// replica lists. If the cluster's list cannot be read, addDeadBrokers uses the replica lists alone
// and returns the error.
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
	registered, err := c.registeredBrokers(ctx)
	for _, b := range registered.Brokers { // The live brokers are already known, so add skips them.
		add(state.Broker{ID: state.BrokerID(b.NodeID), Rack: orEmpty(b.Rack), Host: b.Host, Port: int(b.Port)})
	}
	// If the response includes fenced brokers, a broker that appears only in replica lists is not registered at all.
	// That depends on the protocol version of the response. The version is 0 if there is no response.
	const firstVersionWithFenced = 2
	listsFenced := registered.Version >= firstVersionWithFenced
	for _, p := range s.Partitions {
		for _, id := range p.Replicas {
			add(state.Broker{ID: id, Unregistered: listsFenced})
		}
	}
	return err
}

// registeredBrokers returns the response to DescribeCluster. It is empty after an error, and if the
// brokers do not know that request.
func (c *Client) registeredBrokers(ctx context.Context) (kmsg.DescribeClusterResponse, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.IncludeFencedBrokers = true
	if !c.supports(req.Key()) {
		return kmsg.DescribeClusterResponse{}, nil
	}
	resp, err := req.RequestWith(ctx, c.readFromAny())
	if err == nil {
		err = kafkaError(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return kmsg.DescribeClusterResponse{}, err
	}
	return *resp, nil
}
