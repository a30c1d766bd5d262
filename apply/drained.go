package apply

import (
	"fmt"
	"slices"
	"time"

	"ballast/plans"
	"ballast/state"
)

// reportDrained says which drained brokers are safe to stop, by their log dirs.
func reportDrained(r *run) {
	var drained []plans.Broker
	for _, b := range r.plan.Brokers {
		if b.Drains && len(r.plan.Steps) > 0 {
			drained = append(drained, b)
		}
	}
	if len(drained) == 0 {
		return
	}
	quorum, err := r.Cluster.Voters(r.readCtx)
	if err != nil {
		r.warn("Cannot read the voters of the metadata quorum (%v). "+
			"Check them with kafka-metadata-quorum before you stop a drained broker", err)
	}
	voters := mapSlice(quorum, func(v state.Voter) state.BrokerID { return v.ID })
	deadline := r.Clock.Now().Add(removalTimeout)
	for _, planned := range drained {
		id := planned.ID
		broker := []state.BrokerID{id}
		if slices.Contains(voters, id) {
			message := fmt.Sprintf("Broker %d votes in the metadata quorum, with %v. "+
				"Before you stop it for good, remove its vote: kafka-metadata-quorum remove-controller", id, state.Without(voters, broker))
			r.emit(Event{Kind: EventWarning, Brokers: broker, Message: message})
		}
		r.emit(Event{Kind: EventDrained, Brokers: broker, Message: awaitEmpty(r, planned, deadline)})
	}
}

// awaitEmpty waits until a drained broker has only the replicas that the plan leaves on it,
// usually none. It describes the last state.
func awaitEmpty(r *run, planned plans.Broker, deadline time.Time) string {
	for {
		message, empty := describeDrained(r, planned.ID)
		restStays := planned.After.Replicas > 0 && len(r.view.partitionsOn(planned.ID)) == planned.After.Replicas
		if empty || restStays || !r.Clock.Now().Before(deadline) {
			return message
		}
		if err := r.sleep(r.poll.every(500*time.Millisecond, 1)); err != nil {
			return message
		}
		if err := r.observe(0); err != nil {
			return message
		}
	}
}

// removalTimeout is how long removed replicas may take to leave the metadata, which some
// brokers show up to 1.5 seconds late, and then the log dirs.
const removalTimeout = 10 * time.Second

// describeDrained describes a drained broker, and reports whether nothing is left on it.
func describeDrained(r *run, b state.BrokerID) (message string, empty bool) {
	if left := r.view.partitionsOn(b); len(left) > 0 {
		return fmt.Sprintf("Broker %d is not safe to stop: it still has replicas of %s", b, listPartitions(left)), false
	}
	if !r.view.alive[b] {
		return fmt.Sprintf("Broker %d is down, and no partition needs it", b), true
	}
	dirs, errs, err := r.Cluster.LogDirs(r.readCtx, []state.BrokerID{b})
	if err == nil {
		err = errs[0]
	}
	if err != nil {
		return fmt.Sprintf("Broker %d has no replicas, but its log dirs cannot be read (%v)", b, err), false
	}
	left := mapSlice(dirs[0].Replicas, func(r state.ReplicaSize) state.TopicPartition { return r.TopicPartition })
	if len(left) > 0 {
		return fmt.Sprintf("Broker %d is safe to stop. Its log dirs have directories that no partition uses: %s",
			b, listPartitions(left)), false
	}
	return fmt.Sprintf("Broker %d is safe to stop: its log dirs are empty", b), true
}
