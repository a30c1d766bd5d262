package workflow

import (
	"context"
	"fmt"

	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/workflow/report/drift"
)

// A snapshot has the configs of a topic as any one broker shows them. This file asks all brokers with its replicas for
// the configs that delete records, so that the results of drift and import do not depend on chance.

// compareDeclaredTopics returns the disagreements on declared topics. It gives the snapshot the declared value if a
// broker has that, so that the plan does not report the same difference again.
func (ws *workspace) compareDeclaredTopics(ctx context.Context, snap *state.Snapshot) []state.TopicDisagreement {
	d := ws.Loaded.Desired
	var topics []*state.Topic
	for i := range d.Topics {
		if t := snap.Topic(d.Topics[i].Name); t != nil {
			topics = append(topics, t)
		}
	}
	found := ws.Client.CompareTopicConfigs(ctx, snap, topics, plans.KeysThatDeleteRecords())
	for _, f := range found {
		snap.Topic(f.Topic).Config[f.Key] = drift.DeclaredSide(f, d.Topic(f.Topic)).ConfigValue
	}
	return found
}

// keepSafestConfigs gives the snapshot the value that keeps the most records wherever brokers disagree, and warns.
func (ws *workspace) keepSafestConfigs(ctx context.Context, snap *state.Snapshot) {
	topics := make([]*state.Topic, len(snap.Topics))
	for i := range snap.Topics {
		topics[i] = &snap.Topics[i]
	}
	for _, f := range ws.Client.CompareTopicConfigs(ctx, snap, topics, plans.KeysThatDeleteRecords()) {
		safest := drift.SafestSide(f)
		snap.Topic(f.Topic).Config[f.Key] = safest.ConfigValue
		item := drift.DisagreementItem(f, safest)
		w := warning("", fmt.Sprintf("Topic %q: %s", f.Topic, item.Detail),
			"The import takes the value of %s, which keeps the most records.", phrase.Brokers(safest.Brokers))
		w.Remedies = item.Remedies
		ws.show(w)
	}
}
