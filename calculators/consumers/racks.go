package consumers

import (
	"math"
	"slices"

	"ballast/state"
)

// looksAtRacks reports whether an assignor would consider the racks of members and replicas
// (KIP-881, AbstractPartitionAssignor.useRackAwareAssignment). Predict does not simulate that, so
// its result would be wrong. The roundrobin assignor never considers racks. The range assignor
// decides for each topic, and the sticky assignors decide for all topics together.
func looksAtRacks(a Assignor, g *state.Group, s *state.Snapshot) bool {
	reportsRack := func(m state.GroupMember) bool { return m.Rack != "" }
	if a == RoundRobin || !slices.ContainsFunc(g.Members, reportsRack) {
		return false
	}
	memberRacks := map[string]bool{}
	topics := []string{}
	for i := range g.Members {
		memberRacks[g.Members[i].Rack] = true
		topics = append(topics, g.Members[i].Topics...)
	}
	slices.Sort(topics)
	topics = slices.Compact(topics)
	rackOf := map[state.BrokerID]string{}
	for i := range s.Brokers {
		rackOf[s.Brokers[i].ID] = s.Brokers[i].Rack
	}
	if a == Range {
		return slices.ContainsFunc(topics, func(name string) bool { return racksMatter(memberRacks, rackOf, s, name) })
	}
	return racksMatter(memberRacks, rackOf, s, topics...)
}

// racksMatter reports whether racks can change the assignment of these topics. Two things must be true:
//   - A member is in a rack that has a replica of the topics.
//   - The partitions are not all in the same racks. For example, one is in racks a and b, and another in b and c.
func racksMatter(
	memberRacks map[string]bool, rackOf map[state.BrokerID]string, s *state.Snapshot, topics ...string,
) bool {
	usedRacks := map[string]bool{}
	hasMemberInUsedRack := false
	fewestRacksOfPartition := math.MaxInt
	for _, name := range topics {
		t := s.Topic(name)
		if t == nil {
			continue
		}
		for i := range t.Partitions {
			racks := map[string]bool{}
			for _, id := range t.Partitions[i].Replicas {
				if rack := rackOf[id]; rack != "" {
					racks[rack] = true
					usedRacks[rack] = true
					hasMemberInUsedRack = hasMemberInUsedRack || memberRacks[rack]
				}
			}
			fewestRacksOfPartition = min(fewestRacksOfPartition, len(racks))
		}
	}
	// The racks of each partition are a subset of usedRacks. So all partitions are in the same racks, unless one of them
	// is in fewer racks than usedRacks has.
	somePartitionLacksUsedRack := fewestRacksOfPartition < len(usedRacks)
	return hasMemberInUsedRack && somePartitionLacksUsedRack
}
