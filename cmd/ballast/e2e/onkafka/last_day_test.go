package onkafka

import (
	"context"
	"crypto/rand"
	"path/filepath"
	"strconv"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/state"
	"ballast/test/snapshotfile"
	"ballast/test/wait"
)

// datedRecordBytes is the size of a record's value. A batch adds less than 4 % to it.
const datedRecordBytes = 2000

// datedLog is a topic of one partition whose records have timestamps in the past.
type datedLog struct {
	topic  string
	config map[string]string
	// from and to are the ages of the first and the last record. every is the time between two records.
	from, to, every time.Duration
	// If isCompressed is true, each value is padded to twice its size with zeros, which compression removes.
	isCompressed bool
	// If isWrittenNow is true, a producer also writes 10 records per second during the test.
	isWrittenNow bool
	// liveAge is the age of that producer's timestamps.
	liveAge time.Duration

	// want is the expected rate in records per second. period and isApproximate are also expected results.
	want          float64
	period        time.Duration
	isApproximate bool
}

func (l datedLog) record(key string, age time.Duration) *kgo.Record {
	value := make([]byte, datedRecordBytes, 2*datedRecordBytes)
	rand.Read(value)
	if l.isCompressed {
		value = value[:cap(value)]
	}
	return &kgo.Record{Topic: l.topic, Key: []byte(key), Value: value, Timestamp: time.Now().Add(-age)}
}

// write creates the topic and writes its back-dated records. All records but the first share one key, so
// compaction removes most of them.
func (l datedLog) write(s *story, producer *kgo.Client) {
	s.createTopic(state.NewTopic{Name: l.topic, Config: l.config, Assignments: [][]state.BrokerID{{1}}})
	var batch []*kgo.Record
	for age := l.from; age >= l.to; age -= l.every {
		batch = append(batch, l.record(strconv.FormatBool(age == l.from), age))
		if isLast := age-l.every < l.to; isLast || time.Duration(len(batch))*l.every >= 10*time.Minute {
			require.NoError(s, producer.ProduceSync(s.Context(), batch...).FirstErr())
			batch = nil
		}
	}
}

func (l datedLog) produce(ctx context.Context, client *kgo.Client) {
	for due := time.Now(); ctx.Err() == nil; due = due.Add(workloadInterval) {
		time.Sleep(time.Until(due))
		client.Produce(ctx, l.record("live", l.liveAge), nil)
	}
}

// readsTheLastDay writes each kind of log with back-dated records. It checks the write rates that `ballast
// snapshot` derives from them without -traffic.
func (s *story) readsTheLastDay() {
	const day = state.Day
	sixHours := map[string]string{"retention.ms": "21600000", "segment.ms": "1800000"}
	compacted := map[string]string{
		"cleanup.policy": "compact", "segment.bytes": "1048576", "min.cleanable.dirty.ratio": "0.01",
	}
	logs := []datedLog{
		{topic: "smooth", from: 2 * day, every: time.Minute, want: 1 / 60.0, period: day},
		{topic: "compressed", from: 2 * day, every: time.Minute, isCompressed: true, want: 1 / 60.0, period: day},
		{
			topic:  "batch",
			from:   day + 2*time.Hour,
			to:     day + time.Hour,
			every:  time.Minute,
			want:   1800 / day.Seconds(),
			period: day,
		},
		{
			topic:         "short",
			config:        sixHours,
			from:          12 * time.Hour,
			every:         time.Minute,
			want:          1 / 60.0,
			period:        6 * time.Hour,
			isApproximate: true,
		},
		{topic: "young", from: 2 * time.Hour, every: time.Minute, want: 1 / 60.0, period: 2 * time.Hour, isApproximate: true},
		{
			topic:         "compacted",
			config:        compacted,
			from:          3 * time.Hour,
			every:         time.Second,
			isWrittenNow:  true,
			want:          1,
			period:        3 * time.Hour,
			isApproximate: true,
		},
		{topic: "purged", from: time.Hour, every: time.Second, isWrittenNow: true, want: 10, isApproximate: true},
		{topic: "idle", from: 3 * day, to: 2 * day, every: time.Hour, period: day},
		{topic: "idle-compacted", config: compacted, from: 3 * day, to: 2 * day, every: time.Hour, period: day},
		{
			topic:         "backfill",
			from:          3 * day,
			to:            2 * day,
			every:         time.Hour,
			isWrittenNow:  true,
			liveAge:       2 * day,
			want:          10,
			isApproximate: true,
		},
		{
			topic:         "future",
			from:          -30 * time.Minute,
			to:            -30 * time.Minute,
			every:         time.Minute,
			isWrittenNow:  true,
			want:          10,
			isApproximate: true,
		},
	}
	producer, err := kgo.NewClient(kgo.SeedBrokers(s.kafka.Bootstrap()...), kgo.MetadataMinAge(100*time.Millisecond),
		kgo.ProducerLinger(0))
	require.NoError(s, err)
	defer producer.Close()
	for _, l := range logs {
		l.write(s, producer)
	}
	// The topic "batch" also gets today's batch, which ran an hour ago.
	for i := range 1800 {
		producer.Produce(s.Context(), logs[2].record("", time.Hour-time.Duration(i)*time.Second), nil)
	}
	wait.Until(s, "retention and compaction have run", func() bool {
		now, err := readWithOffsets(s.Context(), s.client)
		return err == nil && len(now.Unread) == 0 && now.Topic("compacted").Size().Bytes < 3e6 &&
			now.Topic("short").Partitions[0].Offsets.Earliest > 300 && producer.BufferedProduceRecords() == 0
	})
	var purge kadm.Offsets
	purge.AddOffset("purged", 0, -1, -1)
	_, err = kadm.NewClient(producer).DeleteRecords(s.Context(), purge)
	require.NoError(s, err)
	for _, l := range logs {
		if l.isWrittenNow {
			s.runClient(l.produce, kgo.ProducerLinger(0))
		}
	}
	wait.Until(s, "the producers are running", func() bool {
		offsets, err := s.client.Offsets(s.Context(), "future")
		return err == nil && offsets[0].Latest > 20
	})

	file := filepath.Join(s.TempDir(), "day.json")
	s.ballast(exitDone, "snapshot", "-out", file)
	snap := snapshotfile.Read(s, file)
	for _, l := range logs {
		p, want := snap.Topic(l.topic).Partitions[0], l.want*datedRecordBytes
		s.Logf("%s: %+v for %s, of %.0f B/s", l.topic, p.WriteRate, p.TrafficPeriod, want)
		assert.True(s, p.WriteRate.Known, l.topic)
		assert.InDelta(s, want, float64(p.WriteRate.BytesPerSecond), want/10, l.topic)
		assert.LessOrEqual(s, (p.TrafficPeriod - l.period).Abs(), max(l.period/10, time.Minute), l.topic)
		assert.Equal(s, l.isApproximate, p.WriteRate.Approximate, l.topic)
	}
}
