package health

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/internal/session"
	"ballast/apply/internal/step"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/config/topicconfig"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
)

// Health tracks the problems that have appeared in the cluster since the plan's first write. Older problems do
// not close the cluster-wide gate, so that a plan can repair an unhealthy cluster.
type Health struct {
	session *session.Session
	// View is the view of the last call of Update.
	View *session.View
	// fullView caches the result of wholeCluster.
	fullView *session.View
	limits   config.Apply
	// MinISR has the min ISR of each topic whose configs are readable. While ballast has lowered a min ISR
	// temporarily, the map has the original value. NoteCreated adds the topics that the run creates.
	MinISR map[string]int
	// defaultMinISR is what topics inherited before the first write, or 0 if that is unknown.
	defaultMinISR int

	// This group of fields describes the cluster before the first write.
	WasDead     map[state.BrokerID]bool
	WasOffline  map[state.TopicPartition]bool
	WasUnderMin map[state.TopicPartition]bool

	// initialPartitions has each topic's number of partitions at the start of this run. If the run resumes a plan,
	// that is later than the plan's first write.
	initialPartitions map[string]int

	// cameUp has the partitions that were created during the run, and that have been healthy in some view.
	cameUp map[state.TopicPartition]bool

	// UnderReplicated is the number of partitions with a replica that is out of sync.
	UnderReplicated int
	// behindSince is when each partition was first seen with a replica that is catching up.
	behindSince map[state.TopicPartition]time.Time
	// Unhealthy is set while partitions have newly lost their leader or fallen below their min ISR. It stays set
	// for gate_settle after that. The blocker's field Until has the end of that time.
	Unhealthy *event.Blocker
	// CatchingUp has a blocker for each broker that sends or receives data for a replica that is catching
	// up. Each blocker also stays for gate_settle after that.
	CatchingUp map[state.BrokerID]*event.Blocker
}

// New returns the Health for a job. The baseline lists the problems that existed before the plan's
// first write.
func New(s *session.Session, job *step.Job, baseline journal.Baseline) *Health {
	v := job.Initial
	inherited, _ := state.NewInheritance(v.Snapshot).Inherited(state.MinISRConfig)
	h := &Health{
		session:           s,
		fullView:          &session.View{},
		limits:            job.Limits,
		MinISR:            v.MinISRs(),
		defaultMinISR:     topicconfig.IntValue(inherited.Value),
		WasDead:           lists.Set(baseline.Dead),
		WasOffline:        lists.Set(baseline.Offline),
		WasUnderMin:       lists.Set(baseline.UnderMinISR),
		initialPartitions: map[string]int{},
		cameUp:            map[state.TopicPartition]bool{},
		behindSince:       map[state.TopicPartition]time.Time{},
		CatchingUp:        map[state.BrokerID]*event.Blocker{},
	}
	for _, t := range v.Topics {
		h.initialPartitions[t.Name] = len(t.Partitions)
	}
	h.Update(v)
	return h
}

// NoteCreated adds the min ISR of the topic that a step has created, so that the gates watch it like any other.
func (h *Health) NoteCreated(s *plans.Step) {
	if _, isKnown := h.MinISR[s.Topic]; isKnown {
		return // The topic existed before this run.
	}
	if declared := s.Changed(state.MinISRConfig); declared != nil && declared.After != nil {
		h.MinISR[s.Topic] = topicconfig.IntValue(*declared.After)
	} else if h.defaultMinISR > 0 {
		h.MinISR[s.Topic] = h.defaultMinISR
	}
}

// Baseline returns the brokers and partitions that are unhealthy in a view.
func Baseline(v *session.View) (b journal.Baseline) {
	for _, broker := range v.Brokers {
		if !broker.Alive {
			b.Dead = append(b.Dead, broker.ID)
		}
	}
	minISR := v.MinISRs()
	for tp, p := range v.Partitions {
		if p.Leader == state.NoLeader {
			b.Offline = append(b.Offline, tp)
		} else if p.UnderMinISR(minISR[tp.Topic]) {
			b.UnderMinISR = append(b.UnderMinISR, tp)
		}
	}
	return b
}

// Update recomputes the cluster's problems from a new view. After a problem has ended, its gate stays
// closed for the time in gate_settle.
func (h *Health) Update(v *session.View) {
	h.View = v
	h.UnderReplicated = 0
	expired := func(blocker *event.Blocker) bool { return !v.At.Before(blocker.Until) }
	maps.DeleteFunc(h.CatchingUp, func(_ state.BrokerID, blocker *event.Blocker) bool { return expired(blocker) })
	var outages []*event.Blocker
	for tp, p := range v.Partitions {
		healthy := len(p.ISR) == len(p.Replicas) && p.Leader != state.NoLeader
		partitionsAtStart := h.initialPartitions[tp.Topic] // This is 0 for a topic that was created during the run.
		isNew := int(tp.Partition) >= partitionsAtStart
		if isNew && healthy {
			h.cameUp[tp] = true
		}
		// A new partition starts without a leader. Its problems count only after it has been healthy once.
		// There is no time limit: one that is born with a replica on a dead broker must not hold up a repair.
		isStarting := isNew && !h.cameUp[tp]
		if healthy || isStarting {
			delete(h.behindSince, tp)
			continue
		}
		if len(p.OutOfSync()) > 0 {
			h.UnderReplicated++
		}
		if blocker := h.newOutage(tp, p); blocker != nil {
			outages = append(outages, blocker)
		}
		h.noteCatchingUp(tp, p)
	}
	if len(outages) > 0 {
		// The gate has only one blocker, so the other outages go into its field More.
		h.Unhealthy = outages[0]
		h.Unhealthy.More = outages[1:]
		h.Unhealthy.Until = v.At.Add(h.limits.GateSettle.Duration()) // Each view with an outage restarts the wait.
	} else if h.Unhealthy != nil && expired(h.Unhealthy) {
		h.Unhealthy = nil
	}
}

// newOutage returns a blocker if a partition has lost its leader, or has fallen below its min ISR, since
// the first write. Otherwise it returns nil.
func (h *Health) newOutage(tp state.TopicPartition, p *state.Partition) *event.Blocker {
	if h.WasOffline[tp] {
		return nil // It cannot get worse than it was before the first write.
	}
	minISR := h.MinISR[tp.Topic]
	switch {
	case p.Leader == state.NoLeader:
		return event.PartitionBlocker("offline", tp, event.NoBroker, "Start one of its brokers.", "it lost its leader")
	case p.UnderMinISR(minISR) && !h.WasUnderMin[tp]:
		return event.PartitionBlocker("min_isr", tp, event.NoBroker, "Check its brokers, their disks and their network.",
			"it has only %s in sync, fewer than min.insync.replicas = %d", phrase.Count(len(p.ISR), "replica"), minISR)
	}
	return nil
}

// noteCatchingUp adds a partition's leader and its lagging replicas to h.CatchingUp, so that no new copy
// competes with the catch-up. It stops doing so after gate_timeout. Otherwise one stuck replica would block all
// moves on its brokers.
func (h *Health) noteCatchingUp(tp state.TopicPartition, p *state.Partition) {
	now := h.View.At
	behind := h.View.CatchingUp(p)
	if len(behind) == 0 || p.Leader == state.NoLeader {
		delete(h.behindSince, tp)
		return
	}
	if h.behindSince[tp].IsZero() {
		h.behindSince[tp] = now
	}
	if now.Sub(h.behindSince[tp]) > h.limits.GateTimeout.Duration() {
		return
	}
	busy := event.PartitionBlocker("under_replicated", tp, behind[0], event.WaitForReplica,
		"its replica on broker %d is catching up", behind[0])
	busy.Until = now.Add(h.limits.GateSettle.Duration())
	for _, id := range append(behind, p.Leader) {
		h.CatchingUp[id] = busy
	}
}

// IsLost reports whether the replica of p on a broker is not expected to come back. That is the case if
// its log dir has failed, or if its broker has been down since before the first write.
func (h *Health) IsLost(p *state.Partition, id state.BrokerID) bool {
	if h.View.Alive[id] {
		return slices.Contains(p.Offline, id) // On a live broker, an offline replica means a failed log dir.
	}
	return h.WasDead[id]
}
