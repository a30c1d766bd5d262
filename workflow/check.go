package workflow

import (
	"context"
	"time"

	"ballast/apply"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/report/check"
)

// Check checks the cluster once, or for up to some time until it passes twice in a row. Brokers
// learn of a change one after another, and the next command may ask a slower one.
func (ws *Workspace) Check(ctx context.Context, o check.Options, wait time.Duration) (*check.Report, error) {
	if err := ws.LoadForCluster(); err != nil {
		return nil, err
	}
	o.Config = ws.Declarations()
	traffic, err := ws.TrafficMeter(false)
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
			ws.View.Notice("Waiting: " + phrase.Safe(obstacle))
			announced = obstacle
		}
		passedBefore = passed

		pause := max(time.Second, time.Since(began)) // a large cluster is read less often
		if (apply.WallClock{}).Sleep(ctx, min(pause, time.Until(deadline))) != nil {
			return nil, diag.Interrupted()
		}
	}
}

// checkObstacle returns the first reason why a check has not passed, if any, and whether
// waiting can help. It can help without a connection: the bootstrap broker may be restarting.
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
func (ws *Workspace) checkOnce(ctx context.Context, traffic *TrafficMeter, o check.Options) (*check.Report, error) {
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
