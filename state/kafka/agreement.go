package kafka

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"ballast/state"
)

// How long brokers may take to agree, and how long one of them to answer.
const (
	agreeTimeout      = 10 * time.Second
	slowBrokerTimeout = 5 * time.Second
)

// agreedTopics reads all topics from two brokers until both show the same. A busy broker
// shows a topic a second after its creation, and one that is cut off from the controller
// never does. Each time it asks other brokers, so that one of three that is behind does
// not matter. If leaders change all the time, no two answers are equal. Then it is enough
// that they differ elsewhere than before.
func (c *Client) agreedTopics(ctx context.Context, moves []state.OngoingReassignment) (*state.Snapshot, error) {
	places := map[string]bool{}
	began := time.Now()
	for wait := 50 * time.Millisecond; ; wait = min(2*wait, time.Second) {
		s, from, other, err := c.topicsFromTwo(ctx)
		if err != nil || other == nil {
			return s, err
		}
		place := difference(s, other, moves)
		keepsChanging := len(places) >= 2 && !places[place]
		if place == "" || keepsChanging {
			return s, nil
		}
		places[place] = true
		if took := time.Since(began); took > agreeTimeout {
			reason := fmt.Sprintf("for %.0f s it and another broker have shown different metadata of %s: one of them is behind", took.Seconds(), place)
			s.Unread = append(s.Unread, state.Unread{What: "metadata", Name: fmt.Sprint(from), Reason: reason})
			return s, nil
		}
		if err := sleep(ctx, wait); err != nil {
			return nil, err
		}
	}
}

// topicsFromTwo asks two brokers at once. It returns the first answer, and the
// other unless that broker fails or is much slower.
func (c *Client) topicsFromTwo(ctx context.Context) (first *state.Snapshot, from state.BrokerID, second *state.Snapshot, err error) {
	live, _, err := c.brokers(ctx)
	if err != nil {
		return nil, 0, nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	type answer struct {
		id state.BrokerID
		s  *state.Snapshot
	}
	answers := make(chan answer, 2)
	asked := rand.Perm(len(live))[:min(2, len(live))]
	for _, i := range asked {
		go func() {
			s, _ := c.topicsFrom(ctx, live[i], nil)
			answers <- answer{live[i], s} // nil if it failed
		}()
	}
	began := time.Now()
	var late <-chan time.Time
	for range asked {
		select {
		case a := <-answers:
			if first != nil {
				return first, from, a.s, nil
			}
			if a.s == nil {
				continue
			}
			first = a.s
			from = a.id
			late = time.After(max(slowBrokerTimeout, 2*time.Since(began)))
		case <-late:
			return first, from, nil, nil
		}
	}
	if first == nil {
		first, err = c.topicsFrom(ctx, anyBroker, nil)
	}
	return first, from, nil, err
}

// MetadataFromTwo returns the named topics as two of the brokers show them, or as the only one
// does, without the moves in flight. It asks another broker for each that fails or is slow,
// and returns nil if too few answer.
func (c *Client) MetadataFromTwo(ctx context.Context, brokers []state.BrokerID, topics []string) []*state.Snapshot {
	unasked := make(chan state.BrokerID, len(brokers))
	for _, i := range rand.Perm(len(brokers)) {
		unasked <- brokers[i]
	}
	close(unasked)
	ctx, cancel := context.WithTimeout(ctx, 3*c.opts.Timeout)
	defer cancel()
	answers := make([]*state.Snapshot, min(2, len(brokers)))
	inParallel(len(answers), func(i int) {
		timeout := slowBrokerTimeout
		for id := range unasked {
			ctx, cancel := context.WithTimeout(ctx, timeout)
			answers[i], _ = c.topicsFrom(ctx, id, topics)
			cancel()
			if answers[i] != nil {
				return
			}
			timeout = c.opts.Timeout // all brokers may be slow
		}
	})
	if slices.Contains(answers, nil) {
		return nil
	}
	return answers
}

// AwaitAgreement waits until all live brokers show the same partitions and configs of the
// named topics, for ten seconds at most. Brokers learn of changes one after another, with
// ZooKeeper within seconds.
func (c *Client) AwaitAgreement(ctx context.Context, topics []string) {
	ctx, cancel := context.WithTimeout(ctx, agreeTimeout)
	defer cancel()
	for {
		live, _, err := c.brokers(ctx)
		shown := make([]*state.Snapshot, len(live))
		inParallel(len(live), func(i int) { shown[i], _ = c.topicsFrom(ctx, live[i], topics) })
		if err == nil && !slices.ContainsFunc(shown, func(s *state.Snapshot) bool { return s == nil || difference(shown[0], s, nil) != "" }) {
			break
		}
		if sleep(ctx, 100*time.Millisecond) != nil {
			return
		}
	}
	resources := make([]state.ConfigResource, len(topics))
	for i, name := range topics {
		resources[i] = state.ConfigResource{Type: state.TopicResource, Name: name}
	}
	for part := range slices.Chunk(resources, configBatch) {
		live, _, _ := c.brokers(ctx)
		for !c.configsAgree(ctx, live, part) {
			if sleep(ctx, 50*time.Millisecond) != nil {
				return
			}
		}
	}
}

// difference names the first place where two answers differ in what a plan rests
// on, or returns "". It leaves out moves in flight, which the controller lists.
func difference(s, other *state.Snapshot, moves []state.OngoingReassignment) string {
	if !slices.EqualFunc(s.Brokers, other.Brokers, func(a, b state.Broker) bool { return a.ID == b.ID && a.Rack == b.Rack }) {
		return "the live brokers"
	}
	moving := map[state.TopicPartition]bool{}
	for _, m := range moves {
		moving[m.TopicPartition] = true
	}
	for i := range min(len(s.Topics), len(other.Topics)) {
		t := &s.Topics[i]
		u := &other.Topics[i]
		if t.Name != u.Name || t.ID != u.ID || len(t.Partitions) != len(u.Partitions) {
			return fmt.Sprintf("topic %q", min(t.Name, u.Name))
		}
		for j := range t.Partitions {
			p := &t.Partitions[j]
			q := &u.Partitions[j]
			if (p.Leader != q.Leader || !slices.Equal(p.Replicas, q.Replicas)) && !moving[state.TopicPartition{Topic: t.Name, Partition: p.ID}] {
				return fmt.Sprintf("topic %q, partition %d", t.Name, j)
			}
		}
	}
	n := len(s.Topics)
	m := len(other.Topics)
	if n != m {
		longer := s.Topics
		if m > n {
			longer = other.Topics
		}
		return fmt.Sprintf("topic %q", longer[min(n, m)].Name)
	}
	return ""
}
