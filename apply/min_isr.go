package apply

import (
	"maps"
	"slices"

	"ballast/apply/temporary"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file has the gate for every change of min.insync.replicas: by a step, by a hold during
// a copy, and by the restore after it.

const minISRChangeGate = "min_isr_change"

// minISRGate returns what a change of a topic's min ISR waits for, or nil. A value of 0 is
// unknown. No change may make a partition refuse writes. Any change also clears the eligible
// leader replicas (KIP-966), which a partition without a leader needs.
func (r *run) minISRGate(topic string, before, after int) *Hold {
	t := r.view.Topic(topic)
	if t == nil || r.view.unconfirmed[topic] || before == 0 || after == 0 {
		return minISRUnknown(topic)
	}
	for i := range t.Partitions {
		p := &t.Partitions[i]
		tp := state.TopicPartition{Topic: topic, Partition: p.ID}
		if p.Leader == state.NoLeader {
			if h := r.eligibleLeadersGate(tp); h != nil {
				return h
			}
			continue
		}
		if r.view.Writable(p, before) && !r.view.Writable(p, after) {
			behind := state.Without(p.Replicas, p.ISR)
			canCatchUp := slices.ContainsFunc(behind, func(b state.BrokerID) bool { return !r.health.isLost(p, b) })
			return hold(minISRChangeGate, tp, noBroker, "Wait for its replicas, or start their brokers.",
				"it has %s in sync, fewer than the new min.insync.replicas = %d", phrase.Count(len(p.ISR), "replica"), after).
				lastingIf(!canCatchUp && len(behind) > 0)
		}
	}
	return nil
}

func minISRUnknown(topic string) *Hold {
	return clusterHold("unknown", noBroker,
		"Check that the brokers answer, and that ballast has DescribeConfigs on the topic and the cluster.",
		"%s cannot be read", temporary.MinISRKey(topic))
}

// minISRHoldGate is minISRGate for a hold. A hold must also not let a partition accept
// writes that it refuses because replicas are out of sync.
func (r *run) minISRHoldGate(topic string, before, held int) *Hold {
	if h := r.minISRGate(topic, before, held); h != nil {
		return h
	}
	t := r.view.Topic(topic)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		behind := p.OutOfSync()
		if len(behind) > 0 && !r.view.Writable(p, before) && r.view.Writable(p, held) {
			return hold("min_isr_hold", state.TopicPartition{Topic: topic, Partition: p.ID}, behind[0], checkReplica,
				"its replica on broker %d is out of sync, so min.insync.replicas cannot be held at %d", behind[0], held)
		}
	}
	return nil
}

// eligibleLeadersGate closes if a partition without a leader has eligible leader replicas,
// or if that is unknown. Only a whole snapshot has them, so it is kept for a while.
func (r *run) eligibleLeadersGate(tp state.TopicPartition) *Hold {
	if r.view.at.Sub(r.withELR.at) > r.poll.every(metadataGracePeriod, 8) {
		snap, err := r.Cluster.Snapshot(r.readCtx)
		if err != nil {
			snap = &state.Snapshot{}
		}
		r.withELR = newView(snap, r.view.at)
	}
	p := r.withELR.Partition(tp)
	unread := slices.ContainsFunc(r.withELR.Unread, func(u state.Unread) bool { return u.What == "elr" && u.Name == tp.Topic })
	switch {
	case p == nil, p.Leader != state.NoLeader, unread:
		return hold(minISRChangeGate, tp, noBroker, "Start its brokers.", "it has no leader, and its eligible leader replicas are unknown")
	case len(p.ELR) > 0:
		return hold(minISRChangeGate, tp, p.ELR[0], "Start its brokers.",
			"it has no leader. To change min.insync.replicas now would rule out brokers %v as leaders", p.ELR).
			lastingIf(r.health.wasOffline[tp])
	}
	return nil
}

// inheritedMinISR returns the highest min ISR that the leaders of a topic use if it has no
// override, or 0 if one of them does not show it. Each broker is asked once per round.
func (r *run) inheritedMinISR(topic string) int {
	leaders := r.view.leaders(topic)
	if len(leaders) == 0 {
		leaders = r.someBrokers()
	}
	keys := mapSlice(leaders, func(id state.BrokerID) temporary.Key { return temporary.BrokerKey(id, state.MinISRConfig) })
	cache := r.view.brokerConfigs
	shown, _ := r.readConfigs(filter(keys, func(k temporary.Key) bool { return !cache[k].Known }), nil) // the loop sees a stop by itself
	maps.Copy(cache, shown)
	values := mapSlice(keys, func(k temporary.Key) int { return cache[k].number() })
	if len(values) == 0 || slices.Contains(values, 0) {
		return 0
	}
	return slices.Max(values)
}
