package planner

import (
	"ballast/planner/internal/model"
	"ballast/plans"
)

// markDataLoss notes at each config change which records Kafka deletes because
// of it. Everything that asks whether a change deletes records reads that note:
// the order of steps, the views, policies, and apply, which needs consent.
func markDataLoss(c *model.Cluster, t *model.Topic) {
	if t.Change.Action != plans.Update {
		return
	}
	transition := plans.NewConfigTransition(t.Live, t.Change.Config, c.Configs.Inheritance)
	for i := range t.Change.Config {
		k := &t.Change.Config[i]
		k.SetLoss(transition.Loss(k.Name))
		// The topic shows the default of one broker. If others differ, consent must be for
		// an unknown value.
		if _, known := transition.Before(k.Name); !known && k.LosesData() {
			k.Before = nil
		}
	}
	t.Change.AllowDataLoss = t.Change.LosesData() && t.Want.AllowDataLoss
}
