package session

import (
	"time"

	"ballast/apply/temporary"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
)

// View is the cluster as one round of a run has read it. Usually it has only metadata, and no configs or
// sizes.
//
// The Snapshot is not exactly what Kafka has returned. The session corrects it in three cases, which the fields
// Unconfirmed, CarriedOver and Ending describe.
type View struct {
	*state.Snapshot
	// At is when the view was read.
	At    time.Time
	Alive map[state.BrokerID]bool
	// MovesUnknown is true if the controller did not list the moves in progress.
	MovesUnknown bool
	// Unconfirmed marks the topics that are missing from the metadata, but whose deletion no broker has
	// confirmed. The view shows them as they were last seen.
	Unconfirmed map[string]bool
	// CarriedOver has the copies that a move took over when it got a new target. For example, the move [1 2] -> [1 3]
	// gets the target [3 4]. Kafka then lists only broker 4 as being added, although broker 3 is still copying.
	// The view puts broker 3 back into Partition.Adding. So that copy keeps its throttle and its disk space, and
	// gates do not count it as out of sync.
	CarriedOver map[state.TopicPartition][]state.BrokerID
	// Ending marks the partitions whose move is over, but whose new replica list is not known yet. The controller
	// no longer lists the move, while a broker that is behind still returns the replicas from during the move.
	// Those replicas do not tell whether the move succeeded or was cancelled. Until the metadata catches up, the
	// view shows the move as in progress, so that its copies do not look like ordinary replicas that are out of sync.
	Ending map[state.TopicPartition]bool

	// BrokerConfigs caches the broker configs that were read in this round.
	BrokerConfigs map[temporary.Key]Reading
}

// NewView returns the view of a snapshot that was read at the given time.
func NewView(snap *state.Snapshot, at time.Time) *View {
	v := &View{
		Snapshot:      snap,
		At:            at,
		Alive:         map[state.BrokerID]bool{},
		MovesUnknown:  snap.MovesUnknown(),
		Unconfirmed:   map[string]bool{},
		Ending:        map[state.TopicPartition]bool{},
		BrokerConfigs: map[temporary.Key]Reading{},
	}
	for _, b := range snap.Brokers {
		v.Alive[b.ID] = b.Alive
	}
	return v
}

// TopicNames returns the names of all topics.
func (v *View) TopicNames() []string {
	return lists.Map(v.Topics, func(t state.Topic) string { return t.Name })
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

// CatchingUp returns the replicas of a partition that are out of sync, but can recover by themselves.
// Their brokers are alive, and their log dirs have not failed.
func (v *View) CatchingUp(p *state.Partition) []state.BrokerID {
	return v.Online(p, p.OutOfSync())
}

// IsOpenRepair reports whether plans.IsOpenRepair holds for a partition.
func (v *View) IsOpenRepair(tp state.TopicPartition) bool {
	return !v.Ending[tp] && plans.IsOpenRepair(v.Snapshot, v.Partition(tp))
}

// Live returns the brokers of a list that are alive.
func (v *View) Live(brokers []state.BrokerID) []state.BrokerID {
	return lists.Filter(brokers, func(id state.BrokerID) bool { return v.Alive[id] })
}

// Online returns the brokers of a list that are alive, and whose replica of p is not in a failed log dir.
func (v *View) Online(p *state.Partition, brokers []state.BrokerID) []state.BrokerID {
	return state.Without(v.Live(brokers), p.Offline)
}

// LiveBrokers returns all brokers that are alive.
func (v *View) LiveBrokers() []state.BrokerID {
	return v.Live(lists.Map(v.Brokers, func(b state.Broker) state.BrokerID { return b.ID }))
}
