package kafka

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/segmentio/kafka-go"

	"ballast/state"
	"ballast/state/kafka/connection"
)

// Log keeps a journal in a compacted topic with one partition, so that any machine can resume
// a run. It implements journal.Log, and is not safe for concurrent use. Its lock is a consumer
// group with the topic's name: a dead holder loses it when its session expires.
//
// A group does not fence producers: a holder that was paused can still write after it has lost
// the lock. So each holder writes under a new run number, higher than any that an earlier holder
// can use, and its first record names the one that it follows. Readers take the last record of the
// highest run, and all that it follows. Late messages are not among those. See startRun.
//
// A checkpoint follows no record, and tombstones delete the messages before it. Kafka can keep those
// for weeks, so each message names the offset at which readers can start. See findStart.
type Log struct {
	opts        LogOptions
	client      *Client
	topicClient *kafka.Client   // writes the topic
	knownLeader *state.BrokerID // the topic's leader; nil before the first fetch, and after an error
	batchBytes  int             // how much of a record one request carries

	avoid  []state.BrokerID // see PlaceTopic
	siteOf func(rack string) string
	hosted bool

	topicID string // the topic that runs was read from; "" if it is unknown
	runs    runs

	lock       *groupLock // nil while we do not have it
	member     string     // our id in the group when the lock was last confirmed
	generation int64      // the group's generation at that time
	newestRun  int64      // the highest number of a run before Lock, or of our own

	run       runID    // the last one that we have started
	runIsOpen bool     // the next record can be added to it
	start     int64    // the offset that our messages name
	last      recordID // the record that the next one follows; zero if there is none, or it is unknown
}

// LogOptions configure a Log.
type LogOptions struct {
	Topic   string
	Session time.Duration // after which a dead holder loses the lock; 0 is 15 s
	Advice  string        // what to do if the topic or its lock is unavailable; it ends such errors
}

// DefaultSession is the default of LogOptions.Session.
const DefaultSession = 15 * time.Second

// failoverSessions is how many sessions it can take to confirm the lock if its broker hangs: one
// until Kafka fails over, one until our old membership expires, and the requests that time out.
const failoverSessions = 4

// answerTimeout returns how long one broker has for an answer, before the log looks for another.
func answerTimeout(session time.Duration) time.Duration { return session / 3 }

// attempt limits one of several tries of a request, counted from 1. The first ends soon, since its
// broker can hang. Later ones get longer, for large records on slow links.
func (l *Log) attempt(ctx context.Context, n int) (context.Context, context.CancelFunc) {
	return context.WithTimeout(ctx, time.Duration(n)*answerTimeout(l.opts.Session))
}

// LogHeldError says that another run holds the lock.
type LogHeldError struct {
	Topic  string
	Holder []byte // as the holder gave it to Lock; empty if it is not known yet
}

func (e *LogHeldError) Error() string {
	return fmt.Sprintf("another run holds the lock of topic %q", e.Topic)
}

// HeldBy returns the holder. It lets a caller recognise the error without
// importing this package.
func (e *LogHeldError) HeldBy() []byte { return e.Holder }

// OpenLog opens a log. It writes nothing: Lock does.
func (c *Client) OpenLog(_ context.Context, o LogOptions) (*Log, error) {
	if o.Topic == "" {
		return nil, errors.New("a journal in the cluster needs the name of a topic")
	}
	if o.Session <= 0 {
		o.Session = DefaultSession
	}
	transport := &kafka.Transport{
		ClientID:       connection.ClientID,
		Dial:           c.dialResponsive(answerTimeout(o.Session)),
		DialTimeout:    c.opts.Timeout,
		MetadataTTL:    time.Second,
		MetadataTopics: []string{o.Topic},
	}
	return &Log{
		opts:        o,
		client:      c,
		topicClient: &kafka.Client{Addr: kafka.TCP(c.addresses...), Transport: transport},
		batchBytes:  maxBatchBytes,
	}, nil
}

// Name describes the log for messages.
func (l *Log) Name() string { return fmt.Sprintf("the topic %q", l.opts.Topic) }

// Topic returns the name of the topic.
func (l *Log) Topic() string { return l.opts.Topic }

// Session returns how long a dead holder keeps the lock.
func (l *Log) Session() time.Duration { return l.opts.Session }

// Lock creates the topic if it is missing, and takes the lock without waiting. If another run
// has it, the error is a *LogHeldError. holder describes us to other runs.
func (l *Log) Lock(ctx context.Context, holder []byte) error {
	if err := l.prepareTopic(ctx); err != nil {
		return err
	}
	lock, member, err := l.takeLock(ctx, holder)
	if err != nil {
		return err
	}
	l.lock = lock
	l.member = member
	l.newestRun = l.runs.newest
	l.runIsOpen = false
	l.last = recordID{} // the earlier holder can have written since it was read
	return nil
}

// Held returns an error if the lock is no longer ours. It asks the group's
// coordinator.
func (l *Log) Held(ctx context.Context) error {
	if l.lock == nil {
		return fmt.Errorf("the lock of topic %q is not held", l.opts.Topic)
	}
	ctx, cancel := context.WithTimeout(ctx, failoverSessions*l.opts.Session)
	defer cancel()
	generation, err := l.lock.confirm(ctx)
	if err != nil {
		return err
	}
	l.generation = int64(max(generation.ID, 1))
	if generation.MemberID == l.member {
		return nil
	}
	// After an outage, kafka-go joins the group as a new member. Another run can have taken
	// and released the lock in between, which only the topic shows.
	if err := l.catchUp(ctx); err != nil {
		return err
	}
	if l.runs.newest > l.newestRun {
		l.lock.markLost(errUsedByAnother)
	}
	l.member = generation.MemberID
	l.runIsOpen = false // a late message of that run would have a higher number
	return l.lock.knownLoss()
}

// Close releases the lock.
func (l *Log) Close() error {
	if l.lock != nil {
		l.lock.release()
		l.lock = nil
	}
	l.topicClient.Transport.(*kafka.Transport).CloseIdleConnections()
	return nil
}
