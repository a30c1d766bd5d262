package kafka_test

import (
	"net"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// start runs a sandbox of six brokers with what fill puts into it.
func start(t testing.TB, fill func(*state.Snapshot)) *sandbox.Sandbox {
	t.Helper()
	snap := sandbox.Empty(6, 3)
	if fill != nil {
		fill(snap)
	}
	s, err := sandbox.Start(sandbox.Options{Snapshot: snap, Speed: 1, SessionTimeout: time.Second})
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	return s
}

func dial(t testing.TB, o kafka.Options) *kafka.Client {
	t.Helper()
	c, err := kafka.Dial(t.Context(), o)
	require.NoError(t, err)
	t.Cleanup(func() { c.Close() })
	return c
}

// connect dials a sandbox.
func connect(t testing.TB, s *sandbox.Sandbox) *kafka.Client {
	t.Helper()
	return dial(t, kafka.Options{Bootstrap: s.Bootstrap()})
}

// topics returns a function for start that adds topics, with three replicas per partition.
func topics(names []string, partitions int) func(*state.Snapshot) {
	return func(s *state.Snapshot) {
		for _, name := range names {
			var replicas [][]state.BrokerID
			for i := range state.BrokerID(partitions) {
				replicas = append(replicas, given.On(i%6+1, (i+2)%6+1, (i+4)%6+1))
			}
			s.Topics = append(s.Topics, given.SizedTopic(name, 1000, replicas...))
		}
	}
}

// closedPort returns a loopback address without a listener.
func closedPort(t testing.TB) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	return l.Addr().String()
}

// serve responds to every connection on loopback with handle, until the test ends.
func serve(t testing.TB, handle func(net.Conn)) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	go func() {
		for {
			c, err := l.Accept()
			if err != nil {
				return
			}
			t.Cleanup(func() { c.Close() })
			go handle(c)
		}
	}()
	return l.Addr().String()
}

// startInMemory runs a sandbox without sockets, and returns the options that reach it. Under
// testing/synctest, its delays and the client's timeouts take no time.
func startInMemory(t *testing.T, from *state.Snapshot) (*sandbox.Sandbox, kafka.Options) {
	t.Helper()
	network := &sandbox.Network{}
	s, err := sandbox.Start(sandbox.Options{Snapshot: from, Network: network})
	require.NoError(t, err)
	t.Cleanup(func() {
		s.Close()
		// The clients' timers must end before the test does. The clock is fake, so this takes no
		// time.
		time.Sleep(time.Minute)
	})
	return s, kafka.Options{Bootstrap: s.Bootstrap(), Proxy: network.Dial}
}

type faults = []sandbox.Fault

// withFaults runs a test in simulated time, with a client that has connected to a faulty cluster.
func withFaults(t *testing.T, list faults, test func(*testing.T, networked, *kafka.Client)) {
	onNetwork(t, func(t *testing.T, n networked) {
		for _, f := range list {
			n.InjectFault(f)
		}
		test(t, n, dial(t, n.options))
	})
}

// refuse makes the brokers respond to a request with an error code.
func refuse(key kmsg.Key, err *kerr.Error) sandbox.Fault {
	return sandbox.Fault{Key: key.Int16(), Code: err.Code}
}

// closeAt makes the brokers refuse a request by closing the connection.
func closeAt(key kmsg.Key) sandbox.Fault { return sandbox.Fault{Key: key.Int16(), NoRequest: true} }

// lack makes the brokers not know a request.
func lack(key kmsg.Key) sandbox.Fault { return sandbox.Fault{Key: key.Int16(), Unknown: true} }

// hang makes the brokers give no response to a request.
func hang(key kmsg.Key) sandbox.Fault { return sandbox.Fault{Key: key.Int16(), Delay: time.Hour} }

// rewrite changes all responses of one type.
func rewrite[R kmsg.Response](change func(R)) sandbox.Fault {
	var none R
	return sandbox.Fault{Key: none.Key(), Rewrite: func(r kmsg.Response) { change(r.(R)) }}
}

// failNamedTopics makes the metadata show an error for each topic that is asked for by name.
func failNamedTopics(err *kerr.Error) sandbox.Fault {
	f := rewrite(func(r *kmsg.MetadataResponse) {
		r.Topics = slices.Clone(r.Topics)
		for i := range r.Topics {
			r.Topics[i].ErrorCode = err.Code
		}
	})
	f.Only = func(r kmsg.Request) bool { return !asksForAllTopics(r) }
	return f
}

// limitVersion makes the brokers offer a request only up to a version.
func limitVersion(key kmsg.Key, newest int16) sandbox.Fault {
	return rewrite(func(r *kmsg.ApiVersionsResponse) {
		r.ApiKeys = slices.Clone(r.ApiKeys)
		for i := range r.ApiKeys {
			if r.ApiKeys[i].ApiKey == key.Int16() {
				r.ApiKeys[i].MaxVersion = newest
			}
		}
	})
}
