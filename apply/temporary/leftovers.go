package temporary

import (
	"ballast/state"
)

// This file finds what a run can have left if its journal is lost. Such settings can also be
// deliberate, or belong to another tool.

// Throttles returns the throttles that single brokers and topics have. A default for all brokers
// is left out: no tool sets one for a move.
func Throttles(s *state.Snapshot) (keys []Key) {
	add := func(key Key, configs map[string]state.ConfigValue) {
		if own := key.OwnValue(configs); own != nil && *own != "" {
			keys = append(keys, key)
		}
	}
	for _, b := range s.Brokers {
		for _, name := range []string{state.FollowerRate, state.LeaderRate, state.LogDirRate} {
			add(BrokerKey(b.ID, name), b.Config)
		}
	}
	for _, t := range s.Topics {
		add(TopicKey(t.Name, state.FollowerList), t.Config)
		add(TopicKey(t.Name, state.LeaderList), t.Config)
	}
	return keys
}

// LowMinISRs returns the topics whose min.insync.replicas is below the inherited one, and that one.
// It returns none if the inherited value is unknown.
func LowMinISRs(s *state.Snapshot) (topics []*state.Topic, inherited int) {
	value, _ := state.NewInheritance(s).Inherited(state.MinISRConfig)
	inherited = count(value.Value)
	for i := range s.Topics {
		if own, known := s.Topics[i].MinISR(); known && own < inherited {
			topics = append(topics, &s.Topics[i])
		}
	}
	return topics, inherited
}
