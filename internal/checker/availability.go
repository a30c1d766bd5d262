package checker

import (
	"fmt"
	"reflect"

	"ballast/state"
	"ballast/state/sandbox"
)

// topicState is a topic at one moment. The zero value is one that does not exist.
type topicState struct {
	topic      *state.Topic
	partitions []sandbox.Replication
}

func readTopic(v sandbox.View, name string) topicState {
	t := topicState{topic: v.Topic(name)}
	for id := int32(0); ; id++ {
		r, exists := v.Replication(state.TopicPartition{Topic: name, Partition: id})
		if !exists {
			return t
		}
		t.partitions = append(t.partitions, r)
	}
}

func (t topicState) equal(other topicState) bool { return reflect.DeepEqual(t.topic, other.topic) }

func acceptsWrites(r sandbox.Replication) bool {
	return r.Leader != state.NoLeader && r.InSync >= r.Required
}

// acceptsWritesWithoutFaults reports whether a partition would accept writes if every replica
// were in sync, but for those that are still being copied.
func acceptsWritesWithoutFaults(r sandbox.Replication) bool {
	return r.Replicas-len(r.Copying) >= r.Required
}

// checkWrite compares a topic before and after one request. No fault comes in between.
// If the topic may lack its hold, a move can prolong an outage, as docs/safety.md says.
func checkWrite(name string, before, after topicState, mayLackHold bool) error {
	for id := range min(len(before.partitions), len(after.partitions)) {
		tp := state.TopicPartition{Topic: name, Partition: int32(id)}
		was := before.partitions[id]
		now := after.partitions[id]
		faultIsHidden := was.Shown > was.InSync // no broker shows it yet
		if acceptsWrites(was) && !acceptsWrites(now) && !faultIsHidden {
			return refusesWrites(tp, now)
		}
		if cancelled := was.InFlight && !now.InFlight; cancelled && !acceptsWrites(was) {
			continue // it has the replicas from before its move again, and no producer was writing
		}
		if repair := !was.InFlight && now.InFlight && !acceptsWrites(was); repair && mayLackHold {
			continue
		}
		if err := checkWithoutFaults(tp, was, now); err != nil {
			return err
		}
	}
	return nil
}

// mayLackHold reports whether the plan holds a topic's min ISR, and a fault can have prevented that.
func (r *Run) mayLackHold(v sandbox.View, topic string) bool {
	for _, hold := range r.plan.Holds {
		if hold.Topic == topic {
			return !v.LastFault().Before(r.approved)
		}
	}
	return false
}

// checkWithoutFaults returns an error if a partition has begun to refuse writes, and would
// do so even if all faults healed.
func checkWithoutFaults(tp state.TopicPartition, was, now sandbox.Replication) error {
	if acceptsWritesWithoutFaults(was) && !acceptsWritesWithoutFaults(now) {
		return refusesWrites(tp, now)
	}
	return nil
}

func refusesWrites(tp state.TopicPartition, r sandbox.Replication) error {
	return fmt.Errorf("%s now refuses acks=all: %d of %d replicas are in sync, and it needs %d", tp, r.InSync, r.Replicas, r.Required)
}
