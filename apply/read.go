package apply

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

	"ballast/apply/temporary"
	"ballast/config"
	"ballast/state"
)

// This file reads the cluster. A read gives a value, "not there" or "unknown".

// observe reads brokers and all partitions, with the moves in flight, into s.view. It retries
// until the timeout has passed; with 0, it tries once.
func (s *session) observe(timeout time.Duration) error {
	var meta *state.Snapshot
	err := s.retryRead("the cluster's metadata", timeout, func(ctx context.Context) (err error) {
		meta, err = s.Cluster.Metadata(ctx, nil)
		return err
	})
	if err != nil {
		return err
	}
	previous := s.view
	s.view = newView(meta, s.Clock.Now())
	if previous == nil {
		return nil
	}
	s.view.markEndingMoves(previous, s.journalState.Moves)
	return s.confirmDeletions(previous)
}

// confirmDeletions asks other brokers about topics that have left the metadata. If they do
// not confirm that, the view keeps the topic as it was, marked as unconfirmed.
func (s *session) confirmDeletions(previous *view) error {
	missing := filter(previous.Topics, func(t state.Topic) bool { return s.view.Topic(t.Name) == nil })
	if len(missing) == 0 {
		return nil
	}
	shown, err := s.readConfigs(mapSlice(missing, func(t state.Topic) temporary.Key { return temporary.MinISRKey(t.Name) }), nil)
	for _, t := range missing {
		if !shown[temporary.MinISRKey(t.Name)].Deleted {
			s.view.Topics = append(s.view.Topics, t)
			s.view.unconfirmed[t.Name] = true
		}
	}
	slices.SortFunc(s.view.Topics, func(a, b state.Topic) int { return cmp.Compare(a.Name, b.Name) })
	return err
}

// measureTimeout is how long apply tries to read the size of a topic.
const measureTimeout = 20 * time.Second

// snapshotOf reads the whole cluster. It tries for a while to get the configs and sizes of
// the named topics, and then returns what it has.
func (s *session) snapshotOf(topics []string) (*state.Snapshot, error) {
	var last *state.Snapshot
	err := s.retryRead("the cluster", measureTimeout, func(ctx context.Context) (err error) {
		if last, err = s.Cluster.Snapshot(ctx); err != nil {
			return err
		}
		hasSizes := slices.ContainsFunc(last.Brokers, func(b state.Broker) bool { return b.LogDirs != nil })
		sizeIsLate := func(t *state.Topic) bool { return hasSizes && !t.Size().Known && firstLeaderless(t) < 0 }
		for _, name := range topics {
			t := last.Topic(name)
			if t == nil || t.Config == nil || sizeIsLate(t) {
				return fmt.Errorf("the brokers do not show all of topic %q", name)
			}
		}
		return nil
	})
	if last != nil {
		return last, s.stopReason()
	}
	return nil, err
}

// reading is a config as some brokers show it. It is known if all that answer agree.
type reading struct {
	temporary.Observed
	brokers []state.BrokerID // that have answered
}

// number returns the effective value as a whole number, or 0 if it is unknown.
func (r reading) number() int { return config.IntValue(r.Effective.Value) }

// add adds the answer of a broker.
func (r reading) add(from state.BrokerID, key temporary.Key, configs map[string]state.ConfigValue, err error) reading {
	deleted := errors.Is(err, kerr.UnknownTopicOrPartition)
	if err != nil && !deleted {
		return r
	}
	seen := temporary.Observed{Known: true, Deleted: deleted, Own: key.OwnValue(configs), Effective: configs[key.Name]}
	switch {
	case len(r.brokers) == 0:
		r.Observed = seen
	case !r.Known, r.Deleted != deleted, !state.SameOverride(r.Own, seen.Own):
		r.Observed = temporary.Observed{}
	case config.IntValue(seen.Effective.Value) > r.number():
		r.Effective = seen.Effective // brokers can have different defaults; the strictest min ISR counts
	}
	r.brokers = append(r.brokers, from)
	return r
}

// readConfigs reads configs once, and returns a reading for every key. A broker's config
// comes from that broker. A topic's comes from the live brokers that ask has for its key, or
// else from a few others. The error is only set if the run has to stop.
func (s *session) readConfigs(keys []temporary.Key, ask map[temporary.Key][]state.BrokerID) (map[temporary.Key]reading, error) {
	readings := map[temporary.Key]reading{}
	if len(keys) == 0 {
		return readings, nil
	}
	for _, key := range keys {
		readings[key] = reading{}
	}
	var mu sync.Mutex
	var readers errgroup.Group
	readers.SetLimit(parallelReads)
	for id, keys := range s.keysByBroker(keys, ask) {
		readers.Go(func() error {
			resources := slices.Compact(mapSlice(keys, temporary.Key.Resource))
			names := sortedUnique(mapSlice(keys, func(k temporary.Key) string { return k.Name }))
			configs, errs := s.Cluster.ConfigsFrom(s.readCtx, id, resources, names)
			mu.Lock()
			defer mu.Unlock()
			i := 0 // keys and resources have the same order
			for _, key := range keys {
				if resources[i] != key.Resource() {
					i++
				}
				readings[key] = readings[key].add(id, key, configs[i], errs[i])
			}
			return nil
		})
	}
	s.configReads++
	return readings, cmp.Or(readers.Wait(), s.stopReason())
}

// keysByBroker returns the sorted keys that readConfigs asks each live broker for.
func (s *session) keysByBroker(keys []temporary.Key, ask map[temporary.Key][]state.BrokerID) map[state.BrokerID][]temporary.Key {
	byBroker := map[state.BrokerID][]temporary.Key{}
	fallback := s.someBrokers()
	sorted := slices.SortedFunc(slices.Values(keys), temporary.Key.Compare)
	for _, key := range slices.Compact(sorted) {
		from := s.view.live(ask[key])
		if id, ofBroker := key.Broker(); ofBroker {
			from = s.view.live([]state.BrokerID{id})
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
	parallelReads  = 32
	brokersPerRead = 2
)

// someBrokers returns a few live brokers, and others after each read. So one broker that
// lags can neither mislead a run nor hold it up.
func (s *session) someBrokers() []state.BrokerID {
	live := s.view.liveBrokers()
	random := rand.New(rand.NewPCG(s.configReads, 0))
	random.Shuffle(len(live), reflect.Swapper(live))
	return live[:min(len(live), brokersPerRead)]
}

// repeatEvery is the time between two messages about the same problem.
const repeatEvery = 30 * time.Second

// retryRead asks the cluster until it answers or the timeout has passed. An error that
// another try cannot change is returned at once.
func (s *session) retryRead(what string, timeout time.Duration, ask func(ctx context.Context) error) error {
	began := s.Clock.Now()
	var reported time.Time
	for wait := 100 * time.Millisecond; ; wait = min(wait*2, 5*time.Second) {
		err := ask(s.readCtx)
		if err == nil {
			return nil
		}
		if stop := s.stopReason(); stop != nil {
			return stop
		}
		now := s.Clock.Now()
		permanent := outcomeOf(err) == rejected && !errors.Is(err, kerr.UnknownServerError)
		if permanent || now.Sub(began) >= timeout {
			return fmt.Errorf("cannot read %s: %w", what, err)
		}
		if now.Sub(reported) >= repeatEvery {
			reported = now
			s.emit(Event{Kind: EventRetry, Message: fmt.Sprintf("Cannot read %s, trying again: %v", what, err)})
		}
		if err := s.sleep(wait); err != nil {
			return err
		}
	}
}
