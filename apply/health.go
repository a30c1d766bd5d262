package apply

import (
	"maps"
	"slices"
	"time"

	"ballast/apply/journal"
	"ballast/config"
	"ballast/internal/phrase"
	"ballast/state"
)

// health compares the cluster with how it was before the first write. No gate waits for what
// was unhealthy already.
type health struct {
	view   *view
	limits config.Apply
	minISR map[string]int // of every topic whose configs could be read, without holds

	// Before the first write:
	wasDead       map[state.BrokerID]bool
	wasOffline    map[state.TopicPartition]bool
	wasUnderMin   map[state.TopicPartition]bool
	hadPartitions map[string]int

	underReplicated int // partitions with a replica out of sync
	behindSince     map[state.TopicPartition]time.Time
	unhealthy       *Hold                    // about all partitions that have become unhealthy, or nil
	busy            map[state.BrokerID]*Hold // brokers on which a replica catches up
}

func newHealth(v *view, before journal.Baseline, limits config.Apply) *health {
	h := &health{
		limits:        limits,
		minISR:        v.MinISRs(),
		wasDead:       setOf(before.Dead),
		wasOffline:    setOf(before.Offline),
		wasUnderMin:   setOf(before.UnderMinISR),
		hadPartitions: map[string]int{},
		behindSince:   map[state.TopicPartition]time.Time{},
		busy:          map[state.BrokerID]*Hold{},
	}
	for _, t := range v.Topics {
		h.hadPartitions[t.Name] = len(t.Partitions)
	}
	h.update(v)
	return h
}

// baseline returns what is unhealthy now.
func baseline(v *view) (b journal.Baseline) {
	for _, broker := range v.Brokers {
		if !broker.Alive {
			b.Dead = append(b.Dead, broker.ID)
		}
	}
	minISR := v.MinISRs()
	for tp, p := range v.Partitions {
		if p.Leader == state.NoLeader {
			b.Offline = append(b.Offline, tp)
		} else if underMinISR(p, minISR[tp.Topic]) {
			b.UnderMinISR = append(b.UnderMinISR, tp)
		}
	}
	return b
}

// update takes a new view. A problem keeps its gate closed for gate_settle after its end.
func (h *health) update(v *view) {
	h.view = v
	h.underReplicated = 0
	expired := func(hold *Hold) bool { return !v.at.Before(hold.until) }
	maps.DeleteFunc(h.busy, func(_ state.BrokerID, hold *Hold) bool { return expired(hold) })
	var trouble []*Hold
	for tp, p := range v.Partitions {
		healthy := len(p.ISR) == len(p.Replicas) && p.Leader != state.NoLeader
		isNew := int(tp.Partition) >= h.hadPartitions[tp.Topic] // it has no leader for a moment
		if healthy || isNew {
			delete(h.behindSince, tp)
			continue
		}
		if len(p.OutOfSync()) > 0 {
			h.underReplicated++
		}
		if hold := h.newOutage(tp, p); hold != nil {
			trouble = append(trouble, hold)
		}
		h.noteCatchingUp(tp, p)
	}
	if len(trouble) > 0 {
		h.unhealthy = trouble[0]
		h.unhealthy.more = trouble[1:]
		h.unhealthy.until = v.at.Add(h.limits.GateSettle.Duration())
	} else if h.unhealthy != nil && expired(h.unhealthy) {
		h.unhealthy = nil
	}
}

func (h *health) newOutage(tp state.TopicPartition, p *state.Partition) *Hold {
	switch minISR := h.minISR[tp.Topic]; {
	case h.wasOffline[tp]:
	case p.Leader == state.NoLeader:
		return hold("offline", tp, noBroker, "Start one of its brokers.", "it lost its leader")
	case underMinISR(p, minISR) && !h.wasUnderMin[tp]:
		return hold("min_isr", tp, noBroker, "Check its brokers, their disks and their network.",
			"it has only %s in sync, fewer than min.insync.replicas = %d", phrase.Count(len(p.ISR), "replica"), minISR)
	}
	return nil
}

// noteCatchingUp marks the brokers between which a replica catches up. That ends after
// gate_timeout, so that one stuck replica does not keep its brokers from everything else.
func (h *health) noteCatchingUp(tp state.TopicPartition, p *state.Partition) {
	now := h.view.at
	behind := h.view.catchingUp(p)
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
	busy := hold("under_replicated", tp, behind[0], waitForReplica, "its replica on broker %d is catching up", behind[0])
	busy.until = now.Add(h.limits.GateSettle.Duration())
	for _, id := range append(behind, p.Leader) {
		h.busy[id] = busy
	}
}

// isLost reports whether waiting for a replica does not help: its log dir has failed, or its
// broker has been down since before the first write.
func (h *health) isLost(p *state.Partition, id state.BrokerID) bool {
	if h.view.alive[id] {
		return slices.Contains(p.Offline, id)
	}
	return h.wasDead[id]
}
