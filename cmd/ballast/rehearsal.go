package main

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"time"

	"ballast/apply"
	"ballast/cmd/ballast/internal/render"
	"ballast/config"
	"ballast/internal/phrase"
	"ballast/state/sandbox"
)

// maxSpeed is the highest value of -speed.
const maxSpeed = 10_000

// Tests replace these two, to put runs and rehearsals under internal/checker.
var (
	executePlan           = apply.Run
	startRehearsalCluster = sandbox.Start
)

// rehearsal is an embedded cluster with its clock and a directory for its journal.
type rehearsal struct {
	box   *sandbox.Sandbox
	clock apply.Clock
	dir   string
}

func (r *rehearsal) close() {
	r.box.Close()
	os.RemoveAll(r.dir)
}

// startRehearsal starts the embedded cluster of -sandbox, if that is set. The rest of
// the command connects to it as if -bootstrap named it.
func (r *applyRun) startRehearsal() error {
	file := r.c.String("sandbox")
	speed := r.c.Float64("speed")
	if file == "" {
		return nil
	}
	if !(speed >= 0 && speed <= maxSpeed) {
		return fail("Invalid -speed", "Use a number from 0 to %d. 1 is real time; without -speed it runs as fast as possible.", maxSpeed)
	}
	snap, _, err := readSnapshot(file)
	if err != nil {
		return err
	}
	clock := sandbox.NewScaled(speed)
	if speed == 0 {
		clock = sandbox.NewVirtual(time.Now())
	}
	box, err := startRehearsalCluster(sandbox.Options{Listen: "127.0.0.1:0", Snapshot: snap, Clock: clock, Link: linkOf(r.c)})
	if err != nil {
		return fail("Cannot start the sandbox", "%v", err)
	}
	r.rehearsal = &rehearsal{box: box, clock: clock}
	if r.rehearsal.dir, err = os.MkdirTemp("", "ballast-rehearsal-"); err != nil {
		return fail("Cannot create a directory for the rehearsal", "%v", err)
	}
	return r.c.Set("bootstrap", strings.Join(box.Bootstrap(), ","))
}

// openRehearsal gives the embedded brokers links that are wide enough for the plan, unless
// -link has set them, and says what the rehearsal assumes.
func (r *applyRun) openRehearsal() {
	limits := r.plan.Apply
	rate := cmp.Or(r.throttle, &limits.Throttle).BytesPerSecond
	if limits.ThrottleSide == config.FollowerSide {
		rate *= int64(min(limits.MaxMovesPerBroker, len(r.rehearsal.box.Bootstrap()))) // a sender serves several receivers
	}
	speeds := "links of " + phrase.Bytes(linkOf(r.c)) + "/s"
	if linkOf(r.c) == 0 {
		link := r.rehearsal.box.WideLink(rate)
		r.rehearsal.box.SetLink(link)
		speeds = "links of " + phrase.Bytes(link) + "/s"
		if rate == 0 {
			speeds += " and unthrottled copies of " + phrase.Bytes(sandbox.DefaultCopyRate) + "/s"
		}
		speeds += " (set with -link)"
	}
	pace := "as fast as possible"
	if speed := r.c.Float64("speed"); speed > 0 {
		pace = fmt.Sprintf("%g times as fast as real time", speed)
	}
	fmt.Fprintf(r.c.App.ErrWriter, "This is a rehearsal on an embedded cluster with %s.\nIt runs %s. Your cluster is not changed.\n\n", speeds, pace)
}

// rehearsalSummary says what a rehearsal means for the real cluster.
func rehearsalSummary(result apply.Result) string {
	what := "take"
	length := "less than a second"
	if result.Exit != apply.ExitDone {
		what = "stop like this after"
	}
	if n := int64(result.Elapsed + 0.5); n > 0 {
		length = "about " + render.Seconds(n)
	}
	return fmt.Sprintf("This was a rehearsal. On your cluster, apply would %s %s.", what, length)
}
