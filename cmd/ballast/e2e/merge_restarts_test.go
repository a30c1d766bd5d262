package e2e

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/test/wait"
)

// newRingBranch starts n brokers with the topic a. Its 48 partitions have three replicas each, and are spread evenly.
// It commits hcl as the last applied commit.
func newRingBranch(t *testing.T, n int, hcl string) *branch {
	t.Parallel()
	var replicas [][]state.BrokerID
	for i := range 48 {
		id := func(offset int) state.BrokerID { return state.BrokerID((i+offset)%n + 1) }
		replicas = append(replicas, given.On(id(0), id(1), id(2)))
	}
	snap := sandbox.Empty(n, 1)
	snap.Topics = []state.Topic{given.WithOverrides(given.SizedTopic("a", 1e6, replicas...), state.MinISRConfig, "1")}
	b := startBranch(t, snap)
	b.write("cluster.hcl",
		strings.Replace(b.read("cluster.hcl"), "max_batch_partitions = 1", `elections = { count = 500, every = "1s" }`, 1))
	b.commit(hcl)
	b.job(exitDone, "", "-since", "HEAD")
	return b
}

// restartSlowly restarts a broker, whose replicas of the topic a stay out of sync until catchUp is called.
func (b *branch) restartSlowly(id state.BrokerID) (catchUp func()) {
	require.NoError(b, b.box.StopBroker(id))
	for i := range int32(48) {
		require.NoError(b, b.box.Fill("a", i, 2_000_000))
		b.box.StallMove("a", i)
	}
	require.NoError(b, b.box.RestartBroker(id))
	wait.Until(b, "the broker runs", func() bool { return b.box.Snapshot().Broker(id).Alive })
	return func() {
		for i := range int32(48) {
			b.box.ResumeMove("a", i)
		}
		lags := func(p state.Partition) bool { return len(p.OutOfSync()) > 0 }
		wait.Until(b, "the broker is in sync", func() bool {
			return !slices.ContainsFunc(b.box.Snapshot().Topic("a").Partitions, lags)
		})
	}
}

// shares returns how many replicas and preferred leaders of the topic a each broker has.
func (b *branch) shares() (replicas, leaders []int) {
	s := b.box.Snapshot()
	replicas, leaders = make([]int, len(s.Brokers)), make([]int, len(s.Brokers))
	for _, p := range s.Topic("a").Partitions {
		leaders[p.Replicas[0]-1]++
		for _, id := range p.Replicas {
			replicas[id-1]++
		}
	}
	return replicas, leaders
}

func TestAFactorThatIsLoweredDuringACatchUpEndsEven(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newRingBranch(t, 3, topicA)
	catchUp := b.restartSlowly(3)
	b.merge(exitPartWay, "out of sync", topicWith("a", "replication_factor = 2"))
	catchUp()
	b.job(exitDone, "")
	replicas, leaders := b.shares()
	assert.Equal(t, []int{32, 32, 32}, replicas)
	assert.Equal(t, []int{16, 16, 16}, leaders)
}

func TestADrainGivesAStoppedBrokerItsShareOfLeaders(t *testing.T) {
	slow.Test(t, "runs many jobs")
	b := newRingBranch(t, 4, topicA)
	require.NoError(t, b.box.StopBroker(3))
	b.merge(exitPartWay, "broker 3 is down", topicA+drain1)
	require.NoError(t, b.box.RestartBroker(3))
	b.ballast(exitDone, "", "check", "-wait", "10m")
	b.job(exitDone, "")
	replicas, leaders := b.shares()
	assert.Equal(t, []int{0, 48, 48, 48}, replicas)
	assert.Equal(t, []int{0, 16, 16, 16}, leaders)
	b.checkNothingIsOpen()
}

func TestTheEndOfADrainGivesABrokerItsShareBack(t *testing.T) {
	slow.Test(t, "runs many jobs")
	const balanced = topicA + `
		balance {
			by = ["replicas"]
			tolerance = "1%"
		}
	`
	b := newRingBranch(t, 4, balanced)
	b.merge(exitDone, "", balanced+drain1)
	b.merge(exitDone, "", balanced)
	replicas, _ := b.shares()
	require.Equal(t, []int{36, 36, 36, 36}, replicas)
	b.checkNothingIsOpen()
}

func TestTheEndOfADrainGivesALogDirItsShareBack(t *testing.T) {
	t.Parallel()
	snap := sandbox.Empty(1, 0)
	size := state.KnownSize(1e9)
	snap.Brokers[0].LogDirs = []state.LogDir{
		{Path: "/a", Total: size, Usable: size},
		{Path: "/b", Total: size, Usable: state.KnownSize(6e8)},
	}
	snap.Topics = []state.Topic{
		given.WithOverrides(given.SizedTopic("a", 1e6, given.On(1), given.On(1), given.On(1), given.On(1)),
			state.MinISRConfig, "1"),
	}
	for i := range snap.Topics[0].Partitions {
		p := &snap.Topics[0].Partitions[i]
		p.Size, p.LogDirs = state.KnownSize(1e8), state.ReplicaDirs{{Broker: 1, Path: "/b"}}
	}
	b := startBranch(t, snap)
	const balanced = topicA + "balance {}\n"
	b.commit(balanced + `
		broker "1" {
			log_dir "/a" { drain = true }
		}
	`)
	b.job(exitDone, "", "-since", "HEAD")
	t.Log(b.merge(exitDone, "", balanced))
	isBack := func(p state.Partition) bool { return p.LogDirs.On(1) == "/a" }
	require.Len(t, lists.Filter(b.box.Snapshot().Topic("a").Partitions, isBack), 2)
}
