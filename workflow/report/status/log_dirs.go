package status

import (
	"ballast/apply/journal"
	"ballast/planner/plans"
	"ballast/state"
)

// LogDir is a log dir of a broker. TotalBytes and UsableBytes are those of its volume, and are nil if unknown.
type LogDir struct {
	Path        string `json:"path"`
	TotalBytes  *int64 `json:"total_bytes,omitempty"`
	UsableBytes *int64 `json:"usable_bytes,omitempty"`
	Offline     bool   `json:"offline"`

	// The remaining fields are set only for an online log dir of a broker that has several.
	Replicas   *int `json:"replicas,omitempty"`
	Cordoned   bool `json:"cordoned,omitempty"`
	NearlyFull bool `json:"nearly_full,omitempty"`
}

// LogDirMove is a move in progress between two log dirs of a broker.
type LogDirMove struct {
	state.TopicPartition
	Broker state.BrokerID `json:"broker"`
	From   string         `json:"from"`
	To     string         `json:"to"`
	// Bytes is how much is copied so far.
	Bytes int64 `json:"bytes"`
	// LeaderBytes is the size of the leader's replica, or nil if unknown.
	LeaderBytes *int64 `json:"leader_bytes,omitempty"`
	// Ours is true if the journal shows that ballast started the move.
	Ours bool `json:"ours"`
}

// addLogDirs adds the log dirs of the report's brokers, and the moves between them.
func (rep *Report) addLogDirs(snap *state.Snapshot, recorded *journal.State) {
	replicas := map[state.ReplicaDir]int{}
	for _, p := range snap.Partitions {
		for _, dir := range p.LogDirs { // p.LogDirs covers only the brokers with several log dirs.
			replicas[dir]++
		}
	}
	for i := range rep.Brokers {
		b := &rep.Brokers[i]
		dirs := snap.Broker(b.ID).LogDirs
		for _, d := range dirs {
			s := LogDir{Path: d.Path, TotalBytes: knownBytes(d.Total), UsableBytes: knownBytes(d.Usable), Offline: d.Offline}
			if len(dirs) > 1 && !d.Offline {
				s.Replicas = new(replicas[state.ReplicaDir{Broker: b.ID, Path: d.Path}])
				s.Cordoned = d.Cordoned
				s.NearlyFull = d.NearlyFull()
			}
			b.LogDirs = append(b.LogDirs, s)
		}
	}
	for _, m := range plans.LogDirMovesInFlight(snap) {
		p := snap.Partition(m.TopicPartition)
		rep.LogDirMoves = append(rep.LogDirMoves, LogDirMove{
			TopicPartition: m.TopicPartition,
			Broker:         m.Broker,
			From:           m.From,
			To:             m.To,
			Bytes:          p.Future[m.Broker].Bytes,
			LeaderBytes:    knownBytes(p.Size),
			Ours:           recorded.HasLogDirMove(m.Request()),
		})
	}
}

// addLogDirMove adds a planned move between log dirs to the progress. The argument live is nil if the cluster
// does not show the partition.
func (p *Progress) addLogDirMove(m plans.LogDirMove, live *state.Partition) {
	planned := m.Size().Bytes
	p.Moves++
	p.Bytes += planned
	if live == nil {
		return
	}
	if live.LogDirs.On(m.Broker) == m.To {
		p.MovesDone++
		p.BytesDone += planned
	} else {
		// Kafka calls the copy in the new log dir a future replica. Before the move starts, there is none, which adds 0.
		p.BytesDone += min(live.Future[m.Broker].Bytes, planned)
	}
}
