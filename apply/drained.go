package apply

import (
	"fmt"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// removalTimeout is how long a run waits for removed replicas to leave the log dirs.
const removalTimeout = 10 * time.Second

// reportDrained emits an event for each broker that the plan has emptied, and returns the messages of these events. It
// also warns if such a broker votes in the metadata quorum. Brokers that are not empty are reported in plans.Remainder.
func reportDrained(s *session.Session, plan *plans.Plan, live *state.Snapshot) (messages []string) {
	if len(plan.Steps) == 0 {
		return nil // The brokers were empty before this run.
	}
	loads := live.Loads()
	var drained []plans.Broker
	for _, b := range plan.Brokers {
		if b.Drains && loads[b.ID].Replicas == 0 {
			drained = append(drained, b)
		}
	}
	if len(drained) == 0 {
		return nil
	}
	quorum, err := s.Cluster.Voters(s.ReadCtx)
	if err != nil {
		s.Warn("Cannot read the voters of the metadata quorum (%v). "+
			"Check them with kafka-metadata-quorum before you remove a drained broker", err)
	}
	voters := lists.Map(quorum, func(v state.Voter) state.BrokerID { return v.ID })
	deadline := s.Clock.Now().Add(removalTimeout)
	for _, planned := range drained {
		id := planned.ID
		broker := []state.BrokerID{id}
		if slices.Contains(voters, id) {
			message := fmt.Sprintf("Broker %d votes in the metadata quorum, with %v. "+
				"Before you stop it for good, remove its vote: kafka-metadata-quorum remove-controller",
				id, state.Without(voters, broker))
			s.Emit(event.Event{Kind: event.Warning, Brokers: broker, Message: message})
		}
		found := awaitEmptyLogDirs(s, id, deadline)
		kind := event.Drained
		if found.hasReplicas {
			kind = event.Warning // A script may remove every broker for which it sees event.Drained.
		}
		s.Emit(event.Event{Kind: kind, Brokers: broker, Message: found.message})
		messages = append(messages, found.message)
	}
	return messages
}

// drainedBroker is the state of a broker that the run has emptied.
type drainedBroker struct {
	message string
	// isEmpty means that nothing is left on the broker. A broker that is down counts as empty.
	isEmpty bool
	// hasReplicas means that the broker has got replicas again.
	hasReplicas bool
}

// awaitEmptyLogDirs waits until a drained broker has deleted the data of its former replicas, or until the deadline. It
// returns the state of the broker at that point.
func awaitEmptyLogDirs(s *session.Session, id state.BrokerID, deadline time.Time) drainedBroker {
	for {
		found := describeDrained(s, id)
		if found.isEmpty || !s.Clock.Now().Before(deadline) {
			return found
		}
		if err := s.Sleep(max(500*time.Millisecond, s.Poll.Rounds(1))); err != nil {
			return found
		}
		const noRetries = 0
		if err := s.Observe(noRetries); err != nil {
			return found
		}
	}
}

// describeDrained describes a broker that the run has emptied.
func describeDrained(s *session.Session, b state.BrokerID) drainedBroker {
	if !s.View.Alive[b] {
		return drainedBroker{message: fmt.Sprintf("Broker %d is down, and no partition needs it", b), isEmpty: true}
	}
	dirs, errs, err := s.Cluster.LogDirs(s.ReadCtx, []state.BrokerID{b})
	if err == nil {
		err = errs[0]
	}
	if err != nil {
		message := fmt.Sprintf("Broker %d has no replicas, but its log dirs cannot be read (%v)", b, err)
		return drainedBroker{message: message}
	}
	left := lists.Map(dirs[0].Replicas, func(r state.ReplicaSize) state.TopicPartition { return r.TopicPartition })
	isAssigned := func(tp state.TopicPartition) bool {
		p := s.View.Partition(tp)
		return p != nil && slices.Contains(p.Replicas, b)
	}
	if inUse := lists.Filter(left, isAssigned); len(inUse) > 0 { // For instance, a topic was created meanwhile.
		message := fmt.Sprintf("Broker %d has replicas again: %s. Drain it again before you remove it",
			b, phrase.List("%s", inUse))
		return drainedBroker{message: message, hasReplicas: true}
	}
	if len(left) > 0 {
		message := fmt.Sprintf("Broker %d can be removed, unless it has topics that ballast cannot see. "+
			"Its log dirs have directories that no visible partition uses: %s",
			b, phrase.List("%s", left))
		return drainedBroker{message: message}
	}
	return drainedBroker{message: fmt.Sprintf("Broker %d is empty, and can be removed", b), isEmpty: true}
}
