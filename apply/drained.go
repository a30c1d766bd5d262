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

// reportDrained reports for each broker that the plan has drained whether it is safe to stop. It also
// warns if such a broker votes in the metadata quorum.
func reportDrained(s *session.Session, plan *plans.Plan) {
	var drained []plans.Broker
	for _, b := range plan.Brokers {
		if b.Drains && len(plan.Steps) > 0 {
			drained = append(drained, b)
		}
	}
	if len(drained) == 0 {
		return
	}
	quorum, err := s.Cluster.Voters(s.ReadCtx)
	if err != nil {
		s.Warn("Cannot read the voters of the metadata quorum (%v). "+
			"Check them with kafka-metadata-quorum before you stop a drained broker", err)
	}
	voters := lists.Map(quorum, func(v state.Voter) state.BrokerID { return v.ID })
	deadline := s.Clock.Now().Add(removalTimeout)
	for _, planned := range drained {
		id := planned.ID
		broker := []state.BrokerID{id}
		if slices.Contains(voters, id) {
			message := fmt.Sprintf("Broker %d votes in the metadata quorum, with %v. "+
				"Before you stop it for good, remove its vote: kafka-metadata-quorum remove-controller", id, state.Without(voters, broker))
			s.Emit(event.Event{Kind: event.Warning, Brokers: broker, Message: message})
		}
		s.Emit(event.Event{Kind: event.Drained, Brokers: broker, Message: awaitEmpty(s, planned, deadline)})
	}
}

// awaitEmpty waits until a drained broker has only the replicas that the plan leaves on it, usually none,
// or until the deadline. It returns a sentence that describes the broker at that point.
func awaitEmpty(s *session.Session, planned plans.Broker, deadline time.Time) string {
	for {
		message, empty := describeDrained(s, planned.ID)
		restStays := planned.After.Replicas > 0 && len(s.View.PartitionsOn(planned.ID)) == planned.After.Replicas
		if empty || restStays || !s.Clock.Now().Before(deadline) {
			return message
		}
		if err := s.Sleep(s.Poll.Every(500*time.Millisecond, 1)); err != nil {
			return message
		}
		if err := s.Observe(0); err != nil {
			return message
		}
	}
}

// removalTimeout is how long a run waits for removed replicas to disappear. They leave the metadata first,
// up to 1.5 seconds late on some brokers, and the log dirs after that.
const removalTimeout = 10 * time.Second

// describeDrained describes a drained broker, and reports whether nothing is left on it.
func describeDrained(s *session.Session, b state.BrokerID) (message string, empty bool) {
	if left := s.View.PartitionsOn(b); len(left) > 0 {
		verdict := "is not safe to stop"
		if !s.View.Alive[b] {
			verdict = "is down, and not fully replaced"
		}
		return fmt.Sprintf("Broker %d %s: it still has replicas of %s", b, verdict, phrase.List("%s", left)), false
	}
	if !s.View.Alive[b] {
		return fmt.Sprintf("Broker %d is down, and no partition needs it", b), true
	}
	dirs, errs, err := s.Cluster.LogDirs(s.ReadCtx, []state.BrokerID{b})
	if err == nil {
		err = errs[0]
	}
	if err != nil {
		return fmt.Sprintf("Broker %d has no replicas, but its log dirs cannot be read (%v)", b, err), false
	}
	left := lists.Map(dirs[0].Replicas, func(r state.ReplicaSize) state.TopicPartition { return r.TopicPartition })
	if len(left) > 0 {
		return fmt.Sprintf("Broker %d is safe to stop. Its log dirs have directories that no partition uses: %s",
			b, phrase.List("%s", left)), false
	}
	return fmt.Sprintf("Broker %d is safe to stop: its log dirs are empty", b), true
}
