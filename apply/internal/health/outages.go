package health

import (
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// outageGate is closed while the cluster has an outage that its baseline does not excuse, and for gate_settle after
// that. See journal.Baseline.
type outageGate struct {
	baseline journal.OutageIndex
	// closedAt is when a run first found the gate closed. It is zero while the gate is open.
	closedAt time.Time
	// blocker is nil while the gate is open.
	blocker *event.Blocker
}

func newOutageGate(excused journal.Outages) *outageGate {
	return &outageGate{baseline: excused.Index()}
}

// wasOffline reports whether a partition had no leader in the gate's baseline.
func (g *outageGate) wasOffline(tp state.TopicPartition) bool {
	return g.baseline[tp] == state.Leaderless
}

// Follow makes each move of a plan wait for the outages that are newer than the baseline of its work. Without a call,
// moves wait only for outages that are newer than the run.
func (h *Health) Follow(p *plans.Plan, baselines []journal.Baseline) {
	byWork := map[plans.Address]*outageGate{}
	for _, b := range baselines {
		g := newOutageGate(b.Excused)
		g.closedAt = b.ClosedAt
		h.ofWork = append(h.ofWork, g)
		for _, address := range b.Work {
			byWork[address] = g
		}
	}
	h.byPartition = map[state.TopicPartition][]*outageGate{}
	for e := range p.Edits() {
		tp, isMove := e.MovedPartition()
		for _, cause := range e.Causes {
			if g := byWork[cause]; isMove && g != nil && !slices.Contains(h.byPartition[tp], g) {
				h.byPartition[tp] = append(h.byPartition[tp], g)
			}
		}
	}
	h.Update(h.View)
}

// WithGateClosingTimes returns a copy of the baselines that Follow got, in which each has the present ClosedAt.
func (h *Health) WithGateClosingTimes(baselines []journal.Baseline) []journal.Baseline {
	baselines = slices.Clone(baselines)
	for i, g := range h.ofWork {
		baselines[i].ClosedAt = g.closedAt
	}
	return baselines
}

// OutageGate returns the outage that the planned move of a partition must wait for, or nil.
func (h *Health) OutageGate(tp state.TopicPartition) *event.Blocker {
	for _, g := range h.byPartition[tp] {
		if g.blocker != nil {
			return g.blocker
		}
	}
	return h.ofRun.blocker
}

// HoldsBackWork reports whether an outage closes the gate of any planned move.
func (h *Health) HoldsBackWork() bool {
	for tp := range h.byPartition {
		if h.OutageGate(tp) != nil {
			return true
		}
	}
	return false
}

// updateGate closes or opens a gate. The argument degraded has the partitions that are not fully in sync.
func (h *Health) updateGate(g *outageGate, degraded []state.TopicPartition) {
	now := h.View.At
	var outages []*event.Blocker
	isOlderThanRun := false
	for _, tp := range degraded {
		if outage := h.View.Partition(tp).Outage(h.LeaderMinISR(tp)); !g.baseline.Excuses(tp, outage) {
			outages = append(outages, h.outageBlocker(tp, outage))
			isOlderThanRun = isOlderThanRun || h.ofRun.baseline.Excuses(tp, outage)
		}
	}
	switch {
	case len(outages) > 0:
		if g.closedAt.IsZero() {
			g.closedAt = now
		}
		// The gate has only one blocker, so the other outages go into its field More. A run does not wait for an outage
		// that it has found at its start, or each job would take gate_timeout.
		g.blocker = outages[0].PermanentIf(isOlderThanRun)
		g.blocker.More, g.blocker.Outage = outages[1:], true
		g.blocker.Until = now.Add(h.spec.Limits.GateSettle.Duration()) // Each view with an outage restarts the wait.
		if isOlderThanRun {
			g.blocker.Why += ". An outage has held back this work since " + g.closedAt.UTC().Format(time.RFC3339)
		}
	case g.blocker != nil && now.Before(g.blocker.Until):
		g.blocker.Permanent, g.blocker.Settling = false, true
	default:
		g.blocker, g.closedAt = nil, time.Time{}
	}
}

// outageBlocker returns the blocker for a partition that has an outage.
func (h *Health) outageBlocker(tp state.TopicPartition, outage state.Outage) *event.Blocker {
	if outage == state.Leaderless {
		return event.PartitionBlocker("offline", tp, event.NoBroker, "Start one of its brokers.", "it lost its leader")
	}
	return event.PartitionBlocker("min_isr", tp, event.NoBroker, "Check its brokers, their disks and their network.",
		"it has only %s in sync, fewer than min.insync.replicas = %d",
		phrase.Count(len(h.View.Partition(tp).ISR), "replica"), h.LeaderMinISR(tp))
}
