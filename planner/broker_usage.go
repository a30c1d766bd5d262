package planner

import (
	"ballast/planner/plans"
	"ballast/state"
)

// addUsage adds disk use and traffic to the broker table, and returns the forecast of the disks with the plan. For a
// broker that gets copies, the disk use includes what producers write during the run. Call estimateRun first.
func addUsage(c *clusterModel, after *state.Snapshot, p *plans.Plan) *state.DiskForecast {
	live := c.snapshot
	// Both use the live rates. The argument gives the placement of the replicas.
	networkBefore, networkAfter := live.NetworkUsage(live), live.NetworkUsage(after)
	// Moves in flight end even without the plan, so the Before column of the disks includes them.
	afterMovesInFlight := replayAfterMovesInFlight(live, c.topology).snapshot()
	withoutPlan := state.NewDiskForecast(live, afterMovesInFlight, c.declared.DiskOf)
	withPlan := state.NewDiskForecast(live, after, c.declared.DiskOf)
	for i := range p.Brokers {
		row := &p.Brokers[i]
		row.Before.Usage = networkBefore[row.ID]
		row.After.Usage = networkAfter[row.ID]
		disk := withPlan.Broker(row.ID)
		if disk == nil {
			continue
		}
		usedWithoutPlan := withoutPlan.Broker(row.ID).Planned
		row.Before.DiskPercent = disk.Percent(usedWithoutPlan)
		if disk.MovesUnknownSizes {
			continue // The disk use at the peak and after the plan is unknown.
		}
		var written int64
		if row.BytesIn > 0 {
			written = disk.WrittenIn(p.Estimate.Duration())
		}
		usedWithPlan := disk.Planned
		peakReplicaGrowth := row.Peak.Bytes - row.Before.Bytes
		usedAtPeak := max(usedWithoutPlan+peakReplicaGrowth, usedWithPlan)
		row.Peak.DiskPercent = disk.Percent(usedAtPeak + written)
		row.After.DiskPercent = disk.Percent(usedWithPlan + written)
	}
	return withPlan
}
