package chaos

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"maps"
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
	writeTimeout  = 10 * time.Second
	recordBytes   = 100
	// Each partition that has traffic starts with fillRecords records of fillRecordBytes bytes.
	fillRecords     = 100
	fillRecordBytes = 50_000
)

// faultClock tells whether a fault was in effect at any time during a write.
type faultClock struct {
	// changes counts the beginnings and ends of faults, so it is odd during one.
	changes atomic.Int64
}

// begin and end must be called from one goroutine. Both can be repeated.
func (c *faultClock) begin() {
	if c.isCalm() {
		c.changes.Add(1)
	}
}

func (c *faultClock) end() {
	if !c.isCalm() {
		c.changes.Add(1)
	}
}

func (c *faultClock) isCalm() bool { return c.changes.Load()%2 == 0 }

// watch returns a function that reports whether no fault has been in effect since this call.
func (c *faultClock) watch() (stayedCalm func() bool) {
	before := c.changes.Load()
	return func() bool { return before%2 == 0 && c.changes.Load() == before }
}

// traffic writes numbered records with acks=all. It sends its own requests and never retries, because a
// producer's retries would hide refusals.
type traffic struct {
	observer *observer
	faults   *faultClock
	// hasTraffic reports whether to write to a partition.
	hasTraffic func(partitionID) bool

	metadata   atomic.Pointer[kmsg.MetadataResponse]
	lastNumber atomic.Uint64

	mutex sync.Mutex
	// acknowledged has the position of each acknowledged record, by its number.
	acknowledged map[uint64]position
	// refusals describes the writes that were refused for too few replicas while no fault was in effect.
	refusals []string
}

type position struct {
	partitionID
	offset int64
}

// start begins to write. The function that it returns ends the writing, and waits for the last answers.
func (tr *traffic) start(ctx context.Context) (stop func()) {
	ctx, cancel := context.WithCancel(ctx)
	var writers sync.WaitGroup
	writers.Go(func() {
		every(ctx, time.Second, func() { _ = tr.refreshMetadata(ctx) })
	})
	// Each broker has its own writer, so that a frozen broker holds up no other.
	for _, broker := range allBrokers {
		writers.Go(func() {
			every(ctx, writeInterval, func() { tr.write(ctx, broker, recordBytes) })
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
	for range fillRecords {
		for _, broker := range allBrokers {
			tr.write(ctx, broker, fillRecordBytes)
		}
	}
	return nil
}

func (tr *traffic) refreshMetadata(ctx context.Context) error {
	metadata, err := tr.observer.metadata(ctx)
	if err == nil {
		tr.metadata.Store(metadata)
	}
	return err
}

// write sends one record to each partition that the broker leads, and notes the answers.
func (tr *traffic) write(ctx context.Context, broker int32, size int) {
	request, numbers := tr.produceRequest(broker, size)
	if len(numbers) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, 2*writeTimeout)
	defer cancel()
	stayedCalm := tr.faults.watch()
	response, err := request.RequestWith(ctx, tr.observer.client.Broker(int(broker)))
	if err != nil {
		return
	}
	// Since version 13, a response has the ids of topics instead of their names.
	namesByID := map[[16]byte]string{}
	for _, topic := range request.Topics {
		namesByID[topic.TopicID] = topic.Topic
	}
	tr.mutex.Lock()
	defer tr.mutex.Unlock()
	for _, topic := range response.Topics {
		if topic.Topic == "" {
			topic.Topic = namesByID[topic.TopicID]
		}
		for _, p := range topic.Partitions {
			id := partitionID{topic.Topic, p.Partition}
			err := kerr.ErrorForCode(p.ErrorCode)
			if err == nil {
				tr.acknowledged[numbers[id]] = position{id, p.BaseOffset}
			} else if hasTooFewReplicas(err) && stayedCalm() {
				tr.refusals = append(tr.refusals, fmt.Sprintf("%s %s: %v", time.Now().Format(time.TimeOnly), id, err))
			}
		}
	}
}

func hasTooFewReplicas(err error) bool {
	return errors.Is(err, kerr.NotEnoughReplicas) || errors.Is(err, kerr.NotEnoughReplicasAfterAppend)
}

// produceRequest returns a request with a new record for each partition that the broker leads, and the numbers
// of these records.
func (tr *traffic) produceRequest(broker int32, size int) (*kmsg.ProduceRequest, map[partitionID]uint64) {
	request := kmsg.NewPtrProduceRequest()
	request.Acks = -1
	request.TimeoutMillis = int32(writeTimeout.Milliseconds())
	numbers := map[partitionID]uint64{}
	for _, topic := range tr.metadata.Load().Topics {
		records := kmsg.ProduceRequestTopic{Topic: *topic.Topic, TopicID: topic.TopicID}
		for _, p := range topic.Partitions {
			id := partitionID{*topic.Topic, p.Partition}
			if p.Leader != broker || !tr.hasTraffic(id) {
				continue
			}
			numbers[id] = tr.lastNumber.Add(1)
			value := make([]byte, size)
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

// takeRefusals returns the refusals since the last call.
func (tr *traffic) takeRefusals() []string {
	tr.mutex.Lock()
	defer tr.mutex.Unlock()
	refusals := tr.refusals
	tr.refusals = nil
	return refusals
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
