package plans

import (
	"cmp"
	"slices"

	"ballast/state"
)

// LogDirMove moves a replica between two log dirs of its broker (KIP-113). The partition's
// replicas, ISR and leader stay the same.
type LogDirMove struct {
	state.TopicPartition
	Broker   state.BrokerID `json:"broker"`
	From     string         `json:"from"`
	To       string         `json:"to"`
	Bytes    *int64         `json:"bytes,omitempty"`     // left to copy; nil if unknown
	Cause    Address        `json:"cause"`               // the broker, for a drain of From, or the balance
	InFlight bool           `json:"in_flight,omitempty"` // it already runs: apply only waits for it
}

// Size returns what is left to copy.
func (m *LogDirMove) Size() state.Size {
	if m.Bytes == nil {
		return state.Size{}
	}
	return state.KnownSize(*m.Bytes)
}

// Request returns the request that starts the move.
func (m *LogDirMove) Request() state.AlterLogDir {
	return state.AlterLogDir{TopicPartition: m.TopicPartition, Broker: m.Broker, Path: m.To}
}

// CompareLogDirMoves orders moves by broker and partition.
func CompareLogDirMoves(a, b LogDirMove) int {
	return cmp.Or(cmp.Compare(a.Broker, b.Broker), a.Compare(b.TopicPartition))
}

// LogDirMovesInFlight returns the moves between log dirs that a cluster shows, without sizes and
// causes.
func LogDirMovesInFlight(s *state.Snapshot) (moves []LogDirMove) {
	for tp, p := range s.Partitions {
		for id, future := range p.Future {
			moves = append(moves, LogDirMove{TopicPartition: tp, Broker: id, From: p.LogDirs.On(id), To: future.Path, InFlight: true})
		}
	}
	slices.SortFunc(moves, CompareLogDirMoves)
	return moves
}

// LogDir is a log dir before and after a plan. Used bytes are those of the volume, including
// other data. Without a known capacity, they are those of the replicas.
type LogDir struct {
	Path       string `json:"path"`
	TotalBytes int64  `json:"total_bytes,omitempty"` // 0 if unknown
	UsedBefore int64  `json:"used_bytes_before"`
	UsedAfter  int64  `json:"used_bytes_after"`
	Offline    bool   `json:"offline,omitempty"`
	Closed     bool   `json:"closed,omitempty"` // it gets no replicas: its block empties it
}

// ClosesLogDir reports whether the configuration keeps new replicas out of a log dir.
func (p *Plan) ClosesLogDir(id state.BrokerID, path string) bool {
	return slices.ContainsFunc(p.Brokers, func(b Broker) bool {
		return b.ID == id && slices.ContainsFunc(b.LogDirs, func(d LogDir) bool { return d.Path == path && d.Closed })
	})
}

// addLogDirMoves adds a step for each broker and cause. It comes after the moves of the broker's
// partitions: they free the space, and would compete for its disks.
func (o *stepBuilder) addLogDirMoves(moves []LogDirMove) {
	if len(moves) == 0 {
		return
	}
	reassigns := map[state.BrokerID][]int{}
	for _, id := range o.reassigns {
		for _, m := range o.step(id).Moves {
			for _, broker := range slices.Concat(m.Before, m.After) {
				reassigns[broker] = append(reassigns[broker], id)
			}
		}
	}
	type group struct {
		broker state.BrokerID
		cause  Address
	}
	steps := map[group]int{}
	for _, m := range moves {
		g := group{broker: m.Broker, cause: m.Cause}
		if steps[g] == 0 {
			step := Step{Kind: MoveLogDir, Address: m.Cause, Broker: &g.broker, Throttle: o.settings.BytesPerSecond}
			steps[g] = o.add(step, append(reassigns[m.Broker], o.lastDeletion)...)
		}
		step := o.step(steps[g])
		step.LogDirMoves = append(step.LogDirMoves, m)
		step.Bytes += m.Size().Bytes
	}
}

// LogDirBytes returns what the moves between log dirs copy, as far as sizes are known.
func (p *Plan) LogDirBytes() int64 {
	var sum int64
	for i := range p.LogDirMoves {
		sum += p.LogDirMoves[i].Size().Bytes
	}
	return sum
}
