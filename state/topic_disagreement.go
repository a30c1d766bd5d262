package state

// TopicDisagreement is a topic's own config on which the brokers with its replicas disagree. Each of them applies its
// value to its logs. On Kafka 4.4, a broker that restarts can give a deleted topic's configs to its successor.
type TopicDisagreement struct {
	Topic, Key string
	// Sides has each value, with the brokers that show it.
	Sides []ConfigSide
}

// ConfigSide is one of the values in a TopicDisagreement. All brokers on which the topic inherits the config are one
// side, which has the default of the first.
type ConfigSide struct {
	ConfigValue
	Brokers []BrokerID
}

// IsInherited reports whether the topic has no value of its own on these brokers.
func (s ConfigSide) IsInherited() bool { return s.Source != SourceTopic }
