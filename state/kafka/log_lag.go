package kafka

import (
	"context"
	"errors"
	"slices"
	"time"

	"ballast/internal/lists"
	"ballast/internal/waits"
	"ballast/state"
)

// This file finds the journal's topic on a cluster whose brokers are behind the controller.

// sighting says which of the brokers that respond show a topic.
type sighting struct {
	// shown is the response of a broker that shows or hides the topic. It is nil if there is none.
	shown *state.Snapshot
	// behind has the brokers that respond that the topic does not exist.
	behind []state.BrokerID
}

// lookFor asks all live brokers for a topic.
func (c *Client) lookFor(ctx context.Context, topic string) (seen sighting) {
	ctx, cancel := context.WithTimeout(ctx, time.Second) // A broker that hangs must not delay the lock.
	defer cancel()
	live := c.brokers.alive()
	responses := make([]*state.Snapshot, len(live))
	lists.InParallel(len(live), maxParallel, func(i int) {
		responses[i], _ = c.topicsFrom(ctx, live[i].ID, []string{topic})
	})
	for i, s := range responses {
		switch {
		case s == nil:
		case len(s.Topics)+len(s.Unread) == 0: // An unread topic may exist.
			seen.behind = append(seen.behind, live[i].ID)
		case seen.shown == nil || len(s.Topics) > 0:
			seen.shown = s
		}
	}
	slices.Sort(seen.behind)
	return seen
}

// HasTopic reports whether any broker shows a topic. Unlike Metadata, it needs no controller.
func (c *Client) HasTopic(ctx context.Context, name string) (bool, error) {
	s, err := c.topicsFrom(ctx, anyBroker, []string{name})
	if err != nil || len(s.Topics)+len(s.Unread) > 0 {
		return err == nil && s.Topic(name) != nil, err
	}
	s = c.lookFor(ctx, name).shown
	return s != nil && s.Topic(name) != nil, nil
}

// useLateTopic waits for a topic that exists although a broker did not show it, and then calls useExistingTopic.
// Usually another run has just created the topic, but it can also be somebody else's.
func (l *Log) useLateTopic(ctx context.Context, c claim) error {
	s, err := l.awaitTopic(ctx, c)
	if err == nil && s == nil {
		s, err = l.client.topicsFrom(ctx, anyBroker, []string{l.opts.Topic})
	}
	if err != nil {
		return err
	}
	if slices.Contains(s.Unread, hiddenTopic(l.opts.Topic)) {
		return l.missingPermission(ctx, state.Permission{Operation: state.OpRead, Topic: l.opts.Topic})
	}
	t := s.Topic(l.opts.Topic)
	if t == nil {
		return l.unavailable(errNotShown)
	}
	return l.useExistingTopic(ctx, s, t)
}

var errNotShown = errors.New("it exists, but the brokers do not show it yet")

// awaitTopic waits until the brokers that respond show the new topic, and returns sighting.shown. Any broker can be
// asked for the topic, so all get a moment. After that, it waits only for those that the journal needs. A command that
// preempts is urgent, and gives up after one session.
func (l *Log) awaitTopic(ctx context.Context, c claim) (*state.Snapshot, error) {
	const firstReport, reportEvery = 3 * time.Second, 30 * time.Second
	began := time.Now()
	nextReport := firstReport
	for pause := 20 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		seen := l.client.lookFor(ctx, l.opts.Topic)
		waited := time.Since(began)
		switch {
		case len(seen.behind) == 0, waited >= firstReport && l.canDoWithoutLateBrokers(ctx, seen):
			return seen.shown, nil
		case waited >= state.LagTimeout, c.Preempts && waited >= l.opts.Session:
			return nil, l.unavailable(errNotShown)
		case waited >= nextReport && l.opts.Late != nil:
			nextReport += reportEvery
			l.opts.Late(seen.behind)
		}
		if err := waits.Sleep(ctx, pause); err != nil {
			return nil, err
		}
	}
}

// canDoWithoutLateBrokers reports whether the topic's leader, enough of its followers and the lock's coordinator show
// the topic.
func (l *Log) canDoWithoutLateBrokers(ctx context.Context, seen sighting) bool {
	if seen.shown == nil {
		return false
	}
	p := seen.shown.Partition(state.TopicPartition{Topic: l.opts.Topic})
	if p == nil {
		return true // The topic is hidden, and the next request says which permission is missing.
	}
	coordinator, err := l.client.findCoordinator(ctx, l.opts.Topic)
	isCoordinatorLate := err == nil && slices.Contains(seen.behind, coordinator)
	hasEnough := state.CountWithout(p.Replicas, seen.behind) >= min(logMinISR, len(p.Replicas))
	return hasEnough && !isCoordinatorLate && !slices.Contains(seen.behind, p.Leader)
}
