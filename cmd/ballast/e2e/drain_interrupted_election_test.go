package e2e

import (
	"os"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/test/wait"
)

// The drain hands its leaders to the followers, to copy faster. Its copies then end while no run can elect the planned
// leaders. docs/reference/known-limits.md names this case.
func TestElectEndsTheHandoverOfAnInterruptedDrain(t *testing.T) {
	slow.Test(t, "interrupts a run")
	t.Parallel()
	snap := sandbox.Empty(7, 1)
	snap.Topics = []state.Topic{
		given.SizedTopic("a", 5e9, given.On(1, 2), given.On(1, 3), given.On(1, 4)),
		given.SizedTopic("b", 5e9, given.On(2), given.On(3), given.On(4)),
	}
	b := startBranch(t, snap)
	b.commit(`broker "1" { drain = true }`)
	first := func() state.Partition { return b.box.Snapshot().Topic("a").Partitions[0] }

	b.box.StallMove("a", 0)
	b.applyUntil(aMoves, "-auto-approve")(os.Interrupt)
	b.box.ResumeMove("a", 0)
	wait.Until(t, "the move has ended", func() bool { return !aMoves(b.box.Snapshot()) })
	b.ballast(exitDone, "", "apply", "-auto-approve")
	assert.NotEqual(t, first().Replicas[0], first().Leader, "the known limit still exists")

	b.ballast(exitDone, "", "elect", "-auto-approve")
	assert.Equal(t, first().Replicas[0], first().Leader)
}
