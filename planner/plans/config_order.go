package plans

import (
	"slices"
	"strings"

	"ballast/config/topicconfig"
	"ballast/state"
)

// splitConfigs divides a topic's config changes into those that apply makes before the topic's
// partitions move, and those that it makes afterwards. These changes come afterwards:
//
//   - A min.insync.replicas that rises or keeps its value. A higher value needs the new replicas.
//   - A change of retention that deletes records, unless reclaimFirst asks to free space first.
//     All retention keys then change in the same request: with a mix of old and new values,
//     Kafka can refuse the request or delete records that neither set would delete.
//   - Turning on unclean leader election, unless partitions are offline.
func splitConfigs(changes []ConfigChange, reclaimFirst bool) (early, late []StepConfig) {
	retentionDeletes := slices.ContainsFunc(changes, func(c ConfigChange) bool {
		return state.IsRetentionKey(c.Name) && c.LosesData()
	})
	for i := range changes {
		c := &changes[i]
		before, after := c.Values()
		afterMoves := false
		switch {
		case c.Name == state.MinISRConfig:
			afterMoves = topicconfig.IntValue(after) >= topicconfig.IntValue(before)
		case state.IsRetentionKey(c.Name):
			afterMoves = retentionDeletes && !reclaimFirst
		case c.Name == state.UncleanElection:
			// Offline partitions cannot move until they have a leader, so they need the unclean election first.
			hasOfflinePartitions := c.LosesData() // Only offline partitions lose data when this key is turned on.
			afterMoves = strings.EqualFold(after, "true") && !hasOfflinePartitions
		}
		if afterMoves {
			late = append(late, c.Step())
		} else {
			early = append(early, c.Step())
		}
	}
	return early, late
}

// Step returns the change in terms of the topic's own override, which is what apply writes. A value that the
// topic inherits is nil in the result.
func (c *ConfigChange) Step() StepConfig {
	s := StepConfig{Name: c.Name}
	if c.BeforeSource == state.SourceTopic {
		s.Before = c.Before
	}
	if c.AfterSource == state.SourceTopic {
		s.After = c.After
	}
	return s
}
