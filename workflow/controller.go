package workflow

import (
	"context"
	"time"

	"ballast/config/diag"
	"ballast/planner/findings"
	"ballast/state"
)

// This file makes commands fail if the cluster has no controller. The brokers still respond, but from metadata that no
// longer changes, so a plan or a drift report would be a false all-clear.

// These timeouts limit how long a command waits for the controller. Once an apply has begun to run its steps, it waits
// up to gate_timeout instead.
const (
	// controllerTimeout outlasts a busy or restarting controller, and the default session of ZooKeeper, which is 18 s.
	controllerTimeout = 25 * time.Second
	// urgentControllerTimeout is for status and pause. They go on without a controller, so a false alarm costs little.
	urgentControllerTimeout = 15 * time.Second
)

// RequireController is for commands that must stop without a controller, such as cancel. It returns an error if no
// controller responds in time. It returns nil if the cluster denies or does not support the request that checks the
// controller. It can also return nil if ctx ends first.
//
// The time limit is that of c.Client. The workspace sets it to controllerTimeout when it connects to a real cluster.
func (c *Cluster) RequireController(ctx context.Context) error { return c.ws.requireController(ctx) }

func (ws *workspace) requireController(ctx context.Context) error {
	if err := ws.Client.CheckController(ctx); err != nil {
		return ReadError(ctx, err)
	}
	return nil
}

// ProbeControllerUrgently is for pause, which goes on without a controller. It shows an error and returns false if no
// controller responds within urgentControllerTimeout. It returns true if ctx ends first, because an interruption says
// nothing about the controller.
//
// It also changes c.Client: all later reads wait at most urgentControllerTimeout for the controller.
func (c *Cluster) ProbeControllerUrgently(ctx context.Context) bool {
	c.Client.LimitWaitForController(urgentControllerTimeout)
	err := c.Client.CheckController(ctx)
	if err == nil || ctx.Err() != nil {
		return true
	}
	d := diag.FromError(ReadError(ctx, err), "")
	// With -lock-timeout, pause skips this probe, and gives the controller the full timeout of an ordinary read.
	d.Detail += " To wait for a slow controller, add -lock-timeout 5m."
	c.ws.show(d)
	return false
}

// controllerError returns an error if the unread parts of a cluster show that it has no controller, and otherwise nil.
func controllerError(unread ...state.Unread) error {
	found, _ := findings.MissingController(unread)
	if len(found) == 0 {
		return nil
	}
	return &diag.Failure{Diagnostic: findings.Diagnostics(found)[0]}
}
