package kafka

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// This file reads from the controller, and decides when a cluster has none. Brokers keep answering without one, from
// metadata that no longer changes.
//
// With KRaft, a broker holds a request for the controller for a minute, and then answers REQUEST_TIMED_OUT. With
// ZooKeeper, brokers answer NOT_CONTROLLER until one of them has taken over. If ZooKeeper itself is down, the last
// controller still lists the moves, but every request for a topic's configs hangs.

// LimitWaitForController sets how long reads wait for the controller before they fail with state.ErrNoController.
// Within that time they try again, so that a restart or a failover is no error.
//
// With the default limit of 0, reads have their usual timeout. Only readFromController's brief retries remain.
func (c *Client) LimitWaitForController(limit time.Duration) { c.controllerLimit.Store(int64(limit)) }

// CheckController returns state.ErrNoController if the cluster has no working controller. It tests that by listing
// the moves in flight. It returns nil if it cannot find out, as on a cluster that denies or lacks that request.
func (c *Client) CheckController(ctx context.Context) error {
	if _, err := c.movesIfOffered(ctx); errors.Is(err, state.ErrNoController) {
		return err
	}
	if !c.usesZooKeeper() {
		return nil
	}
	s, err := c.topicsFrom(ctx, anyBroker, nil)
	if err != nil {
		return nil
	}
	return c.checkZooKeeper(ctx, s.Topics)
}

// readFromController runs a read that only the controller can serve. It asks any broker first,
// since with KRaft every broker forwards such a read. With ZooKeeper, the other brokers answer
// NotController, and the retry goes to the controller itself.
func (c *Client) readFromController(ctx context.Context, read func(requester) error) error {
	return retryOn(ctx, []error{kerr.NotController}, func(isRetry bool) error {
		if !isRetry {
			return read(c.readFromAny())
		}
		_, controller, err := c.liveBrokers(ctx)
		if err != nil {
			return err
		}
		err = read(c.readFrom(controller))
		if cause := state.CauseOf(err); cause.IsConnectionFailure() || cause == state.CauseDown {
			return deadControllerError{err}
		}
		return err
	})
}

// deadControllerError says that the broker which the metadata names as the controller cannot be reached. The metadata
// names a dead controller until its ZooKeeper session has expired. The error counts as kerr.NotController.
type deadControllerError struct{ error }

func (e deadControllerError) Unwrap() []error { return []error{e.error, kerr.NotController} }

// failoverErrors are the errors that brokers return while the controller is down or has just moved.
var failoverErrors = []error{kerr.NotController, kerr.RequestTimedOut}

// awaitController runs a read that needs the controller. During a failover, it tries again every second until the
// limit from LimitWaitForController is reached. With a limit of 0, it runs the read once.
func (c *Client) awaitController(ctx context.Context, read func(context.Context) error) error {
	limit := time.Duration(c.controllerLimit.Load())
	if limit == 0 {
		err := read(ctx)
		if isAny(err, failoverErrors) {
			return noController(err)
		}
		return err
	}
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var previousErr error
	err := read(limited)
	for isAny(err, failoverErrors) && sleep(limited, time.Second) == nil {
		previousErr = err
		err = read(limited)
	}
	lacksController := isAny(err, failoverErrors) || state.CauseOf(err) == state.CauseTimeout
	callerGaveUp := ctx.Err() != nil
	if lacksController && !callerGaveUp {
		if previousErr != nil { // The last error may be only a timeout. The previous error can name a dead controller.
			return noController(previousErr)
		}
		return noController(err)
	}
	return err
}

// noController returns state.ErrNoController for a failed read. It adds the address of a controller that cannot be
// reached, since the fault can then lie between this machine and that broker.
func noController(err error) error {
	if errors.As(err, new(deadControllerError)) {
		return fmt.Errorf("%w: %s", state.ErrNoController, err.Error())
	}
	return state.ErrNoController
}

// failFastPeriod is how long reads fail at once after one read has waited for the controller in vain. That way, a
// command waits only once.
const failFastPeriod = 10 * time.Second

// awaitControllerOrFailFast is like awaitController. However, if the wait is limited and a call finds no controller,
// further calls fail at once for failFastPeriod.
func (c *Client) awaitControllerOrFailFast(ctx context.Context, read func(context.Context) error) error {
	isLimited := c.controllerLimit.Load() > 0
	missedAt := time.Unix(0, c.controllerMissedAt.Load())
	if isLimited && time.Since(missedAt) < failFastPeriod {
		return state.ErrNoController
	}
	err := c.awaitController(ctx, read)
	if !errors.Is(err, state.ErrNoController) {
		return err
	}
	if ctx.Err() != nil { // The caller has given up before the limit.
		return ctx.Err()
	}
	c.controllerMissedAt.Store(time.Now().UnixNano())
	return err
}

// usesZooKeeper reports whether the cluster runs with ZooKeeper. Only then do brokers offer LeaderAndIsr.
func (c *Client) usesZooKeeper() bool { return c.supports(kmsg.LeaderAndISR.Int16()) }

// checkZooKeeper returns state.ErrNoController if the cluster runs with ZooKeeper, and ZooKeeper does not answer the
// controller. Otherwise it returns nil. It needs the DescribeConfigs permission on one of the first few topics.
//
// Each request that waits for ZooKeeper blocks one of the broker's few I/O threads, even after the client has given up.
// So only one probe runs at a time. The probe outlives the call that starts it, and later calls wait for its result.
func (c *Client) checkZooKeeper(ctx context.Context, topics []state.Topic) error {
	const probedTopics = 5
	if !c.usesZooKeeper() || len(topics) == 0 {
		return nil
	}
	resources := lists.Map(topics[:min(len(topics), probedTopics)], func(t state.Topic) state.ConfigResource {
		return state.ConfigResource{Type: state.TopicResource, Name: t.Name}
	})
	probe := func() (any, error) { return nil, c.probeZooKeeper(context.WithoutCancel(ctx), resources) }
	return c.awaitControllerOrFailFast(ctx, func(ctx context.Context) error {
		return c.awaitProbe(ctx, probe)
	})
}

// awaitProbe starts a probe of ZooKeeper, unless one is running, and waits for the result. It returns
// state.ErrNoController if the result does not come in time.
func (c *Client) awaitProbe(ctx context.Context, probe func() (any, error)) error {
	const sharedKey = "" // Calls with the same key share one running probe.
	limit := time.Duration(c.controllerLimit.Load())
	ctx, cancel := context.WithTimeout(ctx, cmp.Or(limit, c.readTimeout()))
	defer cancel()
	select {
	case result := <-c.zooKeeperProbe.DoChan(sharedKey, probe):
		return result.Err
	case <-ctx.Done():
		return state.ErrNoController
	}
}

// probeZooKeeper makes the controller read topic configs from ZooKeeper, and waits for its answer. It returns a
// deadControllerError if the controller stops answering altogether, as it does once all of its threads wait for
// ZooKeeper. Other failures say nothing about ZooKeeper, and give nil.
func (c *Client) probeZooKeeper(ctx context.Context, topics []state.ConfigResource) error {
	const probeTimeout = 30 * time.Minute
	_, controllerID, err := c.liveBrokers(ctx)
	controller := c.brokers.withID(controllerID)
	if err != nil || controller == nil {
		return nil
	}
	from := func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return controller.Read(ctx, req, probeTimeout)
	}
	_, err = describeConfigs(ctx, from, topics, []string{state.MinISRConfig})
	if state.CauseOf(err).IsConnectionFailure() {
		return deadControllerError{err}
	}
	return nil
}
