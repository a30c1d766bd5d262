package onkafka

import (
	"fmt"
	"os"
	"regexp"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/internal/lists"
	"ballast/state"
	"ballast/test/realkafka"
)

// incident is a story whose configuration is in git. Each merge adds blocks.
type incident struct {
	*story
	blocks string
}

// TestIncidentOnRealKafka plays a night on call under a producer with acks=all. A drain is paused, another broker is
// demoted, and a target of the drain dies. After the pause, one job finishes all of it.
func TestIncidentOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	const drained = 5
	s := newIncident(t)
	stopProducer := produce(t, s.kafka.Bootstrap(), "orders")

	s.merge(drained, "drain = true")
	s.pauseAJob()
	moving := s.metadata().Topic("orders").Partitions[0]
	target, demoted := moving.Adding[0], state.BrokerID(1)

	s.merge(demoted, "leaders = false")
	s.jobDuringPause()
	s.awaitMetadata("the demoted broker leads nothing", func(now *state.Snapshot) bool {
		return now.Loads()[demoted].Leaders == 0
	})

	s.lose(target)
	s.jobDuringPause()
	assert.Equal(t, moving.Adding, s.metadata().Topic("orders").Partitions[0].Adding, "the pause keeps the copy")

	s.show("unpause")
	s.show("apply", "-changed", "-throttle", "100MB/s")
	s.checkOnlyOn(state.Without([]state.BrokerID{1, 2, 3, 4}, []state.BrokerID{target}))
	s.checkLeads(demoted, 0)
	s.ballast(exitDone, "drift")
	written, slowest, err := stopProducer()
	require.NoError(t, err)
	require.NotZero(t, written)
	readsBack(t, s.kafka.Bootstrap(), "orders", written)
	t.Logf("%d records are written and read back, the slowest write in %v", written, slowest)
}

// newIncident starts five brokers, and applies the first commit. orders-0 is on the brokers 1, 2 and 5. It is so large
// that a slowed copy outlasts the test.
func newIncident(t *testing.T) *incident {
	s := &incident{story: newStoryOn(t, realkafka.Options{
		Brokers: 5,
		Racks:   1,
		Config:  map[string]string{"offsets.topic.replication.factor": "3", "min.insync.replicas": "2"},
	})}
	errs, err := s.client.CreateTopics(t.Context(), []state.NewTopic{
		{Name: "orders", Assignments: [][]state.BrokerID{{1, 2, 5}, {5, 3, 4}, {1, 3, 4}, {2, 4, 5}}},
	})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	require.NoError(t, s.kafka.AwaitTopics(t.Context(), "orders"))
	s.fill("orders", 1, 80_000_000)
	s.blocks = `
		unmanaged { replicas = "drain" }
		apply {
			gate_settle = "1s"
			max_write_delay = "none"
		}
	`
	s.commit()
	s.show("apply", "-changed", "-since", "HEAD")
	return s
}

func (s *incident) merge(broker state.BrokerID, line string) {
	s.blocks += fmt.Sprintf("broker \"%d\" { %s }\n", broker, line)
	s.commit()
}

func (s *incident) commit() {
	s.declare("replication_factor = 3", s.blocks)
	e2etest.CommitMain(s.T, s.dir)
}

// pauseAJob starts a slow job, and pauses it from another process once it copies orders-0.
func (s *incident) pauseAJob() {
	job, log := s.command("apply", "-changed", "-throttle", "100kB/s")
	require.NoError(s, job.Start())
	defer job.Process.Kill()
	s.awaitMetadata("orders-0 is being copied", func(now *state.Snapshot) bool {
		return len(now.Topic("orders").Partitions[0].Adding) > 0
	})
	began := time.Now()
	s.show("pause", "-reason", "backlog")
	s.Logf("the pause took %v", time.Since(began))
	// If the drain is just moving the lock's coordinator, the job joins the group anew, and the pause wins the lock.
	byThePause := regexp.MustCompile(`interrupted: pause by|another\s+run\s+has\s+it`)
	job.Wait()
	require.Equal(s, exitPartWay, job.ProcessState.ExitCode(), "%s", log)
	require.Regexp(s, byThePause, log.String())
}

// jobDuringPause runs a job that must name the pause. It fails only if the pause holds back a part of its own merge.
func (s *incident) jobDuringPause() {
	// If a broker of the last job's lock has just died, that lock can outlast its job by some seconds.
	job, log := s.command("apply", "-changed", "-throttle", "100MB/s", "-lock-timeout", "1m")
	job.Run()
	s.Logf("$ ballast apply -changed\n%s", log)
	require.NotEqual(s, exitError, job.ProcessState.ExitCode())
	require.Contains(s, log.String(), `"backlog"`)
}

// checkOnlyOn waits until each partition has exactly the given replicas, all in sync.
func (s *incident) checkOnlyOn(brokers []state.BrokerID) {
	for tp, p := range s.awaitInSync().Partitions {
		assert.ElementsMatch(s, brokers, p.Replicas, "%s", tp)
	}
}

// TestASecondDeathDuringARepairOnRealKafka loses a replica of orders-0 under a producer with acks=all, and another one
// during the repair. The first copy must continue, and no other copy may slow it down.
func TestASecondDeathDuringARepairOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newIncident(t)
	stopProducer := produce(t, s.kafka.Bootstrap(), "orders")
	orders0 := state.TopicPartition{Topic: "orders"}

	s.lose(5)
	var receiver state.BrokerID
	s.jobUntil("a part of orders-0 is copied", func(now *state.Snapshot) bool {
		if adding := now.Partition(orders0).Adding; len(adding) > 0 {
			receiver = adding[0]
		}
		return receiver != 0 && s.bytesOn(receiver, orders0) > 8_000_000
	})

	s.lose(2)
	copied := s.bytesOn(receiver, orders0)
	s.jobUntil("the first copy has gone on", func(*state.Snapshot) bool {
		return s.bytesOn(receiver, orders0) > copied+4_000_000
	})
	assert.Equal(t, []state.BrokerID{receiver}, s.metadata().Partition(orders0).Adding, "one copy until writes work again")

	log := s.ballast(exitDone, "apply", "-changed", "-throttle", "100MB/s", "-lock-timeout", "2m")
	assert.NotContains(t, log, "Cancelled")
	assert.Contains(t, log, "accept writes again")
	s.checkOnlyOn([]state.BrokerID{1, 3, 4})
	written, slowest, err := stopProducer()
	require.NoError(t, err)
	require.NotZero(t, written)
	readsBack(t, s.kafka.Bootstrap(), "orders", written)
	t.Logf("%d copied bytes were kept. %d records are written and read back, the slowest write in %v",
		copied, written, slowest)
}

// lose kills a broker, and declares it dead.
func (s *incident) lose(id state.BrokerID) {
	require.NoError(s, s.kafka.Kill(id))
	s.awaitMetadata("the broker is seen dead", func(now *state.Snapshot) bool {
		return !slices.Contains(now.LiveBrokers(), id)
	})
	s.merge(id, "dead = true")
}

// jobUntil runs a slow job, interrupts it once a condition holds, and returns its output.
func (s *incident) jobUntil(what string, holds func(*state.Snapshot) bool) string {
	// If the lock's coordinator was just killed, its successor can show the last holder until that session expires.
	job, log := s.command("apply", "-changed", "-throttle", "500kB/s", "-lock-timeout", "2m")
	require.NoError(s, job.Start())
	stop := sync.OnceFunc(func() {
		job.Process.Signal(os.Interrupt)
		job.Wait()
		s.Logf("$ ballast apply -changed\n%s", log)
	})
	defer stop()
	s.awaitMetadata(what, holds)
	stop()
	return log.String()
}

// bytesOn returns the size of a replica, or 0 if its broker does not report it.
func (s *incident) bytesOn(id state.BrokerID, tp state.TopicPartition) (bytes int64) {
	for _, r := range s.client.ReplicaSizes(s.Context(),
		map[state.BrokerID][]state.TopicPartition{id: {tp}})[id].Replicas {
		bytes += r.Bytes
	}
	return bytes
}

// TestAClosedGateOnRealKafka takes the only replica of a topic away during a drain. No job continues the drain until
// that topic is back.
func TestAClosedGateOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := &incident{story: newStoryOn(t, realkafka.Options{Brokers: 4, Racks: 1})}
	s.createTopic(state.NewTopic{Name: "orders", Assignments: slices.Repeat([][]state.BrokerID{{2, 1}}, 3)})
	s.createTopic(state.NewTopic{Name: "audit", Assignments: [][]state.BrokerID{{4}}})
	s.fill("orders", 3, 20_000_000)
	merge := func(blocks string) {
		s.put("main.hcl", fmt.Sprintf("cluster \"real\" { bootstrap = [%q] }\n", s.kafka.Bootstrap()[0])+
			`
				journal { backend = "local" }
				apply {
					max_batch_partitions = 1
					gate_timeout = "5s"
					gate_settle = "1s"
				}
				topic "orders" {
					replicas { brokers = [1, 2, 3] }
				}
			`+blocks)
		s.put(".gitignore", ".ballast\n")
		e2etest.CommitMain(t, s.dir)
	}
	checkUnmoved := func(want int) {
		t.Helper()
		partitions := s.metadata().Topic("orders").Partitions
		got := len(lists.Filter(partitions, func(p state.Partition) bool { return !slices.Contains(p.Replicas, 3) }))
		require.Equal(t, want, got, "partitions that have not moved, of %+v", partitions)
	}
	merge("")
	s.show("apply", "-changed", "-since", "HEAD")

	merge(`broker "1" { drain = true }`)
	s.jobUntil("a copy has started", func(now *state.Snapshot) bool { return now.Topic("orders").HasReplicasOn(3) })
	require.NoError(t, s.kafka.Stop(4))
	s.awaitMetadata("audit is offline", func(now *state.Snapshot) bool {
		return now.Topic("audit").FirstLeaderless() == 0
	})
	for range 3 {
		log := s.ballast(exitPartWay, "apply", "-changed", "-throttle", "100MB/s")
		t.Log(log)
		assert.Contains(t, log, "audit-0: it lost its leader", "the job does not name the outage")
		checkUnmoved(2)
	}

	require.NoError(t, s.kafka.Restart(4))
	s.awaitInSync()
	s.awaitMetadata("audit is back", func(now *state.Snapshot) bool { return now.Topic("audit").FirstLeaderless() < 0 })
	s.show("apply", "-changed", "-throttle", "100MB/s")
	checkUnmoved(0)
	s.checkNothingLeft()
}
