package plans

import (
	"slices"
	"strings"

	"ballast/config/topicconfig"
	"ballast/state"
)

// splitConfigs divides a topic's config changes into those that apply makes before the topic's partitions move
// (early), and those that it makes afterwards (late). Only three kinds of change can be late.
func splitConfigs(changes []ConfigChange, reclaimFirst bool) (early, late []StepConfig) {
	isRetentionLate := retentionComesLate(changes, reclaimFirst)
	for i := range changes {
		c := &changes[i]
		isLate := false
		switch {
		case c.Name == state.MinISRConfig:
			isLate = minISRComesLate(c)
		case state.IsRetentionKey(c.Name):
			isLate = isRetentionLate
		case c.Name == state.UncleanElection:
			isLate = uncleanElectionComesLate(c)
		}
		if isLate {
			late = append(late, c.Step())
		} else {
			early = append(early, c.Step())
		}
	}
	return early, late
}

// minISRComesLate reports whether a change of min.insync.replicas waits for the moves. A higher value can need the
// replicas that the moves add, so only a lower value is set before them. The value can also stay the same, for example
// if the topic gets an override that equals the value that it inherits.
func minISRComesLate(c *ConfigChange) bool {
	before, after := c.Values()
	return topicconfig.IntValue(after) >= topicconfig.IntValue(before)
}

// retentionComesLate reports whether a topic's changes of retention wait for the moves. They wait if one of them
// deletes records, unless reclaimFirst asks to free space first.
//
// The answer holds for all retention keys, so that they change in one request. With a mix of old and new values,
// Kafka can refuse the request, or delete records that neither the old nor the new values would delete.
func retentionComesLate(changes []ConfigChange, reclaimFirst bool) bool {
	deletesRecords := slices.ContainsFunc(changes, func(c ConfigChange) bool {
		return state.IsRetentionKey(c.Name) && c.LosesData()
	})
	return deletesRecords && !reclaimFirst
}

// uncleanElectionComesLate reports whether a change of unclean.leader.election.enable waits for the moves. An unclean
// election can lose records, so the key is turned off early and turned on late. But offline partitions cannot move
// until they have a leader. For a topic with such partitions, the key is turned on early.
func uncleanElectionComesLate(c *ConfigChange) bool {
	_, after := c.Values()
	turnsOn := strings.EqualFold(after, "true")
	hasOfflinePartitions := c.LosesData() // For this key, c.Loss names the topic's offline partitions.
	return turnsOn && !hasOfflinePartitions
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
