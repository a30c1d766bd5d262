package planner

import (
	"strings"

	"ballast/plans"
	"ballast/state"
)

// markDataLoss notes at each config change which records Kafka deletes because
// of it. Everything that asks whether a change deletes records reads that note:
// the order of steps, the views, policies, and apply, which needs consent.
func markDataLoss(c *cluster, t *topic) {
	if t.change.Action != plans.Update {
		return
	}
	transition := plans.NewConfigTransition(t.live, t.change.Config, c.configs.inheritance)
	for i := range t.change.Config {
		k := &t.change.Config[i]
		k.SetLoss(transition.Loss(k.Name))
		// The topic shows the default of one broker. If others differ, consent must be for
		// an unknown value.
		if _, known := transition.Before(k.Name); !known && k.LosesData() {
			k.Before = nil
		}
	}
	t.change.AllowDataLoss = t.change.LosesData() && t.want.AllowDataLoss
}

// lossCode returns the code of the risk that a change with data loss has.
func lossCode(c *plans.ConfigChange) string {
	before, after := c.Values()
	switch {
	case c.Name == state.RemoteStorage:
		return "tiered_storage_deleted"
	case c.Name == state.UncleanElection:
		return "unclean_election_of_offline"
	case c.Name != state.CleanupPolicy:
		return "retention_lowered"
	case strings.Contains(after, "compact") && !strings.Contains(before, "compact"):
		return "cleanup_policy_compact"
	}
	return "cleanup_policy_delete"
}
