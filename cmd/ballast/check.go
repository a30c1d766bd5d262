package main

import (
	"fmt"
	"time"

	"github.com/urfave/cli/v2"

	"ballast/cmd/ballast/internal/check"
	"ballast/cmd/ballast/internal/connect"
	"ballast/cmd/ballast/internal/failure"
	"ballast/cmd/ballast/internal/flow"
	"ballast/cmd/ballast/internal/render"
	"ballast/internal/phrase"
)

func checkCommand() *cli.Command {
	return &cli.Command{
		Name:  "check",
		Usage: "check that the cluster is healthy, or that a broker can stop",
		Description: "Exits with 0 if no partition is, or would be, offline or unable to take acks=all writes. Otherwise\n" +
			"it shows the reasons and exits with 2. Replicas out of sync, unknown state, another broker that is\n" +
			"down and a lost KRaft majority are reasons, too. It changes nothing.\n\n" +
			"Examples:\n" +
			"  ballast check -without-broker 3 prod\tbefore a restart\n" +
			"  ballast check -wait 10m prod\tafter it: wait until all replicas are in sync\n" +
			"  ballast check -without-rack r2 -accept 'tmp-*' prod\tthese topics can be unavailable",
		Flags: clusterFlags(
			&cli.IntSliceFlag{
				Name:    "without-broker",
				Usage:   "check that the broker or controller with `ID` can stop (repeatable)",
				EnvVars: envVarsOf("without-broker"),
			},
			listFlag("without-rack", "check that all brokers in `RACK` can stop (repeatable)"),
			listFlag("accept", "let topics that match `GLOB` pass if they can never survive the stop (repeatable)"),
			durationFlag("wait", "check again until it passes, for up to `TIME`, such as 10m"),
			trafficFlag(),
			snapshotFlag(),
			jsonFlag(),
			fullFlag(),
		),
		Action: runCheck,
	}
}

func runCheck(c *cli.Context) error {
	if err := checkSource(c); err != nil {
		return err
	}
	o := check.Options{Tool: toolName(), WithoutRacks: c.StringSlice("without-rack"), Accept: c.StringSlice("accept")}
	var err error
	if o.WithoutBrokers, err = brokerIDsOf(c, "without-broker"); err != nil {
		return err
	}
	ws := newWorkspace(c, pathArgument(c))
	ws.NeedOnly("broker")
	makeReport := checkLive
	if c.String("snapshot") != "" {
		makeReport = checkSnapshot
	}
	r, err := makeReport(c, ws, o)
	if err != nil {
		return err
	}
	if err := printDocument(c, r, render.Check); err != nil {
		return err
	}
	if !r.OK {
		return exit(exitChanges)
	}
	return nil
}

func checkSnapshot(c *cli.Context, ws *flow.Workspace, o check.Options) (*check.Report, error) {
	if c.Duration("wait") > 0 {
		return nil, fail("-wait and -snapshot cannot be used together", "A snapshot does not change. Leave out one of them.")
	}
	snap, err := ws.ReadWithUsers(c.Context)
	if err != nil {
		return nil, err
	}
	o.Config = ws.Declarations()
	return check.Make(check.Observation{Snapshot: snap, FromFile: true}, o)
}

// checkLive checks the cluster once, or with -wait until it passes twice in a row. Brokers
// learn of a change one after another, and the next command may ask a slower one.
func checkLive(c *cli.Context, ws *flow.Workspace, o check.Options) (*check.Report, error) {
	if err := ws.LoadForCluster(); err != nil {
		return nil, err
	}
	o.Config = ws.Declarations()
	traffic, err := ws.TrafficMeter()
	if err != nil {
		return nil, err
	}
	deadline := time.Now().Add(c.Duration("wait"))
	passedBefore := false
	announced := ""
	for {
		began := time.Now()
		r, err := checkOnce(c, ws, traffic, o)
		passed := err == nil && r.OK
		obstacle, isTemporary := checkObstacle(r, err)
		passedTwice := passed && passedBefore
		canWait := isTemporary && time.Now().Before(deadline)
		if passedTwice || !canWait {
			return r, failure.WithSource(ws.Loaded, err)
		}
		if !passed && obstacle != announced {
			fmt.Fprintf(c.App.ErrWriter, "Waiting: %s\n", phrase.Safe(obstacle))
			announced = obstacle
		}
		passedBefore = passed

		pause := max(time.Second, time.Since(began)) // a large cluster is read less often
		if sleep(c.Context, min(pause, time.Until(deadline))) != nil {
			return nil, failure.Interrupted()
		}
	}
}

// checkObstacle returns the first reason why a check has not passed, if any, and whether
// waiting can help. It can help without a connection: the bootstrap broker may be restarting.
func checkObstacle(r *check.Report, err error) (obstacle string, isTemporary bool) {
	switch {
	case err != nil:
		d := failure.Diagnostic(err, "")
		return d.Summary, d.Code == connect.CodeUnreachable
	case r.OK:
		return "", true
	}
	return r.Reasons[0].Summary, !r.FailsPermanently()
}

// checkOnce connects to the cluster, reads it and checks it.
func checkOnce(c *cli.Context, ws *flow.Workspace, traffic *flow.TrafficMeter, o check.Options) (*check.Report, error) {
	client, err := connect.Dial(c.Context, ws.Options.Connect, ws.Loaded.Desired)
	if err != nil {
		return nil, err
	}
	defer client.Close()
	var seen check.Observation
	seen.Snapshot, err = flow.MeasuredCluster{Client: client, Traffic: traffic}.Snapshot(c.Context)
	if err == nil {
		seen.Voters, seen.VotersErr = client.Voters(c.Context)
	}
	switch {
	case c.Err() != nil:
		return nil, failure.Interrupted()
	case err != nil:
		return check.Unreadable(client.ClusterID(), time.Now().UTC(), o, err), nil
	}
	return check.Make(seen, o)
}
