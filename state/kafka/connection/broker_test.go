package connection

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
		l.box, err = sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(1, 1), Network: &l.network})
		require.NoError(t, err)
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
	require.NoError(l, l.read())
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
	require.NoError(l, errors.Join(errs...))
	require.Equal(l, int32(maxConnections), l.unclosed.Load())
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
		assert.Equal(l, Untried, before)
		assert.Equal(l, Failing, during)
		assert.Equal(l, Responding, l.Health())
		assert.Equal(l, state.CauseUnreachable, state.CauseOf(err))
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
			{1, 1, state.ErrClosedOnRequest}, // The refusal is remembered until the broker responds.
			{0, 1, nil},
			{1, 2, nil},
		} {
			l.box.ForgetRequests()
			if step.closes > 0 {
				l.box.InjectFault(sandbox.Fault{Key: logDirsKey, NoRequest: true, Times: step.closes})
			}
			err, sent := l.read(), len(l.box.Requests(logDirsKey))
			require.ErrorIs(l, err, step.want, "step %d", i)
			assert.Equal(l, step.sent, sent, "step %d", i)
		}
	})
}

// halfConn ends after the first bytes of a response while cuts is above 0.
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

func TestAResponseThatIsCutOffIsAskedForAgainAndIsNoRefusal(t *testing.T) {
	for times, want := range map[int]error{2: nil, 3: errCutOff} {
		t.Run(fmt.Sprintf("times=%v", times), func(t *testing.T) {
			inLab(t, func(l *lab) {
				var cuts atomic.Int32
				l.dialer.Proxy = func(ctx context.Context, network, address string) (net.Conn, error) {
					conn, err := l.network.Dial(ctx, network, address)
					return halfConn{conn, &cuts}, err
				}
				l.box.InjectFault(sandbox.Fault{Key: logDirsKey, NoRequest: true, Times: maxRequestTries})
				require.ErrorIs(l, l.read(), state.ErrClosedOnRequest)
				l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Times: times, Rewrite: func(kmsg.Response) { cuts.Store(1) }})
				require.ErrorIs(l, l.read(), want)
			})
		})
	}
}

func TestAWriteIsSentOnlyOnAConnectionThatHasJustResponded(t *testing.T) {
	for name, c := range map[string]struct {
		fault sandbox.Fault
		// sent is how many writes arrive, and checks is how many checks of a connection fail.
		sent, checks int
		cause        state.Cause
	}{
		"a stale connection": {fault: sandbox.Fault{NoRequest: true, Times: 1}, sent: 1, checks: 1, cause: ""},
		"each check closes": {
			fault: sandbox.Fault{NoRequest: true}, sent: 0, checks: maxRequestTries, cause: state.CauseSilent,
		},
		"the check hangs": {fault: sandbox.Fault{Delay: time.Hour}, sent: 0, checks: 1, cause: state.CauseTimeout},
	} {
		t.Run(name, func(t *testing.T) {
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
				_, err := l.Write(l.Context(), kmsg.NewPtrCreateTopicsRequest(), time.Now().Add(time.Minute), time.Minute)
				noResponse, _ := errors.AsType[*state.NoResponseError](err)
				assert.Len(l, l.box.Requests(createKey), c.sent)
				assert.Equal(l, c.checks, checks)
				assert.Equal(l, c.cause, state.CauseOf(err))
				if noResponse != nil {
					assert.False(l, noResponse.Sent)
				}
			})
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
		t.Run(name, func(t *testing.T) {
			inLab(t, func(l *lab) {
				l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Throttle: c.mute, Times: 1})
				l.mustRead()
				time.Sleep(c.pause) // The clock is fake.
				began := time.Now()
				l.mustRead()
				assert.Equal(l, c.dials, l.dials.Load())
				assert.Equal(l, int32(1), l.unclosed.Load())
				assert.Equal(l, c.wait, time.Since(began))
			})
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
		assert.LessOrEqual(l, time.Since(began), time.Duration(0))
		assert.True(l, l.IsOverQuota())
		lateness, err := l.Lateness(l.Context())
		assert.Zero(l, lateness)
		require.NoError(l, err)
		assert.Equal(l, maxMute, time.Since(began))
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
		require.NoError(l, errors.Join(errs...))
		assert.Equal(l, 3*time.Second, time.Since(began).Round(time.Second))
		assert.LessOrEqual(l, l.dials.Load(), int32(2*maxConnections))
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
		require.NoError(l, errors.Join(l.read(), <-other))
		assert.LessOrEqual(l, l.dials.Load(), int32(3))
	})
}

func TestASilentBrokerIsWaitedForOnceUntilItRespondsAgain(t *testing.T) {
	inLab(t, func(l *lab) {
		l.mustRead()
		l.network.Fail(l.Address, sandbox.Dropped)
		began := time.Now()
		err := l.read()
		assert.Equal(l, state.CauseUnreachable, state.CauseOf(err))
		assert.LessOrEqual(l, time.Since(began), 2*SilenceTimeout)
		began = time.Now()
		_, dialErr := l.Dial(l.Context(), time.Minute)
		require.Error(l, l.read())
		require.Error(l, dialErr)
		assert.LessOrEqual(l, time.Since(began), time.Duration(0))
		l.network.Fail(l.Address, sandbox.NoOutage)
		time.Sleep(2 * SilenceTimeout) // The clock is fake.
		l.mustRead()
	})
}

func TestASlowRequestEndsAtItsTimeoutAndIsNotRepeated(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: time.Hour})
		began := time.Now()
		err := l.read()
		assert.Equal(l, state.CauseTimeout, state.CauseOf(err))
		assert.Equal(l, time.Minute, time.Since(began))
	})
}

func TestARequestIsSentOnlyInAVersionThatBothSidesKnow(t *testing.T) {
	for oldest, want := range map[int16]error{1: nil, 100: kerr.UnsupportedVersion} {
		t.Run(fmt.Sprintf("oldest=%v", oldest), func(t *testing.T) {
			inLab(t, func(l *lab) {
				l.box.InjectFault(sandbox.Fault{Key: apiVersionsKey, Rewrite: func(r kmsg.Response) {
					r.(*kmsg.ApiVersionsResponse).ApiKeys = []kmsg.ApiVersionsResponseApiKey{
						{ApiKey: logDirsKey, MinVersion: oldest, MaxVersion: oldest + 1},
					}
				}})
				err, sent := l.read(), l.box.Requests(logDirsKey)
				require.ErrorIs(l, err, want)
				assert.Equal(l, want == nil, len(sent) == 1, "%d requests were sent", len(sent))
				require.ErrorIs(l, l.read(), want)
				assert.Equal(l, int32(1), l.dials.Load())
			})
		})
	}
}

func TestABrokerThatRefusesEveryVersionIsGivenUpOn(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: apiVersionsKey, Rewrite: func(r kmsg.Response) {
			r.SetVersion(0)
			r.(*kmsg.ApiVersionsResponse).ErrorCode = kerr.UnsupportedVersion.Code
		}})
		err := l.read()
		assert.Equal(l, state.CauseHandshake, state.CauseOf(err))
		require.ErrorIs(l, err, kerr.UnsupportedVersion)
	})
}

func TestABrokerThatClosesAtMetadataIsFailingAndRefusesNothing(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, NoRequest: true})
		l.box.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), NoRequest: true, Times: maxRequestTries})
		err := l.read()
		assert.Equal(l, state.CauseSilent, state.CauseOf(err))
	})
}

func TestNothingIsSentAfterADeadlineOrAfterClose(t *testing.T) {
	inLab(t, func(l *lab) {
		l.mustRead()
		l.box.ForgetRequests()
		ctx, cancel := context.WithTimeout(l.Context(), 0)
		defer cancel()
		_, err := l.Read(ctx, kmsg.NewPtrDescribeLogDirsRequest(), time.Minute)
		var noResponse *state.NoResponseError
		require.ErrorAs(l, err, &noResponse, "after the deadline")
		assert.Equal(l, state.CauseTimeout, noResponse.Cause, "after the deadline")
		assert.False(l, noResponse.Sent, "after the deadline")
		l.Close()
		require.ErrorIs(l, l.read(), ErrClientClosed, "after Close")
		assert.Empty(l, l.box.Requests(), "after Close")
		assert.Equal(l, int32(1), l.dials.Load())
		assert.Zero(l, l.unclosed.Load())
	})
}

func TestAResponseMustBeCompleteAndBelongToItsRequest(t *testing.T) {
	for name, c := range map[string]struct {
		response string
		want     error
	}{
		"complete":           {"\x00\x00\x00\x0a\x00\x00\x00\x01\x00\x00\x00\x00\x00\x00", nil},
		"of another request": {"\x00\x00\x00\x0a\x00\x00\x00\x07\x00\x00\x00\x00\x00\x00", errNotKafka},
		"too short":          {"\x00\x00\x00\x06\x00\x00\x00\x01\x00\x00", errNotKafka},
	} {
		t.Run(name, func(t *testing.T) {
			client, server := net.Pipe()
			go func() {
				defer server.Close()
				readFrame(server)
				server.Write([]byte(c.response))
			}()
			_, err := (&conn{stream: client}).roundTrip(kmsg.NewPtrApiVersionsRequest())
			require.ErrorIs(t, err, c.want)
		})
	}
}

func TestABrokerIsFailingSinceItsFirstFailedAttempt(t *testing.T) {
	inLab(t, func(l *lab) {
		l.network.Fail(l.Address, sandbox.Refused)
		for _, want := range []time.Duration{0, time.Second, 2 * time.Second} {
			require.Error(l, l.read())
			assert.Equal(l, want, l.FailingFor())
			time.Sleep(time.Second) // The clock is fake.
		}
		l.network.Fail(l.Address, sandbox.NoOutage)
		l.mustRead()
		assert.Zero(l, l.FailingFor())
	})
}

func TestAProbeConnectsUnlessTheBrokerHasJustResponded(t *testing.T) {
	inLab(t, func(l *lab) {
		for i, step := range []struct {
			pause time.Duration
			dials int32
		}{{0, 1}, {probeAfter / 2, 1}, {probeAfter, 2}} {
			time.Sleep(step.pause) // The clock is fake.
			l.Probe()
			synctest.Wait()
			assert.Equal(l, step.dials, l.dials.Load(), "step %d", i)
			assert.Equal(l, Responding, l.Health(), "step %d", i)
		}
	})
}

func TestOneConnectionIsOpenedAtATime(t *testing.T) {
	inLab(t, func(l *lab) {
		l.network.Fail(l.Address, sandbox.Dropped)
		l.Probe()
		l.Probe()
		require.Error(l, l.read())
		assert.Equal(l, int32(1), l.dials.Load())
	})
}

func TestAProbesConnectionIsNotKeptBeyondTheLimit(t *testing.T) {
	inLab(t, func(l *lab) {
		l.fillPool()
		time.Sleep(2 * probeAfter) // The clock is fake.
		l.Probe()
		synctest.Wait()
		assert.Equal(l, int32(maxConnections+1), l.dials.Load())
		assert.Equal(l, int32(maxConnections), l.unclosed.Load())
	})
}

func TestTheIdleConnectionsOfASilentBrokerAreGivenUp(t *testing.T) {
	inLab(t, func(l *lab) {
		l.fillPool()
		l.network.Fail(l.Address, sandbox.Dropped)
		err := l.read()
		time.Sleep(2 * time.Second) // The clock is fake.
		require.Error(l, err)
		assert.Zero(l, l.unclosed.Load())
	})
}

func TestARequestSucceedsAfterAllIdleConnectionsHaveBroken(t *testing.T) {
	write := func(b *Broker, ctx context.Context, req kmsg.Request, timeout time.Duration) (kmsg.Response, error) {
		return b.Write(ctx, req, time.Now().Add(timeout), timeout)
	}
	for name, send := range map[string]func(*Broker, context.Context, kmsg.Request, time.Duration) (kmsg.Response, error){
		"a read": (*Broker).Read, "a write": write,
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(l *lab) {
				l.fillPool()
				l.box.DropConnections(1)
				synctest.Wait()
				_, err := send(l.Broker, l.Context(), kmsg.NewPtrDescribeLogDirsRequest(), time.Minute)
				require.NoError(l, err)
				assert.Equal(l, int32(1), l.unclosed.Load())
			})
		})
	}
}

func TestTheCheckOfARefusalAsksForNoTopics(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, NoRequest: true})
		err := l.read()
		// A request without a list of topics asks for all of them.
		sent := l.box.Requests(kmsg.Metadata.Int16())
		require.Len(l, sent, 1, "%v", err)
		assert.NotNil(l, sent[0].Message.(*kmsg.MetadataRequest).Topics)
	})
}

func TestASlowResponseIsAwaitedAlthoughNoNewConnectionOpens(t *testing.T) {
	for name, c := range map[string]struct{ failsAfter, respondsAfter time.Duration }{
		"they fail at once": {time.Millisecond, 3*SilenceTimeout + 100*time.Millisecond},
		"they fail slowly":  {probeAfter + time.Second, SilenceTimeout - 2*time.Second},
	} {
		t.Run(name, func(t *testing.T) {
			inLab(t, func(l *lab) {
				l.mustRead()
				l.failNewConnections(c.failsAfter)
				l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: c.respondsAfter})
				require.NoError(l, l.read())
				assert.Equal(l, Responding, l.Health())
			})
		})
	}
}

func TestABrokerThatRespondsWhileANewConnectionHangsIsNotSilent(t *testing.T) {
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

func TestABrokerWhoseResponseIsStillArrivingIsNotSilent(t *testing.T) {
	inLab(t, func(l *lab) {
		l.dialer.Proxy = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := l.network.Dial(ctx, network, address)
			return tricklingConn{conn}, err
		}
		l.mustRead()
		l.failNewConnections(time.Hour)
		began := time.Now()
		require.NoError(l, l.read())
		assert.GreaterOrEqual(l, time.Since(began), 2*SilenceTimeout)
	})
}

func TestADialedConnectionHasOnlyTheDeadlinesOfItsCaller(t *testing.T) {
	inLab(t, func(l *lab) {
		conn, err := l.Dial(l.Context(), time.Second)
		require.NoError(l, err)
		began := time.Now()
		time.AfterFunc(time.Minute, func() { conn.Close() })
		_, _ = conn.Read(make([]byte, 1))
		assert.Equal(l, time.Minute, time.Since(began))
	})
}

func TestRequestsToTheNewestBrokersStillNameTheirTopicOrGroup(t *testing.T) {
	const name = "payments"
	for _, req := range []kmsg.Request{
		&kmsg.FetchRequest{Topics: []kmsg.FetchRequestTopic{{Topic: name}}},
		&kmsg.OffsetFetchRequest{
			Groups: []kmsg.OffsetFetchRequestGroup{{Topics: []kmsg.OffsetFetchRequestGroupTopic{{Topic: name}}}},
		},
		&kmsg.DeleteTopicsRequest{TopicNames: []string{name}},
	} {
		sent, err := Versions{req.Key(): {MaxVersion: req.MaxVersion()}}.negotiate(req)
		require.NoError(t, err)
		assert.Contains(t, string(sent.AppendTo(nil)), name)
	}
}

// respondToVersions serves ApiVersions up to a version, and reports each request. At a newer one, it
// either closes the connection or refuses as Kafka does (KIP-511).
func respondToVersions(server net.Conn, newest int16, closes bool, report func(*kmsg.ApiVersionsRequest)) {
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
		resp := kmsg.ApiVersionsResponse{
			Version: req.Version, ApiKeys: []kmsg.ApiVersionsResponseApiKey{{ApiKey: apiVersionsKey, MaxVersion: newest}},
		}
		if req.Version > newest {
			resp.Version, resp.ErrorCode = 0, kerr.UnsupportedVersion.Code
		}
		response := resp.AppendTo(slices.Clone(correlation))
		server.Write(append(binary.BigEndian.AppendUint32(nil, uint32(len(response))), response...))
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
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var sent []int16
				report := func(req *kmsg.ApiVersionsRequest) {
					sent = append(sent, req.Version)
					const namesItsBroker = 5 // See KIP-1242.
					if req.Version >= namesItsBroker {
						require.NotNil(t, req.ClusterID)
						assert.Equal(t, "ours", *req.ClusterID, "it does not name its cluster and broker")
						assert.Equal(t, int32(7), req.NodeID, "it does not name its cluster and broker")
					}
				}
				dial := func(context.Context, string, string) (net.Conn, error) {
					client, server := net.Pipe()
					go respondToVersions(server, c.newest, c.closes, report)
					return client, nil
				}
				b := (&Dialer{Timeout: SilenceTimeout, Proxy: dial}).NewBroker(7, "kafka:9092", "ours")
				defer b.Close()
				for range 2 {
					b.Probe()
					time.Sleep(2 * probeAfter) // The clock is fake.
				}
				synctest.Wait()
				assert.Equal(t, c.want, sent)
				assert.Equal(t, Responding, b.Health())
			})
		})
	}
}

func TestAFailureNamesItsBroker(t *testing.T) {
	inLab(t, func(l *lab) {
		l.network.Fail(l.Address, sandbox.Refused)
		failure, ok := errors.AsType[*state.NoResponseError](l.read())
		require.True(l, ok)
		assert.Equal(l, state.BrokerID(1), failure.Broker)
		assert.Equal(l, l.Address, failure.Address)
	})
}

func TestAnUnsupportedRequestIsNamed(t *testing.T) {
	_, err := Versions{}.negotiate(kmsg.NewPtrDescribeLogDirsRequest())
	require.EqualError(t, err, "UNSUPPORTED_VERSION (35): this cluster does not support DescribeLogDirs",
		"want UNSUPPORTED_VERSION for DescribeLogDirs")
}

func TestAnOldVersionIsReadWithoutTagsAndLeavesTheCallersRequestUnchanged(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: apiVersionsKey, Rewrite: func(r kmsg.Response) {
			r.(*kmsg.ApiVersionsResponse).ApiKeys = []kmsg.ApiVersionsResponseApiKey{
				{ApiKey: logDirsKey, MinVersion: 1, MaxVersion: 1},
			}
		}})
		req := kmsg.NewPtrDescribeLogDirsRequest()
		resp, err := l.Read(l.Context(), req, time.Minute)
		require.NoError(l, err)
		assert.Equal(l, int16(1), resp.GetVersion())
		assert.Len(l, resp.(*kmsg.DescribeLogDirsResponse).Dirs, 1)
		assert.Zero(l, req.Version)
	})
}

func TestBusyConnectionsCountTowardsTheLimit(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: 3 * probeAfter})
		var reading sync.WaitGroup
		for range maxConnections {
			reading.Go(func() {
				assert.NoError(l, l.read())
			})
		}
		time.Sleep(2 * probeAfter) // The clock is fake.
		synctest.Wait()
		assert.Greater(l, l.dials.Load(), int32(maxConnections))
		assert.Equal(l, int32(maxConnections), l.unclosed.Load())
		reading.Wait()
	})
}

func TestAHandshakeThatGetsNoResponseEndsAtTheDialersTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		client, server := net.Pipe()
		defer server.Close()
		dial := func(context.Context, string, string) (net.Conn, error) { return client, nil }
		b := (&Dialer{Timeout: time.Second, TLS: &tls.Config{}, Proxy: dial}).NewBroker(1, "silent:9093", "")
		defer b.Close()
		began := time.Now()
		_, err := b.Read(t.Context(), kmsg.NewPtrDescribeLogDirsRequest(), time.Minute)
		require.Error(t, err)
		assert.Equal(t, time.Second, time.Since(began))
	})
}

func TestABrokerThatRespondsToOtherRequestsIsNotProbedDuringASlowOne(t *testing.T) {
	inLab(t, func(l *lab) {
		l.box.InjectFault(sandbox.Fault{Key: logDirsKey, Delay: 4 * probeAfter, Times: 1})
		slow := make(chan error)
		go func() { slow <- l.read() }()
		for range 12 {
			time.Sleep(probeAfter / 3) // The clock is fake.
			l.mustRead()
		}
		require.NoError(l, <-slow)
		assert.Equal(l, int32(2), l.dials.Load())
	})
}
