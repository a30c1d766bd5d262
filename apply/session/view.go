package session

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/plans"
	"ballast/state"
)

// MetadataGracePeriod is how long the effect of a request can take to show. Metadata was
// seen to lag by a second and a half.
const MetadataGracePeriod = 10 * time.Second

// View is the cluster at one moment.
type View struct {
	*state.Snapshot
	At           time.Time
	Alive        map[state.BrokerID]bool
	MovesUnknown bool            // the controller did not list the moves in flight
	Unconfirmed  map[string]bool // topics that are shown as they were, because the metadata lacks them

	endingSince   map[state.TopicPartition]time.Time // see markEndingMoves
	BrokerConfigs map[temporary.Key]Reading          // those that were read in this round
}

// NewView returns the view of a snapshot that was read at a time.
func NewView(snap *state.Snapshot, at time.Time) *View {
	v := &View{
		Snapshot:      snap,
		At:            at,
		Alive:         map[state.BrokerID]bool{},
		MovesUnknown:  snap.MovesUnknown(),
		Unconfirmed:   map[string]bool{},
		endingSince:   map[state.TopicPartition]time.Time{},
		BrokerConfigs: map[temporary.Key]Reading{},
	}
	for _, b := range snap.Brokers {
		v.Alive[b.ID] = b.Alive
	}
	return v
}

// markEndingMoves shows copies as in flight that the controller has just ended, while the
// metadata still shows them before their end. Otherwise their new replicas would look like
// replicas that have fallen behind.
func (v *View) markEndingMoves(previous *View, ours map[state.TopicPartition]plans.Move) {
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
		v.endingSince[tp] = cmp.Or(previous.endingSince[tp], v.At)
		if v.At.Sub(v.endingSince[tp]) < MetadataGracePeriod {
			p.Adding = added
			p.Removing = removed
		}
	}
}

// Leader returns the leader of a partition, or state.NoLeader.
func (v *View) Leader(tp state.TopicPartition) state.BrokerID {
	if p := v.Partition(tp); p != nil {
		return p.Leader
	}
	return state.NoLeader
}

// Leaders returns the live brokers that lead a partition of a topic.
func (v *View) Leaders(topic string) (leaders []state.BrokerID) {
	if t := v.Topic(topic); t != nil {
		for i := range t.Partitions {
			leaders = state.Union(leaders, t.Partitions[i].Leader)
		}
	}
	return v.Live(leaders)
}

// PartitionsOn lists the partitions with a replica on a broker.
func (v *View) PartitionsOn(b state.BrokerID) (out []state.TopicPartition) {
	for tp, p := range v.Partitions {
		if slices.Contains(p.Replicas, b) {
			out = append(out, tp)
		}
	}
	return out
}

// CatchingUp returns the replicas out of sync that can get back in sync by themselves: on live
// brokers, and not on a failed log dir.
func (v *View) CatchingUp(p *state.Partition) []state.BrokerID {
	return v.Online(p, p.OutOfSync())
}

// Live returns the brokers of a list that are alive.
func (v *View) Live(brokers []state.BrokerID) []state.BrokerID {
	return lists.Filter(brokers, func(id state.BrokerID) bool { return v.Alive[id] })
}

// Online returns the live brokers of a list, without those whose replica is in a failed log dir.
func (v *View) Online(p *state.Partition, brokers []state.BrokerID) []state.BrokerID {
	return state.Without(v.Live(brokers), p.Offline)
}

// LiveBrokers returns all brokers that are alive.
func (v *View) LiveBrokers() []state.BrokerID {
	return v.Live(lists.Map(v.Brokers, func(b state.Broker) state.BrokerID { return b.ID }))
}
