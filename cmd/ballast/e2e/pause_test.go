package e2e

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/test/given"
	"ballast/test/slow"
)

// startJob starts a slow apply as a job of GitHub Actions, and waits for its moves. The returned function waits
// until the job has stopped part way, and returns its output.
func (s *machine) startJob() (stopped func() string) {
	s.Helper()
	job, out := s.command("apply", "-auto-approve", "-throttle", slowThrottle)
	job.Env = append(os.Environ(), "GITHUB_SERVER_URL=https://git.example.com", "GITHUB_REPOSITORY=ops/kafka",
		"GITHUB_RUN_ID=42")
	require.NoError(s, job.Start())
	s.Cleanup(func() { job.Process.Kill() })
	s.awaitMoves()
	return func() string {
		job.Wait()
		assert.Equal(s, exitPartWay, job.ProcessState.ExitCode(), "%s", out)
		return out.String()
	}
}

func TestAnotherMachinePausesAJob(t *testing.T) {
	slow.Test(t, "runs many commands")
	ci := newQuickstart(t)
	ci.declare("journal.hcl", kafkaJournalBlock)
	stopped := ci.startJob()
	laptop := ci.another()
	out := laptop.ballast(exitError, "apply", "-auto-approve")
	assert.Contains(t, out, "https://git.example.com/ops/kafka/actions/runs/42")
	assert.Contains(t, out, "ballast pause")
	out = laptop.ballast(exitDone, "pause", "-reason", "backlog")
	assert.Contains(t, out, "slowed, but not stopped")
	assert.Contains(t, out, "ballast cancel")
	assert.Contains(t, out, "ballast unpause")
	assert.Contains(t, stopped(), "interrupted: pause by ")

	out = ci.ballast(exitDone, "status")
	assert.Contains(t, out, "paused by ")
	assert.Contains(t, out, `"backlog"`)
	out = ci.ballast(exitChanges, "drift")
	assert.Contains(t, out, "paused by ")
	assert.Contains(t, out, `"backlog"`)
	out = ci.ballast(exitPartWay, "apply", "-auto-approve", "-throttle", fastThrottle)
	assert.Contains(t, out, "paused by ")
	assert.Contains(t, out, `"backlog"`)

	assert.Contains(t, laptop.ballast(exitDone, "unpause"), "To continue: ballast apply")
	ci.ballast(exitDone, "apply", "-auto-approve", "-throttle", fastThrottle)
	ci.checkNothingLeft()
	ci.checkSubmittedOnce()
}

func TestASecondTerminalCancelsARunningApply(t *testing.T) {
	s := newQuickstart(t)
	stopped := s.startJob()
	out := s.ballast(exitError, "cancel")
	assert.Contains(t, out, "This run will be stopped: apply by ")
	assert.Contains(t, out, "-auto-approve")
	s.ballast(exitDone, "cancel", "-auto-approve")
	assert.Contains(t, stopped(), "interrupted: cancel by ")
	assert.Zero(t, s.moving())
	assert.Zero(t, s.throttles())
}

func TestADemotionSucceedsBesidePausedCopies(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		stoppedApply(r)
		r.succeed("pause")
		r.declareIn("", `broker "1" { leaders = false }`)
		o := r.succeed(applyAll + " -target broker.1")
		assert.NotContains(r, o.String(), "unpause", "want no advice to end the pause")
		p := r.Snapshot().Topic("orders").Partitions[0]
		assert.NotEqual(r, state.BrokerID(1), p.Leader)
		assert.True(r, p.InFlight(), "%+v", p)
	})
}

func TestNoLeaderReturnsToADemotedBrokerAfterACancel(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	const hcl = `
		topic "audit" {
			replicas { pin = { "0" = [1, 2, 3] } }
		}
		broker "4" { drain = true }
	`
	onRemote(t, scene{before: withTopic("audit", given.On(4, 2, 3)), hcl: hcl}, func(r *remote) {
		r.StallMove("audit", 0)
		r.exitsWith(exitPartWay, applyAll)
		r.declareIn("", `broker "2" { leaders = false }`)
		// The cordon of broker 4 keeps the cancel from restoring the order, so broker 2 comes first.
		out := r.succeed("cancel -auto-approve").String()
		assert.Contains(r, out, "To demote it again: ballast apply -target broker.2")
		r.run("elect -auto-approve")
		p := r.Snapshot().Topic("audit").Partitions[0]
		assert.Equal(r, state.BrokerID(2), p.Replicas[0])
		assert.NotEqual(r, state.BrokerID(2), p.Leader)
	})
}
