package kinds

import (
	"context"
	"slices"

	"ballast/apply/internal/session"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// A broker that restarts soon after a deletion can apply the deleted topic's configs to a new topic of that name, as
// Kafka 4.4 does. So a deletion first resets the topic's own limits. The deletion can still fail, and the run can be
// killed in between. So no reset may delete records.

// limitKeys are the configs that are reset. cleanup.policy comes last, because its effect depends on the others.
var limitKeys = []string{
	state.RetentionMs, state.RetentionBytes, state.MinCompactionLag, state.TombstoneRetention, state.CleanupPolicy,
}

// limitsToReset returns the values of those overrides of a topic whose removal, all together, deletes no record.
func limitsToReset(t *state.Topic, inheritance *state.Inheritance) (limits []state.ConfigChange) {
	var resets []plans.ConfigChange
	for _, key := range limitKeys {
		with := append(slices.Clone(resets), plans.ConfigChange{Name: key})
		transition := plans.NewConfigTransition(t, with, inheritance)
		losesRecords := slices.ContainsFunc(with, func(c plans.ConfigChange) bool { return len(transition.Loss(c.Name)) > 0 })
		if t.Config[key].Source == state.SourceTopic && !losesRecords {
			resets, limits = with, append(limits, state.ConfigChange{Name: key, Value: new(t.Config[key].Value)})
		}
	}
	return limits
}

// resetLimits resets the limits of some topics. A refusal stops nothing, since a deletion needs no such permission.
func (k *DeleteTopic) resetLimits(ctx context.Context, topics []string) {
	topics = lists.Filter(topics, func(topic string) bool { return len(k.limits[topic]) > 0 })
	errs := k.alterLimits(ctx, topics, func(c state.ConfigChange) state.ConfigChange {
		return state.ConfigChange{Name: c.Name}
	})
	for i, topic := range topics {
		k.isReset[topic] = k.isReset[topic] || !isRefusal(errs[i])
	}
}

// restoreLimits puts back the limits of topics that Kafka has kept. No file declares them, so no later run could.
func (k *DeleteTopic) restoreLimits(ctx context.Context, topics []string) {
	topics = lists.Filter(topics, func(topic string) bool { return k.isReset[topic] })
	for i, err := range k.alterLimits(ctx, topics, func(c state.ConfigChange) state.ConfigChange { return c }) {
		if err != nil {
			values := lists.Map(k.limits[topics[i]], func(c state.ConfigChange) string { return c.Name + "=" + *c.Value })
			k.session.Warn("Topic %q has lost %s, which could not be put back: %v", topics[i], phrase.List("%s", values), err)
		}
	}
}

// alterLimits writes one change for each limit of the topics, and returns one error per topic.
func (k *DeleteTopic) alterLimits(
	ctx context.Context, topics []string, change func(state.ConfigChange) state.ConfigChange,
) []error {
	if len(topics) == 0 {
		return nil
	}
	errs, err := k.session.Cluster.AlterConfigs(ctx, lists.Map(topics, func(topic string) state.AlterConfigs {
		resource := state.ConfigResource{Type: state.TopicResource, Name: topic}
		return state.AlterConfigs{Resource: resource, Changes: lists.Map(k.limits[topic], change)}
	}))
	return session.ErrorsOfItems(len(topics), errs, err)
}

// isRefusal reports whether an error proves that a request was not carried out.
func isRefusal(err error) bool {
	outcome := session.OutcomeOf(err)
	return outcome == session.Rejected || outcome == session.Retriable
}
