package allocation

import (
	"cmp"
	"strconv"

	"ballast/config"
	"ballast/config/diag"
	"ballast/state"
)

// Topic returns the topic that `ballast allocate` and `ballast size` calculate with. That is its declaration,
// or else the defaults for its name. If name is "", it makes up an unused name.
//
// If factor is 0, the replication factor comes from the configuration, or else from the live topic, or else it is 3.
// Topic fails if the topic's name is invalid.
func Topic(d *config.Desired, snap *state.Snapshot, name string, factor int) (config.Topic, error) {
	if name == "" {
		name = "new-topic"
		for snap.Topic(name) != nil || d.Topic(name) != nil {
			name += "-1"
		}
	}
	if err := config.CheckTopicName(name); err != nil {
		return config.Topic{}, diag.Fail("Invalid -topic "+strconv.Quote(name), "%v.", err)
	}
	t := declarationOrDefaults(d, name)
	t.Name = name
	t.ReplicationFactor = cmp.Or(factor, t.ReplicationFactor, liveFactorOf(snap, name), 3)
	return t, nil
}

// declarationOrDefaults returns the declaration of a topic, or else the defaults for its name. Several defaults blocks
// can match the name and disagree. This function does not report such a conflict.
func declarationOrDefaults(d *config.Desired, name string) config.Topic {
	if declared := d.Topic(name); declared != nil {
		return *declared
	}
	defaults, _ := d.DefaultsOf(name)
	return defaults
}

// liveFactorOf returns the replication factor of a topic's first partition, or 0 if there is no such partition.
//
// It counts the replicas that remain after any move in flight. For example, Kafka lists four replicas during the move
// [1 2 3] -> [1 2 4], but the factor is 3.
func liveFactorOf(snap *state.Snapshot, name string) int {
	live := snap.Topic(name)
	if live == nil || len(live.Partitions) == 0 {
		return 0
	}
	return len(live.Partitions[0].Target())
}
