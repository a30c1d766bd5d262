package planner

import (
	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// addUsage adds disk use and traffic to the broker table, which must already have its bytes before, at the peak
// and after. New partitions add nothing, since they have no records and no clients yet.
func addUsage(d *config.Desired, topo *topology, before, after *state.Snapshot, table []plans.Broker) {
	loadsBefore := before.Loads()
	networkBefore := before.NetworkUsage(before)
	networkAfter := before.NetworkUsage(after)
	unpredictable := movesUnknownSizes(before, after)
	lostBefore := onFailedDisks(topo, before)
	lostAfter := onFailedDisks(topo, after)
	for i := range table {
		row := &table[i]
		now := loadsBefore[row.ID]
		percentAt := func(bytes int64) *float64 {
			return topo.brokers[i].DiskPercent(now, bytes-now.Bytes, d.DeclaredBroker(row.ID).Disk)
		}
		row.Before.Usage = networkBefore[row.ID]
		row.After.Usage = networkAfter[row.ID]
		row.Before.DiskPercent = percentAt(row.Before.Bytes)
		if !unpredictable[row.ID] {
			row.Peak.DiskPercent = percentAt(row.Peak.Bytes)
			row.After.DiskPercent = percentAt(row.After.Bytes + lostBefore[row.ID] - lostAfter[row.ID])
		}
	}
}

// movesUnknownSizes returns the brokers that get or lose a replica of unknown size.
func movesUnknownSizes(before, after *state.Snapshot) map[state.BrokerID]bool {
	brokers := map[state.BrokerID]bool{}
	for _, t := range before.Topics {
		remaining := after.Topic(t.Name)
		for i := range t.Partitions {
			p := &t.Partitions[i]
			if p.Size.Known {
				continue
			}
			var target []state.BrokerID
			if remaining != nil {
				target = remaining.Partitions[i].Target()
			}
			for _, id := range append(state.Without(target, p.Replicas), state.Without(p.Replicas, target)...) {
				brokers[id] = true
			}
		}
	}
	return brokers
}

// onFailedDisks returns the bytes of each live broker's offline replicas. Removing these replicas frees no space
// on the disks that still work.
func onFailedDisks(topo *topology, s *state.Snapshot) map[state.BrokerID]int64 {
	bytes := map[state.BrokerID]int64{}
	for _, p := range s.Partitions {
		for _, id := range topo.alive(p.Offline) {
			bytes[id] += p.Size.Bytes
		}
	}
	return bytes
}
