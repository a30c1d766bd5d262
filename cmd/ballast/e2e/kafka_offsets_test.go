package e2e

import (
	"os"
	"path/filepath"
	"regexp"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/test/realkafka"
	"ballast/test/wait"
)

// stoppedApplicationsAreReset needs the groups of streamsApplicationsStop. They have read the one record of "orders".
func (s *clientStory) stoppedApplicationsAreReset() {
	l := offsetsLabOn(s.T, s.kafka.Bootstrap())
	out := l.run(exitDone, "groups")
	for _, row := range []string{"totals streams", "joins classic", "packers share"} {
		assert.Contains(s, out, row)
	}
	assert.Contains(s, l.reset(exitError, "packers", "-to earliest"), "kafka-share-groups")
	assert.Contains(s, l.run(exitDone, "reset-offsets -group joins -to latest -dry-run"), "kafka-streams-application-reset")
	wait.Until(s.T, "the streams group is empty", func() bool { return *l.report("-group totals").Groups[0].Members == 0 })
	assert.Contains(s, unwrapped(l.reset(exitDone, "totals", "-topic orders -to earliest")), "reads 1 record again")
}

func (s *clientStory) transactionsAndKafkasFilesAreUnderstood() {
	l := offsetsLabOn(s.T, s.kafka.Bootstrap())
	s.create("paid", 1, nil)
	l.reset(exitDone, "audit", "-topic paid -to earliest")
	producer, err := kgo.NewClient(kgo.SeedBrokers(l.bootstrap...), kgo.TransactionalID("payer"),
		kgo.TransactionTimeout(10*time.Minute))
	require.NoError(s, err)
	defer producer.Close()
	require.NoError(s, producer.BeginTransaction())
	require.NoError(s, producer.ProduceSync(s.Context(), &kgo.Record{Topic: "paid"}).FirstErr())
	assert.Contains(s, l.run(exitDone, "groups -group audit"), "open transaction at 0")
	require.NoError(s, producer.EndTransaction(s.Context(), kgo.TryCommit))
	offset := func() int64 { return *l.report("-group audit").Groups[0].Partitions[0].Offset }
	wait.Until(s.T, "the marker is written", func() bool { return *l.report("-group audit").Groups[0].Lag == 2 })

	script := func(flags ...string) string {
		common := []string{"--bootstrap-server", s.kafka.Address(1), "--group", "audit", "--reset-offsets"}
		out, err := s.kafka.Tool(realkafka.GroupCommand, append(common, flags...)...)
		require.NoError(s, err, out)
		return out
	}
	export := script("--topic", "paid", "--to-latest", "--export", "--dry-run")
	require.NoError(s, os.WriteFile(filepath.Join(l.dir, "export.csv"), []byte(export), 0o644))
	out := l.reset(exitDone, "audit", "-from-file export.csv")
	assert.Contains(s, out, "skips 1 record in 1 partition", "the marker does not count")
	assert.EqualValues(s, 2, offset())
	script("--execute", "--from-file", filepath.Join(l.dir, regexp.MustCompile(`old-offsets\S+`).FindString(out)))
	assert.Zero(s, offset())
}
