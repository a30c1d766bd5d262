package health

import (
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// outageGate is closed while the cluster has an outage that its baseline does not excuse, and for gate_settle after
// that. See journal.Baseline.
type outageGate struct {
	wasOffline, wasUnderMin map[state.TopicPartition]bool
	// closedAt is when a run first found the gate closed. It is zero while the gate is open.
	closedAt time.Time
	// blocker is nil while the gate is open.
	blocker *event.Blocker
}

func newOutageGate(excused journal.Outages) *outageGate {
	return &outageGate{wasOffline: lists.Set(excused.Offline), wasUnderMin: lists.Set(excused.UnderMinISR)}
}

// excuses reports whether a partition in an outage is no worse off than in the gate's baseline.
func (g *outageGate) excuses(tp state.TopicPartition, p *state.Partition) bool {
	return g.wasOffline[tp] || (g.wasUnderMin[tp] && p.Leader != state.NoLeader)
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

// WithClosingTimes returns a copy of the baselines that Follow got, in which each has the present ClosedAt.
func (h *Health) WithClosingTimes(baselines []journal.Baseline) []journal.Baseline {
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
		p := h.View.Partition(tp)
		if blocker := h.outageOf(tp, p); blocker != nil && !g.excuses(tp, p) {
			outages = append(outages, blocker)
			isOlderThanRun = isOlderThanRun || h.ofRun.excuses(tp, p)
		}
	}
	switch {
	case len(outages) > 0:
		if g.closedAt.IsZero() {
			g.closedAt = now
		}
		// The gate has only one blocker, so the other outages go into its field More. A run does not wait for an outage
		// that it has found at its start, or each job would take gate_timeout.
		g.blocker = outages[0].LastingIf(isOlderThanRun)
		g.blocker.More, g.blocker.Outage = outages[1:], true
		g.blocker.Until = now.Add(h.limits.GateSettle.Duration()) // Each view with an outage restarts the wait.
		if isOlderThanRun {
			g.blocker.Why += ". An outage has held back this work since " + g.closedAt.UTC().Format(time.RFC3339)
		}
	case g.blocker != nil && now.Before(g.blocker.Until):
		g.blocker.Lasting, g.blocker.Settling = false, true
	default:
		g.blocker, g.closedAt = nil, time.Time{}
	}
}

// outageOf returns a blocker if a partition has no leader, or is below its min ISR. Otherwise it returns nil.
func (h *Health) outageOf(tp state.TopicPartition, p *state.Partition) *event.Blocker {
	minISR := h.MinISR[tp.Topic]
	switch {
	case p.Leader == state.NoLeader:
		return event.PartitionBlocker("offline", tp, event.NoBroker, "Start one of its brokers.", "it lost its leader")
	case p.UnderMinISR(minISR):
		return event.PartitionBlocker("min_isr", tp, event.NoBroker, "Check its brokers, their disks and their network.",
			"it has only %s in sync, fewer than min.insync.replicas = %d", phrase.Count(len(p.ISR), "replica"), minISR)
	}
	return nil
}
