package connection

import (
	"context"
	"errors"
	"fmt"
	"net"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/waits"
	"ballast/state"
)

const (
	// maxConnections limits the connections to one broker. Further requests wait for a free one.
	maxConnections = 4
	// maxIdleTime is how long an idle connection is reused. Firewalls drop idle connections without
	// closing them.
	maxIdleTime = 30 * time.Second

	// probeAfter is how long a request waits before a new connection checks whether its broker
	// is slow or silent.
	probeAfter = 2 * time.Second

	// closesToRefuse is how many times in a row a broker must close the connection in response to a
	// request before that counts as a refusal. The first connection can be stale, and the second
	// can break by chance.
	closesToRefuse = 3

	// A broker enforces a quota by muting the connection: it reads no request for a while
	// (KIP-219). maxMute is the longest mute that a request quota causes. Quotas on bytes and on
	// new partitions can cause longer ones.
	maxMute = time.Second
)

// ErrClientClosed is the error of requests after Close.
var ErrClientClosed = errors.New("the connection to the cluster was closed by ballast itself")

// Broker sends requests to one address. Several goroutines can use it at once.
//
// A broker counts as silent if a new connection fails only after a long wait, and the broker
// answers nothing else during that time. From then on, requests fail at once with the same error,
// so a command waits for a silent broker only once. In the background, Broker keeps trying to
// connect until the broker answers again.
type Broker struct {
	// ID can be state.Bootstrap.
	ID      state.BrokerID
	Address string

	dialer    *Dialer
	clusterID string
	lifetime  context.Context
	stop      context.CancelFunc

	mu sync.Mutex
	// changed is closed and replaced whenever a connection is opened, is released or fails.
	changed chan struct{}
	// idle has the unused connections, the most recently used last.
	idle []*conn
	// busy counts the connections in use.
	busy int
	// versions is nil until the broker has answered.
	versions   Versions
	connecting bool
	// attempts counts the attempts to connect that have ended.
	attempts int
	// failure is the error of the last attempt. It is nil if the broker has answered since.
	failure error
	// failingSince is when the first of the current series of failed attempts began.
	failingSince time.Time
	silent       bool
	// lastAnswerAt is when bytes of an answer last arrived.
	lastAnswerAt time.Time
	// mutedAt is when the broker last muted a connection to enforce a quota.
	mutedAt time.Time
	// refuses has the API keys of the requests that the broker refuses by closing the connection.
	refuses map[int16]bool
}

// NewBroker returns the Broker at an address, without connecting. clusterID is "" for a bootstrap
// address. The caller must Close it.
func (d *Dialer) NewBroker(id state.BrokerID, address, clusterID string) *Broker {
	b := &Broker{
		ID:        id,
		Address:   address,
		dialer:    d,
		clusterID: clusterID,
		changed:   make(chan struct{}),
		refuses:   map[int16]bool{},
	}
	b.lifetime, b.stop = context.WithCancel(context.Background())
	return b
}

// Close closes all connections. Requests in progress end with ErrClientClosed.
func (b *Broker) Close() {
	b.stop()
	b.closeIdle()
}

// Health says how the last contact with a broker went. Smaller values are better.
type Health int

const (
	Answering Health = iota
	// Untried means that the first connection is not open yet.
	Untried
	Failing
)

// Health returns how the last contact with the broker went.
func (b *Broker) Health() Health {
	b.mu.Lock()
	defer b.mu.Unlock()
	switch {
	case b.failure != nil:
		return Failing
	case b.versions == nil:
		return Untried
	}
	return Answering
}

// Versions returns the requests that the broker supports, or nil if it has never answered.
func (b *Broker) Versions() Versions {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.versions
}

// Read sends a request that changes nothing, and repeats it if the connection breaks. It gives up
// if no byte of the answer arrives within the timeout, or earlier if the broker turns out to be
// silent.
//
// The error is a refusal (a *state.Error or state.ErrClosedOnRequest), a *state.NoAnswerError,
// ErrClientClosed, or the error of a cancelled ctx. The caller checks the error codes in the
// answer.
func (b *Broker) Read(ctx context.Context, req kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	defer waits.Begin(ctx, b.describeWait(req))()
	for closes := 1; ; closes++ {
		c, err := b.acquire(ctx)
		if err != nil {
			return nil, err
		}
		resp, err := b.exchangeUnlessSilent(ctx, c, req, timeout)
		b.release(c, resp, err)
		wasClosed := errors.Is(err, ErrClosed)
		wasCutOff := errors.Is(err, errCutOff) // The answer had begun, so this is not a refusal.
		switch {
		case err == nil:
			b.setRefuses(req, false)
			return resp, nil
		case !wasClosed && !wasCutOff:
			return nil, err
		case wasClosed && b.hasRefused(req): // An earlier Read has confirmed the refusal.
			return nil, state.ErrClosedOnRequest
		case closes < closesToRefuse:
			b.closeIdle() // If the broker has restarted, the idle connections are broken, too.
		case wasClosed && req.Key() != kmsg.Metadata.Int16():
			// Metadata is excluded because confirmRefusal itself reads Metadata, and would recurse forever.
			return nil, b.confirmRefusal(ctx, req, timeout)
		default:
			return nil, err
		}
	}
}

// describeWait says who must answer a request.
func (b *Broker) describeWait(req kmsg.Request) string {
	who := fmt.Sprintf("broker %d", b.ID)
	if b.ID == state.Bootstrap {
		who = b.Address
	}
	if needsController(req) {
		who += " or the controller"
	}
	return who + " to answer " + kmsg.NameForKey(req.Key())
}

// needsController reports whether a broker cannot answer a request without the controller.
func needsController(req kmsg.Request) bool {
	switch req.(type) {
	case kmsg.AdminRequest, *kmsg.IncrementalAlterConfigsRequest, *kmsg.AlterClientQuotasRequest,
		*kmsg.CreateACLsRequest, *kmsg.DeleteACLsRequest:
		return true
	}
	return false
}

// confirmRefusal decides whether a broker that keeps closing the connection refuses one request or
// is failing. It returns state.ErrClosedOnRequest if the broker answers a Metadata request.
// ApiVersions would prove nothing, since proxies and SASL listeners answer it for any client.
func (b *Broker) confirmRefusal(ctx context.Context, refused kmsg.Request, timeout time.Duration) error {
	other := kmsg.NewPtrMetadataRequest()
	other.Topics = []kmsg.MetadataRequestTopic{} // An empty list asks for no topics. Nil would ask for all.
	if _, err := b.Read(ctx, other, timeout); err != nil {
		return err
	}
	b.setRefuses(refused, true)
	return state.ErrClosedOnRequest
}

func (b *Broker) hasRefused(req kmsg.Request) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.refuses[req.Key()]
}

func (b *Broker) setRefuses(req kmsg.Request, refuses bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.refuses[req.Key()] = refuses
}

// Write sends a request at most once. It first checks the connection with an ApiVersions request,
// so that a stale connection does not leave the write's outcome unknown. After sending, it waits
// for the whole timeout, since a broker that hangs can still carry out the write. The errors are
// those of Read. NoAnswerError.Sent says whether the request may have arrived.
func (b *Broker) Write(ctx context.Context, req kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
	defer waits.Begin(ctx, b.describeWait(req))()
	for closes := 1; ; closes++ {
		c, err := b.acquire(ctx)
		if err != nil {
			return nil, err
		}
		resp, err := b.exchangeUnlessSilent(ctx, c, versionsRequest(), timeout)
		if err == nil {
			resp, err = b.exchange(ctx, c, req, timeout)
			b.release(c, resp, err)
			return resp, err
		}
		b.release(c, resp, err)
		if noAnswer, ok := errors.AsType[*state.NoAnswerError](err); ok {
			// Only the ApiVersions check was sent, not the write. So rebuild the error with Sent false.
			err = b.noAnswer(noAnswer.Cause, noAnswer.Err)
		}
		if !errors.Is(err, ErrClosed) || closes == closesToRefuse {
			return nil, err
		}
		b.closeIdle()
	}
}

// exchange sends a request on a connection, and reads the answer. It gives up if no byte arrives
// within the timeout.
func (b *Broker) exchange(
	ctx context.Context, c *conn, req kmsg.Request, timeout time.Duration,
) (kmsg.Response, error) {
	req, err := c.versions.negotiate(req)
	if err != nil {
		return nil, err
	}
	// The round trip takes no context. To interrupt it, the connection is closed if the Broker is closed or ctx ends.
	stopWatchingLifetime := context.AfterFunc(b.lifetime, c.close)
	defer stopWatchingLifetime()
	stopWatchingCtx := context.AfterFunc(ctx, c.close)
	// While a quota mutes the connection, idleSince is in the future, by maxMute at most. Wait for the mute to end.
	time.Sleep(time.Until(c.idleSince))
	c.socket.timeout = timeout
	resp, err := c.roundTrip(req)
	isStillOpen := stopWatchingCtx() // This is false if ctx has ended, which closes the connection.
	if isStillOpen && err == nil {
		return resp, nil
	}
	noAnswer := b.noAnswer(explainExchange(ctx, err, timeout))
	noAnswer.Sent = true
	return nil, b.unlessStopped(ctx, noAnswer)
}

// exchangeUnlessSilent is like exchange, but gives up as soon as the broker turns out to be silent.
func (b *Broker) exchangeUnlessSilent(
	ctx context.Context, c *conn, req kmsg.Request, timeout time.Duration,
) (kmsg.Response, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	sent := time.Now()
	go func() {
		for sleep(ctx, probeAfter/4) {
			if err := b.probeIfQuiet(c, sent); err != nil {
				cancel(err)
			}
		}
	}()
	return b.exchange(ctx, c, req, timeout)
}

// probeIfQuiet tells a slow broker from a silent one. It is called repeatedly while a request waits for its answer
// on c, and returns an error if the request should give up.
//
// If the broker sends nothing for probeAfter during the wait, probeIfQuiet opens a new connection in the background.
// If that attempt fails, it can mark the broker as silent. Even then, the request gives up only when the broker has
// sent nothing for Dialer.Timeout.
func (b *Broker) probeIfQuiet(c *conn, sent time.Time) error {
	b.mu.Lock()
	defer b.mu.Unlock()
	// A large answer that is still arriving on c shows that the broker is alive.
	if at := time.Unix(0, c.socket.lastRead.Load()); at.After(b.lastAnswerAt) {
		b.lastAnswerAt = at
	}
	quiet := time.Since(b.lastAnswerAt)
	if b.silent && quiet >= b.dialer.Timeout {
		return b.failure
	}
	if quiet >= probeAfter && time.Since(sent) >= probeAfter {
		b.startConnecting()
	}
	return nil
}

// Hangs reports whether the broker has been quiet for seconds, and has not yet answered a new connection
// either. A broker that is already known to be silent does not count.
func (b *Broker) Hangs() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.connecting && !b.silent && time.Since(b.lastAnswerAt) >= probeAfter
}

// Probe opens a connection in the background, unless the broker has just answered. If several brokers are probed at
// once, their timeouts run in parallel.
func (b *Broker) Probe() {
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.lastAnswerAt) >= probeAfter {
		b.startConnecting()
	}
}

// acquire returns an idle connection. If there is none, it waits until one is opened or released.
// The caller must release the connection.
func (b *Broker) acquire(ctx context.Context) (*conn, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	attemptsBefore := b.attempts
	for {
		b.closeExpired()
		failedMeanwhile := b.failure != nil && b.attempts > attemptsBefore
		hasEnded := ctx.Err() != nil || b.lifetime.Err() != nil
		hasNoConnection := b.busy+len(b.idle) == 0
		isUnreachable := b.silent || (failedMeanwhile && hasNoConnection)
		switch {
		case isUnreachable:
			return nil, b.unlessStopped(ctx, b.failure)
		case hasEnded && b.failure != nil: // The last failure says more than a timeout.
			return nil, b.unlessStopped(ctx, b.failure)
		case hasEnded:
			return nil, b.unlessStopped(ctx, b.noAnswer(state.CauseTimeout, errNoAnswerInTime))
		case len(b.idle) > 0:
			last := len(b.idle) - 1
			c := b.idle[last]
			b.idle = b.idle[:last]
			b.busy++
			return c, nil
		case !failedMeanwhile && b.busy < maxConnections: // After a failed attempt, wait for a busy connection instead.
			b.startConnecting()
		}
		changed := b.changed
		b.mu.Unlock()
		select {
		case <-changed:
		case <-ctx.Done():
		case <-b.lifetime.Done():
		}
		b.mu.Lock()
	}
}

// closeExpired closes the connections that have been idle for longer than maxIdleTime. b.mu must be locked.
func (b *Broker) closeExpired() {
	for len(b.idle) > 0 && time.Since(b.idle[0].idleSince) > maxIdleTime {
		b.idle[0].close()
		b.idle = b.idle[1:]
	}
}

// release returns a connection to the pool, or closes it if its request failed.
func (b *Broker) release(c *conn, resp kmsg.Response, err error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.notify()
	b.busy--
	switch {
	case err == nil:
		b.keep(c, muteOf(resp))
	case errors.Is(err, kerr.UnsupportedVersion): // Nothing was sent, so the connection is still usable.
		b.idle = append(b.idle, c)
	default:
		c.close()
	}
}

// muteOf returns how long the broker will not read from the connection after an answer (KIP-219).
func muteOf(resp kmsg.Response) time.Duration {
	if throttled, ok := resp.(kmsg.ThrottleResponse); ok {
		if millis, afterAnswer := throttled.Throttle(); afterAnswer {
			return time.Duration(millis) * time.Millisecond
		}
	}
	return 0
}

// keep records that the broker has answered on a connection, and keeps the connection for later
// requests. It closes a connection that is muted for longer than maxMute, so that unrelated
// requests need not wait. That does not evade the quota, which Kafka also enforces with refusals
// and empty answers. b.mu must be locked.
func (b *Broker) keep(c *conn, mute time.Duration) {
	b.versions, b.lastAnswerAt = c.versions, time.Now()
	b.failure, b.silent = nil, false
	if mute > 0 {
		b.mutedAt = time.Now()
	}
	isPoolFull := len(b.idle)+b.busy >= maxConnections
	isClientClosed := b.lifetime.Err() != nil
	if mute > maxMute || isPoolFull || isClientClosed {
		c.close()
		return
	}
	c.idleSince = time.Now().Add(mute) // A muted connection becomes free only when its mute ends.
	b.idle = append(b.idle, c)
}

func (b *Broker) closeIdle() {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range b.idle {
		c.close()
	}
	b.idle = nil
}

// notify wakes the callers of acquire. b.mu must be locked.
func (b *Broker) notify() {
	close(b.changed)
	b.changed = make(chan struct{})
}

// startConnecting opens a connection in the background, unless an attempt is under way. The attempt
// continues even if the caller stops waiting, so later requests learn its result. b.mu must be
// locked.
func (b *Broker) startConnecting() {
	if b.connecting {
		return
	}
	b.connecting = true
	go func() {
		// Keep trying while the broker is silent.
		for {
			if silent := b.connect(); !silent {
				return
			}
			if !sleep(b.lifetime, time.Second) {
				return
			}
			b.closeIdle()
		}
	}()
}

// connect makes one attempt to open a connection, and reports whether the broker is silent.
func (b *Broker) connect() (silent bool) {
	began := time.Now()
	c, err := b.open(b.lifetime, b.dialer.Timeout)
	b.mu.Lock()
	defer b.mu.Unlock()
	defer b.notify()
	b.attempts++
	if b.failure == nil {
		b.failingSince = began
	}
	b.failure = err
	tookLong := time.Since(began) >= min(probeAfter, b.dialer.Timeout)
	answeredMeanwhile := b.lastAnswerAt.After(began)
	b.silent = err != nil && tookLong && !answeredMeanwhile
	b.connecting = b.silent // For a silent broker, the loop in startConnecting goes on, so no second loop may start.
	if err == nil {
		b.keep(c, 0)
	}
	return b.silent
}

// Dial opens a connection for kafka-go. It fails if the broker does not return its versions within
// the timeout: a broker that hangs still accepts connections, and kafka-go would keep choosing it.
func (b *Broker) Dial(ctx context.Context, timeout time.Duration) (net.Conn, error) {
	if err := b.silence(); err != nil {
		return nil, err
	}
	// If the broker is slow, a probe finds out whether it is silent. Later requests then fail at
	// once.
	probeTimer := time.AfterFunc(probeAfter, b.Probe)
	defer probeTimer.Stop()
	c, err := b.open(ctx, timeout)
	if err != nil {
		return nil, err
	}
	c.socket.timeout = 0 // From here on, kafka-go sets the deadlines.
	return c.stream, c.socket.SetDeadline(time.Time{})
}

// MutedAt returns when the broker last enforced a quota, or the zero time.
func (b *Broker) MutedAt() time.Time {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.mutedAt
}

// FailingFor returns for how long no connection could be opened, or 0 if the broker answers.
func (b *Broker) FailingFor() time.Duration {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.failure == nil {
		return 0
	}
	return time.Since(b.failingSince)
}

// silence returns the error of a broker that is known to be silent, or nil.
func (b *Broker) silence() error {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.silent {
		return b.failure
	}
	return nil
}

func (b *Broker) noAnswer(cause state.Cause, why error) *state.NoAnswerError {
	return &state.NoAnswerError{Broker: b.ID, Address: b.Address, Cause: cause, Err: why}
}

// unlessStopped returns err, unless ballast itself has stopped the request. It then returns the reason: Close was
// called, the broker turned out to be silent, or ctx was cancelled. An expired deadline of ctx is not such a reason.
func (b *Broker) unlessStopped(ctx context.Context, err error) error {
	cause := context.Cause(ctx)
	switch {
	case b.lifetime.Err() != nil:
		return ErrClientClosed
	case errors.As(cause, new(*state.NoAnswerError)): // exchangeUnlessSilent has cancelled ctx.
		return cause
	case errors.Is(ctx.Err(), context.Canceled):
		return ctx.Err()
	}
	return err
}

// sleep waits for d. It returns false if ctx ends first.
func sleep(ctx context.Context, d time.Duration) bool {
	select {
	case <-ctx.Done():
		return false
	case <-time.After(d):
		return true
	}
}
