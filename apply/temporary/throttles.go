package temporary

import "ballast/state"

// Throttle is a replication throttle that is set.
type Throttle struct {
	Resource state.ConfigResource `json:"resource"`
	Name     string               `json:"name"`
	Value    string               `json:"value"`
	Source   state.ConfigSource   `json:"source"`
	// Ours means that ballast has written the value and must undo it. It is false if the same value was there before.
	Ours bool `json:"ours"`
	// Prior is the value that ballast will restore. It is set only if ballast has set the throttle and has
	// overwritten another value.
	Prior *string `json:"prior,omitempty"`
}

// Key names the throttle's config.
func (t Throttle) Key() Key {
	return Key{Type: t.Resource.Type, Of: t.Resource.Name, Name: t.Name}
}

// ListThrottles lists the throttles of all brokers, then those of all topics. It skips
// Kafka's built-in defaults. recorded has the settings in the journal.
func ListThrottles(snap *state.Snapshot, recorded map[Key]Setting) []Throttle {
	all := []Throttle{}
	add := func(k Key, config map[string]state.ConfigValue) {
		v, ok := config[k.Name]
		if !ok || v.Source == state.SourceDefault || v.Value == "" {
			return
		}
		throttle := Throttle{Resource: k.Resource(), Name: k.Name, Value: v.Value, Source: v.Source}
		setOnResource := k.Override(config) // It is nil if the value is inherited.
		if record, ok := recorded[k]; ok && record.IsOurs(setOnResource) {
			throttle.Ours = true
			throttle.Prior = record.Prior
		}
		all = append(all, throttle)
	}
	for _, b := range snap.Brokers {
		add(BrokerKey(b.ID, state.FollowerRate), b.Config)
		add(BrokerKey(b.ID, state.LeaderRate), b.Config)
		add(LogDirRateKey(b.ID), b.Config)
	}
	for _, t := range snap.Topics {
		add(TopicKey(t.Name, state.FollowerList), t.Config)
		add(TopicKey(t.Name, state.LeaderList), t.Config)
	}
	return all
}
