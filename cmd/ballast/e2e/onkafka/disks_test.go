package onkafka

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

const megabyte = 1_000_000

// diskStory is a story on real brokers with small disks. It can fill and break the two disks of broker 3.
type diskStory struct {
	*story
	// first and second are the log dirs of broker 3.
	first, second string
}

// TestDisksOnRealKafka fills, balances and breaks disks under a producer with acks=all.
func TestDisksOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := &diskStory{story: newStoryOn(t, realkafka.Options{
		Brokers: 3,
		Racks:   1,
		Version: realkafka.DefaultVersion,
		Disks:   []int64{150 * megabyte, 150 * megabyte},
		Config:  map[string]string{"log.segment.delete.delay.ms": "500", "log.initial.task.delay.ms": "0"},
	})}
	s.first = s.kafka.LogDir(3, 0)
	s.second = s.kafka.LogDir(3, 1)
	s.createTopic(state.NewTopic{Name: "orders", Assignments: slices.Repeat([][]state.BrokerID{{1, 2}}, 4)})
	s.fill("orders", 4, 20*megabyte)
	produced := produce(t, s.kafka.Bootstrap(), "orders")

	s.aDiskThatFillsStaysOnline()
	s.copiesLandWhereThereIsRoom()
	s.anEmptyDiskGetsItsShare()
	s.aFailedDiskIsRepaired()

	records, slowest, err := produced()
	t.Logf("%d records were produced, the slowest in %v", records, slowest)
	require.NoError(t, err)
	assert.NotZero(t, records, "the producer failed")
}

// Broker 4 has a quarter of the space of the others. All disks start about 20 % full.
func TestDisksOfSeveralSizesOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := &diskStory{story: newStoryOn(t, realkafka.Options{Brokers: 4, Racks: 1, Disks: []int64{160 * megabyte}})}
	require.NoError(t, s.kafka.ResizeDisk(4, 0, 40*megabyte))
	s.aHigherFactorKeepsTheDisksClose()
}

func (s *diskStory) aHigherFactorKeepsTheDisksClose() {
	lists := slices.Repeat(append(slices.Repeat([][]state.BrokerID{{1}, {2}, {3}}, 4), []state.BrokerID{4}), 4)
	s.createTopic(state.NewTopic{Name: "orders", Assignments: lists})
	s.fill("orders", int32(len(lists)), 2*megabyte)
	s.Logf("the disks start at %.0f %%", s.diskPercents())
	s.configure(`topic "orders" { replication_factor = 2 }`)
	s.show("apply", "-auto-approve", "-throttle", "50MB/s")
	percents := s.diskPercents()
	s.Logf("the disks end at %.0f %%", percents)
	assert.LessOrEqual(s, slices.Max(percents)-slices.Min(percents), 15.0, "the disks are more than 15 points apart")
	s.ballast(exitDone, "plan", "-detailed-exitcode")
}

// diskPercents returns how full the first log dir of each live broker is.
func (s *diskStory) diskPercents() (percents []float64) {
	now := s.untilSnapshot("all brokers report their log dirs", func(now *state.Snapshot) bool {
		return !slices.ContainsFunc(now.Brokers, func(b state.Broker) bool { return b.Alive && b.LogDirs == nil })
	})
	for _, id := range now.LiveBrokers() {
		dir := now.Broker(id).LogDirs[0]
		percents = append(percents, 100-100*float64(dir.Usable.Bytes)/float64(dir.Total.Bytes))
	}
	return percents
}

const onBrokers1And3 = `topic "orders" {
  replicas { pin = { for p in range(4) : p => [1, 3] } }
}
`

func (s *diskStory) aDiskThatFillsStaysOnline() {
	s.leaveFree(s.first, 15*megabyte)
	s.configure(onBrokers1And3)
	cmd, out := s.background("apply", "-auto-approve", "-throttle", "300kB/s")
	s.awaitMoves()
	s.leaveFree(s.second, 8*megabyte)
	cmd.Wait()
	s.Log(out)
	require.Equal(s, exitPartWay, cmd.ProcessState.ExitCode(), "apply did not cancel its move")
	require.Contains(s, out.String(), "Cancelling the move", "apply did not cancel its move")
	s.awaitReplicas(0, 0)
	s.freeAll(s.second)
}

func (s *diskStory) copiesLandWhereThereIsRoom() {
	s.show("apply", "-auto-approve", "-throttle", "50MB/s")
	s.awaitReplicas(0, 4)
}

func (s *diskStory) anEmptyDiskGetsItsShare() {
	s.freeAll(s.first)
	s.configure(onBrokers1And3 + `balance { by = ["disk"] }`)
	s.killDuringAMove()
	s.show("cancel", "-auto-approve")
	s.awaitReplicas(0, 4)
	s.killDuringAMove()
	s.show("status")
	s.show("apply", "-auto-approve", "-throttle", "20MB/s")
	s.awaitReplicas(2, 2)
	s.ballast(exitDone, "plan", "-detailed-exitcode")
}

func (s *diskStory) killDuringAMove() {
	cmd, out := s.background("apply", "-auto-approve", "-throttle", "300kB/s")
	s.untilSnapshot("a replica moves between disks, throttled", func(now *state.Snapshot) bool {
		return len(plans.LogDirMovesInFlight(now)) > 0 && now.Broker(3).Config[state.LogDirRate].Value != ""
	})
	cmd.Process.Kill()
	cmd.Wait()
	s.Log(out)
}

func (s *diskStory) aFailedDiskIsRepaired() {
	s.leaveFree(s.first, 0)
	s.fill("orders", 4, megabyte/10)
	s.untilSnapshot("two replicas are offline", func(now *state.Snapshot) bool {
		offline := 0
		for _, p := range now.Partitions {
			offline += len(p.Offline)
		}
		return offline == 2
	})
	s.configure(`topic "orders" {}`)
	s.Log(s.ballast(exitChanges, "drift"))
	s.configure(fmt.Sprintf(`
		broker "3" {
			log_dir %q { dead = true }
		}
	`, s.first))
	s.show("apply", "-auto-approve", "-throttle", "50MB/s")
	s.awaitInSync()
	s.ballast(exitDone, "drift")
}

func (s *diskStory) configure(blocks string) { s.configureApply("", blocks) }

func (s *diskStory) configureApply(attribute, blocks string) {
	const layout = `
		cluster "real" { bootstrap = [%q] }
		journal { backend = "local" }
		apply {
			gate_timeout = "10s"
			gate_settle = "1s"
			%s
		}
		%s
	`
	err := os.WriteFile(filepath.Join(s.dir, "main.hcl"), fmt.Appendf(nil, layout, s.kafka.Address(1), attribute, blocks),
		0o644)
	require.NoError(s, err)
}

func (s *diskStory) background(args ...string) (*exec.Cmd, *bytes.Buffer) {
	cmd, out := s.command(args...)
	require.NoError(s, cmd.Start())
	s.Cleanup(func() { cmd.Process.Kill() })
	return cmd, out
}

// untilSnapshot waits for a snapshot that has the log dirs of broker 3 and meets a condition, and returns it.
func (s *diskStory) untilSnapshot(what string, is func(*state.Snapshot) bool) (now *state.Snapshot) {
	s.Helper()
	wait.Until(s, what, func() bool {
		var err error
		now, err = s.client.Snapshot(s.Context())
		return err == nil && now.Broker(3).LogDirs != nil && is(now)
	})
	return now
}

// awaitReplicas waits until both disks are online and hold the given numbers of replicas. No move between the
// disks and no throttle must be left.
func (s *diskStory) awaitReplicas(first, second int) {
	s.Helper()
	s.untilSnapshot(fmt.Sprintf("the disks have %d and %d replicas", first, second), func(now *state.Snapshot) bool {
		replicas := map[string]int{}
		for _, p := range now.Partitions {
			replicas[p.LogDirs.On(3)] += 1 + len(p.Future)
		}
		b := now.Broker(3)
		clean := !b.LogDirs[0].Offline && !b.LogDirs[1].Offline && b.Config[state.LogDirRate].Source != state.SourceBroker
		return clean && replicas[s.first] == first && replicas[s.second] == second
	})
}

// leaveFree writes a filler file to a disk, so that only free bytes remain.
func (s *diskStory) leaveFree(dir string, free int64) {
	now := s.untilSnapshot("broker 3 responds", func(*state.Snapshot) bool { return true })
	data := make([]byte, now.Broker(3).LogDir(dir).Usable.Bytes-free)
	err := os.WriteFile(filepath.Join(dir, "other.data"), data, 0o644)
	if free > 0 {
		require.NoError(s, err)
	}
}

// freeAll removes the filler file of leaveFree.
func (s *diskStory) freeAll(dir string) {
	require.NoError(s, os.Remove(filepath.Join(dir, "other.data")))
}
