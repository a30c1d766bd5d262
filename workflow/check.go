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
	snap, err := ws.readFullState(ctx)
	if err != nil {
		return nil, err
	}
	asked.Config = ws.declarations()
	return check.Make(check.Observation{Snapshot: snap, FromFile: true}, asked)
}

// checkLive checks the live cluster repeatedly, and returns the last report. It stops in three cases:
//   - The cluster passes twice in a row. The second pass gives slower brokers time to learn of a change.
//   - A failure is permanent.
//   - A full check ends after the time to wait. Then a single pass is enough.
func (ws *workspace) checkLive(ctx context.Context, asked check.Options, wait time.Duration) (*check.Report, error) {
	if err := ws.loadForCluster(); err != nil {
		return nil, err
	}
	asked.Config = ws.declarations()
	traffic, err := ws.trafficMeter(measureOnRequest)
	if err != nil {
		return nil, err
	}
	c := &liveCheck{ws: ws, traffic: traffic, options: asked}
	deadline := time.Now().Add(wait)
	previousPassed := false
	announcedFailure := ""
	for {
		began := time.Now()
		allowQuick := began.Before(deadline)
		r, wasFull, err := c.next(ctx, allowQuick)
		passed := err == nil && r.OK
		failure, isTemporary := failureOfCheck(r, err)
		passedTwice := passed && previousPassed
		failedPermanently := !passed && !isTemporary
		// If the deadline passes during a quick check, the loop runs once more, with a full check.
		timedOut := wasFull && time.Until(deadline) <= 0
		if passedTwice || failedPermanently || timedOut {
			if err == nil {
				c.prepareRemedies(ctx, r)
			}
			return r, err
		}
		if !passed && failure != announcedFailure {
			ws.Options.Reporter.Notice("Waiting: " + phrase.Safe(failure))
			announcedFailure = failure
		}
		previousPassed = passed

		// Wait longer between checks if the cluster is slow to read.
		pause := max(c.backoff(), time.Since(began))
		if (apply.WallClock{}).Sleep(ctx, min(pause, time.Until(deadline))) != nil {
			return nil, diag.Interrupted()
		}
	}
}

// failureOfCheck returns the first reason why a check has failed, or "" if it has passed. isTemporary means that the
// failure can end by itself. A failed connection is temporary, because the bootstrap broker can be restarting.
func failureOfCheck(r *check.Report, err error) (reason string, isTemporary bool) {
	switch {
	case err != nil:
		d := diag.FromError(err, "")
		return d.Summary, d.Code == codeUnreachable
	case r.OK:
		return "", false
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

	// unhealthy is the snapshot that has failed the last full check. It is nil if that check has passed, or could not
	// read the cluster.
	unhealthy *state.Snapshot
	// fullFailures counts the failed full checks in a row, with no quick report between them. It sets the backoff.
	fullFailures int
}

// backoff returns the shortest pause before the next check. If quick checks cannot see the failure, every check is a
// full one, which is expensive. So the pause starts at 1s, and doubles after every two failed full checks, up to 8s.
func (c *liveCheck) backoff() time.Duration {
	const maxDoublings = 3
	doublings := min(c.fullFailures/2, maxDoublings)
	return time.Second << doublings
}

// prepareRemedies reads the state of the journal, if the report suggests remedies. A suggested command depends on
// whether the journal is down, locked or paused (see fitToJournal).
func (c *liveCheck) prepareRemedies(ctx context.Context, r *check.Report) {
	if slices.ContainsFunc(r.Reasons, func(f check.Finding) bool { return f.Remedies != nil }) {
		c.ws.noteJournalHealth(c.unhealthy)
		c.ws.readPauseAndLock(ctx)
	}
}

// next returns the next report, and whether it is from a full check. A report that passes is always from a full check.
func (c *liveCheck) next(ctx context.Context, allowQuick bool) (report *check.Report, wasFull bool, err error) {
	hasFailedRecently := c.unhealthy != nil && time.Since(c.unhealthy.TakenAt) < fullCheckEvery
	if hasFailedRecently && allowQuick {
		if r := c.quickFailure(ctx); r != nil {
			c.fullFailures = 0 // Quick checks are cheap, so they need no backoff.
			return r, false, nil
		}
	}
	r, snap, err := c.full(ctx)
	if err == nil && r.OK {
		c.unhealthy = nil
		c.fullFailures = 0
		return r, true, nil
	}
	c.unhealthy = snap
	c.fullFailures++
	return r, true, err
}

// quickFailure returns a failed report if a quick check finds a reason to keep waiting, and otherwise nil.
func (c *liveCheck) quickFailure(ctx context.Context) *check.Report {
	snap, err := c.ws.Client.Metadata(ctx, nil)
	if err != nil {
		return nil
	}
	// The metadata has no configs, so reuse those of the last full check. If a topic lacks them, a full check is needed.
	snap.NotOffered.Configs = c.unhealthy.NotOffered.Configs
	for i := range snap.Topics {
		earlier := c.unhealthy.Topic(snap.Topics[i].Name)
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

// full reads the whole cluster and checks it. If the read fails, it closes the connections, so that the next check
// can try another bootstrap address. It then returns no snapshot, and:
//   - an error, if ctx has ended or the connection has failed.
//   - a failed report otherwise.
func (c *liveCheck) full(ctx context.Context) (*check.Report, *state.Snapshot, error) {
	if c.ws.Client == nil {
		if err := c.ws.dial(ctx); err != nil {
			return nil, nil, err
		}
	}
	client := c.ws.Client
	snap, err := c.traffic.read(ctx, client)
	if err != nil {
		client.Close()
		c.ws.Client = nil
		if ctx.Err() != nil || isConnectionFailure(err) {
			return nil, nil, ReadError(ctx, err)
		}
		return check.Unreadable(client.ClusterID(), time.Now().UTC(), c.options, err), nil, nil
	}
	r, err := c.judge(ctx, snap)
	return r, snap, err
}

// judge reads the quorum, and checks it together with a snapshot.
func (c *liveCheck) judge(ctx context.Context, snap *state.Snapshot) (*check.Report, error) {
	c.ws.Client.AddVoters(ctx, snap)
	if ctx.Err() != nil {
		return nil, diag.Interrupted()
	}
	return check.Make(check.Observation{Snapshot: snap}, c.options)
}
