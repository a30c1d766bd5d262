package plans

import (
	"slices"

	"ballast/config/diag"
)

// A gate is a check that apply makes before or during moves. A run that waits names the gate that blocks it.
// These are the gates that plans and reports name. docs/explanations/runs.md also has the rarer ones.
const (
	GateBrokersAlive = "targets_alive" // The brokers that get replicas are up.
	GateInSync       = "in_sync"       // The replicas of a move are in sync.
	GateDiskSpace    = "disk"          // A copy fits on its disk.
	GateWriteDelay   = "write_delay"   // Copies delay writes by less than max_write_delay.
)

// GatesBeforeMoves lists the gates that a batch must pass, in the order of their checks.
var GatesBeforeMoves = []string{GateBrokersAlive, GateInSync, GateDiskSpace}

// Gates returns the gates that the text of a plan lists as guarding its moves. Apply does not use this list. A gate is
// left out if it is turned off. GateDiskSpace is also left out if a size or a broker's free space is unknown, because
// that gate then cannot check every copy.
func (p *Plan) Gates() (gates []string) {
	copiesData := p.Summary.ReplicasAdded > 0 || len(p.LogDirMoves) > 0
	lacksDiskFacts := p.Estimate.UnknownSizes > 0 ||
		slices.ContainsFunc(p.Diagnostics, func(d diag.Diagnostic) bool { return d.Code == "disk_unchecked" })
	if copiesData {
		gates = append(gates, GateBrokersAlive)
	}
	if p.MovesReplicasOrLeaders() && p.waitsForSync() {
		gates = append(gates, GateInSync)
	}
	if copiesData && !lacksDiskFacts {
		gates = append(gates, GateDiskSpace)
	}
	isThrottled := p.Apply.BytesPerSecond > 0
	if copiesData && isThrottled && p.Apply.MaxWriteDelay > 0 {
		gates = append(gates, GateWriteDelay)
	}
	return gates
}

// waitsForSync reports whether any move must pass GateInSync. A move skips that gate if it only reorders followers,
// or if its partition gains live replicas and so gets safer. During the run, NeedsSync in package health decides.
// Its response can differ, because it knows which brokers are down by then.
func (p *Plan) waitsForSync() bool {
	for _, c := range p.Changes {
		for _, a := range c.Assignments {
			onlyReorders := Move{Before: a.Before, After: a.After}.OnlyReordersFollowers()
			if !p.gainsLiveReplicas(a) && !onlyReorders {
				return true
			}
		}
	}
	return false
}

// gainsLiveReplicas reports whether a move adds more replicas than it removes live ones. [1 2 3] -> [1 2 4] adds one
// replica. That is a gain if broker 3 is dead, but not if broker 3 is alive.
func (p *Plan) gainsLiveReplicas(a Assignment) bool {
	growth := len(a.After) - len(a.Before)
	return growth+p.deadReplicasRemoved(a) > 0 // Removing a dead replica lowers growth, but loses no live replica.
}

// deadReplicasRemoved counts the replicas that a move takes off dead brokers or dead log dirs.
func (p *Plan) deadReplicasRemoved(a Assignment) int {
	if !slices.Contains(a.Reasons, ReasonDead) {
		return 0
	}
	count := 0
	for _, b := range p.Brokers {
		if b.Dead && slices.Contains(a.Before, b.ID) && !slices.Contains(a.After, b.ID) {
			count++
		}
	}
	// Replicas in dead log dirs cannot be counted from the plan, but ReasonDead means that there is at least one.
	return max(count, 1)
}
