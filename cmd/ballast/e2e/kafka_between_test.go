package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

func TestChangesThatMustWaitOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := newStoryOn(t, realkafka.Options{
		Brokers: 3, Racks: 3, KafkaDefaults: true,
		Config: map[string]string{"log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "0"},
	})
	b := newRepository(t)
	b.write("cluster.hcl", fmt.Sprintf(`
		cluster "real" { bootstrap = [%q] }
		journal { backend = "kafka" }
		apply { gate_settle = "1s" }
	`, strings.Join(s.kafka.Bootstrap(), ",")))
	b.commit("")
	b.job(exitDone, "", "-since", "HEAD")
	s.aCancelLeavesASpareReplica(b)
	s.aLongerDefaultLosesNoRecord(b)
	s.leadersLeaveAStoppedRack(b)
}

func (s *story) aCancelLeavesASpareReplica(b *branch) {
	old := topicWith("orders", "partitions = 6", "replication_factor = 2", "min_insync_replicas = 1")
	b.merge(exitDone, "", old)
	b.ballast(exitDone, "", "pause")
	b.merge(exitPartWay, "", topicWith("orders", "partitions = 6", "replication_factor = 3", "min_insync_replicas = 2"))
	b.ballast(exitDone, state.MinISRConfig, "cancel", "-auto-approve")
	b.ballast(exitDone, "", "unpause")
	b.job(exitDone, "")
	b.ballast(exitDone, "", "check", "-without-broker", "1", "-wait", "1m")
	b.merge(exitDone, "", old)
}

func (s *story) aLongerDefaultLosesNoRecord(b *branch) {
	const records = 1000
	ledger := func(factor int, config string) string {
		return topicWith("ledger", "partitions = 1", fmt.Sprint("replication_factor = ", factor), config)
	}
	b.merge(exitDone, "", ledger(2, retentionOf("30d"))+defaultsOf(1, "7d"))
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Bootstrap()...))
	require.NoError(s, err)
	defer client.Close()
	var old []*kgo.Record
	for i := range records {
		old = append(old, &kgo.Record{Topic: "ledger", Key: fmt.Append(nil, i), Timestamp: time.Now().AddDate(0, 0, -10)})
	}
	require.NoError(s, client.ProduceSync(s.Context(), old...).FirstErr())

	b.commit(ledger(2, retentionOf("30d")) + defaultsOf(1, "30d"))
	b.merge(exitPartWay, "counts on a default", ledger(3, "")+defaultsOf(1, "30d"))
	b.job(exitDone, "")
	b.ballast(exitDone, "No drift", "drift")
	readsBack(s.T, s.kafka.Bootstrap(), "ledger", records)
}

func (s *story) leadersLeaveAStoppedRack(b *branch) {
	ledFrom := func(rack string) string {
		return topicWith("payments", "partitions = 6", "replication_factor = 3", "min_insync_replicas = 2",
			fmt.Sprintf("leaders { racks = [%q] }", rack))
	}
	b.merge(exitDone, "", ledFrom("r1"))
	stopProducer := produce(s.T, s.kafka.Bootstrap(), "payments")
	hasRecords := func() bool { return s.bytesOnDisk("payments", 1) > 0 }
	wait.Until(s, "the producer writes", hasRecords)
	require.NoError(s, s.kafka.Stop(1))
	b.ballast(exitDone, "broker 1 is down", "drift")
	b.commit(ledFrom("r3"))
	code, out := b.applyBesideOthers("-changed")
	s.Log(out)
	if code != exitDone && s.kafka.Options.ZooKeeper() { // It can refuse a list that names a stopped broker.
		assert.Regexp(s, "(?i)broker 1", out)
		require.NoError(s, s.kafka.Restart(1))
		s.awaitInSync()
		code, out = b.applyBesideOthers("-changed")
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
