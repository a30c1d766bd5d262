package sandbox_test

import (
	"context"
	"errors"
	"io"
	"net"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
)

// MB is a million bytes.
const MB = 1_000_000

// lab is a sandbox with a clock that the test drives, and a client of it.
type lab struct {
	*testing.T
	*sandbox.Sandbox
	clock  *sandbox.Manual
	client *kgo.Client
	// network is nil if the lab uses TCP.
	network *sandbox.Network
}

// newLab starts six brokers in three racks. Their sessions last 6 s, and they copy at 100 MB/s
// without a throttle.
func newLab(t *testing.T, change ...func(*sandbox.Options)) *lab {
	t.Helper()
	clock := sandbox.NewManual(time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC))
	o := sandbox.Options{Snapshot: sandbox.Empty(6, 3), Clock: clock, CopyRate: 100 * MB, SessionTimeout: 6 * time.Second}
	for _, f := range change {
		f(&o)
	}
	s, err := sandbox.Start(o)
	require.NoError(t, err)
	t.Cleanup(func() { s.Close() })
	l := &lab{T: t, Sandbox: s, clock: clock, network: o.Network}
	l.client = l.connect()
	return l
}

func (l *lab) connect(opts ...kgo.Opt) *kgo.Client {
	l.Helper()
	if l.network != nil {
		opts = append(opts, kgo.Dialer(l.network.Dial))
	}
	return connect(l.T, l.Sandbox, opts...)
}

// connect makes a client of a sandbox.
func connect(t testing.TB, s *sandbox.Sandbox, opts ...kgo.Opt) *kgo.Client {
	t.Helper()
	client, err := kgo.NewClient(append([]kgo.Opt{kgo.SeedBrokers(s.Bootstrap()...), kgo.RetryTimeout(5 * time.Second)},
		opts...)...)
	require.NoError(t, err)
	t.Cleanup(client.Close)
	return client
}

// ask sends one request to a broker and returns its response.
func ask[T kmsg.Response](l *lab, broker int, req kmsg.Request) T {
	l.Helper()
	resp, err := try(l, broker, req)
	if errors.Is(err, io.EOF) || errors.Is(err, net.ErrClosed) || errors.Is(err, syscall.ECONNRESET) {
		// If the broker was restarted, the first try used a stale connection.
		resp, err = try(l, broker, req)
	}
	require.NoError(l, err)
	return resp.(T)
}

func try(l *lab, broker int, req kmsg.Request) (kmsg.Response, error) {
	ctx, cancel := context.WithTimeout(l.Context(), 10*time.Second)
	defer cancel()
	return l.client.Broker(broker).Request(ctx, req)
}

func ids(list ...int32) []int32 { return list }

// create creates a topic with these replicas; each partition gets 10 MB.
func (l *lab) create(name string, lists ...[]int32) {
	l.Helper()
	code, text := l.tryCreate(name, lists...)
	require.Zero(l, code, "creating %s\n%s", name, text)
	for p := range lists {
		l.fill(name, int32(p), 10*MB)
	}
}

func (l *lab) tryCreate(name string, lists ...[]int32) (int16, string) {
	l.Helper()
	req := kmsg.NewPtrCreateTopicsRequest()
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, -1, -1
	for i, list := range lists {
		a := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
		a.Partition, a.Replicas = int32(i), list
		t.ReplicaAssignment = append(t.ReplicaAssignment, a)
	}
	req.Topics = append(req.Topics, t)
	out := ask[*kmsg.CreateTopicsResponse](l, 1, req).Topics[0]
	return out.ErrorCode, text(out.ErrorMessage)
}

func (l *lab) fill(topic string, p int32, bytes int64) {
	l.Helper()
	require.NoError(l, l.Fill(topic, p, bytes))
}

func text(s *string) string {
	if s == nil {
		return ""
	}
	return *s
}

// reassign asks for a reassignment of one partition (nil cancels) and returns
// the error's code and text.
func (l *lab) reassign(topic string, p int32, replicas []int32) (int16, string) {
	l.Helper()
	out := ask[*kmsg.AlterPartitionAssignmentsResponse](l, 2, reassignment(topic, p, replicas)).Topics[0].Partitions[0]
	return out.ErrorCode, text(out.ErrorMessage)
}

func reassignment(topic string, p int32, replicas []int32) *kmsg.AlterPartitionAssignmentsRequest {
	req := kmsg.NewPtrAlterPartitionAssignmentsRequest()
	t := kmsg.NewAlterPartitionAssignmentsRequestTopic()
	t.Topic = topic
	x := kmsg.NewAlterPartitionAssignmentsRequestTopicPartition()
	x.Partition, x.Replicas = p, replicas
	t.Partitions = append(t.Partitions, x)
	req.Topics = append(req.Topics, t)
	return req
}

// move is reassign, but fails the test on an error.
func (l *lab) move(topic string, p int32, replicas ...int32) {
	l.Helper()
	code, text := l.reassign(topic, p, replicas)
	require.Zero(l, code, "moving %s-%d to %v\n%s", topic, p, replicas, text)
}

func (l *lab) cancel(topic string, p int32) {
	l.Helper()
	code, text := l.reassign(topic, p, nil)
	require.Zero(l, code, "cancelling %s-%d\n%s", topic, p, text)
}

// ongoing returns a move in flight as ListPartitionReassignments lists it.
func (l *lab) ongoing(topic string, p int32) (replicas, adding, removing []int32) {
	l.Helper()
	resp := ask[*kmsg.ListPartitionReassignmentsResponse](l, 3, kmsg.NewPtrListPartitionReassignmentsRequest())
	for _, t := range resp.Topics {
		for _, x := range t.Partitions {
			if t.Topic == topic && x.Partition == p {
				return x.Replicas, x.AddingReplicas, x.RemovingReplicas
			}
		}
	}
	return nil, nil, nil
}

// metadata returns a partition as a broker's metadata shows it.
func (l *lab) metadata(topic string, p int32) kmsg.MetadataResponseTopicPartition {
	l.Helper()
	req := kmsg.NewPtrMetadataRequest()
	t := kmsg.NewMetadataRequestTopic()
	t.Topic = &topic
	req.Topics = append(req.Topics, t)
	out := ask[*kmsg.MetadataResponse](l, int(l.aBroker()), req).Topics[0]
	require.Less(l, int(p), len(out.Partitions), topic)
	return out.Partitions[p]
}

func (l *lab) aBroker() state.BrokerID {
	for _, b := range l.Snapshot().Brokers {
		if b.Alive && b.LogDirs != nil {
			return b.ID
		}
	}
	l.Fatal("no broker lives")
	return 0
}

// is checks the replicas and the ISR of a partition.
func (l *lab) is(topic string, p int32, replicas, isr []int32) {
	l.Helper()
	m := l.metadata(topic, p)
	got := slices.Sorted(slices.Values(m.ISR))
	require.Equal(l, replicas, m.Replicas, "%s-%d", topic, p)
	require.Equal(l, isr, got, "%s-%d", topic, p)
}

func (l *lab) leads(topic string, p, leader int32) {
	l.Helper()
	m := l.metadata(topic, p)
	require.Equal(l, leader, m.Leader, "%s-%d", topic, p)
}

// pass lets time pass.
func (l *lab) pass(d time.Duration) { l.clock.Advance(d) }

// kill kills a broker and lets its session expire.
func (l *lab) kill(id state.BrokerID) {
	l.Helper()
	require.NoError(l, l.KillBroker(id))
	l.pass(6 * time.Second)
}

func (l *lab) restart(id state.BrokerID) {
	l.Helper()
	require.NoError(l, l.RestartBroker(id))
	l.pass(time.Second)
}

// size returns the bytes of a partition that a broker reports in DescribeLogDirs, or -1 if the
// broker has no replica of it.
func (l *lab) size(topic string, p int32, broker int) int64 {
	l.Helper()
	resp := ask[*kmsg.DescribeLogDirsResponse](l, broker, kmsg.NewPtrDescribeLogDirsRequest())
	for _, d := range resp.Dirs {
		for _, t := range d.Topics {
			for _, x := range t.Partitions {
				if t.Topic == topic && x.Partition == p {
					return x.Size
				}
			}
		}
	}
	return -1
}

// set sets configs of a resource and returns the error's code and text.
func (l *lab) set(broker int, kind kmsg.ConfigResourceType, name string, pairs ...string) (int16, string) {
	l.Helper()
	return l.alter(broker, kind, name, kmsg.IncrementalAlterConfigOpSet, pairs...)
}

func (l *lab) alter(
	broker int, kind kmsg.ConfigResourceType, name string, op kmsg.IncrementalAlterConfigOp, pairs ...string,
) (int16, string) {
	l.Helper()
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	r := kmsg.NewIncrementalAlterConfigsRequestResource()
	r.ResourceType, r.ResourceName = kind, name
	for i := 0; i < len(pairs); i += 2 {
		x := kmsg.NewIncrementalAlterConfigsRequestResourceConfig()
		x.Name, x.Op, x.Value = pairs[i], op, &pairs[i+1]
		r.Configs = append(r.Configs, x)
	}
	req.Resources = append(req.Resources, r)
	out := ask[*kmsg.IncrementalAlterConfigsResponse](l, broker, req).Resources[0]
	return out.ErrorCode, text(out.ErrorMessage)
}

const (
	topicRes  = kmsg.ConfigResourceTypeTopic
	brokerRes = kmsg.ConfigResourceTypeBroker
)

// mustSet is set, but fails the test on an error.
func (l *lab) mustSet(broker int, kind kmsg.ConfigResourceType, name string, pairs ...string) {
	l.Helper()
	code, text := l.set(broker, kind, name, pairs...)
	require.Zero(l, code, "setting %v of %q\n%s", pairs, name, text)
}

// config reads a config as a broker shows it. The source is 0 if the broker does not show it.
func (l *lab) config(
	broker int, kind kmsg.ConfigResourceType, name, key string,
) (value string, source kmsg.ConfigSource) {
	l.Helper()
	req := kmsg.NewPtrDescribeConfigsRequest()
	r := kmsg.NewDescribeConfigsRequestResource()
	r.ResourceType, r.ResourceName, r.ConfigNames = kind, name, []string{key}
	req.Resources = append(req.Resources, r)
	for _, c := range ask[*kmsg.DescribeConfigsResponse](l, broker, req).Resources[0].Configs {
		return text(c.Value), c.Source
	}
	return "", 0
}

// refused checks an error's code and text.
func (l *lab) refused(what string, gotCode int16, gotText string, code int16, text string) {
	l.Helper()
	assert.Equal(l, code, gotCode, what)
	assert.Equal(l, text, gotText, what)
}

func lagging(d time.Duration) func(*sandbox.Options) {
	return func(o *sandbox.Options) { o.MetadataLag = d }
}

// inMemory lets a lab run under testing/synctest.
func inMemory(o *sandbox.Options) { o.Network = &sandbox.Network{} }

// from starts the lab with that snapshot.
func from(s *state.Snapshot) func(*sandbox.Options) {
	return func(o *sandbox.Options) { o.Snapshot = s }
}
