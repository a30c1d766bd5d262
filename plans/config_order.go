package plans

import (
	"slices"
	"strings"

	"ballast/config/topicconfig"
	"ballast/state"
)

// splitConfigs divides overrides into those that are set before a topic's moves and after them.
//
// A higher min.insync.replicas comes after, since it needs the new replicas. So does
// whatever deletes records, unless space is reclaimed first. All retention keys change in
// one request: Kafka can refuse a mix of old and new values, or delete records by it.
func splitConfigs(changes []ConfigChange, reclaimFirst bool) (early, late []StepConfig) {
	retentionDeletes := slices.ContainsFunc(changes, func(c ConfigChange) bool { return state.IsRetentionKey(c.Name) && c.LosesData() })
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
			// With a loss it brings offline partitions back, which cannot move before that.
			afterMoves = strings.EqualFold(after, "true") && !c.LosesData()
		}
		if afterMoves {
			late = append(late, c.Step())
		} else {
			early = append(early, c.Step())
		}
	}
	return early, late
}

// Step returns the override that a step sets or deletes.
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
