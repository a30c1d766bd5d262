package checker

import (
	"fmt"
	"slices"
	"time"

	"ballast/state"
	"ballast/state/sandbox"
)

// This file checks that no copy, cancel or election can cost records without consent. It evaluates the request itself,
// since a careful controller would hide the mistake by refusing it.

// acceptedRisk is a topic config by which the plan's moves may delete records.
type acceptedRisk struct{ Config, Value string }

// checkLastCopy returns an error if a cancel or a new target drops every replica that is in sync. Kafka has no
// conditional writes, so a failure that no run could have seen is an excuse.
func checkLastCopy(v sandbox.View, w write) error {
	now, _ := v.Replication(w.TopicPartition)
	isRecent := func(age time.Duration) bool { return age < inTransit }
	if !now.InFlight || now.ShownInSync > now.InSync || slices.ContainsFunc(now.OutOfSyncFor, isRecent) {
		return nil
	}
	p := v.Topic(w.Topic).Partitions[w.Partition]
	dropped := state.Without(p.Adding, w.replicas) // A cancel has no replicas, so it drops all copies.
	if (w.kind == cancelMove || w.kind == reassign) && len(p.ISR) > 0 && state.CountWithout(p.ISR, dropped) == 0 {
		return fmt.Errorf("%s drops %v, although only %v are in sync", w, dropped, p.ISR)
	}
	return nil
}

// checkRisks returns an error if a write starts a copy, or chooses a leader, that can delete records without consent.
func (r *Run) checkRisks(v sandbox.View, w write) error {
	if _, exists := v.Replication(w.TopicPartition); !exists || (w.kind != reassign && w.kind != electLeaders) {
		return nil
	}
	p := v.Topic(w.Topic).Partitions[w.Partition]
	receivers := state.Without(w.replicas, p.Replicas)
	const unclean = "unclean.leader.election.enable"
	for _, id := range receivers {
		if r.lacksConsent(v, w.Topic, id, unclean) && v.ReplicaConfig(w.Topic, id, unclean) == "true" {
			return fmt.Errorf("%s copies, although unclean elections are allowed", w)
		}
	}
	gainers := receivers
	if w.kind == electLeaders && p.Replicas[0] != p.Leader {
		gainers = p.Replicas[:1]
	}
	for _, id := range gainers {
		if slices.Contains(p.Short, id) {
			return fmt.Errorf("%s elects broker %d, which lacks older records", w, id)
		}
		if key := lowerDefault(v, w.Topic, p.Leader, id); key != "" && r.lacksConsent(v, w.Topic, id, key) {
			return fmt.Errorf("%s chooses broker %d, which has a lower %s than the leader", w, id, key)
		}
	}
	return nil
}

func (r *Run) lacksConsent(v sandbox.View, topic string, id state.BrokerID, key string) bool {
	return !slices.Contains(r.plan.AcceptedRisks[topic], acceptedRisk{key, v.ReplicaConfig(topic, id, key)})
}

// lowerDefault returns a config by which a broker keeps fewer of a topic's records than the leader, or "".
func lowerDefault(v sandbox.View, topic string, leader, id state.BrokerID) string {
	if leader == state.NoLeader {
		return ""
	}
	on := func(id state.BrokerID) *state.Topic {
		t := &state.Topic{Config: map[string]state.ConfigValue{}}
		for _, key := range slices.Concat(protections["delete"], protections["compact"], []string{"cleanup.policy"}) {
			t.Config[key] = state.ConfigValue{Value: v.ReplicaConfig(topic, id, key)}
		}
		return t
	}
	return weakenedConfig(on(leader), on(id))
}
