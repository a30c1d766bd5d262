package workflow

import (
	"context"
	"time"

	"ballast/planner/findings"
	"ballast/state"
)

// WarnOfUnguardedDisks reads the cluster and its traffic. It warns of the disks that could fill during a pause of
// the given length, while no run watches them. It also warns if it cannot check the disks.
func (c *Cluster) WarnOfUnguardedDisks(ctx context.Context, length time.Duration) {
	snap, err := c.traffic.read(ctx, c.Client)
	if err != nil {
		// The snapshot is needed only for the disks, so any failure is reported as log dirs that could not be read.
		c.ws.show(unreadWarnings(state.PartLogDirs, err)...)
		return
	}
	c.ws.showFindings(findings.UnguardedDisks(c.ws.declarations(), snap, length)...)
}
