package temporary

import (
	"slices"

	"ballast/state"
)

// This file finds the settings that a run may have left behind if its journal was lost. The results are
// only hints: such settings can also be deliberate, or belong to another tool.

// Throttles returns the throttles that are set on single brokers and on topics. It leaves out a
// cluster-wide default, because no tool sets one for a move.
func Throttles(s *state.Snapshot) (keys []Key) {
	add := func(key Key, configs map[string]state.ConfigValue) {
		if own := key.Override(configs); own != nil && *own != "" {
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

// SlowedBrokers returns the rates and lists that limit replicas which are catching up, each with the sorted brokers of
// those replicas. A rate that a broker inherits appears under the key of the cluster-wide default.
func SlowedBrokers(s *state.Snapshot) map[Key][]state.BrokerID {
	slowed := map[Key][]state.BrokerID{}
	for _, lag := range s.ThrottledLags() {
		rate := BrokerKey(lag.Throttle.Broker, lag.Throttle.RateConfig)
		if s.Broker(lag.Throttle.Broker).Config[rate.Name].Source == state.SourceCluster {
			rate.Of = ""
		}
		for _, key := range []Key{rate, TopicKey(lag.Topic, lag.Throttle.ListConfig())} {
			slowed[key] = state.Union(slowed[key], lag.Follower)
			slices.Sort(slowed[key])
		}
	}
	return slowed
}

// LowMinISRs returns the topics whose min.insync.replicas is below the value that they would inherit, and
// that inherited value. It returns no topics if the inherited value is unknown.
func LowMinISRs(s *state.Snapshot) (topics []*state.Topic, inherited int) {
	value, _ := state.NewInheritance(s).Inherited(state.MinISRConfig)
	inherited = parseCount(value.Value) // An unknown value gives 0, and no min ISR is below 0.
	for i := range s.Topics {
		if effective, known := s.Topics[i].MinISR(); known && effective < inherited {
			topics = append(topics, &s.Topics[i])
		}
	}
	return topics, inherited
}
