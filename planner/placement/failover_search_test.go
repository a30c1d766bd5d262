package placement

import "testing"

// failoverLoadsOf returns the loads of three brokers without racks. Broker 0 leads all partitions.
func failoverLoadsOf(rank func(int32, int16) int32, lists ...[]int16) (*failoverLoads, []failoverPartition) {
	p := newTopicsProblem(3, 0, 1, 0)
	for _, list := range lists {
		p.Topics[0].Partitions = append(p.Topics[0].Partitions, Partition{Replicas: list, Frozen: true, ReadRate: 10})
	}
	m := newModel(p)
	f := m.loadsAfterFailures(NetworkOut, m.brokerOf)
	f.rank = rank
	var partitions []failoverPartition
	for i := range m.partitions {
		partitions = append(partitions, m.partitions[i].forFailover(NetworkOut, m.brokerOf))
	}
	return f, partitions
}

func equalRanks(int32, int16) int32 { return 0 }

func TestFollowersShareWhatTheyTakeOver(t *testing.T) {
	lowerIsBetter := func(_ int32, b int16) int32 { return int32(b) }
	for want, rank := range map[int]func(int32, int16) int32{1: equalRanks, 0: lowerIsBetter} {
		f, partitions := failoverLoadsOf(rank, []int16{0, 1, 2}, []int16{0, 1, 2})
		f.search(partitions, 0, 10)
		if reordered := int(partitions[0].list[1]+partitions[1].list[1]) - 2; reordered != want {
			t.Errorf("%v, want %d reordered", partitions, want)
		}
	}
}

func TestACopyGoesToTheBrokerThatTakesOverLeast(t *testing.T) {
	f, partitions := failoverLoadsOf(equalRanks, []int16{0, 1}, []int16{0, 1})
	p := &partitions[0]
	if !f.overloads(p, 1.1) {
		t.Fatal("broker 1 takes over all, and is not overloaded")
	}
	if to := f.redirect(p, []int16{2}, 0, func(int16) bool { return false }); to != none {
		t.Errorf("it goes to the forbidden broker %d", to)
	}
	if to := f.redirect(p, []int16{2}, 0, func(int16) bool { return true }); to != 2 || p.list[1] != 2 || f.overloads(p, 1.1) {
		t.Errorf("it goes to broker %d: %v", to, p.list)
	}
}
