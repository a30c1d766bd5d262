package schedule

// A handover is the election of a partition's new leader before its copy starts, instead of
// afterwards. Handovers are planned only if they shorten a run both by this fraction and by this
// many seconds. Otherwise each leader stays until its copy has ended, so a cancelled move leaves
// the leader unchanged.
const (
	minHandoverGain    = 0.1
	minHandoverSeconds = 30
)

// Handovers returns the indexes of the moves whose Successor should become the leader before the
// copy starts. The leader sends the data, so without handovers a draining broker must send all
// partitions that it leads. A handover adds no leader change: it only makes a planned change
// earlier. The throttle is in bytes per second, and 0 means no throttle.
func Handovers(moves []*Move, brokers int, throttle int64) (chosen []int) {
	t := trafficOf(moves, brokers)
	before := t.minSeconds(throttle)
	for i, m := range moves {
		if !m.NewLeader || m.Successor == None {
			continue
		}
		if bytes := m.size() * int64(len(m.To)); bytes > 0 && t.sent[m.Successor]+bytes < t.sent[m.Source] {
			t.sent[m.Source] -= bytes
			t.sent[m.Successor] += bytes
			chosen = append(chosen, i)
		}
	}
	if gain := before - t.minSeconds(throttle); gain < max(minHandoverGain*before, minHandoverSeconds) {
		return nil
	}
	return chosen
}
