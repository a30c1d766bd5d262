package workflow

import (
	"context"
	"time"

	"ballast/apply"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/workflow/report/check"
)

// Check returns the report of `ballast check` for the live cluster or the snapshot file. It waits up to the
// given time for a live cluster to pass. It fails if there is no verdict, such as for an unreachable cluster.
func Check(ctx context.Context, o Options, asked check.Options, wait time.Duration) (*check.Report, error) {
	ws := newWorkspace(o)
	defer ws.Close()
	if len(asked.WithoutSites) > 0 {
		ws.NeedOnly("broker", "site")
	} else {
		ws.NeedOnly("broker")
	}
	if o.Snapshot == "" {
		return ws.checkLive(ctx, asked, wait)
	}
	if wait > 0 {
		return nil, diag.Fail("-wait and -snapshot cannot be used together", "A snapshot does not change. Leave out one of them.")
	}
	snap, err := ws.ReadWithUsers(ctx)
	if err != nil {
		return nil, err
	}
	asked.Config = ws.Declarations()
	return check.Make(check.Observation{Snapshot: snap, FromFile: true}, asked)
}

// checkLive reads the cluster and checks it. It repeats the check until it passes
// twice in a row, for at most the duration in the argument wait. One pass is not enough: brokers learn of a
// change one after another, and the next command could ask a slower broker.
func (ws *workspace) checkLive(ctx context.Context, o check.Options, wait time.Duration) (*check.Report, error) {
	if err := ws.LoadForCluster(); err != nil {
		return nil, err
	}
	o.Config = ws.Declarations()
	traffic, err := ws.trafficMeter(false)
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(wait)
	passedBefore := false
	announced := ""
	for {
		began := time.Now()
		r, err := ws.checkOnce(ctx, traffic, o)
		passed := err == nil && r.OK
		obstacle, isTemporary := checkObstacle(r, err)
		passedTwice := passed && passedBefore
		canWait := isTemporary && time.Now().Before(deadline)
		if passedTwice || !canWait {
			return r, err
		}
		if !passed && obstacle != announced {
			ws.Options.View.Notice("Waiting: " + phrase.Safe(obstacle))
			announced = obstacle
		}
		passedBefore = passed

		// A cluster that takes long to read gets longer pauses.
		pause := max(time.Second, time.Since(began))
		if (apply.WallClock{}).Sleep(ctx, min(pause, time.Until(deadline))) != nil {
			return nil, diag.Interrupted()
		}
	}
}

// checkObstacle returns the first reason why a check has failed, or "", and reports whether waiting can help.
// A failed connection is temporary, because the bootstrap broker can be restarting.
func checkObstacle(r *check.Report, err error) (obstacle string, isTemporary bool) {
	switch {
	case err != nil:
		d := diag.FromError(err, "")
		return d.Summary, d.Code == CodeUnreachable
	case r.OK:
		return "", true
	}
	return r.Reasons[0].Summary, !r.FailsPermanently()
}

// checkOnce connects to the cluster, reads it and checks it.
func (ws *workspace) checkOnce(ctx context.Context, traffic *trafficMeter, o check.Options) (*check.Report, error) {
	client, err := Dial(ctx, ws.Options.Connect, ws.Loaded.Desired)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var seen check.Observation
	seen.Snapshot, err = traffic.read(ctx, client)
	if err == nil {
		seen.Voters, seen.VotersErr = client.Voters(ctx)
	}
	switch {
	case ctx.Err() != nil:
		return nil, diag.Interrupted()
	case isConnectionFailure(err):
		return nil, ReadError(ctx, err)
	case err != nil:
		return check.Unreadable(client.ClusterID(), time.Now().UTC(), o, err), nil
	}
	return check.Make(seen, o)
}
