package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka/connection"
)

// minWriteTimeout is how long a write waits at least: Kafka 4.3 takes 25 s to
// answer a CreateTopics if its only controller has just restarted.
const minWriteTimeout = 60 * time.Second

// resendTimeout limits the retries of a write. It is short, because apply cannot observe the
// cluster meanwhile, and has its own retries.
const resendTimeout = 5 * time.Second

// writeTimeout returns how long a write waits for its answer.
func (c *Client) writeTimeout() time.Duration { return max(c.opts.Timeout, minWriteTimeout) }

// brokerTimeoutMillis returns the timeout to put into a request. It is shorter than ours, so
// that Kafka responds before we give up.
func (c *Client) brokerTimeoutMillis() int32 {
	return int32((c.writeTimeout() - 5*time.Second) / time.Millisecond)
}

// write sends one request to a broker, or to the controller for anyBroker. It retries if the
// request is known to have changed nothing. Without a response it returns an *UncertainError.
func (c *Client) write(ctx context.Context, name string, broker state.BrokerID, send func(context.Context, requester) error) error {
	ctx, cancel := context.WithTimeout(ctx, c.writeTimeout())
	defer cancel()
	began := time.Now()
	for backoff := 100 * time.Millisecond; ; backoff = min(2*backoff, 2*time.Second) {
		target, err := c.writeTarget(ctx, broker)
		if err != nil {
			return err
		}
		err = send(ctx, c.sendOnce(target))
		switch {
		case err == nil:
			return nil
		case errors.As(err, new(*connection.DialError)), errors.Is(err, kerr.NotController): // safe to retry
		case errors.As(err, new(*state.Error)):
			return err
		default:
			return &UncertainError{Request: name, Err: connection.ExplainFailure(ctx, err)}
		}
		if time.Since(began) >= resendTimeout || sleep(ctx, backoff) != nil {
			return fmt.Errorf("%s was not sent: %w", name, connection.ExplainFailure(ctx, err))
		}
	}
}

// writeTarget returns the broker that gets a write. It reads fresh metadata, which also checks
// the cluster id before each write.
func (c *Client) writeTarget(ctx context.Context, broker state.BrokerID) (state.BrokerID, error) {
	live, controller, err := c.liveBrokers(ctx)
	switch {
	case err != nil:
		return 0, err
	case broker == anyBroker:
		return controller, nil
	case !slices.Contains(live, broker):
		return 0, notAlive(broker)
	}
	return broker, nil
}

// sendOnce returns a requester for one broker that never retries.
func (c *Client) sendOnce(id state.BrokerID) requester {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		if !c.apis[req.Key()] {
			return nil, unsupported(kmsg.NameForKey(req.Key()))
		}
		return c.kgo.Broker(int(id)).Request(ctx, req)
	}
}

// The limits of one request. Kafka's controller writes at most 10,000 metadata records for a
// request, and applies only the first part of a longer one.
const (
	maxItems  = 1000
	maxWeight = 5000 // a partition, a config and 100 bytes of config values each weigh 1
)

// batchWriter sends any number of items, such as new topics, in requests that Kafka accepts.
type batchWriter[Item any, Key comparable] struct {
	name   string           // of the request
	key    func(Item) Key   // identifies an item in the response
	check  func(Item) error // optional; an item with an error is not sent
	weight func(Item) int   // optional, 1 by default; see maxWeight

	// send sends one request. Its map has an entry for each item in the response.
	send func(ctx context.Context, to requester, batch []Item) (map[Key]error, error)
}

// write sends items to a broker, or to the controller for anyBroker. If a whole request fails,
// it sends no more, and all remaining items get that error.
func (w batchWriter[Item, Key]) write(ctx context.Context, c *Client, broker state.BrokerID, items []Item) ([]error, error) {
	errs := w.checkAll(items)
	var failure error
	for _, batch := range w.batches(items, errs) {
		var results map[Key]error
		if failure == nil {
			results, failure = w.writeBatch(ctx, c, broker, pick(items, batch))
		}
		for _, i := range batch {
			key := w.key(items[i])
			result, found := results[key]
			if !found {
				result = fmt.Errorf("the answer to %s does not mention %v: it may have been carried out", w.name, key)
			}
			errs[i] = cmp.Or(failure, result)
		}
	}
	return errs, failure
}

// writeByBroker is write for items that go to different brokers. If a certain broker fails,
// only the errors of its items show that.
func (w batchWriter[Item, Key]) writeByBroker(
	ctx context.Context, c *Client, items []Item, brokerOf func(Item) state.BrokerID,
) (errs []error, controllerErr error) {
	indexes := map[state.BrokerID][]int{}
	for i, item := range items {
		broker := brokerOf(item)
		indexes[broker] = append(indexes[broker], i)
	}
	brokers := slices.Sorted(maps.Keys(indexes))
	errs = make([]error, len(items))
	inParallel(len(brokers), func(n int) {
		broker := brokers[n]
		itemErrs, err := w.write(ctx, c, broker, pick(items, indexes[broker]))
		for k, i := range indexes[broker] {
			errs[i] = itemErrs[k]
		}
		if broker == anyBroker {
			controllerErr = err
		}
	})
	return errs, controllerErr
}

func (w batchWriter[Item, Key]) writeBatch(ctx context.Context, c *Client, broker state.BrokerID, batch []Item) (map[Key]error, error) {
	var results map[Key]error
	err := c.write(ctx, w.name, broker, func(ctx context.Context, to requester) (err error) {
		results, err = w.send(ctx, to, batch)
		// Some responses have no error of their own, and repeat this one for each item.
		if first := results[w.key(batch[0])]; errors.Is(first, kerr.NotController) {
			return first
		}
		return err
	})
	return results, err
}

// checkAll returns an error for each item that must not be sent. Of two items with the same
// key, Kafka can apply one and report success for both.
func (w batchWriter[Item, Key]) checkAll(items []Item) []error {
	errs := make([]error, len(items))
	seen := map[Key]bool{}
	for i, item := range items {
		if w.check != nil {
			errs[i] = w.check(item)
		}
		if errs[i] != nil {
			continue
		}
		key := w.key(item)
		if seen[key] {
			errs[i] = invalidRequest("%v is listed twice in one request", key)
		}
		seen[key] = true
	}
	return errs
}

// batches returns the indexes of the items for each request, without those that have an error.
func (w batchWriter[Item, Key]) batches(items []Item, errs []error) [][]int {
	var batches [][]int
	batchWeight := 0
	for i, item := range items {
		if errs[i] != nil {
			continue
		}
		weight := 1
		if w.weight != nil {
			weight = w.weight(item)
		}
		last := len(batches) - 1
		if fits := last >= 0 && len(batches[last]) < maxItems && batchWeight+weight <= maxWeight; fits {
			batches[last] = append(batches[last], i)
			batchWeight += weight
		} else {
			batches = append(batches, []int{i})
			batchWeight = weight
		}
	}
	return batches
}

// pick returns the items with the given indexes.
func pick[T any](items []T, indexes []int) []T {
	picked := make([]T, len(indexes))
	for n, i := range indexes {
		picked[n] = items[i]
	}
	return picked
}

// identity is the key of items that are their own key.
func identity[T any](item T) T { return item }
