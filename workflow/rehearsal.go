package workflow

import (
	"cmp"
	"fmt"
	"os"
	"runtime/debug"
	"time"

	"ballast/apply"
	"ballast/config"
	"ballast/config/diag"
	"ballast/internal/files"
	"ballast/internal/phrase"
	"ballast/state/sandbox"
)

// MaxSpeed is the highest value of -speed.
const MaxSpeed = 10_000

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

// StartRehearsal starts the embedded cluster of Options.Sandbox, if that is set. The rest of
// the command connects to it as if the flags named it.
func (r *Apply) StartRehearsal() error {
	file := r.ws.Options.Sandbox
	speed := r.request.Speed
	if file == "" {
		return nil
	}
	if !(speed >= 0 && speed <= MaxSpeed) {
		return diag.Fail("Invalid -speed", "Use a number from 0 to %d. 1 is real time; without -speed it runs as fast as possible.", MaxSpeed)
	}
	snap, _, err := files.ReadSnapshot(file)
	if err != nil {
		return err
	}
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(300) // at the program's usual setting, garbage takes a third of a rehearsal's time
	}
	clock := sandbox.NewScaled(speed)
	if speed == 0 {
		clock = sandbox.NewVirtual(time.Now())
	}
	box, err := r.request.StartCluster(sandbox.Options{Listen: "127.0.0.1:0", Snapshot: snap, Clock: clock, Link: r.request.Link})
	if err != nil {
		return diag.Fail("Cannot start the sandbox", "%v", err)
	}
	r.rehearsal = &rehearsal{box: box, clock: clock}
	if r.rehearsal.dir, err = os.MkdirTemp("", "ballast-rehearsal-"); err != nil {
		return diag.Fail("Cannot create a directory for the rehearsal", "%v", err)
	}
	r.ws.rehearsedCluster = snap.ClusterName
	r.ws.Options.Connect = ConnectFlags{Bootstrap: box.Bootstrap(), Embedded: true}
	return nil
}

// prepareRehearsal gives the embedded brokers links that are wide enough for the plan, unless
// -link has set them, and says what the rehearsal assumes.
func (r *Apply) prepareRehearsal() {
	limits := r.Plan.Apply
	rate := cmp.Or(r.ws.Options.Throttle, &limits.Throttle).BytesPerSecond
	if limits.ThrottleSide == config.FollowerSide {
		rate *= int64(min(limits.MaxMovesPerBroker, len(r.rehearsal.box.Bootstrap()))) // a sender serves several receivers
	}
	speeds := "links of " + phrase.Bytes(r.request.Link) + "/s"
	if r.request.Link == 0 {
		link := r.rehearsal.box.WideLink(rate)
		r.rehearsal.box.SetLink(link)
		speeds = "links of " + phrase.Bytes(link) + "/s"
		if rate == 0 {
			speeds += " and unthrottled copies of " + phrase.Bytes(sandbox.DefaultCopyRate) + "/s"
		}
		speeds += " (set with -link)"
	}
	pace := "as fast as possible"
	if speed := r.request.Speed; speed > 0 {
		pace = fmt.Sprintf("%g times as fast as real time", speed)
	}
	r.ws.View.Notice("This is a rehearsal on an embedded cluster with " + speeds + ".\nIt runs " + pace + ". Your cluster is not changed.\n")
}
