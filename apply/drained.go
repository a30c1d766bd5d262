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

// emptiedBrokers returns the brokers that a plan drains, and that are empty after it. The snapshot can be nil.
func emptiedBrokers(plan *plans.Plan, live *state.Snapshot) []plans.Broker {
	if live == nil || len(plan.Steps) == 0 {
		return nil // Without steps, the plan has moved nothing, so it has emptied no broker.
	}
	loads := live.Loads()
	return lists.Filter(plan.Brokers, func(b plans.Broker) bool { return b.Drains && loads[b.ID].Replicas == 0 })
}

// DrainedBroker is a broker that a plan has emptied.
type DrainedBroker struct {
	ID state.BrokerID
	// Message says whether the broker can be removed. It has no final full stop.
	Message string
}

// MarshalText returns the message, which is all that a result in JSON has. Programs get the id from event.Drained.
func (b DrainedBroker) MarshalText() ([]byte, error) { return []byte(b.Message), nil }

// reportDrained emits an event for each broker that the plan has emptied, and returns these brokers. It
// also warns if such a broker votes in the metadata quorum. Brokers that are not empty are listed in Result.Remainder.
func reportDrained(s *session.Session, drained []plans.Broker) (brokers []DrainedBroker) {
	if len(drained) == 0 {
		return nil
	}
	quorum, err := s.Cluster.Voters(s.ReadCtx)
	if err != nil {
		s.Warn("Cannot read the voters of the metadata quorum (%v). "+
			"Check them with kafka-metadata-quorum before you remove a drained broker", err)
	}
	voters := lists.Map(quorum, func(v state.Voter) state.BrokerID { return v.ID })
	deadline := s.Clock.Now().Add(removalTimeout) // All brokers share this deadline.
	for _, planned := range drained {
		id := planned.ID
		thisBroker := []state.BrokerID{id}
		if slices.Contains(voters, id) {
			message := fmt.Sprintf("Broker %d votes in the metadata quorum, with %v. "+
				"Before you stop it for good, remove its vote: kafka-metadata-quorum remove-controller",
				id, state.Without(voters, thisBroker))
			s.Emit(event.Event{Kind: event.Warning, Brokers: thisBroker, Message: message})
		}
		found := awaitEmptyLogDirs(s, id, deadline)
		kind := event.Drained
		if found.outcome == drainRefilled {
			kind = event.Warning // A script may remove every broker for which it sees event.Drained.
		}
		s.Emit(event.Event{Kind: kind, Brokers: thisBroker, Message: found.message})
		brokers = append(brokers, DrainedBroker{ID: id, Message: found.message})
	}
	return brokers
}

// drainedBroker says what ballast has found on a broker after moving all its replicas away.
type drainedBroker struct {
	outcome drainOutcome
	message string
}

// drainOutcome says what is left on a drained broker.
type drainOutcome int

const (
	drainComplete   drainOutcome = iota // The broker's log dirs are empty, or the broker is down.
	drainUnreadable                     // The broker's log dirs cannot be read.
	drainLeftData                       // The log dirs have data, but no visible partition uses it.
	drainRefilled                       // The broker has got replicas again, for example those of a new topic.
)

// awaitEmptyLogDirs waits until a drained broker has deleted the data of its former replicas, or until the deadline. It
// returns the state of the broker at that point.
func awaitEmptyLogDirs(s *session.Session, id state.BrokerID, deadline time.Time) drainedBroker {
	for {
		found := describeDrained(s, id)
		if found.outcome == drainComplete || !s.Clock.Now().Before(deadline) {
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

// describeDrained reads the log dirs of a drained broker once, and returns what is left on the broker.
func describeDrained(s *session.Session, b state.BrokerID) drainedBroker {
	if !s.View.Alive[b] {
		return drainedBroker{outcome: drainComplete, message: fmt.Sprintf("Broker %d is down, and no partition needs it", b)}
	}
	left, err := partitionsInLogDirs(s, b)
	if err != nil {
		message := fmt.Sprintf("Broker %d has no replicas, but its log dirs cannot be read (%v)", b, err)
		return drainedBroker{outcome: drainUnreadable, message: message}
	}
	isAssigned := func(tp state.TopicPartition) bool {
		p := s.View.Partition(tp)
		return p != nil && slices.Contains(p.Replicas, b)
	}
	if inUse := lists.Filter(left, isAssigned); len(inUse) > 0 {
		message := fmt.Sprintf("Broker %d has replicas again: %s. Drain it again before you remove it",
			b, phrase.List("%s", inUse))
		return drainedBroker{outcome: drainRefilled, message: message}
	}
	if len(left) > 0 {
		message := fmt.Sprintf("Broker %d can be removed, unless it has topics that ballast cannot see. "+
			"Its log dirs have directories that no visible partition uses: %s",
			b, phrase.List("%s", left))
		return drainedBroker{outcome: drainLeftData, message: message}
	}
	return drainedBroker{outcome: drainComplete, message: fmt.Sprintf("Broker %d is empty, and can be removed", b)}
}

// partitionsInLogDirs returns the partitions that have data in any log dir of a broker.
func partitionsInLogDirs(s *session.Session, b state.BrokerID) ([]state.TopicPartition, error) {
	perBroker, errPerBroker, err := s.Cluster.LogDirs(s.ReadCtx, []state.BrokerID{b})
	if err != nil {
		return nil, err
	}
	if err := errPerBroker[0]; err != nil {
		return nil, err
	}
	replicas := perBroker[0].Replicas
	return lists.Map(replicas, func(r state.ReplicaSize) state.TopicPartition { return r.TopicPartition }), nil
}
