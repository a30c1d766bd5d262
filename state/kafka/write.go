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

// minWriteTimeout is the shortest time that a write waits for its response. Kafka 4.3 takes 25 s to
// respond to CreateTopics if its only controller has just restarted.
const minWriteTimeout = 60 * time.Second

// writeTimeout returns how long a write waits for its response.
func (c *Client) writeTimeout() time.Duration { return max(c.opts.Timeout, minWriteTimeout) }

// brokerTimeoutMillis returns the timeout to put into a request. It is shorter than writeTimeout,
// so that Kafka responds before the client times out.
func (c *Client) brokerTimeoutMillis() int32 {
	return int32((c.writeTimeout() - 5*time.Second) / time.Millisecond)
}

// write sends one request to a broker. With anyBroker, the request is for the controller; see controllerTargets.
// write retries for a short time after NotController, because such a request has changed nothing. If the request may
// have arrived but gets no response, the error is an *UncertainError.
func (c *Client) write(ctx context.Context, broker state.BrokerID, send func(requester) error) error {
	return retryOn(ctx, []error{kerr.NotController}, func(afterNotController bool) error {
		targets, err := c.writeTargets(ctx, broker, afterNotController)
		if err != nil {
			return err
		}
		return send(c.writeToFirst(targets))
	})
}

// writeTargets returns the brokers that can get a write, the best first. It begins by reading fresh metadata, which
// updates c.brokers and checks the cluster id before each write.
func (c *Client) writeTargets(
	ctx context.Context, broker state.BrokerID, afterNotController bool,
) ([]*connection.Broker, error) {
	_, controllerID, err := c.liveBrokers(ctx)
	if err != nil {
		return nil, err
	}
	if broker == anyBroker {
		return c.controllerTargets(controllerID, afterNotController)
	}
	if b := c.brokers.withID(broker); b != nil {
		return []*connection.Broker{b}, nil
	}
	return nil, notAlive(broker)
}

// controllerTargets returns the brokers that can get a write for the controller: first the broker that the metadata
// names as the controller, and then the other live brokers.
//
// With KRaft, the other brokers are just as good, because every broker forwards writes to the real controller.
// With ZooKeeper, they respond with NotController. After such a response they are left out, provided the controller is
// alive.
func (c *Client) controllerTargets(id state.BrokerID, afterNotController bool) ([]*connection.Broker, error) {
	var targets []*connection.Broker
	if controller := c.brokers.withID(id); controller != nil {
		targets = append(targets, controller)
		if afterNotController {
			return targets, nil
		}
	}
	alive := c.brokers.withoutBootstrap(c.brokers.ranked())
	others := lists.Filter(alive, func(b *connection.Broker) bool { return b.ID != id })
	targets = append(targets, others...)
	if len(targets) == 0 {
		return nil, notAlive(id)
	}
	return targets, nil
}

// writeToFirst returns a requester that sends a request at most once, to the first of the targets
// that can be reached, and that can forward it. The search for that broker and the response each get a writeTimeout.
func (c *Client) writeToFirst(targets []*connection.Broker) requester {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		sendBy := time.Now().Add(c.writeTimeout())
		search, cancel := context.WithDeadline(ctx, sendBy)
		defer cancel()
		name := kmsg.NameForKey(req.Key())
		var firstErr error
		for untried := targets; len(untried) > 0; {
			b, err := c.findForwarder(search, untried, req)
			if err = cmp.Or(err, search.Err()); err != nil {
				firstErr = cmp.Or(firstErr, err)
				break
			}
			resp, err := b.Write(ctx, req, sendBy, c.writeTimeout())
			switch {
			case err == nil || isRefusedWrite(err):
				return resp, err
			case isKnownUnsent(err):
				firstErr = cmp.Or(firstErr, err) // Nothing has changed, so it is safe to try the next broker.
			default:
				return nil, &UncertainError{Request: name, Err: err}
			}
			untried = lists.Filter(untried, func(other *connection.Broker) bool { return other != b })
		}
		return nil, fmt.Errorf("%s was not sent: %w", name, firstErr)
	}
}

// findForwarder returns a target that has just reached the active KRaft controller. It fails if none does. It returns
// the first target if the write is not forwarded, or if the cluster does not offer the check.
//
// A broker that is cut off from the controller still accepts writes, and forwards them once it is back. By then, such a
// write can undo a later one. So the broker must first forward a read, which can do no harm. That read is
// DescribeQuorum, because a controller that has lost its majority still responds to other reads.
func (c *Client) findForwarder(
	ctx context.Context, targets []*connection.Broker, write kmsg.Request,
) (forwarder *connection.Broker, err error) {
	if c.usesZooKeeper() || !connection.NeedsController(write) {
		return targets[0], nil
	}
	_, err = c.readQuorum(ctx, func(ctx context.Context, req kmsg.Request) (resp kmsg.Response, err error) {
		resp, forwarder, err = c.readFromFirst(ctx, targets, req)
		return resp, err
	})
	switch {
	case lacksResponse(err):
		return nil, err
	case errors.Is(err, kerr.RequestTimedOut):
		return nil, state.ErrNoController
	}
	return cmp.Or(forwarder, targets[0]), nil // A denial will do, because it comes from a controller.
}

// isRefusedWrite reports whether a write has failed with an error of Kafka's, so that its outcome is known.
func isRefusedWrite(err error) bool { return errors.As(err, new(*state.Error)) }

// isKnownUnsent reports whether a write has failed before the request was sent.
func isKnownUnsent(err error) bool {
	noResponse, isNoResponse := errors.AsType[*state.NoResponseError](err)
	return isNoResponse && !noResponse.Sent
}

// These constants limit the size of one request. Kafka's controller writes at most 10,000 metadata
// records for a request, and applies only the first part of a longer one.
const (
	maxItems = 1000
	// maxWeight limits the total weight of the items. An item's weight is a rough estimate of its metadata records, such
	// as 1 for each partition and each config. The limit is half of Kafka's, which leaves a margin. Long config values
	// add weight too, which limits the bytes in a request; see weighConfigChanges.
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
	batches := w.batches(items, errs) // The items that have failed the check keep their errors, and are not sent.
	for n, batch := range batches {
		results, err := w.writeBatch(ctx, c, broker, pick(items, batch))
		if err != nil {
			remaining := slices.Concat(batches[n:]...)
			for _, i := range remaining {
				errs[i] = err
			}
			return errs, err
		}
		for _, i := range batch {
			errs[i] = w.resultOf(items[i], results)
		}
	}
	return errs, nil
}

// resultOf returns an item's entry in the results of its request. A missing entry is an error.
func (w batchWriter[Item, Key]) resultOf(item Item, results map[Key]error) error {
	key := w.key(item)
	if result, found := results[key]; found {
		return result
	}
	return fmt.Errorf("the response to %s does not mention %v: it may have been carried out", w.name, key)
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
	lists.InParallel(len(brokers), maxParallel, func(n int) {
		broker := brokers[n]
		itemErrs, err := w.write(ctx, c, broker, pick(items, indexes[broker]))
		for k, i := range indexes[broker] {
			errs[i] = itemErrs[k]
		}
		if broker == anyBroker {
			controllerErr = err // Only one of the parallel calls gets here, so no lock is needed.
		}
	})
	return errs, controllerErr
}

// writeBatch sends one batch, which can take several attempts. It returns the results of the last attempt.
// A batch that only validates always goes to the controller, and ignores the argument broker.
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
