package session

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"golang.org/x/sync/errgroup"

	"ballast/apply/event"
	"ballast/apply/temporary"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// This file reads the cluster. Every read distinguishes three results: a value, a confirmed absence, and
// unknown. A read that fails never counts as an absence.

// Observe reads the brokers, all partitions and the moves in progress, and replaces s.View with them. It
// retries until the timeout has passed. With a timeout of 0, it tries once.
func (s *Session) Observe(timeout time.Duration) error {
	var meta *state.Snapshot
	err := s.RetryRead("the cluster's metadata", timeout, func(ctx context.Context) (err error) {
		meta, err = s.Cluster.RefreshMetadata(ctx, s.metadata)
		return err
	})
	if err != nil {
		return err
	}
	previous := s.View
	s.metadata = meta
	s.SetView(meta)
	if previous == nil {
		return nil
	}
	s.markEndingMoves(previous)
	return s.confirmDeletions(previous)
}

// SetView replaces s.View with the view of a snapshot that was just read.
func (s *Session) SetView(snap *state.Snapshot) {
	// A move with a new target takes over the copies of the earlier move, but Kafka no longer lists them as being
	// added. The journal still knows them.
	inherited := s.Recorded.InheritedCopies(snap)
	s.View = NewView(plans.WithCopies(snap, inherited), s.Clock.Now())
	s.View.Inherited = inherited
}

// confirmDeletions checks whether the topics that have disappeared from the metadata were really deleted.
// It asks brokers for a config of each topic, which fails for an unknown topic. Without that confirmation,
// the topic stays in the view as it was, and is marked as unconfirmed.
func (s *Session) confirmDeletions(previous *View) error {
	missing := lists.Filter(previous.Topics, func(t state.Topic) bool { return s.View.Topic(t.Name) == nil })
	if len(missing) == 0 {
		return nil
	}
	keys := lists.Map(missing, func(t state.Topic) temporary.Key { return temporary.MinISRKey(t.Name) })
	shown, err := s.ReadConfigs(keys, nil)
	for _, t := range missing {
		if !shown[temporary.MinISRKey(t.Name)].Deleted {
			s.View.Topics = append(s.View.Topics, t)
			s.View.Unconfirmed[t.Name] = true
		}
	}
	slices.SortFunc(s.View.Topics, func(a, b state.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return err
}

// MeasureTimeout is how long apply tries to read the size of a topic.
const MeasureTimeout = 20 * time.Second

// SnapshotOf reads the whole cluster. It retries for up to MeasureTimeout until the snapshot has the
// configs and sizes of the named topics. After that, it returns the last snapshot even if they are
// missing. It fails if the last read fails, because an older snapshot could allow the deletion of newer records.
func (s *Session) SnapshotOf(topics []string) (*state.Snapshot, error) {
	var last *state.Snapshot
	err := s.RetryRead("the cluster", MeasureTimeout, func(ctx context.Context) (err error) {
		if last, err = s.Cluster.Snapshot(ctx); err != nil {
			return err
		}
		return checkTopicsAreComplete(last, topics)
	})
	if lastReadFailed := last == nil; lastReadFailed {
		return nil, err
	}
	return last, s.StopReason() // An incomplete topic is a reason to retry, but not to fail.
}

// checkTopicsAreComplete returns an error if a snapshot lacks one of the topics, its configs or its size.
// A missing size is accepted if no broker reports sizes, or if a partition has no leader. A retry would not help then.
func checkTopicsAreComplete(snap *state.Snapshot, topics []string) error {
	hasSizes := slices.ContainsFunc(snap.Brokers, func(b state.Broker) bool { return b.LogDirs != nil })
	hasAllLeaders := func(t *state.Topic) bool { return t.FirstLeaderless() < 0 }
	sizeIsLate := func(t *state.Topic) bool { return hasSizes && !t.Size().Known && hasAllLeaders(t) }
	for _, name := range topics {
		t := snap.Topic(name)
		if t == nil || t.Config == nil || sizeIsLate(t) {
			return fmt.Errorf("the brokers do not show all of topic %q", name)
		}
	}
	return nil
}

// Reading is the value of one config, combined from the answers of several brokers. It is Known if at
// least one broker has answered, and all answers agree on the resource's own value.
type Reading struct {
	temporary.Observed
	Brokers []state.BrokerID // These brokers have answered.
}

// IsDisputed reports whether the brokers that have answered disagree.
func (r Reading) IsDisputed() bool { return !r.Known && len(r.Brokers) > 0 }

// Number returns the effective value as a whole number, or 0 if it is unknown.
func (r Reading) Number() int { return topicconfig.IntValue(r.Effective.Value) }

// add returns the reading with one more broker's answer. A failed read leaves it unchanged.
//
// If brokers disagree about the topic's own value, the reading is unknown, and moves that depend on it wait. On
// Kafka 4.4, a restarted broker can report the value of a deleted topic that had the same name.
func (r Reading) add(from state.BrokerID, key temporary.Key, configs map[string]state.ConfigValue, err error) Reading {
	deleted := errors.Is(err, kerr.UnknownTopicOrPartition)
	if err != nil && !deleted {
		return r
	}
	seen := temporary.Observed{Known: true, Deleted: deleted, Own: key.OwnValue(configs), Effective: configs[key.Name]}
	agrees := r.Deleted == deleted && state.SameOverride(r.Own, seen.Own)
	switch {
	case len(r.Brokers) == 0: // This is the first answer.
		r.Observed = seen
	case r.IsDisputed() || !agrees: // Once two answers differ, the value stays unknown.
		r.Observed = temporary.Observed{Known: false}
	case topicconfig.IntValue(seen.Effective.Value) > r.Number():
		// Brokers can have different defaults. For the min ISR, the highest one is the safe choice.
		r.Effective = seen.Effective
	}
	r.Brokers = append(r.Brokers, from)
	return r
}

// ReadConfigs reads configs without retrying, and returns a Reading for every key. A broker's config is
// read from that broker. A topic's config is read from the live brokers in ask[key], or from SomeBrokers
// if there are none. A failed read gives an unknown Reading. The error is set only if the run must stop.
func (s *Session) ReadConfigs(
	keys []temporary.Key, ask map[temporary.Key][]state.BrokerID,
) (map[temporary.Key]Reading, error) {
	readings := map[temporary.Key]Reading{}
	if len(keys) == 0 {
		return readings, nil
	}
	for _, key := range keys {
		readings[key] = Reading{}
	}
	var mu sync.Mutex
	var readers errgroup.Group
	readers.SetLimit(ParallelReads)
	for id, brokerKeys := range s.keysByBroker(keys, ask) {
		readers.Go(func() error {
			resources := slices.Compact(lists.Map(brokerKeys, temporary.Key.Resource))
			names := lists.SortedUnique(lists.Map(brokerKeys, func(k temporary.Key) string { return k.Name }))
			configs, errs := s.Cluster.ConfigsFrom(s.ReadCtx, id, resources, names)
			mu.Lock()
			defer mu.Unlock()
			indexOf := map[state.ConfigResource]int{}
			for i, resource := range resources {
				indexOf[resource] = i
			}
			for _, key := range brokerKeys {
				i := indexOf[key.Resource()]
				readings[key] = readings[key].add(id, key, configs[i], errs[i])
			}
			return nil
		})
	}
	s.brokerChoiceSeed++ // The next read can then ask other brokers.
	return readings, cmp.Or(readers.Wait(), s.StopReason())
}

// keysByBroker returns the sorted keys that ReadConfigs asks each live broker for.
func (s *Session) keysByBroker(
	keys []temporary.Key, ask map[temporary.Key][]state.BrokerID,
) map[state.BrokerID][]temporary.Key {
	byBroker := map[state.BrokerID][]temporary.Key{}
	fallback := s.SomeBrokers()
	sorted := slices.SortedFunc(slices.Values(keys), temporary.Key.Compare)
	for _, key := range slices.Compact(sorted) {
		from := s.View.Live(ask[key])
		if id, ofBroker := key.Broker(); ofBroker {
			from = s.View.Live([]state.BrokerID{id})
		} else if len(from) == 0 {
			from = fallback
		}
		for _, id := range from {
			byBroker[id] = append(byBroker[id], key)
		}
	}
	return byBroker
}

const (
	// ParallelReads is how many brokers are asked at the same time.
	ParallelReads  = 32
	brokersPerRead = 2
)

// SomeBrokers returns up to two live brokers, chosen again after each call of ReadConfigs. So a single
// broker that lags can neither mislead a run nor block it for long.
func (s *Session) SomeBrokers() []state.BrokerID {
	live := s.View.LiveBrokers()
	random := rand.New(rand.NewPCG(s.brokerChoiceSeed, 0))
	random.Shuffle(len(live), reflect.Swapper(live))
	return live[:min(len(live), brokersPerRead)]
}

// RepeatEvery is the time between two messages about the same problem.
const RepeatEvery = 30 * time.Second

// RetryRead calls the function ask until it succeeds or the timeout has passed. It gives up at once if
// Kafka answers with a permanent error. The first argument names the data for messages, such as "the
// cluster's metadata".
func (s *Session) RetryRead(what string, timeout time.Duration, ask func(ctx context.Context) error) error {
	began := s.Clock.Now()
	var reported time.Time
	for wait := 100 * time.Millisecond; ; wait = min(wait*2, 5*time.Second) {
		err := ask(s.ReadCtx)
		if err == nil {
			return nil
		}
		if stop := s.StopReason(); stop != nil {
			return stop
		}
		now := s.Clock.Now()
		permanent := OutcomeOf(err) == Rejected && !errors.Is(err, kerr.UnknownServerError)
		if permanent || now.Sub(began) >= timeout {
			return fmt.Errorf("cannot read %s: %w", what, err)
		}
		if now.Sub(reported) >= RepeatEvery {
			reported = now
			s.Emit(event.Event{Kind: event.Retry, Message: fmt.Sprintf("Cannot read %s, trying again: %v", what, err)})
		}
		if err := s.Sleep(wait); err != nil {
			return err
		}
	}
}
