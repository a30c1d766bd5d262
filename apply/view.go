package apply

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ballast/apply/temporary"
	"ballast/plans"
	"ballast/state"
)

// view is the cluster at one moment.
type view struct {
	*state.Snapshot
	at           time.Time
	alive        map[state.BrokerID]bool
	movesUnknown bool            // the controller did not list the moves in flight
	unconfirmed  map[string]bool // topics that are shown as they were, because the metadata lacks them

	endingSince   map[state.TopicPartition]time.Time // see markEndingMoves
	brokerConfigs map[temporary.Key]reading          // those that were read in this round
}

// replica is a partition's copy on a broker.
type replica struct {
	state.TopicPartition
	broker state.BrokerID
}

func newView(snap *state.Snapshot, at time.Time) *view {
	v := &view{
		Snapshot:      snap,
		at:            at,
		alive:         map[state.BrokerID]bool{},
		movesUnknown:  slices.ContainsFunc(snap.Unread, func(u state.Unread) bool { return u.What == "reassignments" }),
		unconfirmed:   map[string]bool{},
		endingSince:   map[state.TopicPartition]time.Time{},
		brokerConfigs: map[temporary.Key]reading{},
	}
	for _, b := range snap.Brokers {
		v.alive[b.ID] = b.Alive
	}
	return v
}

// markEndingMoves shows copies as in flight that the controller has just ended, while the
// metadata still shows them before their end. Otherwise their new replicas would look like
// replicas that have fallen behind.
func (v *view) markEndingMoves(previous *view, ours map[state.TopicPartition]plans.Move) {
	moves := maps.Clone(ours)
	for tp, p := range previous.Partitions {
		if len(p.Adding) > 0 {
			moves[tp] = plans.Move{Before: state.Without(p.Replicas, p.Adding), After: p.Target()}
		}
	}
	for tp, m := range moves {
		p := v.Partition(tp)
		added := state.Without(m.After, m.Before)
		removed := state.Without(m.Before, m.After)
		listsOldAndNew := p != nil && state.SameSet(p.Replicas, slices.Concat(m.After, removed))
		if !listsOldAndNew || p.InFlight() || len(added) == 0 {
			continue
		}
		if len(removed) == 0 && len(state.Without(added, p.ISR)) == 0 {
			continue // the end shows
		}
		v.endingSince[tp] = cmp.Or(previous.endingSince[tp], v.at)
		if v.at.Sub(v.endingSince[tp]) < metadataGracePeriod {
			p.Adding = added
			p.Removing = removed
		}
	}
}

// isOn reports whether a partition exists, has exactly these replicas, and is not moving.
func isOn(p *state.Partition, replicas []state.BrokerID) bool {
	return p != nil && !p.InFlight() && slices.Equal(p.Replicas, replicas)
}

// isMovingTo reports whether a partition exists and is moving to exactly these replicas.
func isMovingTo(p *state.Partition, replicas []state.BrokerID) bool {
	return p != nil && p.InFlight() && slices.Equal(p.Target(), replicas)
}

// leader returns the leader of a partition, or state.NoLeader.
func (v *view) leader(tp state.TopicPartition) state.BrokerID {
	if p := v.Partition(tp); p != nil {
		return p.Leader
	}
	return state.NoLeader
}

// leaders returns the live brokers that lead a partition of a topic.
func (v *view) leaders(topic string) (leaders []state.BrokerID) {
	if t := v.Topic(topic); t != nil {
		for i := range t.Partitions {
			leaders = union(leaders, t.Partitions[i].Leader)
		}
	}
	return v.live(leaders)
}

// firstLeaderless returns the first partition without a leader, or -1.
func firstLeaderless(t *state.Topic) int {
	return slices.IndexFunc(t.Partitions, func(p state.Partition) bool { return p.Leader == state.NoLeader })
}

// partitionsOn lists the partitions with a replica on a broker.
func (v *view) partitionsOn(b state.BrokerID) (out []state.TopicPartition) {
	for tp, p := range v.Partitions {
		if slices.Contains(p.Replicas, b) {
			out = append(out, tp)
		}
	}
	return out
}

// catchingUp returns the replicas out of sync that can get back in sync by themselves: on live
// brokers, and not on a failed log dir.
func (v *view) catchingUp(p *state.Partition) []state.BrokerID {
	return v.online(p, p.OutOfSync())
}

// live returns the brokers of a list that are alive.
func (v *view) live(brokers []state.BrokerID) []state.BrokerID {
	return filter(brokers, func(id state.BrokerID) bool { return v.alive[id] })
}

// online returns the live brokers of a list, without those whose replica is in a failed log dir.
func (v *view) online(p *state.Partition, brokers []state.BrokerID) []state.BrokerID {
	return state.Without(v.live(brokers), p.Offline)
}

// liveBrokers returns all brokers that are alive.
func (v *view) liveBrokers() []state.BrokerID {
	return v.live(mapSlice(v.Brokers, func(b state.Broker) state.BrokerID { return b.ID }))
}

// underMinISR reports whether too many of a partition's replicas have fallen out of sync.
// Replicas that a move is adding do not count, so it does not say whether writes succeed.
func underMinISR(p *state.Partition, minISR int) bool {
	return len(p.ISR) < min(minISR, len(p.Replicas)-len(p.Adding))
}
