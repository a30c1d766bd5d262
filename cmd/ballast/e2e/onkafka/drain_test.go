package onkafka

import (
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/internal/lists"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

const (
	aIsAbsent = `absent_topic "a" { max_bytes = "1GB" }` + "\n"
	bIsAbsent = `absent_topic "b" { max_bytes = "1GB" }` + "\n"
	cutOfA    = "topic.a:retention.ms"
)

// TestADrainHoldsUpNothingOnRealKafka drains broker 2 twice. All copies go to broker 3.
func TestADrainHoldsUpNothingOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := &diskStory{story: newStoryOn(t, realkafka.Options{
		Brokers: 3,
		Racks:   1,
		Disks:   []int64{200 * megabyte, 200 * megabyte},
		Config: map[string]string{
			"log.segment.delete.delay.ms":     "500",
			"log.initial.task.delay.ms":       "0",
			"log.retention.check.interval.ms": "1000",
		},
	})}
	s.spaceIsFreedDuringADrain()
	s.configure(`broker "2" { drain = false }` + "\n" + aIsAbsent + `absent_topic "c" { max_bytes = "1GB" }`)
	s.show(strings.Fields(applyAskingFor("topic.a", "topic.c"))...)
	s.aFailedLogDirHoldsOnlyItsOwnCopy()
}

const drainOfBroker2 = `broker "2" { drain = true }` + "\n"

func (s *diskStory) spaceIsFreedDuringADrain() {
	for name, size := range map[string]int64{"a": 20, "b": 50, "c": 40} { // The largest moves first.
		s.createTopic(state.NewTopic{Name: name, Assignments: [][]state.BrokerID{{1, 2}}})
		s.fill(name, 1, size*megabyte)
	}
	s.configure(drainOfBroker2)
	cmd, _ := s.background("apply", "-auto-approve", "-throttle", "100kB/s")
	s.untilSnapshot("topic b moves", func(now *state.Snapshot) bool { return now.Topic("b").InFlight() })
	require.NoError(s, cmd.Process.Signal(os.Interrupt))
	require.Error(s, cmd.Wait())

	s.configure(drainOfBroker2 + bIsAbsent + `
topic "a" {
  config          = { "retention.ms" = "1s" }
  allow_data_loss = { "retention.ms" = "1s" }
}`)
	cmd, out := s.background(strings.Fields(applyAskingFor(cutOfA, "topic.b") + " -throttle 1MB/s")...)
	now := s.untilSnapshot("the records of two topics are gone", func(now *state.Snapshot) bool {
		return now.Topic("b") == nil && now.Topic("a").Size() == state.KnownSize(0)
	})
	assert.Contains(s, now.Topic("c").Partitions[0].Replicas, state.BrokerID(2), "the drain still runs")
	require.NoError(s, cmd.Wait(), "%s", out)
	s.Log(out)
	assert.Contains(s, out.String(), "Broker 2 is empty")
	s.checkNothingLeft()
}

func (s *diskStory) aFailedLogDirHoldsOnlyItsOwnCopy() {
	s.awaitCordon(2, false)
	s.createTopic(state.NewTopic{Name: "orders", Assignments: slices.Repeat([][]state.BrokerID{{1, 2}}, 3)})
	s.fill("orders", 1, 30*megabyte) // The largest partition moves first.
	s.configureApply("max_batch_partitions = 1", drainOfBroker2)
	cmd, _ := s.background("apply", "-auto-approve", "-throttle", "300kB/s")
	var dir string
	s.untilSnapshot("a copy runs", func(now *state.Snapshot) bool {
		dir = now.Topic("orders").Partitions[0].LogDirs.On(3)
		return dir != ""
	})
	require.NoError(s, cmd.Process.Signal(os.Interrupt))
	require.Error(s, cmd.Wait())
	s.leaveFree(dir, 0)
	s.untilSnapshot("its log dir has failed", func(now *state.Snapshot) bool { return now.Broker(3).LogDir(dir).Offline })
	s.show("cancel", "-auto-approve")

	out := s.ballast(exitPartWay, "apply", "-auto-approve")
	s.Log(out)
	assert.Contains(s, out, "Repair that log dir, and restart broker 3")
	assert.Equal(s, 1, s.metadata().Loads()[2].Replicas, "the other partitions have moved")

	s.freeAll(dir)
	require.NoError(s, s.kafka.Stop(3))
	require.NoError(s, s.kafka.Restart(3))
	s.awaitInSync()
	s.show("apply", "-auto-approve")
	s.checkNothingLeft()
}

// TestARackIsDrainedAndReturnsOnRealKafka drains broker 5, which is the only one in its rack.
func TestARackIsDrainedAndReturnsOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{Brokers: 5, Racks: 3, KafkaDefaults: true})
	b := s.newBranch()
	payments := hcltext.Topic("payments", "partitions = 6", "replication_factor = 3", "min_insync_replicas = 2",
		`leaders { racks = ["r3", "r2"] }`)
	merge := func(brokers string, leaders ...state.BrokerID) {
		b.ReviewLive(exitDone, payments+brokers, "!can copy more", "!drift fails")
		s.Log(b.Job(exitDone, ""))
		b.Ballast(exitDone, "", "drift")
		isPreferred := func(p state.Partition) bool { return slices.Contains(leaders, p.Leader) }
		s.awaitMetadata("the preferred rack leads", func(now *state.Snapshot) bool {
			return lists.All(now.Topic("payments").Partitions, isPreferred)
		})
	}
	merge("", 5)
	stopProducer := produce(t, s.kafka.Bootstrap(), "payments")
	wait.Until(s, "the producer writes", func() bool { return s.bytesOnDisk("payments", 5) > 0 })
	merge(`broker "5" { drain = true }`, 3, 4)
	merge(`broker "5" { drain = false }`, 5)

	written, slowest, err := stopProducer()
	require.NoError(t, err)
	readsBack(t, s.kafka.Bootstrap(), "payments", written)
	t.Logf("%d records are written and read back, the slowest write in %v", written, slowest)
}
