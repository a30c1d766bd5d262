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

// includeOffsetsTopic makes a drain cover offsetsTopic. It takes the lock early, and plans again if a draining broker
// has received replicas of the topic. The new plan is shown, checked and confirmed like the first one. The lock stays
// held for the run. The argument before is the snapshot that the first plan was made from.
func (r *applyRun) includeOffsetsTopic(ctx context.Context, before *state.Snapshot) error {
	drains := slices.ContainsFunc(r.Plan.Brokers, func(b plans.Broker) bool { return b.Drains })
	if !drains || !r.lockMayCreateOffsetsTopic(before) {
		return nil
	}
	// The journal is open already. Opening it with the plan keeps a new journal topic off the draining brokers.
	if err := r.openJournal(ctx); err != nil {
		return err
	}
	// If the lock creates offsetsTopic, r.lock waits for the brokers to show that topic.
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
	planned, planAgain := planToApply(ctx, r.ws, r.whyUnrequested(ctx))
	return r.confirmNewPlan(ctx, planned, planAgain)
}

// lockMayCreateOffsetsTopic reports whether the run's lock is a consumer group in a cluster that lacks offsetsTopic.
func (r *applyRun) lockMayCreateOffsetsTopic(s *state.Snapshot) bool {
	if r.rehearsal != nil {
		return false // A rehearsal uses a local journal.
	}
	isJournalInKafka := r.ws.topicLog != nil // Planning has opened the journal, which sets topicLog.
	return isJournalInKafka && s.Topic(offsetsTopic) == nil
}
