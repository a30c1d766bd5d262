package chaos

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/test/realkafka"
)

const (
	writeInterval = 250 * time.Millisecond
	// eagerInterval is so short that a record arrives between two fetches of a copy. Only then can its end stall writes.
	eagerInterval = 10 * time.Millisecond
	recordBytes   = 100
	// eagerRecordBytes is only the number of the record, because ballast adds the writes to its throttle.
	eagerRecordBytes = 8
	// Each partition that has traffic starts with fillRecords records of fillRecordBytes bytes. The
	// records of single are four times as large, so that its copy can outlast reactionTime.
	fillRecords     = 100
	fillRecordBytes = 50_000
)

// traffic writes numbered records with acks=all. It sends its own requests and never retries, because a
// producer's retries would hide refusals.
type traffic struct {
	observer   *observer
	outages    *outages
	writeTimes *writeTimes
	// hasTraffic reports whether to write to a partition.
	hasTraffic func(partitionID) bool

	// isEager is true while the partitions that are being copied get a record every eagerInterval.
	isEager atomic.Bool

	metadata   atomic.Pointer[kmsg.MetadataResponse]
	lastNumber atomic.Uint64

	mutex sync.Mutex
	// acknowledged has the position of each acknowledged record, by its number.
	acknowledged map[uint64]position
}

type position struct {
	partitionID
	offset int64
}

// start begins to write. The function that it returns ends the writing, and waits for the last responses.
func (tr *traffic) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var writers sync.WaitGroup
	writers.Go(func() {
		every(ctx, time.Second, func() { _ = tr.refreshMetadata(ctx) })
	})
	// Each broker has its own writer, so that a frozen broker holds up no other.
	for _, broker := range allBrokers {
		writers.Go(func() {
			var wroteToAll time.Time
			every(ctx, eagerInterval, func() {
				if time.Since(wroteToAll) >= writeInterval {
					wroteToAll = time.Now()
					tr.write(ctx, broker, recordBytes, tr.hasTraffic)
				} else if tr.isEager.Load() {
					tr.write(ctx, broker, eagerRecordBytes, tr.writeTimes.isCopying)
				}
			})
		})
	}
	return func() {
		cancel()
		writers.Wait()
	}
}

// fill gives the partitions enough data for their copies to take a while.
func (tr *traffic) fill(ctx context.Context) error {
	if err := tr.refreshMetadata(ctx); err != nil {
		return err
	}
	var writers sync.WaitGroup
	for _, broker := range allBrokers {
		writers.Go(func() {
			for range fillRecords {
				tr.write(ctx, broker, fillRecordBytes, tr.hasTraffic)
			}
		})
	}
	writers.Wait()
	return nil
}

func (tr *traffic) refreshMetadata(ctx context.Context) error {
	metadata, err := tr.observer.metadata(ctx)
	if err == nil {
		tr.metadata.Store(metadata)
	}
	return err
}

// write sends one record to each chosen partition that the broker leads, and notes the responses.
func (tr *traffic) write(ctx context.Context, broker int32, size int, isChosen func(partitionID) bool) {
	request, numbers := tr.produceRequest(broker, size, isChosen)
	if len(numbers) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	sent := time.Now()
	response, err := request.RequestWith(ctx, tr.observer.client.Broker(int(broker)))
	during := span{sent, time.Now()}
	// A request lasts as long as its slowest partition. If Kafka names none, the broker as a whole was slow.
	if during.to.Sub(sent) > slowAfter && (err != nil || !hasTimedOut(response)) {
		for id := range numbers {
			tr.writeTimes.noteSlow(id, during)
		}
	}
	if err != nil {
		return
	}
	// Since version 13, a response has the ids of topics instead of their names.
	namesByID := map[[16]byte]string{}
	for _, topic := range request.Topics {
		namesByID[topic.TopicID] = topic.Topic
	}
	var refusing []string
	tr.mutex.Lock()
	for _, topic := range response.Topics {
		if topic.Topic == "" {
			topic.Topic = namesByID[topic.TopicID]
		}
		for _, p := range topic.Partitions {
			id := partitionID{topic.Topic, p.Partition}
			err := kerr.ErrorForCode(p.ErrorCode)
			if err == nil {
				tr.acknowledged[numbers[id]] = position{id, p.BaseOffset}
			} else if errors.Is(err, kerr.RequestTimedOut) {
				tr.writeTimes.noteSlow(id, during)
			} else if hasTooFewReplicas(err) {
				tr.outages.noteRefusal(id, during)
				refusing = append(refusing, id.topic)
			}
		}
	}
	tr.mutex.Unlock()
	if len(refusing) == 0 {
		return
	}
	// The broker that has refused can be behind the others, and a short outage can end before the next observation.
	if seen, err := tr.observer.askBroker(ctx, broker, slices.Compact(refusing)...); err == nil {
		tr.outages.observe(time.Now(), seen)
	}
}

func hasTimedOut(response *kmsg.ProduceResponse) bool {
	for _, topic := range response.Topics {
		for _, p := range topic.Partitions {
			if p.ErrorCode == kerr.RequestTimedOut.Code {
				return true
			}
		}
	}
	return false
}

func hasTooFewReplicas(err error) bool {
	return errors.Is(err, kerr.NotEnoughReplicas) || errors.Is(err, kerr.NotEnoughReplicasAfterAppend)
}

// produceRequest returns a request with a new record for each chosen partition that the broker leads, and the
// numbers of these records.
func (tr *traffic) produceRequest(
	broker int32, size int, isChosen func(partitionID) bool,
) (*kmsg.ProduceRequest, map[partitionID]uint64) {
	request := kmsg.NewPtrProduceRequest()
	request.Acks = -1
	request.TimeoutMillis = int32(slowAfter.Milliseconds())
	numbers := map[partitionID]uint64{}
	for _, topic := range tr.metadata.Load().Topics {
		records := kmsg.ProduceRequestTopic{Topic: *topic.Topic, TopicID: topic.TopicID}
		for _, p := range topic.Partitions {
			id := partitionID{*topic.Topic, p.Partition}
			if p.Leader != broker || !isChosen(id) {
				continue
			}
			numbers[id] = tr.lastNumber.Add(1)
			value := make([]byte, size)
			if id == single {
				value = make([]byte, 4*size)
			}
			binary.BigEndian.PutUint64(value, numbers[id])
			batch := kmsg.ProduceRequestTopicPartition{Partition: p.Partition, Records: realkafka.BatchOf(value)}
			records.Partitions = append(records.Partitions, batch)
		}
		if len(records.Partitions) > 0 {
			request.Topics = append(request.Topics, records)
		}
	}
	return request, numbers
}

// readBack reads all partitions, and returns an error if an acknowledged record is not at its offset. The writing
// must have stopped.
func (tr *traffic) readBack(ctx context.Context, bootstrap []string) error {
	starts := map[string]map[int32]kgo.Offset{}
	for _, at := range tr.acknowledged {
		if starts[at.topic] == nil {
			starts[at.topic] = map[int32]kgo.Offset{}
		}
		starts[at.topic][at.partition] = kgo.NewOffset().AtStart()
	}
	consumer, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.ConsumePartitions(starts))
	if err != nil {
		return err
	}
	defer consumer.Close()

	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()
	missing := maps.Clone(tr.acknowledged)
	for len(missing) > 0 && ctx.Err() == nil {
		consumer.PollFetches(ctx).EachRecord(func(record *kgo.Record) {
			number := binary.BigEndian.Uint64(record.Value)
			if missing[number] == (position{partitionID{record.Topic, record.Partition}, record.Offset}) {
				delete(missing, number)
			}
		})
	}
	for number, at := range missing {
		return fmt.Errorf("%d acknowledged records cannot be read, such as number %d at offset %d of %s",
			len(missing), number, at.offset, at.partitionID)
	}
	return nil
}

// every calls a function at an interval, until the context ends.
func every(ctx context.Context, interval time.Duration, call func()) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
			call()
		}
	}
}
