package onkafka

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/internal/lists"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

const (
	wasRestored = "somebody has undone it"

	typingDelete, typingYes = true, false

	// awaitLock is for a job right after a broker has stopped. The lock can then still show an earlier run.
	awaitLock = "-lock-timeout=1m"
)

func TestChangesThatMustWaitOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{
		Brokers: 3, Racks: 3, KafkaDefaults: true,
		Config: map[string]string{"log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "0"},
	})
	b := s.newBranch()
	s.aCancelLeavesASpareReplica(b)
	s.aLongerDefaultLosesNoRecord(b)
	s.aResetMeetsAShorterDefault(b)
	s.aWaitingDefaultNamesItsVictim(b)
	s.aUsedConsentLosesNoRecord(b)
	s.newPartitionsWaitForARestart(b)
	s.leadersLeaveAStoppedRack(b)
}

// newBranch returns a repository whose jobs apply merges to the story's cluster.
func (s *story) newBranch() *e2etest.Repository {
	b := e2etest.NewRepository(s.T, runner(s.T))
	b.Write("cluster.hcl", fmt.Sprintf(`
		cluster "real" { bootstrap = [%q] }
		journal { backend = "kafka" }
		apply { gate_settle = "1s" }
	`, strings.Join(s.kafka.Bootstrap(), ",")))
	b.Commit("")
	b.Job(exitDone, "", "-since", "HEAD")
	return b
}

func (s *story) aCancelLeavesASpareReplica(b *e2etest.Repository) {
	old := hcltext.Topic("orders", "partitions = 6", "replication_factor = 2", "min_insync_replicas = 1")
	b.Merge(exitDone, "", old)
	b.Ballast(exitDone, "", "pause")
	b.Merge(exitPartWay, "",
		hcltext.Topic("orders", "partitions = 6", "replication_factor = 3", "min_insync_replicas = 2"))
	b.Ballast(exitDone, state.MinISRConfig, "cancel", "-auto-approve")
	b.Ballast(exitDone, "", "unpause")
	b.Job(exitDone, "")
	b.Ballast(exitDone, "", "check", "-without-broker", "1", "-wait", "1m")
	b.Merge(exitDone, "", old)
}

const ledgerRecords = 1000

// writeOldRecords writes ledgerRecords records that are ten days old.
func (s *story) writeOldRecords(topic string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Bootstrap()...))
	require.NoError(s, err)
	defer client.Close()
	var old []*kgo.Record
	for i := range ledgerRecords {
		old = append(old, &kgo.Record{Topic: topic, Key: fmt.Append(nil, i), Timestamp: time.Now().AddDate(0, 0, -10)})
	}
	require.NoError(s, client.ProduceSync(s.Context(), old...).FirstErr())
}

func (s *story) aLongerDefaultLosesNoRecord(b *e2etest.Repository) {
	ledger := func(factor int, config string) string {
		return hcltext.Topic("ledger", "partitions = 1", fmt.Sprint("replication_factor = ", factor), config)
	}
	b.Merge(exitDone, "", ledger(2, hcltext.Retention("30d"))+hcltext.Defaults(1, "7d"))
	s.writeOldRecords("ledger")

	b.Commit(ledger(2, hcltext.Retention("30d")) + hcltext.Defaults(1, "30d"))
	b.Merge(exitPartWay, "counts on a default", ledger(3, "")+hcltext.Defaults(1, "30d"))
	b.Job(exitDone, "")
	b.Ballast(exitDone, "No drift", "drift")
	readsBack(s.T, s.kafka.Bootstrap(), "ledger", ledgerRecords)
}

// aResetMeetsAShorterDefault continues with the records of aLongerDefaultLosesNoRecord, which are ten days old.
func (s *story) aResetMeetsAShorterDefault(b *e2etest.Repository) {
	ledger := func(line string) string { return hcltext.Topic("ledger", "replication_factor = 3", line) }
	b.Merge(exitDone, "", ledger(hcltext.Retention("90d"))+hcltext.Defaults(1, "30d"))
	b.ReviewLive(exitDone, ledger(hcltext.ConsentTo("30d"))+hcltext.Defaults(1, "30d"), "older than 30 days")
	b.Write("main.hcl", ledger(hcltext.Retention("90d"))+hcltext.DefaultsWith(`"log.retention.ms" = "1d"`, withConsent))
	b.Ballast(exitDone, "", "apply", "-auto-approve", "-target", "broker_defaults:log.retention.ms")

	// The next request adopts the default that was cut by hand.
	b.Commit(ledger(hcltext.ConsentTo("30d")) + hcltext.Defaults(1, "1d"))
	b.Job(exitPartWay, hcltext.ConsentTo("1d"))
	readsBack(s.T, s.kafka.Bootstrap(), "ledger", ledgerRecords)
	b.Merge(exitDone, "", ledger(hcltext.Retention("90d"))+hcltext.Defaults(1, "1d"))
}

func (s *story) aWaitingDefaultNamesItsVictim(b *e2etest.Repository) {
	events := func(factor int) string {
		return hcltext.Topic("events", "partitions = 1", fmt.Sprint("replication_factor = ", factor))
	}
	victim := hcltext.Topic("victim", "partitions = 1", "replication_factor = 2")
	b.Merge(exitDone, "", events(2)+victim+hcltext.Defaults(1, "1d"))
	b.Ballast(exitDone, "", "pause")
	b.Merge(exitPartWay, "", events(3)+victim+hcltext.Defaults(1, "1d"))
	b.ReviewLive(exitDone, events(3)+victim+hcltext.Defaults(2, "1d"),
		"cannot rise yet", `Topic "victim" has min.insync.replicas as high as the replication factor`)
	b.Ballast(exitDone, "", "unpause")
	b.Merge(exitDone, "", events(3)+victim+hcltext.Defaults(1, "1d"))
}

func (s *story) aUsedConsentLosesNoRecord(b *e2etest.Repository) {
	const target = "topic.audit:retention.ms"
	audit := func(retention string) string {
		return hcltext.Topic("audit", "partitions = 1", "replication_factor = 3",
			hcltext.Retention(retention), hcltext.ConsentTo("1h"))
	}
	b.Merge(exitDone, "", audit("30d"))
	b.Merge(exitDone, "", audit("1h"))
	b.Write("main.hcl", audit("30d"))
	b.Ballast(exitDone, "", "apply", "-auto-approve", "-target", target)
	b.Git("checkout", "--", ".")
	s.writeOldRecords("audit")

	require.Contains(s, b.Answer(typingDelete, exitPartWay, audit("1h")), wasRestored)
	b.Ballast(exitError, "-target "+target, "apply", b.SavePlan(), "-config")
	readsBack(s.T, s.kafka.Bootstrap(), "audit", ledgerRecords)

	b.Answer(typingYes, exitDone, audit("1h"), target)
	wait.Until(s, "the records are deleted", func() bool { return s.bytesOnDisk("audit", 1) == 0 })
}

func (s *story) newPartitionsWaitForARestart(b *e2etest.Repository) {
	invoices := func(partitions, factor int) string {
		return hcltext.Topic("invoices", fmt.Sprint("partitions = ", partitions), fmt.Sprint("replication_factor = ", factor),
			"min_insync_replicas = 1", "keyed = false")
	}
	b.Merge(exitDone, "", invoices(3, 2))
	stopProducer := produce(s.T, s.kafka.Bootstrap(), "invoices")
	wait.Until(s, "the producer writes", func() bool { return s.bytesOnDisk("invoices", 3) > 0 })
	require.NoError(s, s.kafka.Stop(3))
	b.Ballast(exitDone, "broker 3 is down", "drift")

	b.ReviewLive(exitDone, invoices(6, 3), `Waiting: The new partitions of topic "invoices"`)
	b.Job(exitPartWay, plans.PartitionsWaitReason, awaitLock)
	s.awaitMetadata("no partition is added", func(now *state.Snapshot) bool {
		return len(now.Topic("invoices").Partitions) == 3
	})

	require.NoError(s, s.kafka.Restart(3))
	s.awaitInSync()
	b.Job(exitDone, "3 partitions added")
	b.Ballast(exitDone, "No drift", "drift")
	s.awaitMetadata("each partition has 3 replicas", func(now *state.Snapshot) bool {
		return lists.All(now.Topic("invoices").Partitions, func(p state.Partition) bool { return len(p.Replicas) == 3 })
	})
	written, slowest, err := stopProducer()
	require.NoError(s, err)
	readsBack(s.T, s.kafka.Bootstrap(), "invoices", written)
	s.Logf("%d records are written and read back, the slowest write in %v", written, slowest)
}

func (s *story) leadersLeaveAStoppedRack(b *e2etest.Repository) {
	ledFrom := func(rack string) string {
		return hcltext.Topic("payments", "partitions = 6", "replication_factor = 3", "min_insync_replicas = 2",
			fmt.Sprintf("leaders { racks = [%q] }", rack))
	}
	b.Merge(exitDone, "", ledFrom("r1"))
	stopProducer := produce(s.T, s.kafka.Bootstrap(), "payments")
	hasRecords := func() bool { return s.bytesOnDisk("payments", 1) > 0 }
	wait.Until(s, "the producer writes", hasRecords)
	require.NoError(s, s.kafka.Stop(1))
	b.Ballast(exitDone, "broker 1 is down", "drift")
	b.Commit(ledFrom("r3"))
	job := func() (int, string) {
		code, out, errOut := b.Runner("apply", b.Dir, "-changed", awaitLock)
		return code, out + errOut
	}
	code, out := job()
	s.Log(out)
	if code != exitDone && s.kafka.Options.ZooKeeper() { // It can refuse a list that names a stopped broker.
		assert.Regexp(s, "(?i)broker 1", out)
		require.NoError(s, s.kafka.Restart(1))
		s.awaitInSync()
		code, out = job()
	}
	require.Equal(s, exitDone, code, out)
	s.awaitMetadata("broker 3 leads", func(now *state.Snapshot) bool {
		return lists.All(now.Topic("payments").Partitions, func(p state.Partition) bool { return p.Leader == 3 })
	})
	written, slowest, err := stopProducer()
	require.NoError(s, err)
	readsBack(s.T, s.kafka.Bootstrap(), "payments", written)
	s.Logf("%d records are written and read back, the slowest write in %v", written, slowest)
}
