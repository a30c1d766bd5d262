package schedule

import (
	"cmp"
	"slices"

	"ballast/internal/lists"
)

// A handover gives a partition another leader before its copy starts. The leader sends the data, so without
// handovers a draining broker must send all partitions that it leads.
const (
	// Clients notice each leader change. So handovers must shorten a run both by this fraction and by this
	// many seconds.
	minHandoverGain    = 0.1
	minHandoverSeconds = 30
	// A broker is a bottleneck if it sends more than this fraction of the bytes that the busiest receiver gets.
	senderShare = 0.8
)

// Handover says that the broker To should lead before the move with the index Move starts.
type Handover struct {
	Move int
	To   int32
}

// Handovers chooses the handovers that keep the senders from limiting the run, or none if they gain too little. The
// function successors returns the brokers that can lead the partition of the move at the given index. It is called only
// for moves that remove their leader.
func Handovers(moves []*Move, successors func(move int) []int32, brokers int, l Limits) (chosen []Handover) {
	t := trafficOf(moves, brokers)
	var leaving []int // The indexes of the moves that remove their leader.
	for i, m := range moves {
		removesLeader := m.NewLeader && m.Source != None
		if removesLeader {
			leaving = append(leaving, i)
		}
	}
	if len(leaving) == 0 {
		return nil
	}
	secondsWithout := max(t.minSeconds(l.Rate), l.ElectionSeconds(len(leaving)))
	mostReceived := slices.Max(t.received)
	sendLimit := senderShare * float64(mostReceived)
	// isBottleneck is computed only once, so a bottleneck hands over as many leaders as it can. A move without a
	// handover would have to wait for its turn to change the leader, and could be left for the end of the run.
	isBottleneck := lists.Map(t.sent, func(bytes int64) bool { return float64(bytes) > sendLimit })
	// The largest moves come first.
	slices.SortStableFunc(leaving, func(a, b int) int { return cmp.Compare(moves[b].Bytes, moves[a].Bytes) })
	for _, i := range leaving {
		if !isBottleneck[moves[i].Source] {
			continue
		}
		if to := t.handOver(moves[i], successors(i), mostReceived); to != None {
			chosen = append(chosen, Handover{Move: i, To: to})
		}
	}
	// Each handover counts as an extra leader change, on top of the one of its move.
	leaderChanges := len(chosen) + len(leaving)
	// The calls of handOver have changed t, so it now has the traffic after the handovers.
	secondsWith := max(t.minSeconds(l.Rate), l.ElectionSeconds(leaderChanges))
	saved := secondsWithout - secondsWith
	if saved < max(minHandoverGain*secondsWithout, minHandoverSeconds) {
		return nil
	}
	return chosen
}

// handOver shifts a move's bytes in t.sent from the leader to the successor with the least to send, and returns that
// successor. It changes nothing and returns None if the successor would then send at least as much as
// the leader does now, and also more than any broker receives.
func (t *traffic) handOver(m *Move, successors []int32, mostReceived int64) int32 {
	bytes := m.size() * int64(len(m.To))
	if bytes == 0 || len(successors) == 0 {
		return None
	}
	to := slices.MinFunc(successors, func(a, b int32) int { return cmp.Compare(t.sent[a], t.sent[b]) })
	wouldSend := t.sent[to] + bytes
	isAsBusyAsLeader := wouldSend >= t.sent[m.Source]
	isBusierThanAllReceivers := wouldSend > mostReceived
	if isAsBusyAsLeader && isBusierThanAllReceivers {
		return None
	}
	t.sent[m.Source] -= bytes
	t.sent[to] += bytes
	return to
}

// ElectionSeconds returns the total pause between batches of elections, for the given number of leader changes.
func (l Limits) ElectionSeconds(changes int) float64 {
	pauses := max(changes-1, 0) / max(l.Leaders, 1)
	return float64(pauses) * l.Every
}
