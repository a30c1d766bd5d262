package kafka_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/kafka/connection"
	"ballast/state/sandbox"
)

func TestDialNamesEveryAddressThatDoesNotRespond(t *testing.T) {
	closed := closedPort(t)
	silent := serve(t, func(c net.Conn) { io.Copy(io.Discard, c) })
	web := serve(t, func(c net.Conn) { io.WriteString(c, "HTTP/1.1 400 Bad Request\r\n\r\n") })
	began := time.Now()
	_, err := kafka.Dial(t.Context(), kafka.Options{
		Bootstrap: []string{closed, silent, web, "no-such-host.invalid:9092"}, Timeout: time.Second,
	})
	require.Error(t, err)
	require.LessOrEqual(t, time.Since(began), time.Minute)
	for _, want := range []string{
		closed + ": connect: connection refused", silent + ": ", web + ": it responds in HTTP", "no-such-host.invalid:9092: ",
	} {
		require.ErrorContains(t, err, want)
	}
}

func TestDialRefusesAnotherCluster(t *testing.T) {
	s := start(t, nil)
	_, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: s.Bootstrap()[:1], ClusterID: "another"})
	var other *kafka.OtherClusterError
	require.ErrorAs(t, err, &other)
	require.Equal(t, "another", other.Want)
	require.Equal(t, s.ClusterID(), other.Found)
	require.ErrorContains(t, err, `not "another"`)
	c := dial(t, kafka.Options{Bootstrap: s.Bootstrap(), ClusterID: s.ClusterID()})
	assert.Equal(t, s.ClusterID(), c.ClusterID())
}

func TestDialNeedsOneAddressThatResponds(t *testing.T) {
	s := start(t, nil)
	c := dial(t, kafka.Options{Bootstrap: []string{closedPort(t), s.Bootstrap()[3]}})
	snap, err := c.Snapshot(t.Context())
	require.NoError(t, err)
	require.Len(t, snap.Brokers, 6)
}

func TestDialWithoutAddresses(t *testing.T) {
	_, err := kafka.Dial(t.Context(), kafka.Options{})
	require.Error(t, err)
}

func TestAClosedClientSaysSo(t *testing.T) {
	c := connect(t, start(t, nil))
	c.Close()
	_, err := c.Snapshot(t.Context())
	require.ErrorContains(t, err, "closed by ballast")
	_, err = c.ACLsFrom(t.Context(), 1)
	require.ErrorContains(t, err, "closed by ballast")
}

func TestABootstrapAddressOfAnotherClusterIsNotUsed(t *testing.T) {
	ours := start(t, topics([]string{"a"}, 1))
	other := start(t, func(s *state.Snapshot) { s.ClusterID = "another" })
	c := dial(t, kafka.Options{Bootstrap: append(other.Bootstrap(), ours.Bootstrap()[0]), ClusterID: ours.ClusterID()})
	// The client chooses among the brokers and the bootstrap address, so it takes many requests.
	for range 20 {
		_, errs, err := c.Configs(t.Context(), []state.ConfigResource{{Type: state.TopicResource, Name: "a"}}, nil)
		require.NoError(t, errors.Join(err, errs[0]))
	}
	l := openLog(t, c)
	take(t, l)
	require.NoError(t, l.Checkpoint(t.Context(), []byte("a")))
	assert.Empty(t, other.Writes())
}

func TestTheJournalWorksWithoutTheBootstrapBroker(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, options := startInMemory(t, sandbox.Empty(4, 1))
		options.Bootstrap = options.Bootstrap[3:]
		l := openLog(t, dial(t, options))
		_, err := l.Records(t.Context())
		require.NoError(t, err)
		require.NoError(t, s.StopBroker(4))
		require.NoError(t, l.Lock(t.Context(), nil))
		require.NoError(t, l.Checkpoint(t.Context(), []byte("a")))
	})
}

func TestAListenerThatGivesNoMetadataIsExplained(t *testing.T) {
	for want, fault := range map[string]sandbox.Fault{
		"this is the port of a KRaft controller; use a broker's":      lack(kmsg.Metadata),
		"it closes the connection: this listener probably needs SASL": closeAt(kmsg.Metadata),
		connection.ErrClosedAtOnce.Error():                            closeAt(kmsg.ApiVersions),
		"no response in time":                                         {Key: metadataKey, Delay: time.Hour},
	} {
		t.Run(want, func(t *testing.T) {
			onNetwork(t, func(t *testing.T, n networked) {
				n.InjectFault(fault)
				_, err := kafka.Dial(t.Context(), n.options)
				// The deadline of Dial and the timeout of the request end at the same moment.
				got := strings.Replace(fmt.Sprint(err), "no response to this request within 30s", "no response in time", 1)
				assert.Equal(t, "localhost:9092: "+want, got)
			})
		})
	}
}

func TestDialConnectsToEveryBrokerAndGivesUpTheOtherBootstrapAddresses(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		const silent = "silent:9092"
		var attempts atomic.Int32
		n.network.Fail(silent, sandbox.Dropped)
		n.options.Bootstrap = append(n.options.Bootstrap, silent)
		n.options.Proxy = func(ctx context.Context, network, address string) (net.Conn, error) {
			if address == silent {
				attempts.Add(1)
			}
			return n.network.Dial(ctx, network, address)
		}
		n.InjectFault(sandbox.Fault{Key: metadataKey, Delay: time.Second})
		dial(t, n.options)
		time.Sleep(time.Minute) // The clock is fake.
		greeted := map[state.BrokerID]bool{}
		for _, r := range n.Requests(apiVersionsKey) {
			greeted[r.Broker] = true
		}
		assert.Len(t, greeted, 6)
		assert.Equal(t, int32(1), attempts.Load())
	})
}

func TestDialIsNotDeniedIfNothingRespondsAndKeepsTheOrderOfTheAddresses(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		n.network.Fail(n.address(1), sandbox.Dropped)
		n.network.Fail(n.address(2), sandbox.Refused)
		n.options.Bootstrap = n.Bootstrap()[:2]
		_, err := kafka.Dial(t.Context(), n.options)
		var failure *kafka.UnreachableError
		require.ErrorAs(t, err, &failure)
		assert.False(t, failure.Denied)
		assert.True(t, strings.HasPrefix(failure.Reasons[0], n.address(1)))
		assert.True(t, strings.HasPrefix(failure.Reasons[1], n.address(2)))
	})
}

func TestTheBootstrapAddressServesReadsIfNoAdvertisedOneResponds(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		for _, address := range n.Bootstrap() {
			n.network.Fail(address, sandbox.Refused)
		}
		snap, err := dial(t, n.options).Metadata(t.Context(), nil)
		require.NoError(t, err)
		assert.Equal(t, n.ClusterID(), snap.ClusterID)
	})
}

// A broker can refuse a connection that is meant for another cluster only if the client names its own (KIP-1242).
func TestAConnectionToAnAdvertisedAddressNamesItsCluster(t *testing.T) {
	onNetwork(t, func(t *testing.T, n networked) {
		greeting := make(chan string, 1)
		n.options.Proxy = func(ctx context.Context, network, address string) (net.Conn, error) {
			if address != n.address(2) {
				return n.network.Dial(ctx, network, address)
			}
			client, server := net.Pipe()
			go func() {
				sent, _ := io.ReadAll(server)
				select {
				case greeting <- string(sent):
				default:
				}
			}()
			return client, nil
		}
		dial(t, n.options)
		sent := <-greeting
		assert.NotEmpty(t, n.ClusterID())
		assert.Contains(t, sent, n.ClusterID())
	})
}
