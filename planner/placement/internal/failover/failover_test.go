package failover

import (
	"slices"
	"testing"
)

// loadsOf returns the loads of three brokers without racks. Broker 0 leads all partitions.
func loadsOf(rank func(int32, int16) int32, lists ...[]int16) (*Loads, []Partition) {
	var partitions []Partition
	for i, list := range lists {
		partitions = append(partitions, Partition{ID: int32(i), List: list, Read: 10})
	}
	brokers := slices.Repeat([]Broker{{Weight: 1, Rack: none, Alive: true, Usable: true, Leads: true}}, 3)
	return New(brokers, 0, slices.Values(partitions), rank), partitions
}

func equalRanks(int32, int16) int32 { return 0 }

func TestFollowersShareWhatTheyTakeOver(t *testing.T) {
	lowerIsBetter := func(_ int32, b int16) int32 { return int32(b) }
	for want, rank := range map[int]func(int32, int16) int32{1: equalRanks, 0: lowerIsBetter} {
		f, partitions := loadsOf(rank, []int16{0, 1, 2}, []int16{0, 1, 2})
		f.Search(partitions, 0, 10)
		if reordered := int(partitions[0].List[1]+partitions[1].List[1]) - 2; reordered != want {
			t.Errorf("%v, want %d reordered", partitions, want)
		}
	}
}

func TestACopyGoesToTheBrokerThatTakesOverLeast(t *testing.T) {
	f, partitions := loadsOf(equalRanks, []int16{0, 1}, []int16{0, 1})
	p := &partitions[0]
	if !f.Overloads(p, 1.1) {
		t.Fatal("broker 1 takes over all, and is not overloaded")
	}
	if to := f.Redirect(p, []int16{2}, 0, func(int16) bool { return false }); to != none {
		t.Errorf("it goes to the forbidden broker %d", to)
	}
	if to := f.Redirect(p, []int16{2}, 0, func(int16) bool { return true }); to != 2 || p.List[1] != 2 || f.Overloads(p, 1.1) {
		t.Errorf("it goes to broker %d: %v", to, p.List)
	}
}
