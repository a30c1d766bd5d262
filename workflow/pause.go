package workflow

import (
	"context"
	"errors"
	"time"

	"ballast/planner/findings"
	"ballast/state"
)

// WarnOfUnguardedDisks reads the cluster and its traffic. It warns of the disks
// that could fill during a pause of the given length. It also warns if that is unknown.
func (c *Cluster) WarnOfUnguardedDisks(ctx context.Context, length time.Duration) {
	snap, err := c.traffic.read(ctx, c.Client)
	if err != nil {
		c.ws.show(unreadWarnings(state.PartLogDirs, err)...)
		return
	}
	c.ws.showFindings(findings.UnguardedDisks(c.ws.declarations(), snap, length)...)
}

// CheckController reports whether the controller answers within 15 seconds. If not, it shows an error.
func (c *Cluster) CheckController(ctx context.Context) bool {
	c.Client.LimitWaitForController(controllerTimeout)
	if _, err := c.Client.Reassignments(ctx); !errors.Is(err, state.ErrNoController) {
		return true
	}
	cause := findings.NoController
	cause.Detail += " To wait for a slow controller, add -lock-timeout 5m."
	c.ws.showFindings(cause)
	return false
}
