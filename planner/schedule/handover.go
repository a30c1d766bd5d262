package schedule

import (
	"cmp"
	"slices"
)

// A handover gives a partition another leader before its copy starts. The leader sends the data, so without
// handovers a draining broker must send all partitions that it leads.
const (
	// Clients notice each leader change. So handovers must shorten a run both by this fraction and by this
	// many seconds.
	minHandoverGain    = 0.1
	minHandoverSeconds = 30
	// senderShare is how much a broker keeps to send, as a fraction of what the busiest receiver gets. Less
	// would cost more elections and gain no time.
	senderShare = 0.8
)

// Handover says that the broker To should lead before the move with the index Move starts.
type Handover struct {
	Move int
	To   int32
}

// Handovers chooses the handovers that keep the senders from limiting the run, or none if they gain too
// little. The function successors returns the brokers that can take over the move with an index. It is called
// only for moves that remove their leader.
func Handovers(moves []*Move, successors func(move int) []int32, brokers int, l Limits) (chosen []Handover) {
	t := trafficOf(moves, brokers)
	var leaving []int
	for i, m := range moves {
		if m.NewLeader && m.Source != None {
			leaving = append(leaving, i)
		}
	}
	if len(leaving) == 0 {
		return nil
	}
	before := max(t.minSeconds(l.Rate), l.ElectionSeconds(len(leaving)))
	enough := int64(senderShare * float64(slices.Max(t.received)))
	// A broker keeps its largest partitions. They start first, so it sends while the others do, and not afterwards.
	slices.SortStableFunc(leaving, func(a, b int) int { return cmp.Compare(moves[a].Bytes, moves[b].Bytes) })
	for _, i := range leaving {
		if t.sent[moves[i].Source] <= enough {
			continue
		}
		if to := t.handOver(moves[i], successors(i)); to != None {
			chosen = append(chosen, Handover{Move: i, To: to})
		}
	}
	after := l.ElectionSeconds(len(chosen)) + max(t.minSeconds(l.Rate), l.ElectionSeconds(len(leaving)))
	if before-after < max(minHandoverGain*before, minHandoverSeconds) {
		return nil
	}
	return chosen
}

// handOver counts the copies of a move for the successor that sends least, and returns that broker. It returns
// None if that broker would then send as much as the present leader does.
func (t traffic) handOver(m *Move, successors []int32) int32 {
	bytes := m.size() * int64(len(m.To))
	if bytes == 0 || len(successors) == 0 {
		return None
	}
	to := slices.MinFunc(successors, func(a, b int32) int { return cmp.Compare(t.sent[a], t.sent[b]) })
	if t.sent[to]+bytes >= t.sent[m.Source] {
		return None
	}
	t.sent[m.Source] -= bytes
	t.sent[to] += bytes
	return to
}

// ElectionSeconds returns the sum of the pauses between the batches of a number of leader changes.
func (l Limits) ElectionSeconds(changes int) float64 {
	pauses := max(changes-1, 0) / max(l.Leaders, 1)
	return float64(pauses) * l.Every
}
