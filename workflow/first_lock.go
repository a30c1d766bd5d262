package workflow

import (
	"context"
	"fmt"
	"slices"

	"ballast/planner/plans"
	"ballast/state"
)

// The lock of a journal in Kafka is a consumer group. If it is the cluster's first group, Kafka creates its offsets
// topic, and can put replicas on a broker that the plan drains. This file lets the same run move these replicas too.

// offsetsTopic is the topic in which Kafka stores consumer groups.
const offsetsTopic = "__consumer_offsets"

// includeOffsetsTopic makes a drain cover offsetsTopic, if taking the lock may create that topic. It takes the lock
// early, and plans again if a draining broker has then got replicas of the topic. The new plan is shown, checked and
// confirmed like the first one. With -expect-digest, the plan is never replaced.
// The argument before is the snapshot that the first plan was made from.
func (r *applyRun) includeOffsetsTopic(ctx context.Context, before *state.Snapshot) error {
	drains := slices.ContainsFunc(r.Plan.Brokers, func(b plans.Broker) bool { return b.Drains })
	isJournalInKafka := r.ws.topicLog != nil
	locksWithGroup := isJournalInKafka && r.rehearsal == nil
	lockMayCreateTopic := locksWithGroup && before.Topic(offsetsTopic) == nil
	mayReplacePlan := r.request.ExpectDigest == ""
	if !drains || !lockMayCreateTopic || !mayReplacePlan {
		return nil
	}
	if err := r.openJournal(ctx); err != nil {
		return err
	}
	if _, err := r.lock(ctx, r.commit(ctx)); err != nil {
		return err
	}
	now, err := r.ws.Client.Metadata(ctx, []string{offsetsTopic})
	if err != nil {
		return ReadError(ctx, err)
	}
	created := now.Topic(offsetsTopic)
	if created == nil {
		return nil
	}
	hasGotReplicas := func(b plans.Broker) bool { return b.Drains && created.HasReplicasOn(b.ID) }
	if !slices.ContainsFunc(r.Plan.Brokers, hasGotReplicas) {
		return nil
	}
	r.ws.Options.Reporter.Notice(fmt.Sprintf("Kafka has created topic %q for the journal's lock.", offsetsTopic))
	r.ws.Options.Reporter.Notice("A draining broker has replicas of it, so here is a new plan.")
	return r.confirmNewPlan(ctx, planToApply(ctx, r.ws))
}
