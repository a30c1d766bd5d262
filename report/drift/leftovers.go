package drift

import (
	"fmt"
	"slices"

	"ballast/apply/temporary"
	"ballast/config"
	"ballast/state"
)

// Kinds of leftovers, besides Cordon.
const (
	Throttle  Kind = "throttle"    // while nothing moves
	LowMinISR Kind = "low_min_isr" // an undeclared topic has less than it would inherit
)

// leftovers returns the settings that look as if a drain or a move had left them behind. They
// can also be deliberate, so only those that do harm are drift.
func leftovers(s *state.Snapshot, d *config.Desired) []Item {
	if d.Cluster.Hosted {
		return nil // ballast sets none of them there, and the cluster can
	}
	return slices.Concat(leftoverCordons(s, d), leftoverThrottles(s), lowMinISRs(s, d))
}

// leftoverCordons returns the cordons of brokers and log dirs whose blocks say nothing of a drain.
func leftoverCordons(s *state.Snapshot, d *config.Desired) (items []Item) {
	for _, b := range s.Brokers {
		switch declared := d.DeclaredBroker(b.ID); {
		case declared.Drain || declared.Undrain:
		case b.Cordoned && len(declared.LogDirs) == 0:
			detail := fmt.Sprintf("broker %d is cordoned, but not declared to drain", b.ID)
			items = append(items, Item{Kind: Cordon, Broker: &b.ID, Detail: detail})
		default:
			for _, dir := range b.LogDirs {
				if block := declared.LogDirs.At(dir.Path); dir.Cordoned && !block.Empties() {
					detail := fmt.Sprintf("log dir %q of broker %d is cordoned; kafka-configs can remove it from cordoned.log.dirs",
						dir.Path, b.ID)
					items = append(items, Item{Kind: Cordon, Broker: &b.ID, Name: dir.Path, Detail: detail})
				}
			}
		}
	}
	return items
}

func mayBeMoving(s *state.Snapshot) bool {
	for _, p := range s.Partitions {
		if p.InFlight() || len(p.Future) > 0 {
			return true
		}
	}
	return s.MovesUnknown()
}

// leftoverThrottles returns the throttles of single brokers and topics, unless a move may need
// them. A rate alone limits nothing, and "*" is a choice. A list of replicas is left from a move,
// and slows their recovery.
func leftoverThrottles(s *state.Snapshot) (items []Item) {
	if mayBeMoving(s) {
		return nil
	}
	for _, key := range temporary.Throttles(s) {
		item := Item{Kind: Throttle, Name: key.Name}
		if id, ofBroker := key.Broker(); ofBroker {
			item.Broker = &id
			item.Detail = fmt.Sprintf("broker %d has %s = %s, but nothing moves", id, key.Name, s.Broker(id).Config[key.Name].Value)
		} else {
			item.Topic = key.Of
			item.Detail = key.Name + " is set, but nothing moves"
			item.harmful = s.Topic(key.Of).Config[key.Name].Value != "*"
		}
		items = append(items, item)
	}
	return items
}

// lowMinISRs returns the undeclared topics whose min.insync.replicas is below the inherited
// one. Apply lowers it during some copies, and cannot restore it if its journal is lost. The
// topics of applications can have a low one of their own.
func lowMinISRs(s *state.Snapshot, d *config.Desired) (items []Item) {
	topics, inherited := temporary.LowMinISRs(s)
	for _, t := range topics {
		if own, _ := t.MinISR(); !d.Mentions(t.Name) {
			detail := fmt.Sprintf("%s is %d, below the inherited %d", state.MinISRConfig, own, inherited)
			items = append(items, Item{Kind: LowMinISR, Topic: t.Name, Name: state.MinISRConfig, Detail: detail, harmful: !d.Expects(t)})
		}
	}
	return items
}

// hasDrift reports whether a lasting difference or a harmful leftover remains.
func (r *Report) hasDrift() bool {
	return len(r.Durable) > 0 || slices.ContainsFunc(r.Leftovers, func(i Item) bool { return i.harmful })
}
