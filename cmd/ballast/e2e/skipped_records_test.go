package e2e

import (
	"encoding/binary"
	"hash/crc32"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state/sandbox"
	"ballast/test/given"
)

// newRecordsLab has the topic "log" with 12 recent records, each in its own batch. The group "app" is at the second.
func newRecordsLab(t *testing.T) *offsetsLab {
	l := newOffsetsLab(t, given.Topic("log", given.On(1)))
	for range 12 {
		record := &kgo.Record{Topic: "log", Key: []byte("k"), Value: []byte("secret")}
		require.NoError(t, l.app.ProduceSync(t.Context(), record).FirstErr())
	}
	l.reset(exitDone, "app", "-topic log -to 1")
	l.box.ForgetRequests()
	return l
}

// turnIntoMarkers makes fetches show transaction markers, which the sandbox lacks, from one offset up to another.
func (l *offsetsLab) turnIntoMarkers(from, to uint64) {
	const atLength, atChecksum, atAttributes, isControl = 8, 17, 21, 0x20
	l.box.InjectFault(sandbox.Fault{Key: kmsg.Fetch.Int16(), Rewrite: func(r kmsg.Response) {
		p := &r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		p.RecordBatches = slices.Clone(p.RecordBatches)
		for batch := p.RecordBatches; len(batch) > 0; {
			offset := binary.BigEndian.Uint64(batch)
			if offset < from || offset >= to {
				return
			}
			batch[atAttributes+1] |= isControl
			end := atLength + 4 + binary.BigEndian.Uint32(batch[atLength:])
			binary.BigEndian.PutUint32(batch[atChecksum:], crc32.Checksum(batch[atAttributes:end], crc32.MakeTable(crc32.Castagnoli)))
			batch = batch[end:]
		}
	}})
}

func TestASmallSkipNamesItsRecords(t *testing.T) {
	t.Parallel()
	l := newRecordsLab(t)
	assert.NotContains(t, l.run(exitDone, "reset-offsets -group app -topic log -shift 11 -dry-run"), "skipped in")
	assert.Empty(t, l.box.Requests(kmsg.Fetch.Int16()))
	out := l.run(exitDone, "reset-offsets -group app -topic log -shift 2 -dry-run")
	assert.Regexp(t, `time size log-0 1 \S+Z 7 B log-0 2 \S+Z 7 B Plan: skips 2 records`, out)
	assert.NotContains(t, out, "secret")

	l.box.InjectFault(sandbox.Fault{Key: kmsg.Fetch.Int16(), Code: kerr.TopicAuthorizationFailed.Code})
	assert.Contains(t, l.run(exitDone, "reset-offsets -group app -topic log -shift 2 -dry-run"),
		`could not look at the skipped records: that needs Read on topic "log". Plan: skips 2 records`)
}

func TestASkipOfOnlyAMarkerNamesTheNextRecord(t *testing.T) {
	t.Parallel()
	l := newRecordsLab(t)
	l.turnIntoMarkers(1, 2)
	out := l.output(exitDone, "reset-offsets -group app -topic log -shift 1 -dry-run")
	assert.Contains(t, out, "skips no record, only transaction markers")
	assert.Contains(t, out, "Plan: skips no record in 1 partition.")
	l.follow(out, "To skip the next record, at offset 2")
	assert.EqualValues(t, 3, *l.report("-group app").Groups[0].Partitions[0].Offset)
}

const replayOfLog, newestRecordTimestamp = "reset-offsets -group app -topic log -dry-run ", -3

// findNothing makes the lookups of some timestamps miss all records.
func (l *offsetsLab) findNothing(isAffected func(timestamp int64) bool) {
	l.box.InjectFault(sandbox.Fault{
		Key: kmsg.ListOffsets.Int16(),
		Only: func(r kmsg.Request) bool {
			return isAffected(r.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp)
		},
		Rewrite: func(r kmsg.Response) { r.(*kmsg.ListOffsetsResponse).Topics[0].Partitions[0].Offset = -1 },
	})
}

func TestAReplayDoesNotSkipALogThatEndsInMarkers(t *testing.T) {
	t.Parallel()
	l := newRecordsLab(t)
	l.findNothing(func(timestamp int64) bool { return timestamp > 0 || timestamp == newestRecordTimestamp })
	l.turnIntoMarkers(2, 12)
	assert.Contains(t, l.run(exitError, replayOfLog+"-back 1h"), "could not look up that time")
}

func TestAReplayDoesNotTrustALookupThatMissesNewRecords(t *testing.T) {
	t.Parallel()
	l := newRecordsLab(t)
	check := func() {
		assert.Contains(t, l.run(exitDone, replayOfLog+"-back 1h"), "1 -> 0 reads 1 record again; this is the log's start")
		assert.Contains(t, l.run(exitDone, replayOfLog+"-to "+time.Now().Add(time.Hour).Format(time.RFC3339)), "1 -> 12")
	}
	l.findNothing(func(timestamp int64) bool { return timestamp > 0 })
	check()
	assert.Empty(t, l.box.Requests(kmsg.Fetch.Int16()))
	l.findNothing(func(timestamp int64) bool { return timestamp == newestRecordTimestamp })
	check()
	l.box.InjectFault(sandbox.Fault{Key: kmsg.Fetch.Int16(), Code: kerr.KafkaStorageError.Code})
	assert.Contains(t, l.run(exitError, replayOfLog+"-back 1h"), "could not look up that time")
}
