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

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/kafka/connection"
)

// This file sends writes. It chooses the broker, splits long lists of items into requests, and
// makes sure that a write is repeated only if it is known to have changed nothing.

// minWriteTimeout is the shortest time that a write waits for its answer. Kafka 4.3 takes 25 s to
// answer CreateTopics if its only controller has just restarted.
const minWriteTimeout = 60 * time.Second

// writeTimeout returns how long a write waits for its answer.
func (c *Client) writeTimeout() time.Duration { return max(c.opts.Timeout, minWriteTimeout) }

// brokerTimeoutMillis returns the timeout to put into a request. It is shorter than writeTimeout,
// so that Kafka answers before the client gives up.
func (c *Client) brokerTimeoutMillis() int32 {
	return int32((c.writeTimeout() - 5*time.Second) / time.Millisecond)
}

// write sends one request to a broker, or to the controller if broker is anyBroker. It retries after
// NotController, because such a request has changed nothing. If the request may have arrived but gets no response, the
// error is an *UncertainError.
func (c *Client) write(ctx context.Context, broker state.BrokerID, send func(requester) error) error {
	return retryOn(ctx, []error{kerr.NotController}, func(isRetry bool) error {
		controllerOnly := isRetry // A broker has answered NotController instead of forwarding the write.
		targets, err := c.writeTargets(ctx, broker, controllerOnly)
		if err != nil {
			return err
		}
		return send(c.writeToFirst(targets))
	})
}

// writeTargets returns the brokers that can get a write, the best first. It reads fresh metadata,
// which also checks the cluster id before each write.
//
// With KRaft, the metadata names a random broker as the controller, and every broker forwards
// writes. So a write for the controller can go to any other broker, too. With ZooKeeper, other
// brokers answer NotController. The retry then sets controllerOnly.
func (c *Client) writeTargets(
	ctx context.Context, broker state.BrokerID, controllerOnly bool,
) ([]*connection.Broker, error) {
	_, controller, err := c.liveBrokers(ctx)
	if err != nil {
		return nil, err
	}
	id := broker
	if broker == anyBroker {
		id = controller
	}
	var targets []*connection.Broker
	if b := c.brokers.withID(id); b != nil {
		targets = append(targets, b)
	}
	// Even with controllerOnly, try the other brokers if the controller is not alive.
	canTryOthers := !controllerOnly || len(targets) == 0
	if broker == anyBroker && canTryOthers {
		others := lists.Filter(c.brokers.rankedAlive(), func(b *connection.Broker) bool { return b.ID != id })
		targets = append(targets, others...)
	}
	if len(targets) == 0 {
		return nil, notAlive(id)
	}
	return targets, nil
}

// writeToFirst returns a requester that sends a request at most once, to the first of the targets
// that can be reached.
func (c *Client) writeToFirst(targets []*connection.Broker) requester {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		ctx, cancel := context.WithTimeout(ctx, c.writeTimeout())
		defer cancel()
		name := kmsg.NameForKey(req.Key())
		var firstErr error
		for _, b := range targets {
			resp, err := b.Write(ctx, req, c.writeTimeout())
			isKafkaError := errors.As(err, new(*state.Error)) // The write was refused, so its outcome is known.
			if err == nil || isKafkaError {
				return resp, err
			}
			noAnswer, isNoAnswer := errors.AsType[*state.NoAnswerError](err)
			isKnownUnsent := isNoAnswer && !noAnswer.Sent
			if !isKnownUnsent {
				return nil, &UncertainError{Request: name, Err: err}
			}
			firstErr = cmp.Or(firstErr, err)
		}
		return nil, fmt.Errorf("%s was not sent: %w", name, firstErr)
	}
}

// These constants limit the size of one request. Kafka's controller writes at most 10,000 metadata
// records for a request, and applies only the first part of a longer one.
const (
	maxItems = 1000
	// maxWeight limits the total weight of the items. An item weighs 1 for each partition, 1 for each config,
	// and 1 for every 100 bytes of config values.
	maxWeight = 5000
)

// batchWriter sends any number of items, such as new topics, in requests that Kafka accepts.
type batchWriter[Item any, Key comparable] struct {
	// name is the request's name in errors.
	name string
	// mode says whether the request only validates. Such a request is sent like a read.
	mode requestMode
	// key identifies an item in the response.
	key func(Item) Key
	// check is optional. An item for which it returns an error is not sent.
	check func(Item) error
	// weight is optional. Without it, each item weighs 1; see maxWeight.
	weight func(Item) int

	// send sends one request. Its map has an entry for each item in the response.
	send func(ctx context.Context, to requester, batch []Item) (map[Key]error, error)
}

// write sends items to a broker, or to the controller if broker is anyBroker. If a whole request fails,
// it sends no more, and all remaining items get that error. It returns the result of each item, and the error
// of the failed request.
func (w batchWriter[Item, Key]) write(
	ctx context.Context, c *Client, broker state.BrokerID, items []Item,
) ([]error, error) {
	errs := w.checkAll(items)
	var failure error
	for _, batch := range w.batches(items, errs) {
		var results map[Key]error
		if failure == nil {
			results, failure = w.writeBatch(ctx, c, broker, pick(items, batch))
		}
		for _, i := range batch {
			if failure != nil {
				errs[i] = failure
				continue
			}
			key := w.key(items[i])
			result, found := results[key]
			if !found {
				result = fmt.Errorf("the answer to %s does not mention %v: it may have been carried out", w.name, key)
			}
			errs[i] = result
		}
	}
	return errs, failure
}

// writeByBroker is like write, for items that go to different brokers. If the request to a
// particular broker fails, only its items get the error. If the request to the controller fails,
// that error is also returned as controllerErr.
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

// writeBatch sends one batch, which can take several attempts. It returns the results of the last attempt.
func (w batchWriter[Item, Key]) writeBatch(
	ctx context.Context, c *Client, broker state.BrokerID, batch []Item,
) (map[Key]error, error) {
	var results map[Key]error
	attempt := func(to requester) (err error) {
		results, err = w.send(ctx, to, batch)
		// Some responses have no top-level error, and repeat NotController for each item instead. A broker that
		// is not the controller carries out none of the items, so checking the first is enough. Return its error as
		// the error of the whole request, so that the request is retried.
		if first := results[w.key(batch[0])]; errors.Is(first, kerr.NotController) {
			return first
		}
		return err
	}
	var err error
	if w.mode == validateOnly {
		err = c.readFromController(ctx, attempt)
	} else {
		err = c.write(ctx, broker, attempt)
	}
	return results, err
}

// checkAll returns an error for each item that must not be sent. That includes the second of two
// items with the same key, because Kafka might apply only one, yet report success for both.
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

// batches splits the items into requests, and returns their indexes for each request. It leaves out
// the items that have an error.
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
		fitsInLastBatch := last >= 0 && len(batches[last]) < maxItems && batchWeight+weight <= maxWeight
		if fitsInLastBatch {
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

// identity is the batchWriter.key function for items that are their own key.
func identity[T any](item T) T { return item }
