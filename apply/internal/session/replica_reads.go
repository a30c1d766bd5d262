package session

import (
	"slices"
	"time"

	"golang.org/x/sync/errgroup"

	"ballast/internal/lists"
	"ballast/state"
)

// This file asks single brokers about their own replicas.

// TopicConfigs has the configs of topics as each broker shows them, by broker and topic.
type TopicConfigs map[state.BrokerID]map[string]ShownConfigs

// ShownConfigs has either Values or Err.
type ShownConfigs struct {
	Values map[string]state.ConfigValue
	Err    error
}

// ReadTopicConfigs asks each broker once for some configs of its topics. Unlike ReadConfigs, it keeps the responses
// apart.
func (s *Session) ReadTopicConfigs(ask map[state.BrokerID][]string, keys []string) TopicConfigs {
	shown := TopicConfigs{}
	var readers errgroup.Group
	readers.SetLimit(ParallelReads)
	for id, topics := range ask {
		topics, ofBroker := lists.SortedUnique(topics), map[string]ShownConfigs{}
		shown[id] = ofBroker
		readers.Go(func() error {
			resources := lists.Map(topics, func(name string) state.ConfigResource {
				return state.ConfigResource{Type: state.TopicResource, Name: name}
			})
			values, errs := s.Cluster.ConfigsFrom(s.ReadCtx, id, resources, keys)
			for i, topic := range topics {
				ofBroker[topic] = ShownConfigs{Values: values[i], Err: errs[i]}
			}
			return nil
		})
	}
	_ = readers.Wait() // No reader returns an error.
	return shown
}

// failedReplicas keeps the replicas in failed log dirs offline in each view. A whole snapshot finds them, but the
// metadata of later rounds can lack them.
type failedReplicas struct {
	// suspects were offline on a running broker in a snapshot. Their field Leader is that broker.
	suspects []state.OffsetQuery
	// unlisted has the suspects that have failed, according to their brokers at the time askedAt.
	unlisted []state.OffsetQuery
	askedAt  time.Time
}

// noteFailedReplicas remembers the replicas that a snapshot shows on failed log dirs. Metadata shows no log dirs.
func (s *Session) noteFailedReplicas(snap *state.Snapshot) {
	for _, b := range lists.Filter(snap.Brokers, func(b state.Broker) bool { return b.HasFailedLogDir() }) {
		for tp, p := range snap.Partitions {
			if slices.Contains(p.Offline, b.ID) {
				s.failed.suspects = append(s.failed.suspects, state.OffsetQuery{TopicPartition: tp, Leader: b.ID})
			}
		}
	}
}

// unlistedFailures returns the failed replicas that some metadata does not list as offline.
func (s *Session) unlistedFailures(meta *state.Snapshot) map[state.TopicPartition][]state.BrokerID {
	isUnlisted := func(q state.OffsetQuery) bool {
		p, b := meta.Partition(q.TopicPartition), meta.Broker(q.Leader)
		return p != nil && b != nil && b.Alive && slices.Contains(p.Replicas, b.ID) && !slices.Contains(p.Offline, b.ID)
	}
	const askEvery = 10 * time.Second // Only a restart repairs a log dir.
	due := lists.Filter(s.failed.suspects, isUnlisted)
	if len(due) > 0 && s.Clock.Now().Sub(s.failed.askedAt) >= askEvery {
		s.failed.unlisted, s.failed.askedAt = s.Cluster.FailedReplicas(s.ReadCtx, due), s.Clock.Now()
	}
	offline := map[state.TopicPartition][]state.BrokerID{}
	for _, q := range lists.Filter(s.failed.unlisted, isUnlisted) {
		offline[q.TopicPartition] = append(offline[q.TopicPartition], q.Leader)
	}
	return offline
}
