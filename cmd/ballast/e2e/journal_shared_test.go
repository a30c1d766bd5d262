package e2e

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

// declare adds a file to the configuration.
func (s *machine) declare(name, text string) {
	s.Helper()
	require.NoError(s, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o644))
}

// another returns another machine, with a fresh checkout of the configuration.
func (s *machine) another() *machine {
	s.Helper()
	out := &machine{T: s.T, dir: s.TempDir(), box: s.box}
	files, err := filepath.Glob(filepath.Join(s.dir, "*.hcl"))
	require.NoError(s, err)
	require.NotEmpty(s, files)
	for _, file := range files {
		text, err := os.ReadFile(file)
		require.NoError(s, err)
		out.declare(filepath.Base(file), string(text))
	}
	return out
}

// localJournalBlock is for tests that stop brokers, fill disks or count writes, and are not about the journal.
const localJournalBlock = "\njournal { backend = \"local\" }\n"

const kafkaJournalBlock = `journal {
	backend = "kafka"
	topic   = "runs"
}
`

// checkSubmittedOnce checks that no move was submitted twice.
func (s *machine) checkSubmittedOnce() {
	s.Helper()
	times := map[state.TopicPartition]int{}
	for _, r := range s.box.Writes() {
		req, ok := r.Message.(*kmsg.AlterPartitionAssignmentsRequest)
		if !ok {
			continue
		}
		for _, t := range req.Topics {
			for _, p := range t.Partitions {
				times[state.TopicPartition{Topic: t.Topic, Partition: p.Partition}]++
			}
		}
	}
	for tp, n := range times {
		assert.LessOrEqual(s, n, 1, "submissions of the move of %s", tp)
	}
	assert.NotEmpty(s, times, "nothing was moved")
}

func TestAnotherMachineFinishesAKilledRun(t *testing.T) {
	slow.Test(t, "runs many commands")
	a := newQuickstart(t)
	a.declare("journal.hcl", kafkaJournalBlock)
	a.applyAndSignal(syscall.SIGKILL)
	assert.NotZero(t, a.throttles(), "it was not killed in a batch")
	assert.NotZero(t, a.moving(), "it was not killed in a batch")
	b := a.another()
	host, _ := os.Hostname()
	refused := b.ballast(exitError, "apply", "-auto-approve", "-throttle", fastThrottle)
	expires := "expires within " + cmp.Or(tested.LockSession, 15*time.Second).String()
	assert.Contains(t, refused, "Another run holds the lock")
	assert.Contains(t, refused, "apply by ")
	assert.Contains(t, refused, " on "+host)
	assert.Contains(t, refused, "since ")
	assert.Contains(t, refused, `the topic "runs"`)
	assert.Contains(t, refused, expires)
	assert.Contains(t, refused, "-lock-timeout")
	assert.Contains(t, refused, "ballast pause")
	b.ballast(exitDone, "apply", "-auto-approve", "-throttle", fastThrottle, "-lock-timeout", "1m")
	b.checkNothingLeft()
	b.checkSubmittedOnce()
	for _, m := range []*machine{a, b} {
		assert.NoDirExists(t, filepath.Join(m.dir, ".ballast"), "there is a journal beside the configuration too")
	}
	plan := b.ballast(exitDone, "plan", "-json")
	assert.NotContains(t, plan, `"topic":"runs","action"`, "the journal's topic is planned")
}

// One machine starts a saved plan. The other one is locked out, sees its moves, and cancels them.
func TestAllCommandsUseTheSharedJournal(t *testing.T) {
	slow.Test(t, "runs many commands")
	a := newQuickstart(t)
	a.declare("journal.hcl", kafkaJournalBlock)
	plan := filepath.Join(t.TempDir(), "reviewed.plan")
	a.ballast(exitDone, "plan", "-out", plan)
	cmd, out := a.command("apply", "-throttle", slowThrottle, "-config", a.dir, plan)
	// command appends the directory, but here the plan file takes its place.
	cmd.Args = cmd.Args[:len(cmd.Args)-1]
	cmd.Dir = t.TempDir()
	require.NoError(t, cmd.Start())
	a.awaitMoves()
	b := a.another()
	assert.Contains(t, b.ballast(exitError, "apply", "-auto-approve"), "Another run holds the lock")
	undo := a.box.InjectFault(sandbox.Fault{Key: kmsg.DescribeGroups.Int16(), Code: kerr.CoordinatorLoadInProgress.Code})
	text := b.ballast(exitDone, "status")
	assert.Contains(t, text, "may still be running")
	assert.Contains(t, text, "Cannot read the journal's lock")
	undo()
	// Even without a configuration, a saved plan knows where its journal is.
	bare, said := a.command("apply", plan)
	bare.Args = bare.Args[:len(bare.Args)-1]
	bare.Dir = t.TempDir()
	require.Error(t, bare.Run(), "a second run of the plan was not kept out")
	assert.Contains(t, said.String(), "Another run holds the lock")
	require.NoError(t, cmd.Process.Signal(os.Interrupt))
	cmd.Wait()
	assert.Equal(t, exitPartWay, cmd.ProcessState.ExitCode(), "%s", out)
	assert.NoDirExists(t, filepath.Join(cmd.Dir, ".ballast"), "there is a journal where it ran")
	text = b.ballast(exitDone, "status")
	assert.Contains(t, text, "An apply stopped before it finished")
	assert.Contains(t, text, " ballast\n")
	assert.Contains(t, b.ballast(exitDone, "plan", "-json"), `"ours":true`)
	assert.Contains(t, b.ballast(exitDone, "cancel", "-auto-approve"), "Cancelled ")
	assert.Zero(t, b.moving())
	assert.Zero(t, b.throttles())
}

// newSmallCluster returns a machine with a cluster of three brokers. Its only partition is not led by the
// preferred leader.
func newSmallCluster(t *testing.T) *machine {
	t.Parallel()
	snap := sandbox.Empty(3, 3)
	snap.Topics = []state.Topic{given.LedBy(given.SizedTopic("orders", 1000, given.On(1, 2)), 2)}
	box := startChecked(t, sandbox.Options{Snapshot: snap, Speed: 1})
	s := &machine{T: t, dir: t.TempDir(), box: box}
	s.declare("main.hcl", `
		topic "orders" {
			partitions = 1
		}
	`)
	return s
}

func TestElectionsAreRecordedInTheCluster(t *testing.T) {
	s := newSmallCluster(t)
	s.declare("journal.hcl", kafkaJournalBlock)
	s.ballast(exitDone, "elect", "-auto-approve")
	snap := s.box.Snapshot()
	p := snap.Topic("orders").Partitions[0]
	assert.Equal(t, state.BrokerID(1), p.Leader)
	assert.NotNil(t, snap.Topic("runs"))
	assert.NoDirExists(t, filepath.Join(s.dir, ".ballast"), "there is a journal beside the configuration too")
}

func TestWithoutABlockTheJournalIsInKafka(t *testing.T) {
	s := newSmallCluster(t)
	s.ballast(exitDone, "apply", "-auto-approve")
	assert.NoDirExists(t, filepath.Join(s.dir, ".ballast"))
	topic := s.box.Snapshot().Topic("ballast-journal")
	require.NotNil(t, topic)
	assert.Equal(t, "compact", topic.Config["cleanup.policy"].Value)
	assert.Equal(t, state.SourceTopic, topic.Config["cleanup.policy"].Source)
}

func TestPlansWarnOfAnUnreadableJournal(t *testing.T) {
	s := newSmallCluster(t)
	require.NoError(t, os.Mkdir(filepath.Join(s.dir, ".ballast"), 0o755))
	s.declare(filepath.Join(".ballast", s.box.ClusterID()+".journal"), "hello\n")
	unwrapped := strings.Join(strings.Fields(s.ballast(exitDone, "plan")), " ")
	assert.Contains(t, unwrapped, "Cannot read the journal")
	assert.Contains(t, unwrapped, "line 1")
	assert.Contains(t, unwrapped, "not a record")
	assert.Contains(t, s.ballast(exitError, "apply", "-auto-approve"), "not a record")
}

// Some managed services do not know the requests that move replicas.
func TestClustersWithoutMovesGetEverythingElse(t *testing.T) {
	s := newSmallCluster(t)
	s.box.InjectFault(sandbox.Fault{Key: kmsg.AlterPartitionAssignments.Int16(), Unknown: true})
	s.box.InjectFault(sandbox.Fault{Key: kmsg.ListPartitionReassignments.Int16(), Unknown: true})
	s.declare("audit.hcl", `
		topic "audit" {
			partitions = 2
			replication_factor = 2
		}
	`)
	s.ballast(exitDone, "plan")
	s.ballast(exitDone, "apply", "-auto-approve")
	assert.NotNil(t, s.box.Snapshot().Topic("audit"), `there is no topic "audit"`)
	s.declare("main.hcl", `
		topic "orders" {
			partitions         = 1
			replication_factor = 3
			config             = { "segment.ms" = "1d" }
		}
	`)
	before := len(s.box.Writes())
	out := s.ballast(exitError, "apply", "-auto-approve")
	assert.Contains(t, out, "does not offer AlterPartitionReassignments")
	assert.Contains(t, out, "place_replicas = false")
	assert.Len(t, s.box.Writes(), before)
}
