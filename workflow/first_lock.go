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
// early, and plans again if a draining broker has received replicas of the topic. The new plan is shown, checked and
// confirmed like the first one. With -expect-digest, the plan is never replaced.
// The argument before is the snapshot that the first plan was made from.
func (r *applyRun) includeOffsetsTopic(ctx context.Context, before *state.Snapshot) error {
	drains := slices.ContainsFunc(r.Plan.Brokers, func(b plans.Broker) bool { return b.Drains })
	// Planning has opened the journal, so topicLog is set if the journal is in Kafka. A rehearsal uses a local journal.
	locksWithGroup := r.ws.topicLog != nil && r.rehearsal == nil
	lockMayCreateTopic := locksWithGroup && before.Topic(offsetsTopic) == nil
	mayNeedNewPlan := drains && lockMayCreateTopic
	mustKeepPlan := r.request.ExpectDigest != ""
	if mustKeepPlan || !mayNeedNewPlan {
		return nil
	}
	if err := r.openJournal(ctx); err != nil {
		return err
	}
	if _, err := r.lock(ctx, r.commit(ctx)); err != nil {
		return err
	}
	afterLock, err := r.ws.Client.Metadata(ctx, []string{offsetsTopic})
	if err != nil {
		return ReadError(ctx, err)
	}
	created := afterLock.Topic(offsetsTopic)
	if created == nil {
		return nil
	}
	hasReplicasToDrain := func(b plans.Broker) bool { return b.Drains && created.HasReplicasOn(b.ID) }
	if !slices.ContainsFunc(r.Plan.Brokers, hasReplicasToDrain) {
		return nil
	}
	r.ws.Options.Reporter.Notice(fmt.Sprintf("Kafka has created topic %q for the journal's lock.", offsetsTopic))
	r.ws.Options.Reporter.Notice("A draining broker has replicas of it, so here is a new plan.")
	return r.confirmNewPlan(ctx, planToApply(ctx, r.ws))
}
