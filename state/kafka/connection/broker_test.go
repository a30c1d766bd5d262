package connection

import (
	"bytes"
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/waits"
	"ballast/state"
	"ballast/state/sandbox"
)

// Keys of requests, for the sandbox's faults and log.
const (
	apiVersionsKey = int16(kmsg.ApiVersions)
	logDirsKey     = int16(kmsg.DescribeLogDirs)
	createKey      = int16(kmsg.CreateTopics)
)

// lab is a Broker that leads to a sandbox of one broker, on a fake clock.
type lab struct {
	*testing.T
	*Broker
	box     *sandbox.Sandbox
	network sandbox.Network
	// dials counts the attempts to connect.
	dials atomic.Int32
	// unclosed counts the connections that the Broker has opened and not closed.
	unclosed atomic.Int32
}

// countedConn calls onClose when it is closed.
type countedConn struct {
	net.Conn
	onClose func()
}

func (c countedConn) Close() error {
	c.onClose()
	return c.Conn.Close()
}

func inLab(t *testing.T, test func(*lab)) {
	synctest.Test(t, func(t *testing.T) {
		l := &lab{T: t}
		var err error
		if l.box, err = sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(1, 1), Network: &l.network}); err != nil {
			t.Fatal(err)
		}
		defer l.box.Close()
		dial := func(ctx context.Context, network, address string) (net.Conn, error) {
			l.dials.Add(1)
			conn, err := l.network.Dial(ctx, network, address)
			if err != nil {
				return nil, err
			}
			l.unclosed.Add(1)
			return countedConn{conn, sync.OnceFunc(func() { l.unclosed.Add(-1) })}, nil
		}
		l.Broker = (&Dialer{Timeout: SilenceTimeout, Proxy: dial}).NewBroker(1, l.box.Bootstrap()[0], "")
		defer l.Close()
		test(l)
	})
}

func (l *lab) read() error {
	_, err := l.Read(l.Context(), kmsg.NewPtrDescribeLogDirsRequest(), time.Minute)
	return err
}

func (l *lab) mustRead() {
	l.Helper()
	if err := l.read(); err != nil {
		l.Fatal(err)
	}
}

// fillPool leaves the Broker with as many idle connections as it keeps.
func (l *lab) fillPool() {
	l.Helper()
	defer l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: time.Second})()
	errs := make([]error, maxConnections)
	var reading sync.WaitGroup
	for i := range errs {
		reading.Go(func() { errs[i] = l.read() })
	}
	reading.Wait()
	if err := errors.Join(errs...); err != nil || l.unclosed.Load() != maxConnections {
		l.Fatalf("%d connections: %v", l.unclosed.Load(), err)
	}
}

// failNewConnections makes each further attempt to connect fail after a delay.
func (l *lab) failNewConnections(after time.Duration) {
	l.dialer.Proxy = func(ctx context.Context, _, _ string) (net.Conn, error) {
		_ = waits.Sleep(ctx, after)
		return nil, errors.New("too many connections")
	}
}

func TestHealthFollowsTheLastContact(t *testing.T) {
	inLab(t, func(l *lab) {
		before := l.Health()
		l.network.Fail(l.Address, sandbox.Refused)
		err := l.read()
		during := l.Health()
		l.network.Fail(l.Address, sandbox.NoOutage)
		l.mustRead()
		if before != Untried || during != Failing || l.Health() != Answering || state.CauseOf(err) != state.CauseUnreachable {
			l.Errorf("before, during and after an outage: %d, %d, %d; %v", before, during, l.Health(), err)
		}
	})
}

func TestOnlyABrokerThatKeepsClosingRefusesARequest(t *testing.T) {
	inLab(t, func(l *lab) {
		for i, step := range []struct {
			closes, sent int
			want         error
		}{
			{2, 3, nil},
			{3, 3, state.ErrClosedOnRequest},
			{1, 1, state.ErrClosedOnRequest}, // The refusal is remembered until the broker answers.
			{0, 1, nil},
			{1, 2, nil},
		} {
			l.box.ForgetRequests()
			if step.closes > 0 {
				l.box.InjectFault(sandbox.Fault{Key: logDirsKey, NoRequest: true, Times: step.closes})
			}
			if err, sent := l.read(), len(l.box.Requests(logDirsKey)); !errors.Is(err, step.want) || sent != step.sent {
				l.Errorf("step %d: got %v after %d requests, want %v after %d", i, err, sent, step.want, step.sent)
			}
		}
	})
}

// halfConn ends after the first bytes of an answer while cuts is above 0.
type halfConn struct {
	net.Conn
	cuts *atomic.Int32
}

func (c halfConn) Read(p []byte) (int, error) {
	const lengthPrefix = 4
	if len(p) > lengthPrefix && c.cuts.Add(-1) >= 0 {
		c.Close()
	}
	return c.Conn.Read(p)
}

func TestAnAnswerThatIsCutOffIsAskedForAgainAndIsNoRefusal(t *testing.T) {
	for times, want := range map[int]error{2: nil, 3: errCutOff} {
		inLab(t, func(l *lab) {
			var cuts atomic.Int32
			l.dialer.Proxy = func(ctx context.Context, network, address string) (net.Conn, error) {
				conn, err := l.network.Dial(ctx, network, address)
				return halfConn{conn, &cuts}, err
			}
			l.box.InjectFault(sandbox.Fault{Key: logDirsKey, NoRequest: true, Times: maxRequestTries})
			if err := l.read(); !errors.Is(err, state.ErrClosedOnRequest) {
				l.Fatalf("got %v, want the error %v", err, state.ErrClosedOnRequest)
			}
			l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Times: times, Rewrite: func(kmsg.Response) { cuts.Store(1) }})
			if err := l.read(); !errors.Is(err, want) {
				l.Errorf("cut off %d times: got %v, want %v", times, err, want)
			}
		})
	}
}

func TestAWriteIsSentOnlyOnAConnectionThatHasJustAnswered(t *testing.T) {
	for name, c := range map[string]struct {
		fault sandbox.Fault
		// sent is how many writes arrive, and checks is how many checks of a connection fail.
		sent, checks int
		cause        state.Cause
	}{
		"a stale connection": {sandbox.Fault{NoRequest: true, Times: 1}, 1, 1, ""},
		"each check closes":  {sandbox.Fault{NoRequest: true}, 0, maxRequestTries, state.CauseSilent},
		"the check hangs":    {sandbox.Fault{Delay: time.Hour}, 0, 1, state.CauseTimeout},
	} {
		inLab(t, func(l *lab) {
			l.mustRead()
			// Each new connection begins with one ApiVersions request that is not a check.
			opened, checks := l.dials.Load(), 0
			c.fault.Key = apiVersionsKey
			isCheck := func(kmsg.Request) bool {
				if dials := l.dials.Load(); dials > opened {
					opened = dials
					return false
				}
				checks++
				return true
			}
			c.fault.Only = isCheck
			l.box.InjectFault(c.fault)
			_, err := l.Write(l.Context(), kmsg.NewPtrCreateTopicsRequest(), time.Minute)
			noAnswer, _ := errors.AsType[*state.NoAnswerError](err)
			if sent := len(l.box.Requests(createKey)); sent != c.sent || checks != c.checks || state.CauseOf(err) != c.cause || (noAnswer != nil && noAnswer.Sent) {
				l.Errorf("%s: %d writes after %d checks: %+v", name, sent, checks, err)
			}
		})
	}
}

func TestAConnectionIsReusedUnlessItIsOldOrMuted(t *testing.T) {
	for name, c := range map[string]struct {
		mute, pause, wait time.Duration
		dials             int32
	}{
		"fresh":         {pause: time.Second, dials: 1},
		"old":           {pause: time.Minute, dials: 2},
		"briefly muted": {mute: maxMute, wait: maxMute, dials: 1},
		"long muted":    {mute: time.Minute, dials: 2},
	} {
		inLab(t, func(l *lab) {
			l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Throttle: c.mute, Times: 1})
			l.mustRead()
			time.Sleep(c.pause) // The clock is fake.
			began := time.Now()
			l.mustRead()
			if l.dials.Load() != c.dials || l.unclosed.Load() != 1 || time.Since(began) != c.wait {
				l.Errorf("%s: %d connections, of which %d are open, and a wait of %s; want %d, 1 and %s",
					name, l.dials.Load(), l.unclosed.Load(), time.Since(began), c.dials, c.wait)
			}
		})
	}
}

func TestAFewRequestsPassAQuotaWithoutDelayAfterAWait(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Throttle: maxMute})
		l.mustRead()
		l.AwaitUnmuted(l.Context())
		began := time.Now()
		for range maxConnections {
			l.mustRead()
		}
		if time.Since(began) > 0 || !l.IsOverQuota() {
			l.Errorf("they took %s", time.Since(began))
		}
		if lateness, err := l.Lateness(l.Context()); lateness != 0 || err != nil || time.Since(began) != maxMute {
			l.Errorf("the next one took %s, and counts as %s late: %v", time.Since(began), lateness, err)
		}
	})
}

func TestManyRequestsShareAFewConnections(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: time.Second})
		errs := make([]error, 3*maxConnections)
		var reading sync.WaitGroup
		began := time.Now()
		for i := range errs {
			reading.Go(func() { errs[i] = l.read() })
		}
		reading.Wait()
		if err := errors.Join(errs...); err != nil || time.Since(began).Round(time.Second) != 3*time.Second || l.dials.Load() > 2*maxConnections {
			l.Errorf("%d connections in %s: %v; want at most %d in 3s, and no error",
				l.dials.Load(), time.Since(began), err, 2*maxConnections)
		}
	})
}

// A broker that has reached its limit of connections refuses new ones, and serves the others.
func TestARequestWaitsForABusyConnectionIfNoNewOneOpens(t *testing.T) {
	inLab(t, func(l *lab) {
		l.mustRead()
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: time.Second})
		l.box.InjectFault(sandbox.Fault{Key: apiVersionsKey, NoRequest: true, Delay: time.Millisecond})
		other := make(chan error)
		go func() { other <- l.read() }()
		if err := errors.Join(l.read(), <-other); err != nil || l.dials.Load() > 3 {
			l.Errorf("after %d attempts to connect: %v; want at most 3 attempts and no error", l.dials.Load(), err)
		}
	})
}

func TestASilentBrokerIsWaitedForOnceUntilItAnswersAgain(t *testing.T) {
	inLab(t, func(l *lab) {
		l.mustRead()
		l.network.Fail(l.Address, sandbox.Dropped)
		began := time.Now()
		if err := l.read(); state.CauseOf(err) != state.CauseUnreachable || time.Since(began) > 2*SilenceTimeout {
			l.Errorf("after %s: %v; want an unreachable broker within %s", time.Since(began), err, 2*SilenceTimeout)
		}
		began = time.Now()
		_, dialErr := l.Dial(l.Context(), time.Minute)
		if err := l.read(); err == nil || dialErr == nil || time.Since(began) > 0 {
			l.Errorf("after %s: %v, and %v", time.Since(began), err, dialErr)
		}
		l.network.Fail(l.Address, sandbox.NoOutage)
		time.Sleep(2 * SilenceTimeout) // The clock is fake.
		l.mustRead()
	})
}

func TestASlowRequestEndsAtItsTimeoutAndIsNotRepeated(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: time.Hour})
		began := time.Now()
		if err := l.read(); state.CauseOf(err) != state.CauseTimeout || time.Since(began) != time.Minute {
			l.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestARequestIsSentOnlyInAVersionThatBothSidesKnow(t *testing.T) {
	for oldest, want := range map[int16]error{1: nil, 100: kerr.UnsupportedVersion} {
		inLab(t, func(l *lab) {
			l.box.InjectFault(sandbox.Fault{Key: apiVersionsKey, Rewrite: func(r kmsg.Response) {
				r.(*kmsg.ApiVersionsResponse).ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: logDirsKey, MinVersion: oldest, MaxVersion: oldest + 1}}
			}})
			if err, sent := l.read(), l.box.Requests(logDirsKey); !errors.Is(err, want) || (len(sent) == 1) != (want == nil) {
				l.Errorf("from version %d on: got %v after %d requests, want %v, and one request only on success",
					oldest, err, len(sent), want)
			}
			if err := l.read(); !errors.Is(err, want) || l.dials.Load() != 1 {
				l.Errorf("from version %d on, the second time: got %v with %d connections, want %v with 1",
					oldest, err, l.dials.Load(), want)
			}
		})
	}
}

func TestABrokerThatRefusesEveryVersionIsGivenUpOn(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: apiVersionsKey, Rewrite: func(r kmsg.Response) {
			r.SetVersion(0)
			r.(*kmsg.ApiVersionsResponse).ErrorCode = kerr.UnsupportedVersion.Code
		}})
		if err := l.read(); state.CauseOf(err) != state.CauseHandshake || !errors.Is(err, kerr.UnsupportedVersion) {
			l.Errorf("got %v, want state.CauseOf(err) = %v and the error %v", err, state.CauseHandshake, kerr.UnsupportedVersion)
		}
	})
}

func TestABrokerThatClosesAtMetadataIsFailingAndRefusesNothing(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, NoRequest: true})
		l.box.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), NoRequest: true, Times: maxRequestTries})
		if err := l.read(); state.CauseOf(err) != state.CauseSilent {
			l.Errorf("got %v, want state.CauseOf(err) = %v", err, state.CauseSilent)
		}
	})
}

func TestNothingIsSentAfterADeadlineOrAfterClose(t *testing.T) {
	inLab(t, func(l *lab) {
		l.mustRead()
		l.box.ForgetRequests()
		ctx, cancel := context.WithTimeout(l.Context(), 0)
		defer cancel()
		_, err := l.Read(ctx, kmsg.NewPtrDescribeLogDirsRequest(), time.Minute)
		if noAnswer, ok := errors.AsType[*state.NoAnswerError](err); !ok || noAnswer.Cause != state.CauseTimeout || noAnswer.Sent {
			l.Errorf("after the deadline: %v", err)
		}
		l.Close()
		if err := l.read(); !errors.Is(err, ErrClientClosed) || len(l.box.Requests()) > 0 {
			l.Errorf("after Close: %v", err)
		}
		if l.dials.Load() != 1 || l.unclosed.Load() != 0 {
			l.Errorf("after %d attempts to connect, %d connections are open, want 1 attempt and none open",
				l.dials.Load(), l.unclosed.Load())
		}
	})
}

func TestAnAnswerMustBeCompleteAndBelongToItsRequest(t *testing.T) {
	for answer, want := range map[string]error{
		"\x00\x00\x00\x0a\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00": nil,
		"\x00\x00\x00\x0a\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00": errNotKafka,
		"\x00\x00\x00\x06\x00\x00\x00\x01\x00\x00":                 errNotKafka,
	} {
		client, server := net.Pipe()
		go func() {
			defer server.Close()
			readFrame(server)
			server.Write([]byte(answer))
		}()
		if _, err := (&conn{stream: client}).roundTrip(kmsg.NewPtrApiVersionsRequest()); !errors.Is(err, want) {
			t.Errorf("%q: got %v, want the error %v", answer, err, want)
		}
	}
}

func TestABrokerIsFailingSinceItsFirstFailedAttempt(t *testing.T) {
	inLab(t, func(l *lab) {
		l.network.Fail(l.Address, sandbox.Refused)
		for _, want := range []time.Duration{0, time.Second, 2 * time.Second} {
			if err := l.read(); err == nil || l.FailingFor() != want {
				l.Errorf("failing for %s instead of %s: %v", l.FailingFor(), want, err)
			}
			time.Sleep(time.Second) // The clock is fake.
		}
		l.network.Fail(l.Address, sandbox.NoOutage)
		if l.mustRead(); l.FailingFor() != 0 {
			l.Errorf("it answers, and has been failing for %s", l.FailingFor())
		}
	})
}

func TestAProbeConnectsUnlessTheBrokerHasJustAnswered(t *testing.T) {
	inLab(t, func(l *lab) {
		for i, step := range []struct {
			pause time.Duration
			dials int32
		}{{0, 1}, {probeAfter / 2, 1}, {probeAfter, 2}} {
			time.Sleep(step.pause) // The clock is fake.
			l.Probe()
			synctest.Wait()
			if l.dials.Load() != step.dials || l.Health() != Answering {
				l.Errorf("step %d: %d connections, and the health is %d", i, l.dials.Load(), l.Health())
			}
		}
	})
}

func TestOneConnectionIsOpenedAtATime(t *testing.T) {
	inLab(t, func(l *lab) {
		l.network.Fail(l.Address, sandbox.Dropped)
		l.Probe()
		l.Probe()
		if err := l.read(); err == nil || l.dials.Load() != 1 {
			l.Errorf("after %d attempts to connect: %v; want an error after 1", l.dials.Load(), err)
		}
	})
}

func TestAProbesConnectionIsNotKeptBeyondTheLimit(t *testing.T) {
	inLab(t, func(l *lab) {
		l.fillPool()
		time.Sleep(2 * probeAfter) // The clock is fake.
		l.Probe()
		synctest.Wait()
		if l.dials.Load() != maxConnections+1 || l.unclosed.Load() != maxConnections {
			l.Errorf("%d of %d connections are open", l.unclosed.Load(), l.dials.Load())
		}
	})
}

func TestTheIdleConnectionsOfASilentBrokerAreGivenUp(t *testing.T) {
	inLab(t, func(l *lab) {
		l.fillPool()
		l.network.Fail(l.Address, sandbox.Dropped)
		err := l.read()
		time.Sleep(2 * time.Second) // The clock is fake.
		if err == nil || l.unclosed.Load() != 0 {
			l.Errorf("%d connections are open after: %v", l.unclosed.Load(), err)
		}
	})
}

func TestARequestSucceedsAfterAllIdleConnectionsHaveBroken(t *testing.T) {
	for name, send := range map[string]func(*Broker, context.Context, kmsg.Request, time.Duration) (kmsg.Response, error){
		"a read": (*Broker).Read, "a write": (*Broker).Write,
	} {
		inLab(t, func(l *lab) {
			l.fillPool()
			l.box.DropConnections(1)
			synctest.Wait()
			if _, err := send(l.Broker, l.Context(), kmsg.NewPtrDescribeLogDirsRequest(), time.Minute); err != nil || l.unclosed.Load() != 1 {
				l.Errorf("%s: got %v with %d open connections, want no error and 1", name, err, l.unclosed.Load())
			}
		})
	}
}

func TestTheCheckOfARefusalAsksForNoTopics(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, NoRequest: true})
		err := l.read()
		// A request without a list of topics asks for all of them.
		if sent := l.box.Requests(kmsg.Metadata.Int16()); len(sent) != 1 || sent[0].Message.(*kmsg.MetadataRequest).Topics == nil {
			l.Errorf("got %v after %+v, want one metadata request with an empty list of topics", err, sent)
		}
	})
}

func TestASlowAnswerIsAwaitedAlthoughNoNewConnectionOpens(t *testing.T) {
	for name, c := range map[string]struct{ failsAfter, answersAfter time.Duration }{
		"they fail at once": {time.Millisecond, 3*SilenceTimeout + 100*time.Millisecond},
		"they fail slowly":  {probeAfter + time.Second, SilenceTimeout - 2*time.Second},
	} {
		inLab(t, func(l *lab) {
			l.mustRead()
			l.failNewConnections(c.failsAfter)
			l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: c.answersAfter})
			if err := l.read(); err != nil || l.Health() != Answering {
				l.Errorf("%s: %v, and the health is %d", name, err, l.Health())
			}
		})
	}
}

func TestABrokerThatAnswersWhileANewConnectionHangsIsNotSilent(t *testing.T) {
	inLab(t, func(l *lab) {
		l.mustRead()
		l.failNewConnections(time.Hour)
		time.Sleep(2 * probeAfter) // The clock is fake.
		l.Probe()
		for range 3 {
			time.Sleep(SilenceTimeout * 2 / 3)
			l.mustRead()
		}
	})
}

// tricklingConn delivers one byte per second.
type tricklingConn struct{ net.Conn }

func (c tricklingConn) Read(p []byte) (int, error) {
	time.Sleep(time.Second) // The clock is fake.
	return c.Conn.Read(p[:1])
}

func TestABrokerWhoseAnswerIsStillArrivingIsNotSilent(t *testing.T) {
	inLab(t, func(l *lab) {
		l.dialer.Proxy = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := l.network.Dial(ctx, network, address)
			return tricklingConn{conn}, err
		}
		l.mustRead()
		l.failNewConnections(time.Hour)
		began := time.Now()
		if err := l.read(); err != nil || time.Since(began) < 2*SilenceTimeout {
			l.Errorf("after %s: %v; want an answer after at least %s", time.Since(began), err, 2*SilenceTimeout)
		}
	})
}

func TestADialedConnectionHasOnlyTheDeadlinesOfItsCaller(t *testing.T) {
	inLab(t, func(l *lab) {
		conn, err := l.Dial(l.Context(), time.Second)
		if err != nil {
			l.Fatal(err)
		}
		began := time.Now()
		time.AfterFunc(time.Minute, func() { conn.Close() })
		if _, err := conn.Read(make([]byte, 1)); time.Since(began) != time.Minute {
			l.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestRequestsToTheNewestBrokersStillNameTheirTopicOrGroup(t *testing.T) {
	const name = "payments"
	for _, req := range []kmsg.Request{
		&kmsg.FetchRequest{Topics: []kmsg.FetchRequestTopic{{Topic: name}}},
		&kmsg.OffsetFetchRequest{Groups: []kmsg.OffsetFetchRequestGroup{{Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: name}}}}},
		&kmsg.DeleteTopicsRequest{TopicNames: []string{name}},
	} {
		sent, err := Versions{req.Key(): {MaxVersion: req.MaxVersion()}}.negotiate(req)
		if err != nil || !bytes.Contains(sent.AppendTo(nil), []byte(name)) {
			t.Errorf("%s: got %+v, %v, want no error and %v in sent.AppendTo(nil)", kmsg.NameForKey(req.Key()), sent, err, []byte(name))
		}
	}
}

// answerVersions serves ApiVersions up to a version, and reports each request. At a newer one, it
// either closes the connection or refuses as Kafka does (KIP-511).
func answerVersions(server net.Conn, newest int16, closes bool, report func(*kmsg.ApiVersionsRequest)) {
	defer server.Close()
	for {
		frame, err := readFrame(server)
		if err != nil {
			return
		}
		header := kbin.Reader{Src: frame[2:]}
		req := &kmsg.ApiVersionsRequest{Version: header.Int16()}
		correlation := header.Span(4)
		header.NullableString()
		if req.IsFlexible() {
			kmsg.SkipTags(&header)
		}
		err = req.ReadFrom(header.Src)
		report(req)
		if err != nil || (closes && req.Version > newest) {
			return
		}
		resp := kmsg.ApiVersionsResponse{Version: req.Version, ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: apiVersionsKey, MaxVersion: newest}}}
		if req.Version > newest {
			resp.Version, resp.ErrorCode = 0, kerr.UnsupportedVersion.Code
		}
		answer := resp.AppendTo(slices.Clone(correlation))
		server.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(answer))), answer...))
	}
}

func TestAConnectionBeginsInTheNewestVersionThatItsBrokerTakes(t *testing.T) {
	ours := newestVersion(kmsg.NewPtrApiVersionsRequest())
	for name, c := range map[string]struct {
		newest int16
		closes bool
		// want has the versions that two connections send, one after the other.
		want []int16
	}{
		"a new broker":     {ours, false, []int16{ours, ours}},
		"an older broker":  {2, false, []int16{ours, 2, 2}},
		"a hosted service": {2, true, []int16{ours, 0, 2}},
	} {
		synctest.Test(t, func(t *testing.T) {
			var sent []int16
			report := func(req *kmsg.ApiVersionsRequest) {
				sent = append(sent, req.Version)
				const namesItsBroker = 5 // See KIP-1242.
				if req.Version >= namesItsBroker && (req.ClusterID == nil || *req.ClusterID != "ours" || req.NodeID != 7) {
					t.Errorf("%s: it does not name its cluster and broker: %+v", name, req)
				}
			}
			dial := func(context.Context, string, string) (net.Conn, error) {
				client, server := net.Pipe()
				go answerVersions(server, c.newest, c.closes, report)
				return client, nil
			}
			b := (&Dialer{Timeout: SilenceTimeout, Proxy: dial}).NewBroker(7, "kafka:9092", "ours")
			defer b.Close()
			for range 2 {
				b.Probe()
				time.Sleep(2 * probeAfter) // The clock is fake.
			}
			synctest.Wait()
			if !slices.Equal(sent, c.want) || b.Health() != Answering {
				t.Errorf("%s: it sends the versions %v, and the health is %d; want %v and an answering broker",
					name, sent, b.Health(), c.want)
			}
		})
	}
}

func TestAFailureNamesItsBroker(t *testing.T) {
	inLab(t, func(l *lab) {
		l.network.Fail(l.Address, sandbox.Refused)
		if failure, ok := errors.AsType[*state.NoAnswerError](l.read()); !ok || failure.Broker != 1 || failure.Address != l.Address {
			l.Errorf("got %+v, want ok = true, failure.Broker = 1 and failure.Address = %v", failure, l.Address)
		}
	})
}

func TestAnUnsupportedRequestIsNamed(t *testing.T) {
	_, err := Versions{}.negotiate(kmsg.NewPtrDescribeLogDirsRequest())
	if err == nil || err.Error() != "UNSUPPORTED_VERSION (35): this cluster does not support DescribeLogDirs" {
		t.Errorf("got %v, want UNSUPPORTED_VERSION for DescribeLogDirs", err)
	}
}

func TestAnOldVersionIsReadWithoutTagsAndLeavesTheCallersRequestUnchanged(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: apiVersionsKey, Rewrite: func(r kmsg.Response) {
			r.(*kmsg.ApiVersionsResponse).ApiKeys = []kmsg.ApiVersionsResponseApiKey{{ApiKey: logDirsKey, MinVersion: 1, MaxVersion: 1}}
		}})
		req := kmsg.NewPtrDescribeLogDirsRequest()
		resp, err := l.Read(l.Context(), req, time.Minute)
		if err != nil || resp.GetVersion() != 1 || len(resp.(*kmsg.DescribeLogDirsResponse).Dirs) != 1 || req.Version != 0 {
			l.Errorf("got %+v, %v, and the request has version %d; want one log dir in version 1, and the request still at 0",
				resp, err, req.Version)
		}
	})
}

func TestBusyConnectionsCountTowardsTheLimit(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: 3 * probeAfter})
		var reading sync.WaitGroup
		for range maxConnections {
			reading.Go(func() {
				if err := l.read(); err != nil {
					l.Error(err)
				}
			})
		}
		time.Sleep(2 * probeAfter) // The clock is fake.
		synctest.Wait()
		if l.dials.Load() <= maxConnections || l.unclosed.Load() != maxConnections {
			l.Errorf("%d of %d connections are open", l.unclosed.Load(), l.dials.Load())
		}
		reading.Wait()
	})
}

func TestAHandshakeThatGetsNoAnswerEndsAtTheDialersTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		defer server.Close()
		dial := func(context.Context, string, string) (net.Conn, error) { return client, nil }
		b := (&Dialer{Timeout: time.Second, TLS: &tls.Config{}, Proxy: dial}).NewBroker(1, "silent:9093", "")
		defer b.Close()
		began := time.Now()
		if _, err := b.Read(t.Context(), kmsg.NewPtrDescribeLogDirsRequest(), time.Minute); err == nil || time.Since(began) != time.Second {
			t.Errorf("after %s: %v", time.Since(began), err)
		}
	})
}

func TestABrokerThatAnswersOtherRequestsIsNotProbedDuringASlowOne(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: 4 * probeAfter, Times: 1})
		slow := make(chan error)
		go func() { slow <- l.read() }()
		for range 12 {
			time.Sleep(probeAfter / 3) // The clock is fake.
			l.mustRead()
		}
		if err := <-slow; err != nil || l.dials.Load() != 2 {
			l.Errorf("got %v with %d connections, want no error and 2", err, l.dials.Load())
		}
	})
}
