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
	t, _ := d.DefaultsOf(name)
	if declared := d.Topic(name); declared != nil {
		t = *declared
	}
	liveFactor := 0
	if live := snap.Topic(name); live != nil && len(live.Partitions) > 0 {
		liveFactor = len(live.Partitions[0].Target())
	}
	t.Name = name
	t.ReplicationFactor = cmp.Or(factor, t.ReplicationFactor, liveFactor, 3)
	return t, nil
}
