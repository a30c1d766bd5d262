package kafka

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sync/errgroup"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/kafka/connection"
)

// requester sends a request. It decides which broker gets it, and whether to retry.
type requester func(ctx context.Context, req kmsg.Request) (kmsg.Response, error)

// Request implements kmsg.Requestor.
func (send requester) Request(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	return send(ctx, req)
}

// readFromAny returns a requester for reads that any broker can serve. If one does not
// respond, it tries others, for three times Options.Timeout in total.
func (c *Client) readFromAny() requester { return c.readFromAnyUntil(nil) }

// readFromAnyUntil is readFromAny, but gives up at an error while brokers answer other requests.
func (c *Client) readFromAnyUntil(final error) requester {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		if !c.apis[req.Key()] {
			return nil, unsupported(kmsg.NameForKey(req.Key()))
		}
		ctx, cancel := context.WithTimeout(ctx, 3*c.opts.Timeout)
		defer cancel()
		for {
			resp, err := c.readOnce(ctx, req)
			if err == nil {
				return resp, nil
			}
			retriable := errors.Is(err, connection.ErrNoAnswer) || errors.Is(err, connection.ErrClosed) || errors.As(err, new(*connection.DialError))
			if !retriable || sleep(ctx, 50*time.Millisecond) != nil {
				return nil, fmt.Errorf("%s: %w", kmsg.NameForKey(req.Key()), err)
			}
			switch m := c.refreshController(ctx); {
			case m == nil:
			case errors.Is(err, final):
				return nil, final
			case errors.Is(err, connection.ErrNoAnswer):
				c.bootstrapFrom(m)
			}
		}
	}
}

// refreshController makes franz-go look up the controller again, since the last one may have
// died. It asks several brokers at once, since one may hang. It returns the first answer, or nil.
func (c *Client) refreshController(ctx context.Context) *kmsg.MetadataResponse {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	answers := make(chan *kmsg.MetadataResponse, 3)
	for range cap(answers) {
		go func() {
			m, err := metadataRequest([]string{}).RequestWith(ctx, requester(c.readOnce))
			if err != nil {
				m = nil
			}
			answers <- m
		}()
	}
	for range cap(answers) {
		if m := <-answers; m != nil {
			return m
		}
	}
	return nil
}

// bootstrapFrom replaces the bootstrap addresses by those of the live brokers. franz-go sends every
// few reads to a bootstrap address. One that hangs would cost Options.Timeout each time, also after
// Kafka has noticed it.
func (c *Client) bootstrapFrom(m *kmsg.MetadataResponse) {
	_ = c.kgo.UpdateSeedBrokers(lists.Map(m.Brokers, addressOf)...) // without a valid address, the old ones stay
}

func addressOf(b kmsg.MetadataResponseBroker) string {
	return net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
}

// readOnce sends a read to the broker that franz-go chooses, and waits for Options.Timeout.
func (c *Client) readOnce(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	resp, err := c.kgo.Request(ctx, req)
	return resp, connection.ExplainFailure(ctx, err)
}

// readFrom returns a requester for reads from one broker. It retries once, since the broker
// may have closed an idle connection. A dead broker gives kerr.BrokerNotAvailable.
func (c *Client) readFrom(id state.BrokerID) requester {
	if id == anyBroker {
		return c.readFromAny()
	}
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		limited, cancel := context.WithTimeout(ctx, c.opts.Timeout)
		defer cancel()
		broker := c.kgo.Broker(int(id))
		resp, err := broker.Request(limited, req)
		if err != nil && limited.Err() == nil && !errors.As(err, new(*connection.DialError)) {
			resp, err = broker.Request(limited, req)
		}
		if err == nil {
			return resp, nil
		}
		if live, _, liveErr := c.liveBrokers(ctx); liveErr == nil && !slices.Contains(live, id) {
			return nil, notAlive(id)
		}
		return nil, fmt.Errorf("broker %d: %w", id, connection.ExplainFailure(limited, err))
	}
}

// maxParallel is how many brokers are asked at the same time.
const maxParallel = 32

// inParallel calls f with 0 to n-1, several at the same time.
func inParallel(n int, f func(i int)) {
	var g errgroup.Group
	g.SetLimit(maxParallel)
	for i := range n {
		g.Go(func() error {
			f(i)
			return nil
		})
	}
	_ = g.Wait()
}

// sleep waits for d or for ctx to end.
func sleep(ctx context.Context, d time.Duration) error {
	select {
	case <-ctx.Done():
		return ctx.Err()
	case <-time.After(d):
		return nil
	}
}
