package onkafka

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// The test predicts cuts, applies them, and compares. Each record fills a segment of its own, so that Kafka can delete
// all that the limit allows.
func TestStakesOnRealKafka(t *testing.T) {
	const missing, segmentBytes = -1000, 1 << 20
	s := newStoryOn(t, realkafka.Options{Brokers: 1, Racks: 1, Config: map[string]string{
		"log.retention.check.interval.ms": "500", "log.initial.task.delay.ms": "0",
		"log.message.timestamp.after.max.ms": "9223372036854775807",
	}})
	logs := map[string]struct {
		// ages has the age of each record in days.
		ages               []int
		kind               plans.StakeKind
		predicted, deleted int64
	}{
		"ordered":        {[]int{20, 15, 10, 3, 0}, plans.StakeByAge, 3, 3},
		"young":          {[]int{3, 2, 0}, plans.StakeNone, 0, 0},
		"backdated":      {[]int{20, 2, 25, 25, 0}, plans.StakeByAge, 1, 1},
		"backdated-late": {[]int{2, 25, 25}, plans.StakeNone, 0, 0},
		"future":         {[]int{20, -30, 20, 0}, plans.StakeByAge, 1, 1},
		"future-first":   {[]int{-30, 20, 20}, plans.StakeNone, 0, 0},
		// Kafka takes the time of the file for a segment without timestamps. No lookup finds such a record.
		"missing":      {[]int{missing, missing, missing}, plans.StakeByAge, 3, 0},
		"missing-some": {[]int{20, missing, 20, 0}, plans.StakeByAge, 4, 1},
		"all-old":      {[]int{20, 20}, plans.StakeByAge, 2, 2},
		"large":        {[]int{0, 0, 0, 0, 0}, plans.StakeBySize, 3, 2},
	}
	declare := func(isCut bool) {
		hcl := fmt.Sprintf("cluster \"lab\" { bootstrap = [%q] }\n", s.kafka.Bootstrap()[0])
		for name := range logs {
			limits := `"retention.ms" = "-1"`
			if isCut && name == "large" {
				limits += `, "retention.bytes" = "2MB"`
			} else if isCut {
				limits = `"retention.ms" = "7d"`
			}
			hcl += hcltext.Topic(name, "partitions = 1", "replication_factor = 1", "allow_data_loss = true",
				fmt.Sprintf(`config = { "segment.bytes" = %d, %s }`, segmentBytes, limits))
		}
		require.NoError(t, os.WriteFile(filepath.Join(s.dir, "main.hcl"), []byte(hcl+localJournalBlock), 0o644))
	}
	declare(false)
	s.ballast(exitDone, "apply", "-auto-approve")
	client, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Bootstrap()...), kgo.ProducerBatchCompression(kgo.NoCompression()))
	require.NoError(t, err)
	defer client.Close()
	for name, log := range logs {
		for _, days := range log.ages {
			r := &kgo.Record{Topic: name, Value: make([]byte, 700_000), Timestamp: time.Now().AddDate(0, 0, -days)}
			if days == missing {
				r.Timestamp = time.UnixMilli(-1)
			}
			require.NoError(t, client.ProduceSync(t.Context(), r).FirstErr())
		}
	}

	declare(true)
	stakes := func(flags ...string) map[string]plans.Stake {
		var p plans.Plan
		cmd, _ := s.command(append([]string{"plan", "-json"}, flags...)...)
		cmd.Stdout = nil
		out, err := cmd.Output()
		require.NoError(t, err)
		require.NoError(t, json.Unmarshal(out, &p))
		byTopic := map[string]plans.Stake{}
		for _, c := range p.Changes {
			byTopic[c.Topic] = c.Config[0].Stake
		}
		return byTopic
	}
	file := filepath.Join(t.TempDir(), "snapshot.json")
	s.ballast(exitDone, "snapshot", "-out", file)
	live, saved := stakes(), stakes("-snapshot", file)
	cuts := []string{"topic.large:retention.bytes"}
	for name := range logs {
		cuts = append(cuts, "topic."+name+":retention.ms")
	}
	s.ballast(exitDone, append([]string{"apply", "-auto-approve"}, askingFor(cuts...)...)...)

	deletedFrom := func(topic string) int64 {
		offsets, err := kadm.NewClient(client).ListStartOffsets(t.Context(), topic)
		require.NoError(t, err)
		return offsets[topic][0].Offset
	}
	// The broker checks all topics in one pass, so the first pass has ended once the second deletes something.
	for n := range int64(2) {
		old := &kgo.Record{Topic: "all-old", Timestamp: time.Now().AddDate(0, 0, -20)}
		wait.Until(t, "the broker applies retentions", func() bool { return deletedFrom("all-old") == 2+n })
		require.NoError(t, client.ProduceSync(t.Context(), old).FirstErr())
	}
	wait.Until(t, "the broker applies retentions", func() bool { return deletedFrom("all-old") == 4 })
	for name, log := range logs {
		assert.Equal(t, log.kind, live[name].Kind, name)
		assert.Equal(t, log.predicted, live[name].Records, name)
		assert.Equal(t, log.kind == plans.StakeNone, saved[name].Kind == plans.StakeNone, "%s, from a snapshot", name)
		if name != "all-old" {
			assert.Equal(t, log.deleted, deletedFrom(name), name)
		}
	}
	assert.GreaterOrEqual(t, live["large"].Bytes, deletedFrom("large")*700_000)
	assert.WithinDuration(t, time.Now().Add(4*state.Day), live["young"].NotBefore, 2*time.Hour)
}
