package health

import (
	"maps"
	"slices"

	"ballast/apply/event"
	"ballast/apply/session"
	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// This file has the gate for every change of min.insync.replicas: by a step, by a hold during
// a copy, and by the restore after it.

const minISRChangeGate = "min_isr_change"

// MinISRGate returns what a change of a topic's min ISR waits for, or nil. A value of 0 is
// unknown. No change may make a partition refuse writes. Any change also clears the eligible
// leader replicas (KIP-966), which a partition without a leader needs.
func (h *Health) MinISRGate(topic string, before, after int) *event.Blocker {
	t := h.session.View.Topic(topic)
	if t == nil || h.session.View.Unconfirmed[topic] || before == 0 || after == 0 {
		return MinISRUnknown(topic)
	}
	return h.partitionsGate(t, before, after)
}

// DefaultMinISRGate is MinISRGate for the default of the cluster, which every topic without an override
// inherits. Its change clears the eligible leader replicas of all topics.
func (h *Health) DefaultMinISRGate(after int) *event.Blocker {
	whole := h.wholeCluster()
	if len(whole.Brokers) == 0 || after == 0 {
		return event.ClusterBlocker("unknown", event.NoBroker, "Check that the brokers answer.", "the topics that inherit it cannot be read")
	}
	for i := range whole.Topics {
		t := &whole.Topics[i]
		before, known := t.MinISR()
		inherited := after
		if !known {
			before = 1 // the worst case: the topic inherits it, and accepts writes now
		} else if t.Config[state.MinISRConfig].Source == state.SourceTopic {
			inherited = before
		}
		if closed := h.partitionsGate(t, before, inherited); closed != nil {
			return closed
		}
	}
	return nil
}

// partitionsGate is MinISRGate for values that are known.
func (h *Health) partitionsGate(t *state.Topic, before, after int) *event.Blocker {
	for i := range t.Partitions {
		p := &t.Partitions[i]
		tp := state.TopicPartition{Topic: t.Name, Partition: p.ID}
		if p.Leader == state.NoLeader {
			if closed := h.eligibleLeadersGate(tp); closed != nil {
				return closed
			}
			continue
		}
		if h.session.View.Writable(p, before) && !h.session.View.Writable(p, after) {
			behind := state.Without(p.Replicas, p.ISR)
			canCatchUp := slices.ContainsFunc(behind, func(b state.BrokerID) bool { return !h.IsLost(p, b) })
			return event.PartitionBlocker(minISRChangeGate, tp, event.NoBroker, "Wait for its replicas, or start their brokers.",
				"it has %s in sync, fewer than the new min.insync.replicas = %d", phrase.Count(len(p.ISR), "replica"), after).
				LastingIf(!canCatchUp && len(behind) > 0)
		}
	}
	return nil
}

// MinISRUnknown returns the blocker for a topic whose min ISR cannot be read.
func MinISRUnknown(topic string) *event.Blocker {
	return event.ClusterBlocker("unknown", event.NoBroker,
		"Check that the brokers answer, and that ballast has DescribeConfigs on the topic and the cluster.",
		"%s cannot be read", temporary.MinISRKey(topic))
}

// MinISRHoldGate is MinISRGate for a hold. A hold must also not let a partition accept
// writes that it refuses because replicas are out of sync.
func (h *Health) MinISRHoldGate(topic string, before, held int) *event.Blocker {
	if closed := h.MinISRGate(topic, before, held); closed != nil {
		return closed
	}
	t := h.session.View.Topic(topic)
	for i := range t.Partitions {
		p := &t.Partitions[i]
		behind := p.OutOfSync()
		if len(behind) > 0 && !h.session.View.Writable(p, before) && h.session.View.Writable(p, held) {
			return event.PartitionBlocker("min_isr_hold", state.TopicPartition{Topic: topic, Partition: p.ID}, behind[0], event.CheckReplica,
				"its replica on broker %d is out of sync, so min.insync.replicas cannot be held at %d", behind[0], held)
		}
	}
	return nil
}

// wholeCluster returns a whole snapshot, which is empty if it cannot be read. That takes long, so it is
// kept for a while.
func (h *Health) wholeCluster() *session.View {
	if h.session.View.At.Sub(h.withELR.At) > h.session.Poll.Every(session.MetadataGracePeriod, 8) {
		snap, err := h.session.Cluster.Snapshot(h.session.ReadCtx)
		if err != nil {
			snap = &state.Snapshot{}
		}
		h.withELR = session.NewView(snap, h.session.View.At)
	}
	return h.withELR
}

// eligibleLeadersGate closes if a partition without a leader has eligible leader replicas,
// or if that is unknown. Only a whole snapshot has them.
func (h *Health) eligibleLeadersGate(tp state.TopicPartition) *event.Blocker {
	p := h.wholeCluster().Partition(tp)
	_, unread := h.withELR.FindUnread(state.PartELR, tp.Topic)
	switch {
	case p == nil, p.Leader != state.NoLeader, unread:
		return event.PartitionBlocker(minISRChangeGate, tp, event.NoBroker, "Start its brokers.",
			"it has no leader, and its eligible leader replicas are unknown")
	case len(p.ELR) > 0:
		return event.PartitionBlocker(minISRChangeGate, tp, p.ELR[0], "Start its brokers.",
			"it has no leader. To change min.insync.replicas now would rule out brokers %v as leaders", p.ELR).
			LastingIf(h.WasOffline[tp])
	}
	return nil
}

// InheritedMinISR returns the highest min ISR that the leaders of a topic use if it has no
// override, or 0 if one of them does not show it. Each broker is asked once per round.
func (h *Health) InheritedMinISR(topic string) int {
	leaders := h.session.View.Leaders(topic)
	if len(leaders) == 0 {
		leaders = h.session.SomeBrokers()
	}
	keys := lists.Map(leaders, func(id state.BrokerID) temporary.Key { return temporary.BrokerKey(id, state.MinISRConfig) })
	cache := h.session.View.BrokerConfigs
	// The loop sees a stop by itself.
	shown, _ := h.session.ReadConfigs(lists.Filter(keys, func(k temporary.Key) bool { return !cache[k].Known }), nil)
	maps.Copy(cache, shown)
	values := lists.Map(keys, func(k temporary.Key) int { return cache[k].Number() })
	if len(values) == 0 || slices.Contains(values, 0) {
		return 0
	}
	return slices.Max(values)
}
