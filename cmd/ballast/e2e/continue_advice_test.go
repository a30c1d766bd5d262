package e2e

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/state"
	"ballast/test/given"
)

// newBranchWithStalledMoves returns a branch whose topics "a" and "b" are on different brokers. No copy of them ends.
func newBranchWithStalledMoves(t *testing.T) *branch {
	b := newBranchInRacks(t, "r r r r r r", topicA+topicB,
		given.Topic("a", given.On(1, 2)), given.Topic("b", given.On(3, 4)))
	b.box.StallMove("a", 0)
	b.box.StallMove("b", 0)
	return b
}

func bMoves(s *state.Snapshot) bool { return s.Topic("b").InFlight() }

// interrupt applies the files until a condition holds, and returns all that the interrupted run has printed.
func (b *branch) interrupt(holds func(*state.Snapshot) bool, flags ...string) string {
	return unwrapped(b.applyUntil(holds, append(flags, "-auto-approve")...)(os.Interrupt))
}

func TestARunThatIgnoresAPauseContinuesWithItsFlags(t *testing.T) {
	b := newBranchWithStalledMoves(t)
	b.write("main.hcl", topicA+topicB+drain1)
	b.ballast(exitDone, "", "pause")
	out := b.interrupt(aMoves, "-target", "broker.1", "-ignore-pause", "-max-duration", "1h", "-throttle", "80MB/s")
	assert.Contains(t, out, "ballast apply -target broker.1 -max-duration 1h0m0s -ignore-pause -throttle 80MB/s")
	assert.NotContains(t, out, "Blocked by")
	assert.NotContains(t, out, "Wait for the end of the pause")
	assert.Contains(t, out, "The pause slows the copies that continue")
}

func TestAJobThatIgnoresAPauseContinuesWithThatFlag(t *testing.T) {
	b := newBranchWithStalledMoves(t)
	b.commit(topicA + topicB + drain1)
	b.ballast(exitDone, "", "pause")
	out := b.applyUntil(aMoves, "-changed", "-ignore-pause")(os.Interrupt)
	assert.Contains(t, unwrapped(out), "ballast apply -changed -ignore-pause")
}

func TestEachUnfinishedRunContinuesAtItsOwnRate(t *testing.T) {
	b := newBranchWithStalledMoves(t)
	b.write("main.hcl", topicA+topicB+drain1+drain3)
	b.interrupt(aMoves, "-target", "broker.1", "-throttle", "2MB/s")
	const second = "ballast apply -target broker.3 -throttle 9MB/s"
	assert.Contains(t, b.interrupt(bMoves, "-target", "broker.3", "-throttle", "9MB/s"), second)
	assert.Contains(t, unwrapped(b.ballast(exitDone, "", "status")), second)
	b.box.ResumeMove("b", 0)
	out := b.ballast(exitDone, "", "apply", "-auto-approve", "-target", "broker.3", "-throttle", "9MB/s")
	assert.Contains(t, unwrapped(out), "ballast apply -target broker.1 -throttle 2MB/s")
}

func TestADeclaredDrainIsNotCalledWithdrawn(t *testing.T) {
	t.Parallel()
	for name, edit := range map[string]func(receiver string) string{
		"its receiver drains": func(id string) string { return topicA + `broker "` + id + `" { drain = true }` },
		"its topic's rules exclude the receiver": func(id string) string {
			return topicWith("a", "replicas { brokers = [for b in [2, 3, 4, 5, 6] : b if b != "+id+"] }")
		},
	} {
		t.Run(name, func(t *testing.T) {
			b := newBranchWithStalledMoves(t)
			b.write("main.hcl", drain1+topicB+topicA)
			b.interrupt(aMoves, "-target", "broker.1")
			b.write("main.hcl", drain1+topicB+edit(fmt.Sprint(b.box.Snapshot().Topic("a").Partitions[0].Adding[0])))
			b.ballast(exitDone, "To continue: ballast apply -target broker.1", "status")
		})
	}
}

func TestACancelledMoveIsNoCopiedReplica(t *testing.T) {
	b := newBranchWithStalledMoves(t)
	b.write("main.hcl", topicA+topicB+drain1)
	b.interrupt(aMoves)
	b.write("main.hcl", topicA+topicB+`broker "1" { drain = false }`)
	assert.NotContains(t, unwrapped(b.ballast(exitDone, "1 topic changed", "apply", "-auto-approve")), "replica copied")
	assert.Equal(t, given.On(1, 2), b.listsOfA()[0])
}
