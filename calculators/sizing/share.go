package sizing

import (
	"maps"
	"slices"
	"sort"

	"ballast/planner/placement"
)

// share is what a broker gets of the topic, at most.
type share struct {
	replicas  int64
	leaders   int64
	followers int // of each partition that it leads
}

// byRack returns the indexes of brokers by rack, without brokers that have none.
func byRack(brokers []Broker) (racks [][]int) {
	byName := map[string][]int{}
	for i, b := range brokers {
		if b.Rack != "" {
			byName[b.Rack] = append(byName[b.Rack], i)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		racks = append(racks, byName[name])
	}
	return racks
}

// asOneRack is like byRack if racks do not matter.
func asOneRack(brokers []Broker) [][]int {
	all := make([]int, len(brokers))
	for i := range all {
		all[i] = i
	}
	return [][]int{all}
}

// spread places partitions evenly: at most one replica of a partition per broker,
// and floor or ceil of rf/racks per rack. It returns false if that is impossible.
//
// The method is water-filling: it finds the lowest level, in replicas per unit of weight, at
// which all replicas fit. A rack that reaches its maximum before that stays at a lower level.
func spread(brokers []Broker, racks [][]int, partitions, rf int) ([]share, bool) {
	if len(racks) == 0 || rf > len(brokers) {
		return nil, false
	}
	p := int64(partitions)
	perRack := placement.EvenBound(int16(rf), int16(len(racks)))
	minPerRack := int64(perRack.Min) * p
	maxPerRack := int64(perRack.Max) * p
	fits := func(level int64) bool {
		sum := int64(0)
		for _, rack := range racks {
			room := capacity(brokers, rack, level, p)
			if room < minPerRack {
				return false
			}
			sum += min(room, maxPerRack)
		}
		return sum >= p*int64(rf)
	}
	level := lowestLevel(p, fits)
	if !fits(level) {
		return nil, false
	}
	totalWeight := int64(0)
	for _, b := range brokers {
		totalWeight += weight(b)
	}
	hasWeights := slices.ContainsFunc(brokers, func(b Broker) bool { return weight(b) != weight(brokers[0]) })
	out := make([]share, len(brokers))
	for _, rack := range racks {
		inRack := min(capacity(brokers, rack, level, p), maxPerRack)
		rackLevel := lowestLevel(p, func(level int64) bool { return capacity(brokers, rack, level, p) >= inRack })
		for _, b := range rack {
			replicas := replicasAt(brokers[b], rackLevel, p)
			if roundedUp := min(p, ceilDiv(p*int64(rf)*weight(brokers[b]), totalWeight)); hasWeights && roundedUp == replicas+1 {
				replicas = roundedUp // placement can round up the share of any broker
			}
			leaders := min(replicas, ceilDiv(p*weight(brokers[b]), totalWeight))
			out[b] = share{replicas: replicas, leaders: leaders, followers: rf - 1}
		}
	}
	return out, true
}

func weight(b Broker) int64 { return int64(max(1, b.Weight)) }

// levelScale is the level of one replica per unit of weight. Levels need fractions, since a
// weight can be far larger than the number of partitions.
const levelScale = 1 << 16

// replicasAt returns a broker's replicas at a level. It rounds to the nearest number (Sainte-Laguë).
func replicasAt(b Broker, level, partitions int64) int64 {
	return min((level*weight(b)+levelScale/2)/levelScale, partitions)
}

// capacity returns how many replicas the brokers of a rack hold at a level.
func capacity(brokers []Broker, rack []int, level, partitions int64) (sum int64) {
	for _, b := range rack {
		sum += replicasAt(brokers[b], level, partitions)
	}
	return sum
}

// lowestLevel returns the lowest level that is enough. If none is, it returns one at which each
// broker holds all partitions.
func lowestLevel(partitions int64, isEnough func(level int64) bool) int64 {
	return int64(sort.Search(int(partitions*levelScale), func(level int) bool { return isEnough(int64(level)) }))
}
