package busytest

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/test/realkafka"
)

const (
	mb       = 1_000_000
	topic    = "app"
	replicas = 3
	drain    = `broker "4" { drain = true }`
)

// cluster is the harness of this package. It has real brokers, four by default, with one topic. program is
// the path of the ballast binary that changes them.
type cluster struct {
	testing.TB
	*realkafka.Cluster
	program string
	// dir is the directory of the configuration.
	dir        string
	partitions int
}

func newCluster(t testing.TB, o realkafka.Options) *cluster {
	realkafka.Require(t)
	c := &cluster{TB: t, dir: t.TempDir(), program: os.Getenv("BALLAST_BINARY")}
	if c.program == "" {
		c.program = filepath.Join(t.TempDir(), "ballast")
		out, err := exec.Command("go", "build", "-o", c.program, "ballast/cmd/ballast").CombinedOutput()
		require.NoError(t, err, "%s", out)
	}
	o.Brokers = cmp.Or(o.Brokers, 4)
	o.Racks = cmp.Or(o.Racks, 1)
	c.Cluster = realkafka.Start(t, o)
	return c
}

// client returns a client that retries as quickly as Kafka's Java client.
func (c *cluster) client(more ...kgo.Opt) *kgo.Client {
	client, err := kgo.NewClient(append(more,
		kgo.SeedBrokers(c.Bootstrap()...),
		kgo.Dialer(c.Dial),
		kgo.MetadataMinAge(100*time.Millisecond),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
		kgo.RecordPartitioner(kgo.ManualPartitioner()),
		kgo.ProducerLinger(0),
		kgo.ProducerBatchCompression(kgo.NoCompression()),
	)...)
	require.NoError(c, err)
	c.Cleanup(client.Close)
	return client
}

// create creates and fills the topic, with one partition for each size in bytes. Its replicas are spread
// evenly over the given number of brokers, starting at broker 1.
func (c *cluster) create(brokers int32, sizes []int64) {
	var lists [][]int32
	for p := range int32(len(sizes)) {
		list := []int32{1 + p%brokers}
		for i := range int32(replicas - 1) {
			list = append(list, 1+(p+1+(p/brokers+i)%(brokers-1))%brokers)
		}
		lists = append(lists, list)
	}
	c.createOn(lists)
	c.fill(sizes)
}

// createOn creates the topic with these replica lists.
func (c *cluster) createOn(lists [][]int32) {
	c.createTopic(topic, lists, map[string]string{"min.insync.replicas": "2"})
	c.partitions = len(lists)
}

func (c *cluster) createTopic(name string, lists [][]int32, configs map[string]string) {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic = name
	t.NumPartitions = -1
	t.ReplicationFactor = -1
	for key, value := range configs {
		t.Configs = append(t.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: &value})
	}
	for p, list := range lists {
		t.ReplicaAssignment = append(t.ReplicaAssignment,
			kmsg.CreateTopicsRequestTopicReplicaAssignment{Partition: int32(p), Replicas: list})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.Topics = append(request.Topics, t)
	_, err := request.RequestWith(c.Context(), c.client())
	require.NoError(c, err)
	require.NoError(c, c.AwaitTopics(c.Context(), name))
}

// fill writes the given number of bytes to each partition, in batches of one record like the producers. A
// follower fetches whole batches, so larger batches would make a copy advance in bursts.
func (c *cluster) fill(sizes []int64) {
	writer := c.client(kgo.ProducerBatchMaxBytes(recordBytes + 1000))
	value := make([]byte, recordBytes)
	var records []*kgo.Record
	for written := int64(0); written < slices.Max(sizes); written += recordBytes {
		for p, size := range sizes {
			if written < size {
				records = append(records, &kgo.Record{Topic: topic, Partition: int32(p), Value: value})
			}
		}
	}
	require.NoError(c, writer.ProduceSync(c.Context(), records...).FirstErr())
}

// declare writes a configuration with the topic as it was created, and further blocks.
func (c *cluster) declare(blocks ...string) {
	c.write(fmt.Sprintf(`
		journal { backend = "local" }
		topic %q {
			partitions = %d
			replication_factor = %d
			min_insync_replicas = 2
		}
		%s
	`,
		topic, c.partitions, replicas, strings.Join(blocks, "\n")))
}

func (c *cluster) write(text string) {
	require.NoError(c, os.WriteFile(filepath.Join(c.dir, "main.hcl"), []byte(text), 0o644))
}

// ballast returns a command of the program for the configuration and the cluster.
func (c *cluster) ballast(ctx context.Context, args ...string) *exec.Cmd {
	return c.Command(ctx, c.program, append(args, "-bootstrap", strings.Join(c.Bootstrap(), ","), c.dir)...)
}

// process is a ballast command that runs in the background.
type process struct {
	done chan struct{}
	// output and err are valid once done is closed.
	output []byte
	err    error
}

func (c *cluster) start(ctx context.Context, args ...string) *process {
	p := &process{done: make(chan struct{})}
	go func() {
		defer close(p.done)
		p.output, p.err = c.ballast(ctx, args...).CombinedOutput()
	}()
	return p
}

func (p *process) ended() bool {
	select {
	case <-p.done:
		return true
	default:
		return false
	}
}

// wait waits for the process to end. If its exit code is not 0, the error includes its output.
func (p *process) wait() error {
	<-p.done
	if p.err != nil {
		return fmt.Errorf("%w\n%s", p.err, p.output)
	}
	return nil
}
