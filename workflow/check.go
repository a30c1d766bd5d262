package workflow

import (
	"context"
	"slices"
	"time"

	"ballast/apply"
	"ballast/config/diag"
	"ballast/internal/phrase"
	"ballast/state"
	"ballast/workflow/report/check"
)

// Check returns the report of `ballast check` for the live cluster or the snapshot file. It waits up to the
// given time for a live cluster to pass. It fails if there is no verdict, such as for an unreachable cluster.
func Check(ctx context.Context, o Options, asked check.Options, wait time.Duration) (*check.Report, error) {
	ws := newWorkspace(o)
	defer ws.close()
	if len(asked.WithoutSites) > 0 {
		ws.needOnly("broker", "site")
	} else {
		ws.needOnly("broker")
	}
	if o.Snapshot == "" {
		return ws.checkLive(ctx, asked, wait)
	}
	if wait > 0 {
		return nil, diag.Fail("-wait and -snapshot cannot be used together",
			"A snapshot does not change. Leave out one of the two flags.")
	}
	snap, err := ws.readWithUsers(ctx)
	if err != nil {
		return nil, err
	}
	asked.Config = ws.declarations()
	return check.Make(check.Observation{Snapshot: snap, FromFile: true}, asked)
}

// checkLive reads the cluster and checks it. It repeats the check until it passes
// twice in a row, for at most the duration in the argument wait. One pass is not enough: brokers learn of a
// change one after another, and the next command could ask a slower broker.
func (ws *workspace) checkLive(ctx context.Context, o check.Options, wait time.Duration) (*check.Report, error) {
	if err := ws.loadForCluster(); err != nil {
		return nil, err
	}
	o.Config = ws.declarations()
	traffic, err := ws.trafficMeter(measureOnRequest)
	if err != nil {
		return nil, err
	}
	c := &liveCheck{ws: ws, traffic: traffic, options: o}
	deadline := time.Now().Add(wait)
	passedBefore := false
	announced := ""
	for {
		began := time.Now()
		isLast := !began.Before(deadline)
		r, err := c.next(ctx, isLast)
		passed := err == nil && r.OK
		obstacle, isTemporary := checkObstacle(r, err)
		passedTwice := passed && passedBefore
		// A quick check never decides the result, so a full one follows it even after the deadline.
		canWait := isTemporary && (c.wasQuick || time.Now().Before(deadline))
		if passedTwice || !canWait {
			if err == nil && slices.ContainsFunc(r.Reasons, func(f check.Finding) bool { return f.Remedies != nil }) {
				ws.noteJournalHealth(c.failed)
				ws.readObstacles(ctx)
			}
			return r, err
		}
		if !passed && obstacle != announced {
			ws.Options.Reporter.Notice("Waiting: " + phrase.Safe(obstacle))
			announced = obstacle
		}
		passedBefore = passed

		// Wait longer between checks if the cluster is slow to read.
		pause := max(c.backoff(), time.Since(began))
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
		return d.Summary, d.Code == codeUnreachable
	case r.OK:
		return "", true
	}
	return r.Reasons[0].Summary, !r.FailsPermanently()
}

// fullCheckEvery is how long quick checks can reuse the topic configs of the last full check.
const fullCheckEvery = 30 * time.Second

// liveCheck checks a cluster repeatedly, with little load on it. A full check reads everything. A quick check
// reads only the metadata and the quorum. It can extend the wait, but never decides the result.
type liveCheck struct {
	ws      *workspace
	traffic *trafficMeter
	options check.Options

	// failed is the snapshot of the last full check if that check has failed, and otherwise nil.
	failed *state.Snapshot
	// fullFailures counts the full checks that have failed in a row, without a quick one failing in between.
	fullFailures int
	// wasQuick means that the last report is from a quick check.
	wasQuick bool
}

// backoff returns the shortest pause before the next check. It doubles with every second failure that only a full
// check finds, from 1 second up to 8.
func (c *liveCheck) backoff() time.Duration {
	const maxDoublings = 3
	return time.Second << min(c.fullFailures/2, maxDoublings)
}

// next returns the next report. A report that passes, or that is the last one, is always from a full check.
func (c *liveCheck) next(ctx context.Context, isLast bool) (*check.Report, error) {
	if c.failed != nil && !isLast && time.Since(c.failed.TakenAt) < fullCheckEvery {
		if r := c.quickFailure(ctx); r != nil {
			c.wasQuick, c.fullFailures = true, 0
			return r, nil
		}
	}
	c.wasQuick = false
	c.fullFailures++
	r, err := c.full(ctx)
	if err == nil && r.OK {
		c.failed, c.fullFailures = nil, 0
	}
	return r, err
}

// quickFailure returns a failed report if a quick check finds a reason to keep waiting, and otherwise nil.
func (c *liveCheck) quickFailure(ctx context.Context) *check.Report {
	snap, err := c.ws.Client.Metadata(ctx, nil)
	if err != nil {
		return nil
	}
	snap.NotOffered.Configs = c.failed.NotOffered.Configs
	for i := range snap.Topics {
		earlier := c.failed.Topic(snap.Topics[i].Name)
		if earlier == nil || earlier.Config == nil {
			return nil
		}
		snap.Topics[i].Config = earlier.Config
	}
	r, err := c.judge(ctx, snap)
	if err != nil || r.OK || r.FailsPermanently() {
		return nil
	}
	return r
}

// full reads the whole cluster and checks it. It keeps the connections, unless the cluster cannot be read.
// Another bootstrap address may work then.
func (c *liveCheck) full(ctx context.Context) (r *check.Report, err error) {
	if c.ws.Client == nil {
		if err := c.ws.dial(ctx); err != nil {
			return nil, err
		}
	}
	client := c.ws.Client
	if c.failed, err = c.traffic.read(ctx, client); err == nil {
		return c.judge(ctx, c.failed)
	}
	client.Close()
	c.ws.Client, c.failed = nil, nil
	if ctx.Err() != nil || isConnectionFailure(err) {
		return nil, ReadError(ctx, err)
	}
	return check.Unreadable(client.ClusterID(), time.Now().UTC(), c.options, err), nil
}

// judge reads the quorum, and checks it together with a snapshot.
func (c *liveCheck) judge(ctx context.Context, snap *state.Snapshot) (*check.Report, error) {
	c.ws.Client.AddVoters(ctx, snap)
	if ctx.Err() != nil {
		return nil, diag.Interrupted()
	}
	return check.Make(check.Observation{Snapshot: snap}, c.options)
}
