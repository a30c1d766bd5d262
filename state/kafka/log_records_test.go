package kafka

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/segmentio/kafka-go"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/sandbox"
)

// logLab is an embedded cluster with a log, on a fake clock.
type logLab struct {
	*testing.T
	box    *sandbox.Sandbox
	client *Client
	// timePerByte is how many nanoseconds the link to the cluster takes for each byte.
	timePerByte atomic.Int64
}

func inLogLab(t *testing.T, test func(*logLab)) {
	synctest.Test(t, func(t *testing.T) {
		lab := &logLab{T: t}
		network := &sandbox.Network{}
		var err error
		lab.box, err = sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(3, 3), Network: network})
		require.NoError(lab, err)
		t.Cleanup(func() {
			lab.box.Close()
			// The clients' timers must end before the test does. The clock is fake, so this takes
			// no time.
			time.Sleep(time.Minute)
		})
		dial := func(ctx context.Context, kind, address string) (net.Conn, error) {
			conn, err := network.Dial(ctx, kind, address)
			return slowConn{conn, &lab.timePerByte}, err
		}
		lab.client, err = Dial(t.Context(), Options{Bootstrap: lab.box.Bootstrap(), Proxy: dial})
		require.NoError(lab, err)
		t.Cleanup(func() { lab.client.Close() })
		test(lab)
	})
}

type slowConn struct {
	net.Conn
	timePerByte *atomic.Int64
}

func (c slowConn) Read(b []byte) (int, error) {
	n, err := c.Conn.Read(b)
	time.Sleep(time.Duration(int64(n) * c.timePerByte.Load())) // The clock is fake.
	return n, err
}

func (c slowConn) Write(b []byte) (int, error) {
	time.Sleep(time.Duration(int64(len(b)) * c.timePerByte.Load())) // The clock is fake.
	return c.Conn.Write(b)
}

func (lab *logLab) open() *Log {
	l, err := lab.client.OpenLog(lab.Context(), LogOptions{Topic: "journal"})
	require.NoError(lab, err)
	lab.Cleanup(func() { l.Close() })
	return l
}

// lock returns a log that has the lock, and has read its records.
func (lab *logLab) lock() *Log {
	lab.Helper()
	l := lab.open()
	require.NoError(lab, l.Lock(lab.Context(), nil))
	lab.records(l)
	return l
}

func (lab *logLab) records(l *Log) [][]byte {
	lab.Helper()
	records, err := l.Records(lab.Context())
	require.NoError(lab, err)
	return records
}

// expectRecords checks the records of a log, and returns how many bytes it has fetched for that.
func (lab *logLab) expectRecords(l *Log, want ...string) (fetched int64) {
	lab.Helper()
	lab.box.ForgetRequests()
	assert.Equal(lab, want, lists.Map(lab.records(l), func(record []byte) string { return string(record) }))
	return lab.box.Loads()[kmsg.Fetch.Int16()].Bytes
}

// deliver produces messages without any check of the lock, as if they had been in transit for a
// long time.
func (lab *logLab) deliver(messages []message) {
	lab.Helper()
	for batch := range slices.Chunk(messages, maxItems) {
		records := kafka.NewRecordReader(lists.Map(batch, message.record)...)
		r, err := lab.open().topicClient.Produce(lab.Context(), &kafka.ProduceRequest{
			Topic: "journal", RequiredAcks: kafka.RequireAll, Records: records,
		})
		require.NoError(lab, err)
		require.NoError(lab, r.Error)
	}
}

// compact hides the batches that Kafka's log cleaner would have removed: those that hold only
// tombstones and messages that a later one with the same key has replaced.
func (lab *logLab) compact() {
	newest := map[string]message{}
	end, err := lab.open().read(lab.Context(), 0, func(m message) bool {
		newest[m.key] = m
		return true
	})
	require.NoError(lab, err)
	isKept := func(b kmsg.RecordBatch) bool {
		for _, m := range newest {
			if m.value != nil && m.offset >= b.FirstOffset && m.offset <= b.FirstOffset+int64(b.LastOffsetDelta) {
				return true
			}
		}
		return b.FirstOffset >= end
	}
	lab.box.InjectFault(sandbox.Fault{Key: kmsg.Fetch.Int16(), Rewrite: func(r kmsg.Response) {
		p := &r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
		rest := p.RecordBatches
		p.RecordBatches = []byte{}
		for b := (kmsg.RecordBatch{}); b.ReadFrom(rest) == nil; rest = rest[len(b.AppendTo(nil)):] {
			if isKept(b) {
				p.RecordBatches = b.AppendTo(p.RecordBatches)
			}
		}
	}})
}

// The first holder has passed all its checks when it is paused. Its messages arrive at any moment
// after the second has read the log.
func TestLateWritesOfAnEarlierHolderChangeNothing(t *testing.T) {
	t.Parallel()
	steps := []struct {
		write        func(*Log, context.Context, []byte) error
		record, want string
	}{
		{(*Log).Append, "c", "a b c"},
		{(*Log).Append, "c", "a b c c"},
		{(*Log).Checkpoint, "d", "d"},
		{(*Log).Append, "e", "d e"},
	}
	for _, what := range []string{"record", "checkpoint", "tombstones"} {
		for arrival := range len(steps) + 1 {
			t.Run(fmt.Sprint(what, " after ", arrival), func(t *testing.T) {
				inLogLab(t, func(lab *logLab) {
					ctx := lab.Context()
					paused := lab.lock()
					require.NoError(lab, paused.Checkpoint(ctx, []byte("old")))
					paused.epochIsOpen = false
					require.NoError(lab, paused.writeRecord(ctx, recordID{}, []byte("a")))
					late := map[string][]message{"tombstones": paused.tombstones()}
					require.NoError(lab, paused.Append(ctx, []byte("b")))
					late["record"] = paused.split(recordID{paused.epoch, 3}, paused.epoch, []byte("late"))
					require.NoError(lab, paused.startEpoch(ctx, recordID{}))
					late["checkpoint"] = paused.split(recordID{paused.epoch, 1}, epochID{}, []byte("late"))
					paused.Close()

					next, watcher := lab.lock(), lab.open()
					if arrival == 0 {
						lab.deliver(late[what])
						// A reader can see the late messages until the second holder writes.
						lab.records(watcher)
					}
					for i, step := range steps {
						require.NoError(lab, step.write(next, ctx, []byte(step.record)))
						if i+1 == arrival {
							lab.deliver(late[what])
						}
						lab.expectRecords(watcher, strings.Fields(step.want)...)
						lab.expectRecords(lab.open(), strings.Fields(step.want)...)
						lab.compact()
						lab.expectRecords(lab.open(), strings.Fields(step.want)...)
					}
					require.Error(lab, paused.writeBatch(ctx, late[what]), "the earlier holder does not notice the later one")
				})
			})
		}
	}
}

// The second holder is paused before its first message arrives. Meanwhile the first gets the lock back.
func TestAHolderThatGetsTheLockBackOutranksLateWrites(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		ctx := lab.Context()
		first := lab.lock()
		require.NoError(lab, first.Checkpoint(ctx, []byte("a")))
		first.Close()
		second := lab.lock()
		require.NoError(lab, second.startEpoch(ctx, second.last))
		late := second.split(recordID{second.epoch, 2}, second.last.epoch, []byte("late"))
		second.Close()
		var err error
		// After an outage, kafka-go joins the group again by itself in the same way.
		first.lock, _, err = first.takeLock(ctx, claim{}, holderReading{})
		require.NoError(lab, errors.Join(err, first.Append(ctx, []byte("b"))))
		lab.deliver(late)
		lab.expectRecords(lab.open(), "a", "b")
	})
}

func TestARecordThatFailedCanArriveLate(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		ctx := lab.Context()
		l := lab.lock()
		require.NoError(lab, l.Checkpoint(ctx, []byte("a")))
		late := l.split(recordID{l.epoch, 2}, l.epoch, []byte("late"))
		lab.box.InjectFault(sandbox.Fault{Key: kmsg.Produce.Int16(), Code: kerr.UnknownServerError.Code, Times: 1})
		require.Error(lab, l.Append(ctx, []byte("late")))
		lab.expectRecords(l, "a")
		lab.deliver(late)
		require.NoError(lab, l.Append(ctx, []byte("b")))
		lab.expectRecords(lab.open(), "a", "b")
	})
}

func TestARecordFollowsOnlyWhatWasReadUnderTheLock(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		ctx := lab.Context()
		first, next := lab.lock(), lab.open()
		require.NoError(lab, first.Checkpoint(ctx, []byte("a")))
		lab.expectRecords(next, "a")
		require.NoError(lab, errors.Join(first.Append(ctx, []byte("b")), first.Close(), next.Lock(ctx, nil)))
		require.Error(lab, next.Append(ctx, []byte("c")), "it has replaced a record that it has not read")
		lab.expectRecords(next, "a", "b")
		require.NoError(lab, errors.Join(lab.box.ForeignDelete("journal"), next.createTopic(ctx, claim{}, []state.BrokerID{1})))
		require.Error(lab, next.Append(ctx, []byte("c")), "it has added to records that are deleted")
	})
}

func TestAMessageWithAWrongStartHidesNothing(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		require.NoError(lab, lab.lock().Checkpoint(lab.Context(), []byte("a")))
		for _, m := range []message{{key: "1/a/1/0/1", start: 1000}, {key: "of another program", start: 1}} {
			lab.deliver([]message{m})
			lab.expectRecords(lab.open(), "a")
		}
	})
}

func TestReadersStartAtTheCheckpointAndThenFetchOnlyWhatIsNew(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		ctx := lab.Context()
		first := lab.lock()
		require.NoError(lab, first.Checkpoint(ctx, make([]byte, 2<<20)))
		checkpoint := strings.Repeat("a", 50_000)
		require.NoError(lab, first.Checkpoint(ctx, []byte(checkpoint)))
		first.Close()
		reader := lab.open()
		assert.LessOrEqual(lab, lab.expectRecords(reader, checkpoint), int64(55_000))
		require.NoError(lab, lab.lock().Append(ctx, []byte("b")))
		assert.LessOrEqual(lab, lab.expectRecords(reader, checkpoint, "b"), int64(1000))
		assert.LessOrEqual(lab, lab.expectRecords(lab.open(), checkpoint, "b"), int64(55_000))
		lab.expectRecords(reader, checkpoint, "b")
		assert.LessOrEqual(lab, len(lab.box.Requests(kmsg.Fetch.Int16())), 1,
			"without new messages: it has fetched more than the topic's bounds")
	})
}

func TestReadersSkipTheTombstonesOfALongRun(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.lock()
		var long []message
		for seq := range int64(3000) {
			long = append(long, l.split(recordID{epochID{1, "old"}, seq + 1}, epochID{}, []byte("x"))...)
		}
		lab.deliver(long)
		require.NoError(lab, l.Checkpoint(lab.Context(), []byte("a")))
		assert.LessOrEqual(lab, lab.expectRecords(lab.open(), "a"), int64(2000))
	})
}

func TestTheNextCheckpointDeletesWhatAKilledHolderHasLeft(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		ctx := lab.Context()
		killed := lab.lock()
		require.NoError(lab, errors.Join(killed.Checkpoint(ctx, []byte("a")), killed.Append(ctx, []byte("b"))))
		lab.deliver([]message{{key: "of a newer version", value: []byte("kept")}})
		killed.epochIsOpen = false
		require.NoError(lab, killed.writeRecord(ctx, recordID{}, []byte("c")))
		lab.deliver(killed.tombstones()[:1])
		killed.Close()
		require.NoError(lab, lab.lock().Checkpoint(ctx, []byte("d")))
		lab.compact()
		var left []string
		_, err := lab.open().read(ctx, 0, func(m message) bool {
			left = append(left, string(m.value))
			return true
		})
		require.NoError(lab, err)
		assert.Equal(lab, []string{"kept", "d"}, left)
	})
}

// The read and the write each take minutes, which is longer than any time limit of the client.
func TestReadsAndWritesThatMakeProgressGoOn(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		lab.timePerByte.Store(int64(time.Second) / 125_000)
		record := bytes.Repeat([]byte("x"), 16<<20)
		require.NoError(lab, lab.lock().Checkpoint(lab.Context(), record))
		got := lab.records(lab.open())
		require.Len(lab, got, 1)
		assert.Equal(lab, string(record), string(got[0]), "want only the checkpoint, unchanged")
	})
}

func TestMessagesGetSmallerUntilTheTopicTakesThem(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.lock()
		setLimit := func(limit string) {
			require.NoError(lab, lab.box.ForeignConfig(state.ConfigResource{Type: state.TopicResource, Name: "journal"},
				"max.message.bytes", &limit))
		}
		setLimit("5000")
		large := strings.Repeat("x", 600_000)
		require.NoError(lab, errors.Join(l.Checkpoint(lab.Context(), []byte("a")), l.Append(lab.Context(), []byte(large))))
		lab.expectRecords(lab.open(), "a", large)
		l.Close()
		l = lab.lock()
		// The checkpoint's tombstones need smaller batches, too.
		require.NoError(lab, l.Checkpoint(lab.Context(), []byte("b")))
		lab.expectRecords(lab.open(), "b")
		setLimit("1500")
		require.NoError(lab, l.Append(lab.Context(), []byte(large[:5000])))
		lab.expectRecords(lab.open(), "b", large[:5000])
		setLimit("1000")
		err := l.Append(lab.Context(), []byte(large))
		require.ErrorIs(lab, err, kerr.MessageTooLarge)
		require.ErrorContains(lab, err, "Raise max.message.bytes")
	})
}

func TestAReaderNoticesThatTheTopicWasCreatedAgain(t *testing.T) {
	// The new topic has fewer or more records than the reader has seen.
	for _, records := range []int{1, 3} {
		inLogLab(t, func(lab *logLab) {
			ctx := lab.Context()
			l, reader := lab.lock(), lab.open()
			require.NoError(lab, errors.Join(l.Checkpoint(ctx, []byte("a")), l.Append(ctx, []byte("b"))))
			lab.expectRecords(reader, "a", "b")
			l.Close()
			if records == 1 {
				reader.topicID = "" // Some clusters have no topic ids.
			}
			require.NoError(lab, lab.box.ForeignDelete("journal"))
			l = lab.lock()
			require.NoError(lab, l.Checkpoint(ctx, []byte("x")))
			for range records - 1 {
				require.NoError(lab, l.Append(ctx, []byte("x")))
			}
			lab.expectRecords(reader, slices.Repeat([]string{"x"}, records)...)
		})
	}
}

func TestTheTopicOfAnotherProgramIsNotAJournal(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.lock()
		lab.deliver([]message{{key: `{"keytype":"NOOP"}`}})
		l.Close()
		for range 2 {
			require.ErrorContains(lab, l.Lock(lab.Context(), nil), "not a journal")
		}
	})
}

func TestAMessageHasArrivedOnlyIfTheTopicHasItsValue(t *testing.T) {
	var contents logContents
	contents.add(message{key: "1/a/1/0/1", value: []byte("first")})
	for _, c := range []struct {
		message
		want bool
	}{
		{message{key: "1/a/1/0/1", value: []byte("first")}, true},
		{message{key: "1/a/1/0/1", value: []byte("second")}, false},
		{message{key: "1/a/1/0/1"}, false},
		{message{key: "1/a/2/0/1", value: []byte{}}, false},
		{message{key: "1/a/2/0/1"}, true},
	} {
		t.Run(fmt.Sprintf("%s=%q", c.key, c.value), func(t *testing.T) {
			assert.Equal(t, c.want, contents.hasApplied(c.message))
		})
	}
}

func TestAReaderForgetsRecordsThatWereDeleted(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		ctx := lab.Context()
		l, reader := lab.lock(), lab.open()
		require.NoError(lab, l.Checkpoint(ctx, []byte("a")))
		lab.expectRecords(reader, "a")
		require.NoError(lab, l.Append(ctx, []byte("b")))
		lab.box.InjectFault(sandbox.Fault{Key: kmsg.Fetch.Int16(), Rewrite: func(r kmsg.Response) {
			p := &r.(*kmsg.FetchResponse).Topics[0].Partitions[0]
			p.LogStartOffset, p.RecordBatches = p.HighWatermark, nil
		}})
		lab.expectRecords(reader)
	})
}

func TestAHolderThatLocksAgainAddsToWhatAnotherHasWritten(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		ctx := lab.Context()
		first := lab.lock()
		require.NoError(lab, errors.Join(first.Checkpoint(ctx, []byte("a")), first.Close()))
		second := lab.lock()
		require.NoError(lab, errors.Join(second.Append(ctx, []byte("b")), second.Close(), first.Lock(ctx, nil)))
		lab.expectRecords(first, "a", "b")
		require.NoError(lab, first.Append(ctx, []byte("c")))
		lab.expectRecords(lab.open(), "a", "b", "c")
	})
}

func TestAfterAnErrorNothingIsAppendedUntilTheRecordsAreRead(t *testing.T) {
	for key, fail := range map[kmsg.Key]func(context.Context, *Log) error{
		kmsg.Produce: func(ctx context.Context, l *Log) error { return l.Append(ctx, []byte("failed")) },
		kmsg.Fetch: func(ctx context.Context, l *Log) error {
			l.contents = logContents{} // A log that has read everything sends no Fetch.
			_, err := l.Records(ctx)
			return err
		},
	} {
		t.Run(key.Name(), func(t *testing.T) {
			inLogLab(t, func(lab *logLab) {
				ctx := lab.Context()
				l := lab.lock()
				require.NoError(lab, l.Checkpoint(ctx, []byte("a")))
				lab.box.InjectFault(sandbox.Fault{Key: key.Int16(), Code: kerr.UnknownServerError.Code, Times: 1})
				first, next := fail(ctx, l), l.Append(ctx, []byte("too early"))
				require.Error(lab, first)
				require.Error(lab, next)
				lab.expectRecords(l, "a")
				require.NoError(lab, l.Append(ctx, []byte("b")))
			})
		})
	}
}

// Two holders get the same number if Kafka has lost the group and its generation.
func TestAWriteFailsIfAnotherEpochHasTheSameNumber(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.lock()
		require.NoError(lab, l.Checkpoint(lab.Context(), []byte("a")))
		lab.deliver(l.split(recordID{epochID{l.epoch.number, "other"}, 1}, epochID{}, []byte("other")))
		require.ErrorContains(lab, l.Append(lab.Context(), []byte("b")), "another run has written")
	})
}

func TestAppendsReadNothingAndKeepReadersAtTheCheckpoint(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		ctx := lab.Context()
		l := lab.lock()
		require.NoError(lab, errors.Join(l.Checkpoint(ctx, make([]byte, 50_000)), l.Checkpoint(ctx, []byte("a"))))
		lab.box.ForgetRequests()
		require.NoError(lab, errors.Join(l.Append(ctx, []byte("b")), l.Append(ctx, []byte("c"))))
		assert.Empty(lab, lab.box.Requests(kmsg.Fetch.Int16()))
		assert.LessOrEqual(lab, lab.expectRecords(lab.open(), "a", "b", "c"), int64(5000))
	})
}

// Both holders have read the same records, so only the group's generation ranks them.
func TestALaterHolderOutranksAnEpochThatItHasNotSeen(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		ctx := lab.Context()
		first := lab.lock()
		require.NoError(lab, first.startEpoch(ctx, recordID{}))
		late := first.split(recordID{first.epoch, 1}, epochID{}, []byte("late"))
		first.Close()
		second := lab.lock()
		require.NoError(lab, second.Checkpoint(ctx, []byte("a")))
		lab.deliver(late)
		require.NoError(lab, second.Append(ctx, []byte("b")))
		lab.expectRecords(lab.open(), "a", "b")
	})
}

func TestAReaderStartsNoEarlierThanTheTopic(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.lock()
		require.NoError(lab, l.Checkpoint(lab.Context(), []byte("a")))
		// Without its tombstones, the second checkpoint still sends readers to the first.
		l.epochIsOpen = false
		require.NoError(lab, l.writeRecord(lab.Context(), recordID{}, []byte("b")))
		lab.box.InjectFault(sandbox.Fault{Key: kmsg.Fetch.Int16(), Rewrite: func(r kmsg.Response) {
			r.(*kmsg.FetchResponse).Topics[0].Partitions[0].LogStartOffset = 1
		}})
		lab.box.InjectFault(sandbox.Fault{
			Key:  kmsg.Fetch.Int16(),
			Code: kerr.OffsetOutOfRange.Code,
			Only: func(r kmsg.Request) bool {
				return r.(*kmsg.FetchRequest).Topics[0].Partitions[0].FetchOffset < 1
			},
		})
		lab.expectRecords(lab.open(), "b")
	})
}

func TestManyTombstonesAreSplitToFitTheTopicsLimit(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.lock()
		var old []message
		for seq := range int64(100) {
			old = append(old, l.split(recordID{epochID{1, "old"}, seq + 1}, epochID{}, []byte("x"))...)
		}
		lab.deliver(old)
		require.NoError(lab, lab.box.ForeignConfig(state.ConfigResource{Type: state.TopicResource, Name: "journal"},
			"max.message.bytes", new("1500")))
		require.NoError(lab, l.Checkpoint(lab.Context(), []byte("a")))
		lab.expectRecords(lab.open(), "a")
	})
}

func TestACheckpointThatIsLargerThanItsTombstonesIsWrittenOnce(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		l := lab.lock()
		var old []message
		for seq := range int64(maxItems + 100) {
			old = append(old, l.split(recordID{epochID{1, "old"}, seq + 1}, epochID{}, []byte("x"))...)
		}
		lab.deliver(old)
		large := bytes.Repeat([]byte("x"), 200*messageOverhead)
		require.NoError(lab, l.Checkpoint(lab.Context(), large))
		copies := 0
		_, err := lab.open().read(lab.Context(), 0, func(m message) bool {
			if bytes.Equal(m.value, large) {
				copies++
			}
			return true
		})
		require.NoError(lab, err)
		assert.Equal(lab, 1, copies)
	})
}

func TestAnAcceptedWriteThatCannotBeReadBackSaysSo(t *testing.T) {
	inLogLab(t, func(lab *logLab) {
		log := lab.lock()
		require.NoError(lab, log.Checkpoint(lab.Context(), []byte("a")))
		hideRecords := func(r kmsg.Response) { r.(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches = []byte{} }
		shiftOffset := func(r kmsg.Response) { r.(*kmsg.ProduceResponse).Topics[0].Partitions[0].BaseOffset++ }
		lab.box.InjectFault(sandbox.Fault{Key: kmsg.Fetch.Int16(), Rewrite: hideRecords})
		lab.box.InjectFault(sandbox.Fault{Key: kmsg.Produce.Int16(), Rewrite: shiftOffset})
		ctx, cancel := context.WithTimeout(lab.Context(), 50*time.Millisecond)
		defer cancel()
		const want = "does not show a write that Kafka has accepted"
		require.ErrorContains(lab, log.Append(ctx, []byte("b")), want)
	})
}
