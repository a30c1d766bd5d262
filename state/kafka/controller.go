package kafka

import (
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/internal/waits"
	"ballast/state"
)

// This file reads from the controller, and decides when a cluster has none. Brokers keep responding without one, from
// metadata that no longer changes.
//
// With KRaft, a broker holds a request for the controller for a minute, and then responds with REQUEST_TIMED_OUT. With
// ZooKeeper, brokers respond with NOT_CONTROLLER until one of them has taken over. If ZooKeeper itself is down, the
// last controller still lists the moves, but every request for a topic's configs hangs.

// LimitWaitForController sets how long reads wait for the controller before they fail with state.ErrNoController.
// Within that time they try again, so that a restart or a failover is no error.
//
// The default limit of 0 turns this waiting off. A read then has its usual timeout, and follows a change of the
// controller for a few seconds at most.
func (c *Client) LimitWaitForController(limit time.Duration) { c.controllerLimit.Store(int64(limit)) }

// CheckController returns state.ErrNoController if the cluster has no working controller. First it asks the controller
// for the moves in flight. A controller that has lost ZooKeeper still responds to that request, so CheckController also
// tests ZooKeeper. A test that the cluster denies or does not offer counts as passed.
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
// since with KRaft every broker forwards such a read. With ZooKeeper, the other brokers respond with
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

// awaitController runs a read that needs the controller. If the read ends with one of the failoverErrors,
// awaitController returns state.ErrNoController. If LimitWaitForController has set a limit, awaitController first waits
// for a new controller: see retryDuringFailover.
func (c *Client) awaitController(ctx context.Context, read func(context.Context) error) error {
	if limit := time.Duration(c.controllerLimit.Load()); limit != 0 {
		return retryDuringFailover(ctx, limit, read)
	}
	err := read(ctx)
	if isAny(err, failoverErrors) {
		return noController(err)
	}
	return err
}

// retryDuringFailover repeats a read every second while it fails with one of the failoverErrors. It returns
// state.ErrNoController if the read still fails that way at the limit, or if the read times out. Otherwise it returns
// the result of the last attempt.
func retryDuringFailover(ctx context.Context, limit time.Duration, read func(context.Context) error) error {
	limited, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	var previousErr error
	err := read(limited)
	for isAny(err, failoverErrors) && waits.Sleep(limited, time.Second) == nil {
		previousErr = err
		err = read(limited)
	}
	if !showsNoController(err) {
		return err
	}
	if ctx.Err() != nil { // The caller has cut the wait short, so the failure proves nothing.
		return err
	}
	// The limit may have interrupted the last attempt, whose error is then only a timeout. So the message comes from
	// the attempt before it, if there was one.
	return noController(cmp.Or(previousErr, err))
}

// showsNoController reports whether the last error of a limited wait means that the cluster has no controller. A
// timeout counts: with a limit of 25 seconds, a read times out long before a KRaft broker responds with
// REQUEST_TIMED_OUT. state.ErrNoController counts too, since its cause is state.CauseTimeout.
func showsNoController(err error) bool {
	return isAny(err, failoverErrors) || state.CauseOf(err) == state.CauseTimeout
}

// noController returns state.ErrNoController for a failed read. It adds the address of a controller that cannot be
// reached, since the fault can then lie between this machine and that broker.
func noController(err error) error {
	if errors.As(err, new(deadControllerError)) {
		return state.LostControllerError{Why: err.Error()}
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

// checkZooKeeper returns state.ErrNoController if the cluster runs with ZooKeeper, and ZooKeeper does not respond to
// the controller. It can also return the error of ctx. It needs the DescribeConfigs permission on one of the first few
// topics.
//
// The test is a probe: a request for topic configs, which the controller must read from ZooKeeper. While ZooKeeper is
// down, the probe does not fail, but hangs. So the sign of an outage is that the probe does not end in time.
func (c *Client) checkZooKeeper(ctx context.Context, topics []state.Topic) error {
	const probedTopics = 5
	if !c.usesZooKeeper() || len(topics) == 0 {
		return nil
	}
	resources := lists.Map(topics[:min(len(topics), probedTopics)], func(t state.Topic) state.ConfigResource {
		return state.ConfigResource{Type: state.TopicResource, Name: t.Name}
	})
	return c.awaitControllerOrFailFast(ctx, func(ctx context.Context) error { return c.awaitProbe(ctx, resources) })
}

// awaitProbe waits for the result of a probe of ZooKeeper. It returns state.ErrNoController if probeWaitLimit passes
// or ctx ends first.
//
// A hanging probe blocks one of the broker's few I/O threads, even after the client has given up. So awaitProbe starts
// a probe only if none is running. The probe outlives this call, so that later calls can wait for the same probe.
func (c *Client) awaitProbe(ctx context.Context, topics []state.ConfigResource) error {
	const sharedKey = "" // Calls with the same key share one running probe.
	probe := func() (any, error) { return nil, c.probeZooKeeper(context.WithoutCancel(ctx), topics) }
	waiting, cancel := context.WithTimeout(ctx, c.probeWaitLimit())
	defer cancel()
	select {
	case result := <-c.zooKeeperProbe.DoChan(sharedKey, probe):
		return result.Err
	case <-waiting.Done():
		return state.ErrNoController
	}
}

// probeWaitLimit returns how long a probe can hang before ZooKeeper counts as down. That is the limit from
// LimitWaitForController. Without that limit the wait must still end, so the usual timeout of a read applies.
func (c *Client) probeWaitLimit() time.Duration {
	return cmp.Or(time.Duration(c.controllerLimit.Load()), c.readTimeout())
}

// probeZooKeeper makes the controller read topic configs from ZooKeeper, and blocks until the controller responds. It
// returns a deadControllerError if the controller stops responding altogether, as it does once all of its threads wait
// for ZooKeeper. Other failures say nothing about ZooKeeper, and give nil.
func (c *Client) probeZooKeeper(ctx context.Context, topics []state.ConfigResource) error {
	// Once a probe has timed out, the next one can start and block another thread. So this timeout is very long.
	const probeTimeout = 30 * time.Minute
	_, controllerID, err := c.liveBrokers(ctx)
	controller := c.brokers.withID(controllerID)
	if err != nil || controller == nil {
		return nil
	}
	fromController := func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return controller.Read(ctx, req, probeTimeout)
	}
	_, err = describeConfigs(ctx, fromController, topics, []string{state.MinISRConfig})
	if state.CauseOf(err).IsConnectionFailure() {
		return deadControllerError{err}
	}
	return nil
}
