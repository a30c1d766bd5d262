package onkafka

import (
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/cmd/ballast/e2e/internal/e2etest"
	"ballast/test/realkafka"
	"ballast/test/wait"
)

// clientStory has one real broker, and a client that writes and reads like an application.
type clientStory struct {
	*story
	app   *kgo.Client
	admin *kadm.Client
}

// TestClientsOnRealKafka applies changes that plans warn about, and checks that clients are affected as the
// warnings say.
func TestClientsOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	s := &clientStory{
		story: newStoryOn(t,
			realkafka.Options{Brokers: 1, Racks: 1, Version: realkafka.DefaultVersion, Config: map[string]string{
				"log.initial.task.delay.ms":                        "0",
				"log.retention.check.interval.ms":                  "200",
				"share.coordinator.state.topic.replication.factor": "1",
				"share.coordinator.state.topic.min.isr":            "1",
				"transaction.state.log.replication.factor":         "1",
				"transaction.state.log.min.isr":                    "1",
				"transaction.state.log.num.partitions":             "1",
				"share.coordinator.state.topic.num.partitions":     "1",
			}}),
	}
	app, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Bootstrap()...), kgo.DisableIdempotentWrite(),
		kgo.MetadataMinAge(10*time.Millisecond),
		kgo.ProducerBatchMaxBytes(9_000_000), kgo.ProducerBatchCompression(kgo.GzipCompression()))
	require.NoError(t, err)
	t.Cleanup(app.Close)
	s.app, s.admin = app, kadm.NewClient(app)

	s.streamsApplicationsStop()
	s.transactionsAndKafkasFilesAreUnderstood()
	s.producersAreRefused()
	s.unreadRecordsAreDeleted()
	s.stoppedApplicationsAreReset() // By now, their sessions have had time to end.
}

func (s *clientStory) create(topic string, partitions int32, configs map[string]*string) {
	s.Helper()
	_, err := s.admin.CreateTopic(s.Context(), partitions, 1, configs, topic)
	require.NoError(s, err)
	require.NoError(s, s.kafka.AwaitTopics(s.Context(), topic))
}

func (s *clientStory) send(r kgo.Record) error { return s.app.ProduceSync(s.Context(), &r).FirstErr() }

func (s *clientStory) declare(blocks string) {
	s.Helper()
	cluster := fmt.Sprintf(`
		cluster "real" {
			bootstrap = [%q]
		}
	`, s.kafka.Address(1))
	require.NoError(s, os.WriteFile(filepath.Join(s.dir, "main.hcl"), []byte(cluster+localJournalBlock+blocks), 0o644))
}

// shows runs a command and checks that its output contains the texts, ignoring line wraps.
func (s *clientStory) shows(command string, texts ...string) {
	s.Helper()
	out := s.ballast(exitDone, strings.Fields(command)...)
	for _, text := range texts {
		assert.Contains(s, e2etest.Unwrapped(out), text, command)
	}
}

func (s *clientStory) streamsApplicationsStop() {
	s.create("orders", 2, nil)
	s.create("customers", 2, nil)
	require.NoError(s, s.send(kgo.Record{Topic: "orders", Key: []byte("1"), Value: []byte("2")}))
	log, err := os.Create(filepath.Join(s.TempDir(), "applications.log"))
	require.NoError(s, err)
	defer log.Close()
	java, err := s.kafka.Application(s.Context(), "testdata/Applications.java", s.kafka.Address(1), s.TempDir())
	require.NoError(s, err)
	java.Stdout, java.Stderr = log, log
	require.NoError(s, java.Start())
	printed := func() string {
		text, _ := os.ReadFile(log.Name())
		return string(text)
	}
	defer func() {
		java.Process.Kill()
		java.Wait()
		if s.Failed() {
			s.Log(printed())
		}
	}()
	wait.Until(s.T, "all applications read", func() bool {
		hasCommitted := func(group string) bool {
			offsets, _ := s.admin.FetchOffsets(s.Context(), group)
			return len(offsets["orders"]) > 0
		}
		shared, _ := s.admin.DescribeShareGroups(s.Context(), "packers")
		return hasCommitted("totals") && hasCommitted("joins") && len(shared["packers"].Members) == 1
	})

	s.declare(`
		topic "customers" {}
		topic "orders" {}`)
	s.shows("consumers -group totals -group packers", `Group "totals": streams, Stable, 1 member`,
		`Group "packers": share,`, "orders")
	assert.Contains(s, s.ballast(exitDone, "consumers", "-group", "packers"), "1 member")
	s.shows("topics -full", "-SUBSCRIPTION-REGISTRATION-")
	out := s.ballast(exitDone, "drift", "-full")
	assert.NotContains(s, out, "joins-", "drift lists internal topics")
	assert.NotContains(s, out, "totals-", "drift lists internal topics")

	s.declare(`topic "orders" { partitions = 4 }`)
	s.shows("apply -auto-approve", `stops the Kafka Streams application "totals"`,
		`stops the Kafka Streams application "joins"`)
	wait.Until(s.T, "both applications fail", func() bool {
		return strings.Contains(printed(), "totals is PENDING_ERROR") && strings.Contains(printed(), "joins is PENDING_ERROR")
	})
}

func (s *clientStory) producersAreRefused() {
	noise := func(n int) []byte {
		value := make([]byte, n)
		rand.Read(value)
		return value
	}
	edits := []struct {
		topic, config, warning string
		record                 kgo.Record
		refusal                error
	}{
		{
			topic:   "keyless",
			config:  `"cleanup.policy" = "compact"`,
			warning: "will refuse records without a key",
			record:  kgo.Record{Value: noise(1)},
			refusal: kerr.InvalidRecord,
		},
		{
			topic:   "large",
			config:  `"max.message.bytes" = "1MB"`,
			warning: "Kafka will refuse larger batches",
			record:  kgo.Record{Value: noise(2_000_000)},
			refusal: kerr.MessageTooLarge,
		},
		{
			topic:   "segment",
			config:  `"max.message.bytes" = "3MB", "segment.bytes" = "1MiB"`,
			warning: "larger than a segment",
			record:  kgo.Record{Value: noise(2_000_000)},
			refusal: kerr.RecordListTooLarge,
		},
		{
			topic:   "zeros",
			config:  `"max.message.bytes" = "3MB", "compression.type" = "uncompressed"`,
			warning: "only while they are compressed",
			record:  kgo.Record{Value: make([]byte, 4_000_000)},
			refusal: kerr.MessageTooLarge,
		},
		{
			topic:   "late",
			config:  `"message.timestamp.before.max.ms" = "1h"`,
			warning: "in the past",
			record:  kgo.Record{Timestamp: time.Now().Add(-2 * time.Hour)},
			refusal: kerr.InvalidTimestamp,
		},
		{
			topic:   "early",
			config:  `"message.timestamp.after.max.ms" = "1m"`,
			warning: "in the future",
			record:  kgo.Record{Timestamp: time.Now().Add(30 * time.Minute)},
			refusal: kerr.InvalidTimestamp,
		},
	}
	var blocks string
	var warnings, losses []string
	for i := range edits {
		e := &edits[i]
		e.record.Topic = e.topic
		s.create(e.topic, 1, map[string]*string{"max.message.bytes": new("3000000")})
		require.NoError(s, s.send(e.record))
		blocks += fmt.Sprintf(`
			topic %q {
				allow_data_loss = true
				config = { %s }
			}
		`, e.topic, e.config)
		warnings, losses = append(warnings, e.warning), append(losses, "topic."+e.topic+":cleanup.policy")
	}
	s.declare(blocks)
	s.shows(applyAskingFor(losses...), warnings...)
	for _, e := range edits {
		wait.Until(s.T, "Kafka refuses the record for "+e.topic, func() bool {
			return errors.Is(s.send(e.record), e.refusal)
		})
	}
}

func (s *clientStory) unreadRecordsAreDeleted() {
	old := kgo.Record{Key: []byte("1"), Timestamp: time.Now().Add(-2 * time.Hour)}
	s.create("events", 1, nil)
	s.create("profiles", 1, map[string]*string{"cleanup.policy": new("compact")})
	s.create("stamped", 1, nil)
	var atStart kadm.Offsets
	for _, old.Topic = range []string{"events", "profiles", "stamped"} {
		require.NoError(s, s.send(old))
		atStart.AddOffset(old.Topic, 0, 0, -1)
	}
	require.NoError(s, s.admin.CommitAllOffsets(s.Context(), "archiver", atStart))
	s.declare(`
topic "events" {
  allow_data_loss = true
  config          = { "retention.ms" = "1h" }
}
topic "profiles" { config = { "cleanup.policy" = "compact", "retention.ms" = "1h" } }
topic "stamped" { config = { "message.timestamp.type" = "LogAppendTime" } }
`)
	s.shows(applyAskingFor("topic.events:retention.ms"), `"events" can lose records that consumers have not read`,
		`"archiver" (1 record behind)`,
		`"profiles" ignores retention.ms`, `"stamped" will replace the timestamps`)

	startOf := func(topic string) int64 {
		offsets, err := s.admin.ListStartOffsets(s.Context(), topic)
		require.NoError(s, err)
		return offsets[topic][0].Offset
	}
	wait.Until(s.T, "the unread record is deleted", func() bool { return startOf("events") == 1 })
	old.Topic = "events"
	require.NoError(s, s.send(old))
	wait.Until(s.T, "the broker has checked all topics again", func() bool { return startOf("events") == 2 })
	assert.Zero(s, startOf("profiles"), "the retention has deleted records of a compacted topic")

	old.Topic = "stamped"
	require.NoError(s, s.send(old))
	newer, err := s.admin.ListOffsetsAfterMilli(s.Context(), old.Timestamp.Add(time.Hour).UnixMilli(), "stamped")
	require.NoError(s, err)
	assert.Equal(s, int64(1), newer["stamped"][0].Offset, "the first record with the broker's time")
}
