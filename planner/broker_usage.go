package planner

import (
	"slices"

	"ballast/planner/plans"
	"ballast/state"
)

// addUsage adds disk use and traffic to the broker table, and returns the forecast of the disks with the plan. The
// plan must already have its estimate, and the table its bytes. For a broker that gets copies, the disk use
// includes what producers write while the plan is applied.
func addUsage(c *clusterModel, after *state.Snapshot, p *plans.Plan) *state.DiskForecast {
	live := c.snapshot
	networkBefore, networkAfter := live.NetworkUsage(live), live.NetworkUsage(after)
	without := state.NewDiskForecast(live, newReplay(live, c.topology).snapshot(), c.declared.DiskOf)
	with := state.NewDiskForecast(live, after, c.declared.DiskOf)
	for i := range p.Brokers {
		row := &p.Brokers[i]
		row.Before.Usage = networkBefore[row.ID]
		row.After.Usage = networkAfter[row.ID]
		disk := with.Broker(row.ID)
		if disk == nil {
			continue
		}
		before := without.Broker(row.ID).Planned
		row.Before.DiskPercent = disk.Percent(before)
		if !disk.MovesUnknownSizes {
			var written int64
			if row.BytesIn > 0 {
				written = disk.WrittenIn(p.Estimate.Duration())
			}
			row.Peak.DiskPercent = disk.Percent(max(before+row.Peak.Bytes-row.Before.Bytes, disk.Planned) + written)
			row.After.DiskPercent = disk.Percent(disk.Planned + written)
		}
	}
	return with
}

// withLogDirs returns the cluster after a plan with each replica in the log dir that the plan chooses for it.
func withLogDirs(after *state.Snapshot, topo *topology, p *plans.Plan) *state.Snapshot {
	r := newReplay(after, topo)
	place := func(tp state.TopicPartition, dir state.ReplicaDir) {
		if after.Partition(tp) == nil {
			return
		}
		dirs := &r.mutableTopic(tp.Topic).Partitions[tp.Partition].LogDirs
		*dirs = append(slices.DeleteFunc(slices.Clone(*dirs), func(d state.ReplicaDir) bool { return d.Broker == dir.Broker }), dir)
		dirs.Sort()
	}
	for _, change := range p.Changes {
		for _, a := range change.Assignments {
			for _, dir := range a.LogDirs {
				place(state.TopicPartition{Topic: change.Topic, Partition: a.Partition}, dir)
			}
		}
	}
	for _, m := range p.LogDirMoves {
		place(m.TopicPartition, state.ReplicaDir{Broker: m.Broker, Path: m.To})
	}
	return r.snapshot()
}
