package drift

import (
	"fmt"
	"slices"

	"ballast/config"
	"ballast/state"
)

// Kinds of leftovers, besides Cordon.
const (
	Throttle  Kind = "throttle"    // while nothing moves
	LowMinISR Kind = "low_min_isr" // of an undeclared topic
)

// leftovers returns the settings that look as if a drain or a move had left them behind. They
// can also be deliberate, so they are not drift.
func leftovers(s *state.Snapshot, d *config.Desired) []Item {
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

// leftoverThrottles returns the throttles of single brokers and topics, unless a move may need
// them. A default for all brokers is deliberate: no tool sets one for a move.
func leftoverThrottles(s *state.Snapshot) (items []Item) {
	if mayBeMoving(s) {
		return nil
	}
	for _, b := range s.Brokers {
		for _, name := range []string{state.FollowerRate, state.LeaderRate, state.LogDirRate} {
			if v := b.Config[name]; v.Source == state.SourceBroker {
				detail := fmt.Sprintf("broker %d has %s = %s, but nothing moves", b.ID, name, v.Value)
				items = append(items, Item{Kind: Throttle, Broker: &b.ID, Name: name, Detail: detail})
			}
		}
	}
	for _, t := range s.Topics {
		for _, name := range []string{state.FollowerList, state.LeaderList} {
			if v := t.Config[name]; v.Source == state.SourceTopic && v.Value != "" {
				items = append(items, Item{Kind: Throttle, Topic: t.Name, Name: name, Detail: name + " is set, but nothing moves"})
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
	return slices.ContainsFunc(s.Unread, func(u state.Unread) bool { return u.What == "reassignments" })
}

// lowMinISRs returns the undeclared topics whose min.insync.replicas is below the inherited
// one. Apply lowers it during some copies, and cannot restore it if its journal is lost.
func lowMinISRs(s *state.Snapshot, d *config.Desired) (items []Item) {
	inherited, known := state.NewInheritance(s).Inherited(state.MinISRConfig)
	if !known {
		return nil
	}
	for _, t := range s.Topics {
		own, known := t.MinISR()
		if known && own < config.IntValue(inherited.Value) && !d.Mentions(t.Name) {
			detail := fmt.Sprintf("%s is %d, below the inherited %s", state.MinISRConfig, own, inherited.Value)
			items = append(items, Item{Kind: LowMinISR, Topic: t.Name, Name: state.MinISRConfig, Detail: detail})
		}
	}
	return items
}
