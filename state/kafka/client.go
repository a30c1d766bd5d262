package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/kversion"

	"ballast/state/kafka/connection"
)

// Options say how to reach a cluster.
type Options struct {
	Bootstrap []string            // HOST:PORT; every one is tried
	ClusterID string              // refuse any other cluster; "" accepts the one that answers
	Timeout   time.Duration       // for Dial, and for one broker's answer to a read; 0 is 30 s
	TLS       *tls.Config         // nil: no encryption; without a ServerName, the address's host is used
	SASL      *connection.SASL    // nil: no authentication
	Proxy     connection.DialFunc // nil: connect directly
}

// DefaultTimeout is the default of Options.Timeout.
const DefaultTimeout = 30 * time.Second

// maxResponseBytes is twice the size of the metadata of a million partitions.
const maxResponseBytes = 200 << 20

// Client reads and changes one cluster. Several goroutines can use it at once.
type Client struct {
	clusterInfo
	opts   Options
	dialer *connection.Dialer
	kgo    *kgo.Client

	alwaysClosed sync.Map // has the API keys whose last request ended with state.ErrAlwaysClosed
}

// clusterInfo is what the first broker that answers reports about its cluster.
type clusterInfo struct {
	clusterID    string
	addresses    []string       // HOST:PORT that are known to belong to this cluster
	apis         map[int16]bool // the API keys that the brokers support
	minISRCapped bool           // see state.Snapshot
}

// produceVersionOf37 is the version of Produce that came with Kafka 3.7 (KIP-951). That
// release also began to cap min.insync.replicas, and brokers report neither their release nor
// the cap.
const produceVersionOf37 = 10

// Dial connects to a cluster: it tries all bootstrap addresses at once and takes
// the first that answers. If none does, the error is an *OtherClusterError or an
// *UnreachableError, which names the reason for each address.
func Dial(ctx context.Context, o Options) (*Client, error) {
	if o.Timeout <= 0 {
		o.Timeout = DefaultTimeout
	}
	if len(o.Bootstrap) == 0 {
		return nil, errors.New("no bootstrap address to connect to")
	}
	dialer := &connection.Dialer{Timeout: o.Timeout, TLS: o.TLS, SASL: o.SASL, Proxy: o.Proxy}
	if err := dialer.Check(); err != nil {
		return nil, err
	}
	// With these versions, Kafka delays a request that exceeds a quota. Later ones fail (KIP-599).
	versions := kversion.Stable()
	versions.SetMaxKeyVersion(kmsg.CreateTopics.Int16(), 5)
	versions.SetMaxKeyVersion(kmsg.DeleteTopics.Int16(), 4)
	versions.SetMaxKeyVersion(kmsg.CreatePartitions.Int16(), 2)
	c := &Client{opts: o, dialer: dialer}
	var err error
	c.kgo, err = kgo.NewClient(
		kgo.SeedBrokers(o.Bootstrap...),
		kgo.ClientID(connection.ClientID),
		kgo.Dialer(dialer.Dial),
		kgo.BrokerMaxReadBytes(maxResponseBytes),
		kgo.MaxVersions(versions),
		kgo.DisableClientMetrics(),
		kgo.AlwaysRetryEOF(),
		kgo.RequestTimeoutOverhead(o.Timeout),
		kgo.RetryTimeout(o.Timeout),
		kgo.RetryBackoffFn(func(tries int) time.Duration { return min(time.Duration(tries)*50*time.Millisecond, time.Second) }),
	)
	if err != nil {
		return nil, err
	}
	if err := c.findCluster(ctx); err != nil {
		c.Close()
		return nil, err
	}
	return c, nil
}

var errControllerPort = errors.New("this is the port of a KRaft controller; use a broker's")

// findCluster sets clusterInfo from the first bootstrap address that responds.
func (c *Client) findCluster(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	type answer struct {
		clusterInfo
		index int
		err   error
	}
	seeds := c.kgo.SeedBrokers() // in the order of the addresses
	answers := make(chan answer, len(seeds))
	for i, seed := range seeds {
		go func() {
			a := answer{index: i}
			a.clusterInfo, a.err = c.identifyCluster(ctx, seed)
			answers <- a
		}()
	}
	failed := &UnreachableError{Denied: true, Reasons: make([]string, len(seeds))}
	var other *OtherClusterError
	for range seeds {
		a := <-answers
		if a.err == nil {
			c.clusterInfo = a.clusterInfo
			return c.keepVerifiedSeeds(c.opts.Bootstrap[a.index])
		}
		if mismatch, ok := errors.AsType[*OtherClusterError](a.err); ok {
			other = mismatch
		}
		failed.Denied = failed.Denied && errors.As(a.err, new(*connection.DeniedError))
		failed.Reasons[a.index] = fmt.Sprintf("%s: %v", c.opts.Bootstrap[a.index], a.err)
	}
	if other != nil {
		return other
	}
	return failed
}

// keepVerifiedSeeds drops the bootstrap addresses that could lead to another cluster. franz-go
// sends requests to all of them in turn, and most responses have no cluster id to check.
func (c *Client) keepVerifiedSeeds(answered string) error {
	// kafka-go's groups use the first address that accepts a connection, even if it never answers.
	others := slices.DeleteFunc(c.addresses, func(address string) bool { return address == answered })
	c.addresses = append([]string{answered}, others...)
	unverified := func(address string) bool { return !slices.Contains(c.addresses, address) }
	if !slices.ContainsFunc(c.opts.Bootstrap, unverified) {
		return nil
	}
	return c.kgo.UpdateSeedBrokers(slices.DeleteFunc(slices.Clone(c.opts.Bootstrap), unverified)...)
}

// identifyCluster reads the clusterInfo at one bootstrap address, and checks
// Options.ClusterID.
func (c *Client) identifyCluster(ctx context.Context, seed *kgo.Broker) (clusterInfo, error) {
	req := kmsg.NewPtrApiVersionsRequest()
	req.ClientSoftwareName = connection.ClientID
	req.ClientSoftwareVersion = "1"
	versions, err := req.RequestWith(ctx, seed)
	if err == nil {
		err = kafkaError(versions.ErrorCode, nil)
	}
	if err != nil {
		return clusterInfo{}, c.dialer.ExplainHandshake(ctx, err)
	}
	info := clusterInfo{apis: map[int16]bool{}}
	for _, k := range versions.ApiKeys {
		info.apis[k.ApiKey] = true
		if k.ApiKey == kmsg.Produce.Int16() {
			info.minISRCapped = k.MaxVersion >= produceVersionOf37
		}
	}
	if !info.apis[kmsg.Metadata.Int16()] {
		return clusterInfo{}, errControllerPort
	}
	m, err := metadataRequest([]string{}).RequestWith(ctx, seed)
	if err != nil {
		return clusterInfo{}, c.dialer.ExplainHandshake(ctx, err)
	}
	info.clusterID = orEmpty(m.ClusterID)
	for _, b := range m.Brokers {
		info.addresses = append(info.addresses, addressOf(b))
	}
	return info, checkCluster(m, c.opts.ClusterID)
}

// ClusterID returns the id of the cluster that Dial found.
func (c *Client) ClusterID() string { return c.clusterID }

// Close closes every connection. Requests in progress end with an error.
func (c *Client) Close() error {
	c.kgo.Close()
	return nil
}

// OtherClusterError says that a different cluster answers.
type OtherClusterError struct {
	Want, Found string // cluster ids
}

func (e *OtherClusterError) Error() string {
	return fmt.Sprintf("this is cluster %q, not %q", e.Found, e.Want)
}

// UnreachableError says that no bootstrap address answers, and why.
type UnreachableError struct {
	Reasons []string // "HOST:PORT: why", one per address
	Denied  bool     // all of them answer, and refuse our credentials
}

func (e *UnreachableError) Error() string { return strings.Join(e.Reasons, "\n") }
