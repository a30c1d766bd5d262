package e2e

import (
	"os"
	"testing"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/wait"
)

// newBranchWithClosedGate returns a branch on which broker 5 has failed after a job began to drain broker 1. The topic
// "audit" is offline, and the topic "b" has yet to move.
func newBranchWithClosedGate(t *testing.T) *branch {
	t.Parallel()
	snap := sandbox.Empty(5, 1)
	for name, list := range map[string][]state.BrokerID{"a": {2, 1}, "b": {2, 1}, "audit": {5}} {
		size := map[string]int64{"a": 2_000_000, "b": 1_000_000}[name] // The largest partition moves first.
		snap.Topics = append(snap.Topics, state.Topic{Name: name, Config: map[string]state.ConfigValue{},
			Partitions: []state.Partition{{Replicas: list, ISR: list, Leader: list[0], Size: state.KnownSize(size)}}})
	}
	b := startBranch(t, snap)
	b.commit(onBrokers1To4)
	b.job(exitDone, "", "-since", "HEAD")
	b.box.StallMove("a", 0)
	b.commit(onBrokers1To4 + drain1)
	b.applyUntil(aMoves, "-changed")(os.Kill)
	b.must(b.box.StopBroker(5))
	b.box.ResumeMove("a", 0)
	wait.Until(t, "the first move has ended", func() bool { return !aMoves(b.box.Snapshot()) })
	return b
}

const onBrokers1To4 = "topic \"a\" {\n replicas { brokers = [1, 2, 3, 4] }\n}\ntopic \"b\" {\n replicas { brokers = [1, 2, 3, 4] }\n}\n"

func (b *branch) checkDrainIsHeld() {
	b.Helper()
	b.checkText(b.box.Snapshot().Topic("b").Partitions[0].Replicas, "[2 1]")
}

func TestNoJobOpensAClosedGate(t *testing.T) {
	b := newBranchWithClosedGate(t)
	for range 2 {
		b.job(exitPartWay, "")
		b.checkDrainIsHeld()
	}
	b.merge(exitDone, "An earlier merge is still open", onBrokers1To4+drain1+topicC)
	b.checkText(b.box.Snapshot().Topic("c") != nil, "true")
	b.checkDrainIsHeld()
	for _, command := range []string{"status", "drift"} {
		_, out, _ := ballast(command, b.dir)
		(&machine{T: t}).checkContains(out, "the moves for broker 1 since 20", "Writes to audit-0", "ballast apply -changed -ignore-outage")
	}
	b.must(b.box.RestartBroker(5))
	wait.Until(t, "the outage is over", func() bool { return b.box.Snapshot().Topic("audit").Partitions[0].Leader == 5 })
	b.job(exitDone, "Broker 1 is empty")
}

func TestAJobCanGoOnInSpiteOfAnOutage(t *testing.T) {
	b := newBranchWithClosedGate(t)
	b.job(exitPartWay, "To continue despite the outage: ballast apply -changed -ignore-outage")
	b.job(exitDone, "Broker 1 is empty", "-ignore-outage")
}

func TestARevertAndANewMergeOpenAClosedGate(t *testing.T) {
	b := newBranchWithClosedGate(t)
	b.merge(exitDone, "", onBrokers1To4)
	b.checkDrainIsHeld()
	b.merge(exitDone, "Broker 1 is empty", onBrokers1To4+drain1)
}

func TestAnotherEditOfTheSameBrokerOpensNoGate(t *testing.T) {
	b := newBranchWithClosedGate(t)
	b.commit(onBrokers1To4 + "broker \"1\" {\n drain = true\n leaders = false\n}\n")
	ballast("apply", "-changed", b.dir)
	b.job(exitPartWay, "An outage has held back this work")
	b.checkDrainIsHeld()
}

// While broker 2 is down, no plan has a move for the drain.
func TestAGateStaysClosedWhileItsWorkWaitsForABroker(t *testing.T) {
	b := newBranchWithClosedGate(t)
	b.must(b.box.StopBroker(2))
	b.commit(onBrokers1To4 + drain1 + topicC)
	ballast("apply", "-changed", b.dir)
	b.must(b.box.RestartBroker(2))
	wait.Until(t, "broker 2 is in sync", func() bool { return len(b.box.Snapshot().Topic("b").Partitions[0].ISR) == 2 })
	ballast("apply", "-changed", b.dir)
	b.checkDrainIsHeld()
}

func TestAnOutdatedCheckoutOpensNoGate(t *testing.T) {
	b := newBranchWithClosedGate(t)
	b.write("main.hcl", onBrokers1To4+`broker "1" {}`)
	ballast("apply", "-auto-approve", "-target", "broker.1", b.dir)
	b.job(exitPartWay, "An outage has held back this work")
	b.checkDrainIsHeld()
}

func TestTheRevertOfHeldWorkIsNewWork(t *testing.T) {
	t.Parallel()
	snap := sandbox.Empty(5, 1)
	on := func(id int32, list ...state.BrokerID) state.Partition {
		return state.Partition{ID: id, Replicas: list, ISR: list, Leader: list[0], Size: state.KnownSize(int64(2-id) * 1_000_000)}
	}
	snap.Topics = []state.Topic{
		{Name: "a", Config: map[string]state.ConfigValue{}, Partitions: []state.Partition{on(0, 2, 1), on(1, 2, 1)}},
		{Name: "audit", Config: map[string]state.ConfigValue{}, Partitions: []state.Partition{on(0, 5)}},
	}
	before, after := topicWith("a", "replicas { brokers = [1, 2] }"), topicWith("a", "replicas { brokers = [2, 3] }")
	b := startBranch(t, snap)
	b.commit(before)
	b.job(exitDone, "", "-since", "HEAD")
	b.box.StallMove("a", 0)
	b.commit(after)
	b.applyUntil(aMoves, "-changed")(os.Kill)
	b.must(b.box.StopBroker(5))
	b.box.ResumeMove("a", 0)
	b.job(exitPartWay, "An outage has held back this work")
	b.merge(exitDone, "Done", before)
}
