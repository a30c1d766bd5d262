package planner

import (
	"ballast/plans"
)

// markDataLoss notes at each config change which records Kafka deletes because
// of it. Everything that asks whether a change deletes records reads that note:
// the order of steps, the views, policies, and apply, which needs consent.
func markDataLoss(c *clusterModel, t *topicModel) {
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
