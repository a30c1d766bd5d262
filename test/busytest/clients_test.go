package busytest

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const recordBytes = 64_000

// write is the result of producing one record with acks=all.
type write struct {
	partition int32
	due       time.Time
	// took is measured from the time at which the write was due, so it includes any stall of the producer.
	took time.Duration
	err  error
}

// span is a stretch of time.
type span struct{ from, to time.Time }

// clients runs producers and a consumer on the test's topic, and records the delay of every write. It also
// records when each partition moves.
type clients struct {
	// stop ends the clients, and returns when every write has been responded.
	stop func()

	mu sync.Mutex
	// rate is the sum of all producers, in bytes per second.
	rate   float64
	writes []write
	// moves has the times at which each partition was first and last seen moving.
	moves map[int32]span
	// copy lasts from the start of the first move to the end of the last.
	copy span
}

// startClients starts the producers and the consumer. Kafka responds to the requests of a connection in order, so
// a stalled partition delays the other partitions of its producer. If producerCount equals the number of
// partitions, each partition gets its own producer.
func (c *cluster) startClients(bytesPerSecond float64, producerCount int) *clients {
	ctx, cancel := context.WithCancel(c.Context())
	var running sync.WaitGroup
	cs := &clients{rate: bytesPerSecond, moves: map[int32]span{}}
	cs.stop = func() {
		cancel()
		running.Wait()
	}
	var producers []*kgo.Client
	for range producerCount {
		producers = append(producers, c.client(kgo.RecordDeliveryTimeout(40*time.Second)))
	}
	consumer := c.client(kgo.ConsumeTopics(topic), kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()),
		kgo.FetchMaxWait(500*time.Millisecond))
	watcher := c.client()
	running.Go(func() { cs.produce(ctx, producers, c.partitions) })
	running.Go(func() {
		for ctx.Err() == nil {
			consumer.PollFetches(ctx)
		}
	})
	running.Go(func() {
		for tick := time.Tick(250 * time.Millisecond); ctx.Err() == nil; <-tick {
			cs.noteMoves(ctx, watcher)
		}
	})
	c.Cleanup(running.Wait)
	return cs
}

// produce writes to each partition in turn at a steady pace, however long the responses take.
func (cs *clients) produce(ctx context.Context, producers []*kgo.Client, partitions int) {
	value := make([]byte, recordBytes)
	var withoutResponse sync.WaitGroup
	defer withoutResponse.Wait()
	due := time.Now()
	for i := 0; ctx.Err() == nil; i++ {
		cs.mu.Lock()
		due = due.Add(time.Duration(recordBytes / cs.rate * float64(time.Second)))
		cs.mu.Unlock()
		time.Sleep(time.Until(due))
		w := write{partition: int32(i % partitions), due: due}
		record := &kgo.Record{Topic: topic, Partition: w.partition, Value: value}
		withoutResponse.Add(1)
		producer := producers[(i+i/partitions)%len(producers)]
		if len(producers) == partitions {
			producer = producers[w.partition]
		}
		producer.Produce(context.WithoutCancel(ctx), record, func(_ *kgo.Record, err error) {
			defer withoutResponse.Done()
			w.took = time.Since(w.due)
			w.err = err
			cs.mu.Lock()
			defer cs.mu.Unlock()
			cs.writes = append(cs.writes, w)
		})
	}
}

// double doubles the rate of the producers.
func (cs *clients) double() {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	cs.rate *= 2
}

func (cs *clients) noteMoves(ctx context.Context, client *kgo.Client) {
	moving := movingPartitions(ctx, client, replicas)
	cs.mu.Lock()
	defer cs.mu.Unlock()
	for _, p := range moving {
		cs.moves[p] = cs.moves[p].untilNow()
		cs.copy = cs.copy.untilNow()
	}
}

// movingPartitions returns the partitions that have more than factor replicas, which means that they are
// moving. It returns nil if no broker responds.
func movingPartitions(ctx context.Context, client *kgo.Client, factor int) (moving []int32) {
	request := kmsg.NewPtrMetadataRequest()
	request.Topics = []kmsg.MetadataRequestTopic{{Topic: new(topic)}}
	response, err := request.RequestWith(ctx, client)
	if err != nil {
		return nil
	}
	for _, p := range response.Topics[0].Partitions {
		if len(p.Replicas) > factor {
			moving = append(moving, p.Partition)
		}
	}
	return moving
}

// untilNow extends a span to the present. An empty span also begins now.
func (s span) untilNow() span {
	s.to = time.Now()
	if s.from.IsZero() {
		s.from = s.to
	}
	return s
}

// moving returns the span from the first move to the last. It is empty until a partition moves.
func (cs *clients) moving() span {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	return cs.copy
}

// percentile returns a percentile of the delays of the writes that were due in a span, or 0 if there were
// none.
func (cs *clients) percentile(s span, percent int) time.Duration {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	var took []time.Duration
	for _, w := range cs.writes {
		if !w.due.Before(s.from) && w.due.Before(s.to) {
			took = append(took, w.took)
		}
	}
	if len(took) == 0 {
		return 0
	}
	slices.Sort(took)
	return took[len(took)*percent/100]
}
