package kafkaplacer

import (
	"cmp"
	"errors"
	"fmt"
	"slices"

	"ballast/state"
)

// Classic places partitions like AdminUtils.assignReplicasToBrokers, the
// allocator of clusters with ZooKeeper. Kafka has it up to 4.0, and many tools
// follow it.
type Classic struct {
	// Brokers has the live brokers. Their order matters if they have no racks.
	Brokers []state.Broker
	// Partitions is how many partitions to place.
	Partitions int
	RF         int
	// Start is the index of the leader of partition 0 in the list of brokers. That list is Brokers, or with racks the
	// result of alternateRacks.
	Start int
	// Shift is how many brokers of the list are skipped between a partition's leader and its second replica.
	// It grows by one at each placed partition that starts another pass over the brokers: with 3 brokers, at
	// partitions 3, 6 and so on. The partitions below First do not count. With racks, Kafka multiplies the shift by
	// the number of racks. If the racks are of equal size, each step of the shift then skips one broker of each rack.
	Shift int
	// First is the id of the first partition to place, which is the number of partitions that
	// already exist.
	First int
}

// Errors for requests that Kafka refuses. Only Classic returns errSomeRacks.
var (
	errNoPartitions = errors.New("the number of partitions must be above 0")
	errSomeRacks    = errors.New("some brokers have a rack and some have none")
)

// Place returns the replica lists of partitions First, First+1, and so on,
// leader first. It returns an error if Kafka would refuse.
func (c Classic) Place() ([][]state.BrokerID, error) {
	if err := c.check(); err != nil {
		return nil, err
	}
	brokers := c.Brokers
	racks := countRacks(brokers)
	if racks > 0 {
		brokers = alternateRacks(brokers)
	}
	lists := make([][]state.BrokerID, 0, c.Partitions)
	n := len(brokers)
	shift := c.Shift
	for p := c.First; p < c.First+c.Partitions; p++ {
		startsNextPass := p > 0 && p%n == 0
		if startsNextPass {
			shift++
		}
		leader := (p + c.Start) % n
		if racks > 0 {
			lists = append(lists, placeAcrossRacks(brokers, racks, leader, shift*racks, c.RF))
		} else {
			lists = append(lists, placeInTurn(brokers, leader, shift, c.RF))
		}
	}
	return lists, nil
}

func (c Classic) check() error {
	switch {
	case c.Partitions < 1:
		return errNoPartitions
	case c.RF < 1 || c.RF > len(c.Brokers):
		return fmt.Errorf("replication factor %d must be between 1 and the number of brokers (%d)", c.RF, len(c.Brokers))
	case c.Start < 0 || c.Shift < 0 || c.First < 0:
		return errors.New("start index, shift and first partition must not be negative")
	}
	someLackRack := slices.ContainsFunc(c.Brokers, func(b state.Broker) bool { return b.Rack == "" })
	if someLackRack && countRacks(c.Brokers) > 0 {
		return errSomeRacks
	}
	return nil
}

// countRacks returns the number of racks, 0 if the brokers have none.
func countRacks(brokers []state.Broker) int {
	names := map[string]bool{}
	for _, b := range brokers {
		if b.Rack != "" {
			names[b.Rack] = true
		}
	}
	return len(names)
}

// alternateRacks orders brokers so that each rack takes its turn: racks by name,
// and the brokers of a rack by id. For example, racks a = [1 2 3] and b = [4 5] give [1 4 2 5 3].
func alternateRacks(brokers []state.Broker) []state.Broker {
	sorted := slices.SortedFunc(slices.Values(brokers), func(a, b state.Broker) int {
		return cmp.Or(cmp.Compare(a.Rack, b.Rack), cmp.Compare(a.ID, b.ID))
	})
	// The first broker of each rack is in round 0, the second in round 1, and so on.
	round := make(map[state.BrokerID]int, len(sorted))
	seenInRack := map[string]int{}
	for _, b := range sorted {
		round[b.ID] = seenInRack[b.Rack]
		seenInRack[b.Rack]++
	}
	slices.SortStableFunc(sorted, func(a, b state.Broker) int { return cmp.Compare(round[a.ID], round[b.ID]) })
	return sorted
}

// follower returns the index of a partition's i-th follower among n brokers. It never returns the index of the leader.
// With 4 brokers, leader 0 and shift 1, the followers for i = 0, 1 and 2 are 2, 3 and 1. n must be at least 2.
func follower(leader, shift, i, n int) int {
	distance := 1 + (shift+i)%(n-1) // from 1 to n-1
	return (leader + distance) % n
}

// placeInTurn places a partition on brokers without racks.
func placeInTurn(brokers []state.Broker, leader, shift, rf int) []state.BrokerID {
	list := []state.BrokerID{brokers[leader].ID}
	for i := range rf - 1 {
		list = append(list, brokers[follower(leader, shift, i, len(brokers))].ID)
	}
	return list
}

// placeAcrossRacks places a partition on brokers with racks. It skips racks that already have a replica of the
// partition, until all racks have one.
//
// The loop ends because follower cycles through all brokers except the leader, and rf is at most the number of brokers.
func placeAcrossRacks(brokers []state.Broker, racks, leader, shift, rf int) []state.BrokerID {
	list := []state.BrokerID{brokers[leader].ID}
	used := map[string]bool{brokers[leader].Rack: true}
	for i := 0; len(list) < rf; i++ {
		b := brokers[follower(leader, shift, i, len(brokers))]
		rackAllows := !used[b.Rack] || len(used) == racks
		if rackAllows && !slices.Contains(list, b.ID) {
			list = append(list, b.ID)
			used[b.Rack] = true
		}
	}
	return list
}
