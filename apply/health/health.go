package health

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/apply/session"
	"ballast/apply/step"
	"ballast/config"
	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state"
)

// Health compares the cluster with how it was before the first write. No gate waits for what
// was unhealthy already.
type Health struct {
	session *session.Session
	View    *session.View // the view that the last Update saw
	withELR *session.View // a whole snapshot, read if a gate needs eligible leader replicas
	limits  config.Apply
	MinISR  map[string]int // each readable topic's min ISR, without temporary values

	// Before the first write:
	WasDead       map[state.BrokerID]bool
	WasOffline    map[state.TopicPartition]bool
	WasUnderMin   map[state.TopicPartition]bool
	hadPartitions map[string]int

	UnderReplicated int // partitions with a replica out of sync
	behindSince     map[state.TopicPartition]time.Time
	Unhealthy       *event.Blocker                    // about all partitions that have become unhealthy, or nil
	Busy            map[state.BrokerID]*event.Blocker // brokers on which a replica catches up
}

// New returns the health of a job's cluster. No gate waits for what was unhealthy before.
func New(s *session.Session, job *step.Job, before journal.Baseline) *Health {
	v := job.Initial
	h := &Health{
		session:       s,
		withELR:       &session.View{},
		limits:        job.Limits,
		MinISR:        v.MinISRs(),
		WasDead:       lists.Set(before.Dead),
		WasOffline:    lists.Set(before.Offline),
		WasUnderMin:   lists.Set(before.UnderMinISR),
		hadPartitions: map[string]int{},
		behindSince:   map[state.TopicPartition]time.Time{},
		Busy:          map[state.BrokerID]*event.Blocker{},
	}
	for _, t := range v.Topics {
		h.hadPartitions[t.Name] = len(t.Partitions)
	}
	h.Update(v)
	return h
}

// Baseline returns what is unhealthy now.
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

// Update takes a new view. A problem keeps its gate closed for gate_settle after its end.
func (h *Health) Update(v *session.View) {
	h.View = v
	h.UnderReplicated = 0
	expired := func(blocker *event.Blocker) bool { return !v.At.Before(blocker.Until) }
	maps.DeleteFunc(h.Busy, func(_ state.BrokerID, blocker *event.Blocker) bool { return expired(blocker) })
	var trouble []*event.Blocker
	for tp, p := range v.Partitions {
		healthy := len(p.ISR) == len(p.Replicas) && p.Leader != state.NoLeader
		isNew := int(tp.Partition) >= h.hadPartitions[tp.Topic] // it has no leader for a moment
		if healthy || isNew {
			delete(h.behindSince, tp)
			continue
		}
		if len(p.OutOfSync()) > 0 {
			h.UnderReplicated++
		}
		if blocker := h.newOutage(tp, p); blocker != nil {
			trouble = append(trouble, blocker)
		}
		h.noteCatchingUp(tp, p)
	}
	if len(trouble) > 0 {
		h.Unhealthy = trouble[0]
		h.Unhealthy.More = trouble[1:]
		h.Unhealthy.Until = v.At.Add(h.limits.GateSettle.Duration())
	} else if h.Unhealthy != nil && expired(h.Unhealthy) {
		h.Unhealthy = nil
	}
}

func (h *Health) newOutage(tp state.TopicPartition, p *state.Partition) *event.Blocker {
	switch minISR := h.MinISR[tp.Topic]; {
	case h.WasOffline[tp]:
	case p.Leader == state.NoLeader:
		return event.PartitionBlocker("offline", tp, event.NoBroker, "Start one of its brokers.", "it lost its leader")
	case p.UnderMinISR(minISR) && !h.WasUnderMin[tp]:
		return event.PartitionBlocker("min_isr", tp, event.NoBroker, "Check its brokers, their disks and their network.",
			"it has only %s in sync, fewer than min.insync.replicas = %d", phrase.Count(len(p.ISR), "replica"), minISR)
	}
	return nil
}

// noteCatchingUp marks the brokers between which a replica catches up. That ends after
// gate_timeout, so that one stuck replica does not keep its brokers from everything else.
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
		h.Busy[id] = busy
	}
}

// IsLost reports whether waiting for a replica does not help: its log dir has failed, or its
// broker has been down since before the first write.
func (h *Health) IsLost(p *state.Partition, id state.BrokerID) bool {
	if h.View.Alive[id] {
		return slices.Contains(p.Offline, id)
	}
	return h.WasDead[id]
}
