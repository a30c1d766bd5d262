package e2e

import (
	"os"
	"strings"
	"testing"
)

// startJob starts a slow apply as a job of GitHub Actions, and waits for its moves. The returned function waits
// until the job has stopped part way, and returns its output.
func (s *machine) startJob() (stopped func() string) {
	s.Helper()
	job, out := s.command("apply", "-auto-approve", "-throttle", slowThrottle)
	job.Env = append(os.Environ(), "GITHUB_SERVER_URL=https://git.example.com", "GITHUB_REPOSITORY=ops/kafka", "GITHUB_RUN_ID=42")
	if err := job.Start(); err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { job.Process.Kill() })
	s.awaitMoves()
	return func() string {
		job.Wait()
		if code := job.ProcessState.ExitCode(); code != exitPartWay {
			s.Errorf("the job exits with %d, want %d:\n%s", code, exitPartWay, out)
		}
		return out.String()
	}
}

func TestAnotherMachinePausesAJob(t *testing.T) {
	ci := newQuickstart(t)
	ci.declare("journal.hcl", kafkaJournalBlock)
	stopped := ci.startJob()
	laptop := ci.another()
	laptop.checkContains(laptop.ballast(exitError, "apply", "-auto-approve"), "https://git.example.com/ops/kafka/actions/runs/42", "ballast pause")
	laptop.checkContains(laptop.ballast(exitDone, "pause", "-reason", "backlog"), "slowed, but not stopped", "ballast cancel", "ballast unpause")
	ci.checkContains(stopped(), "interrupted: pause by ")

	ci.checkContains(ci.ballast(exitDone, "status"), "paused by ", `"backlog"`)
	ci.checkContains(ci.ballast(exitChanges, "drift"), "paused by ", `"backlog"`)
	ci.checkContains(ci.ballast(exitPartWay, "apply", "-auto-approve", "-throttle", fastThrottle), "paused by ", `"backlog"`)

	laptop.checkContains(laptop.ballast(exitDone, "unpause"), "To continue: ballast apply")
	ci.ballast(exitDone, "apply", "-auto-approve", "-throttle", fastThrottle)
	ci.checkNothingLeft()
	ci.checkSubmittedOnce()
}

func TestASecondTerminalCancelsARunningApply(t *testing.T) {
	s := newQuickstart(t)
	stopped := s.startJob()
	s.checkContains(s.ballast(exitError, "cancel"), "This run will be stopped: apply by ", "-auto-approve")
	s.ballast(exitDone, "cancel", "-auto-approve")
	s.checkContains(stopped(), "interrupted: cancel by ")
	if s.moving() > 0 || s.throttles() > 0 {
		t.Errorf("%d moves and %d throttles are left, want none", s.moving(), s.throttles())
	}
}

func TestADemotionSucceedsBesidePausedCopies(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		stoppedApply(r)
		r.succeed("pause")
		r.declareIn("", `broker "1" { leaders = false }`)
		if o := r.succeed(applyAll + " -target broker.1"); strings.Contains(o.String(), "unpause") {
			r.Errorf("want no advice to end the pause, got %s", o)
		}
		if p := r.Snapshot().Topic("orders").Partitions[0]; p.Leader == 1 || !p.InFlight() {
			r.Errorf("got %+v, want a move in flight and another leader than 1", p)
		}
	})
}

func TestNoLeaderReturnsToADemotedBrokerAfterACancel(t *testing.T) {
	t.Parallel()
	const block = "topic \"audit\" {\n replicas { pin = { \"0\" = [1, 2, 3] } }\n}\n"
	onRemote(t, scene{before: withTopic("audit", on{4, 2, 3}), hcl: block + `broker "4" { drain = true }` + "\n"}, func(r *remote) {
		r.StallMove("audit", 0)
		r.exitsWith(exitPartWay, applyAll)
		r.declareIn("", `broker "2" { leaders = false }`)
		// The cordon of broker 4 keeps the cancel from restoring the order, so broker 2 comes first.
		if out := r.succeed("cancel -auto-approve").String(); !strings.Contains(out, "To demote it again: ballast apply -target broker.2") {
			r.Errorf("want the command that demotes broker 2, got:\n%s", out)
		}
		r.run("elect -auto-approve")
		if p := r.Snapshot().Topic("audit").Partitions[0]; p.Replicas[0] != 2 || p.Leader == 2 {
			r.Errorf("got %+v, want broker 2 to be preferred, but not elected", p)
		}
	})
}
