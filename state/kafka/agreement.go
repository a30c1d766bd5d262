package kafka

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"ballast/internal/lists"
	"ballast/internal/waits"
	"ballast/state"
)

// Each broker has its own copy of the cluster's metadata, and that copy can be stale. This file
// compares the responses of several brokers, so that one stale broker cannot mislead a plan.

const (
	// agreementTimeout is how long ballast waits for brokers to show the same metadata.
	agreementTimeout = 10 * time.Second
	// slowBrokerTimeout is how long ballast waits for a broker whose response it can do without.
	slowBrokerTimeout = 5 * time.Second
)

// agreedTopics reads all topics from two brokers, and repeats that until both show the same. A busy
// broker can show a change a second late, and a broker that is cut off from the controller never
// shows it. Each attempt picks the brokers at random, to get past a stale one. If the responses still
// differ after agreementTimeout, the result lists the metadata as unread.
func (c *Client) agreedTopics(ctx context.Context, moves []state.OngoingReassignment) (*state.Snapshot, error) {
	placesThatDiffered := map[string]bool{}
	began := time.Now()
	for backoff := 50 * time.Millisecond; ; backoff = min(2*backoff, time.Second) {
		s, from, other, err := c.topicsFromTwo(ctx)
		if err != nil || other == nil { // If only one broker responds, there is nothing to compare.
			return s, err
		}
		place := firstDifference(s, other, moves, sameReplicasAndLeader)
		if place == "" {
			return s, nil
		}
		// If leaders change all the time, no two responses are ever equal. A stale broker usually
		// differs in the same place each time, so accept the response once the brokers have differed
		// in three different places. That can miss a stale leader, but all else must be equal.
		placesThatDiffered[place] = true
		if beyondLeaders := firstDifference(s, other, moves, sameReplicas); beyondLeaders != "" {
			place = beyondLeaders
		} else if len(placesThatDiffered) >= 3 {
			return s, nil
		}
		if took := time.Since(began); took > agreementTimeout {
			// "it" in the reason is the broker in Name.
			reason := fmt.Sprintf("for %.0f s it and another broker have shown different metadata of %s: one of them is behind",
				took.Seconds(), place)
			s.Unread = append(s.Unread, state.Unread{
				What:   state.PartMetadata,
				Name:   fmt.Sprint(from),
				Reason: reason,
				Cause:  state.CauseError,
			})
			return s, nil
		}
		if err := waits.Sleep(ctx, backoff); err != nil {
			return nil, err
		}
	}
}

// topicsFromTwo reads all topics from two brokers at once, and from a third if one fails or is much
// slower. It returns the first response, the broker that gave it, and the second response, which is nil
// if only one broker responds. While it asks a third broker, it keeps the slow request open, since
// reading all topics of a large cluster can take a long time.
func (c *Client) topicsFromTwo(
	ctx context.Context,
) (first *state.Snapshot, from state.BrokerID, second *state.Snapshot, err error) {
	if _, _, err := c.liveBrokers(ctx); err != nil {
		return nil, 0, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type response struct {
		id       state.BrokerID
		snapshot *state.Snapshot
		err      error
	}
	unasked := c.brokers.withoutBootstrap(c.brokers.readable()) // Brokers that respond come first, in random order.
	responses := make(chan response, len(unasked))
	pending := 0
	askNext := func() {
		if len(unasked) == 0 {
			return
		}
		id := unasked[0].ID
		unasked = unasked[1:]
		pending++
		go func() {
			s, err := c.topicsFrom(ctx, id, nil)
			responses <- response{id: id, snapshot: s, err: err}
		}()
	}
	askNext()
	askNext()
	began := time.Now()
	// tooSlow is nil until the first successful response. It then ticks each time that the second response is overdue.
	var tooSlow <-chan time.Time
	for pending > 0 {
		select {
		case a := <-responses:
			pending--
			switch {
			case first == nil && state.CauseOf(a.err) == state.CauseTimeout:
				// This request has timed out, and no other has succeeded. Give up instead of waiting that long again.
				return nil, 0, nil, a.err
			case a.err != nil:
				askNext()
			case first == nil:
				first = a.snapshot
				from = a.id
				// A large cluster makes every broker slow, so allow twice the time of this response as a rough margin.
				tooSlow = time.Tick(max(slowBrokerTimeout, 2*time.Since(began)))
			default:
				return first, from, a.snapshot, nil
			}
		case <-tooSlow:
			hasAskedSubstitute := pending > 1 // Both the slow broker and its substitute have yet to respond.
			if hasAskedSubstitute || len(unasked) == 0 {
				return first, from, nil, nil // Do without a second response.
			}
			askNext()
		}
	}
	if first == nil { // All brokers have failed, but the bootstrap address may still respond.
		first, err = c.topicsFrom(ctx, anyBroker, nil)
	}
	return first, from, nil, err
}

// MetadataFromTwo returns two snapshots of the named topics, from two of the given brokers. If only one broker is
// given, it returns one snapshot. The snapshots do not have the moves in flight. For each broker that fails or is slow,
// it asks another. It returns nil if too few brokers respond.
func (c *Client) MetadataFromTwo(ctx context.Context, brokers []state.BrokerID, topics []string) []*state.Snapshot {
	unasked := make(chan state.BrokerID, len(brokers))
	for _, i := range rand.Perm(len(brokers)) {
		unasked <- brokers[i]
	}
	close(unasked)
	ctx, cancel := context.WithTimeout(ctx, 3*c.opts.Timeout) // This rough limit leaves time to try a few brokers.
	defer cancel()
	responses := make([]*state.Snapshot, min(2, len(brokers)))
	// Each goroutine takes brokers from the shared channel until one responds, so no broker is asked twice.
	lists.InParallel(len(responses), maxParallel, func(i int) {
		timeout := slowBrokerTimeout
		for id := range unasked {
			requestCtx, cancelRequest := context.WithTimeout(ctx, timeout)
			responses[i], _ = c.topicsFrom(requestCtx, id, topics)
			cancelRequest()
			if responses[i] != nil {
				return
			}
			timeout = c.opts.Timeout // All brokers may be slow, so the next one gets more time.
		}
	})
	if slices.Contains(responses, nil) {
		return nil
	}
	return responses
}

// AwaitAgreement waits until all brokers that respond show the same partitions and configs of the
// named topics. Brokers learn of a change one after another. With ZooKeeper, that can take seconds.
// After agreementTimeout, it gives up without an error.
func (c *Client) AwaitAgreement(ctx context.Context, topics []string) {
	if len(topics) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, agreementTimeout)
	defer cancel()
	if !c.awaitSamePartitions(ctx, topics) {
		return
	}
	for batch := range slices.Chunk(topics, configBatchSize) {
		live, _, _ := c.liveBrokers(ctx) // After an error, there is no broker to wait for.
		for !c.overridesAgree(ctx, live, batch) {
			if waits.Sleep(ctx, 50*time.Millisecond) != nil {
				return
			}
		}
	}
}

// awaitSamePartitions waits until partitionsAgree. It returns false if ctx ends first.
func (c *Client) awaitSamePartitions(ctx context.Context, topics []string) bool {
	for !c.partitionsAgree(ctx, topics) {
		if waits.Sleep(ctx, 100*time.Millisecond) != nil {
			return false
		}
	}
	return true
}

// partitionsAgree reports whether all live brokers show the same partitions. It skips brokers that
// cannot be reached.
func (c *Client) partitionsAgree(ctx context.Context, topics []string) bool {
	live, _, err := c.liveBrokers(ctx)
	if err != nil {
		return false
	}
	shown := make([]*state.Snapshot, len(live))
	errs := make([]error, len(live))
	lists.InParallel(len(live), maxParallel, func(i int) { shown[i], errs[i] = c.topicsFrom(ctx, live[i], topics) })
	failedThoughReachable := func(err error) bool { return err != nil && !state.CauseOf(err).IsConnectionFailure() }
	if slices.ContainsFunc(errs, failedThoughReachable) {
		return false
	}
	shown = slices.DeleteFunc(shown, func(s *state.Snapshot) bool { return s == nil })
	return lists.All(shown, func(s *state.Snapshot) bool {
		return firstDifference(shown[0], s, nil, sameReplicasAndLeader) == ""
	})
}

// overridesAgree reports whether all brokers that respond show the same config overrides for the
// topics. It ignores inherited values, because those can differ between brokers permanently.
func (c *Client) overridesAgree(ctx context.Context, brokers []state.BrokerID, topics []string) bool {
	resources := make([]state.ConfigResource, len(topics))
	for i, name := range topics {
		resources[i] = state.ConfigResource{Type: state.TopicResource, Name: name}
	}
	shown := make([][]configResult, len(brokers))
	lists.InParallel(len(brokers), maxParallel, func(i int) {
		shown[i], _ = describeConfigs(ctx, c.readFrom(brokers[i]), resources, nil)
	})
	shown = slices.DeleteFunc(shown, func(results []configResult) bool { return results == nil })
	for _, results := range shown {
		if !slices.EqualFunc(results, shown[0], sameOverrides) {
			return false
		}
	}
	return true
}

func sameOverrides(a, b configResult) bool {
	first := state.Topic{Config: a.values}
	second := state.Topic{Config: b.values}
	return maps.Equal(first.Overrides(), second.Overrides())
}

// partitionComparer reports whether two responses about a partition count as equal.
type partitionComparer func(a, b *state.Partition) bool

func sameReplicas(a, b *state.Partition) bool { return slices.Equal(a.Replicas, b.Replicas) }

func sameReplicasAndLeader(a, b *state.Partition) bool {
	return sameReplicas(a, b) && a.Leader == b.Leader
}

// firstDifference names the first place where two responses differ in brokers, topics or partitions,
// or returns "". It skips moving partitions, because their replicas are taken from the
// controller's list of moves anyway.
func firstDifference(a, b *state.Snapshot, moves []state.OngoingReassignment, same partitionComparer) string {
	sameBroker := func(x, y state.Broker) bool { return x.ID == y.ID && x.Rack == y.Rack }
	if !slices.EqualFunc(a.Brokers, b.Brokers, sameBroker) {
		return "the live brokers"
	}
	moving := map[state.TopicPartition]bool{}
	for _, m := range moves {
		moving[m.TopicPartition] = true
	}
	common := min(len(a.Topics), len(b.Topics))
	for i := range common {
		if place := topicDifference(&a.Topics[i], &b.Topics[i], moving, same); place != "" {
			return place
		}
	}
	// At most one of the responses has more topics.
	if extra := slices.Concat(a.Topics[common:], b.Topics[common:]); len(extra) > 0 {
		return fmt.Sprintf("topic %q", extra[0].Name)
	}
	return ""
}

func topicDifference(a, b *state.Topic, moving map[state.TopicPartition]bool, same partitionComparer) string {
	if a.Name != b.Name || a.ID != b.ID || len(a.Partitions) != len(b.Partitions) {
		// Topics are compared in sorted order. So if the names differ, one broker lacks the topic with the smaller name.
		return fmt.Sprintf("topic %q", min(a.Name, b.Name))
	}
	for i := range a.Partitions {
		p := &a.Partitions[i]
		other := &b.Partitions[i]
		if !same(p, other) && !moving[state.TopicPartition{Topic: a.Name, Partition: p.ID}] {
			return fmt.Sprintf("topic %q, partition %d", a.Name, i)
		}
	}
	return ""
}
