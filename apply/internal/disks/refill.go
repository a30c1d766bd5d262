package disks

import (
	"slices"

	"ballast/internal/lists"
	"ballast/state"
)

// Replicas that are out of sync also need disk space, for example after their broker has lost a disk and
// fetches everything again. This file counts that space, so that new copies do not take it.

// lagging returns, for each broker, the partitions whose replica on that broker is out of sync.
func (d *Disks) lagging() map[state.BrokerID][]state.TopicPartition {
	lagging := map[state.BrokerID][]state.TopicPartition{}
	for tp, p := range d.session.View.Partitions {
		if len(p.ISR) == len(p.Replicas) {
			continue
		}
		for _, id := range p.OutOfSync() {
			if d.session.View.Broker(id).ReplicaState(p) == state.Lagging {
				lagging[id] = append(lagging[id], tp)
			}
		}
	}
	return lagging
}

// countRefill computes LogDir.refill for each log dir of a broker: the bytes that its lagging replicas
// must still fetch. A replica that the broker has not created yet counts for the log dir with the most
// unclaimed space. Each refill lowers that space, so several such replicas spread over the log dirs.
func (d *Disks) countRefill(id state.BrokerID, lagging []state.TopicPartition) {
	for _, dir := range d.Dirs[id] {
		dir.refill = 0
	}
	openDirs := lists.Filter(d.Dirs[id], (*LogDir).Open)
	for _, tp := range lagging {
		log := d.Logs[Replica{tp, id}] // A replica that the broker has not created yet has no log dir and 0 bytes.
		dir := log.Dir
		if dir == nil && len(openDirs) > 0 {
			dir = slices.MaxFunc(openDirs, d.compareUnclaimed)
		}
		if p := d.spec.Initial.Partition(tp); p != nil && dir != nil {
			dir.refill += max(0, p.Size.Bytes-log.Bytes)
		}
	}
}
