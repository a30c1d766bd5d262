package checker

import (
	"fmt"
	"reflect"
	"slices"
	"time"

	"ballast/state"
	"ballast/state/sandbox"
)

// This file checks the promise that producers keep writing: ballast must not make a partition refuse writes
// with acks=all.

// topicState is the state of a topic at one moment. The zero value stands for a topic that does not exist.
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

// acceptsWritesWithoutFaults reports whether a partition would accept writes if all replicas were in sync,
// except those that are still being copied.
func acceptsWritesWithoutFaults(r sandbox.Replication) bool {
	return r.Replicas-len(r.Copying) >= r.Required
}

// checkWrite returns an error if one request has made a partition of a topic refuse writes. No
// fault can happen between the two given states, so the request is the cause.
//
// mayLackTemporaryMinISR means that a fault may have kept ballast from lowering the topic's min ISR. A move is then
// allowed to prolong an existing outage, because the repair matters more.
func checkWrite(name string, before, after topicState, mayLackTemporaryMinISR bool) error {
	for id := range min(len(before.partitions), len(after.partitions)) {
		tp := state.TopicPartition{Topic: name, Partition: int32(id)}
		was := before.partitions[id]
		now := after.partitions[id]
		faultIsHidden := was.ShownInSync > was.InSync // A replica has failed, but no broker's metadata shows that yet.
		if acceptsWrites(was) && !acceptsWrites(now) && !faultIsHidden && !raisedJustAfterAFailure(was, now) {
			return refusesWrites(tp, now)
		}
		if cancelled := was.InFlight && !now.InFlight; cancelled && !acceptsWrites(was) {
			continue // A cancellation only restores the original replicas, and writes already failed before it.
		}
		if repair := !was.InFlight && now.InFlight && !acceptsWrites(was); repair && mayLackTemporaryMinISR {
			continue
		}
		if err := checkWithoutFaults(tp, was, now); err != nil {
			return err
		}
	}
	return nil
}

// raisedJustAfterAFailure reports whether a request has raised the min ISR, and the partition would accept writes but
// for replicas that have dropped out since ballast's last check. Kafka has no conditional writes, so that is a limit.
func raisedJustAfterAFailure(was, now sandbox.Replication) bool {
	recent := 0
	for _, age := range was.OutOfSyncFor {
		if age < readingAge {
			recent++
		}
	}
	isOnlyARaise := now.Required > was.Required && now.Replicas == was.Replicas && now.InSync == was.InSync
	return isOnlyARaise && now.InSync+recent >= now.Required
}

// hidesMinISR reports whether another client has changed a topic's min ISR so recently that no run can know it.
func (c *Checker) hidesMinISR(v sandbox.View, topic string) bool {
	const roundTrip = 100 * time.Millisecond
	changed, hasChanged := c.minISRSetByOthers[topic]
	return hasChanged && v.Now().Sub(changed) <= v.MetadataLag()+roundTrip
}

// mayLackTemporaryMinISR reports whether the plan sets a temporary min ISR for a topic, and a fault since the approval
// may have prevented that. So does a partition that would still refuse writes, whose eligible leader replicas Kafka
// would forget.
func (r *Run) mayLackTemporaryMinISR(v sandbox.View, topic string) bool {
	for _, temporary := range r.plan.TemporaryMinISRs {
		if temporary.Topic == topic {
			needsELR := func(p sandbox.Replication) bool {
				return p.Leader == state.NoLeader || (len(p.Eligible) > 0 && p.InSync < min(temporary.Value, p.Replicas))
			}
			return !v.LastFault().Before(r.approved) || slices.ContainsFunc(readTopic(v, topic).partitions, needsELR)
		}
	}
	// A plan that lowers the min ISR for good has no temporary one. A repair does not wait for that change.
	isOffline := func(p sandbox.Replication) bool { return p.Leader == state.NoLeader }
	for _, config := range r.plan.change(topic).Config {
		if config.Name == state.MinISRConfig {
			return slices.ContainsFunc(readTopic(v, topic).partitions, isOffline)
		}
	}
	return false
}

// checkWithoutFaults compares a partition before and after a change, as if all faults had healed.
// It returns an error if the partition would accept writes before the change, but not after it.
func checkWithoutFaults(tp state.TopicPartition, was, now sandbox.Replication) error {
	if acceptsWritesWithoutFaults(was) && !acceptsWritesWithoutFaults(now) {
		return refusesWrites(tp, now)
	}
	return nil
}

func refusesWrites(tp state.TopicPartition, r sandbox.Replication) error {
	return fmt.Errorf("%s now refuses acks=all: %d of %d replicas are in sync, and it needs %d",
		tp, r.InSync, r.Replicas, r.Required)
}
