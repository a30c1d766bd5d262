package kafka

import (
	"context"
	"maps"
	"slices"
	"strings"
	"sync"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
)

// LogDirs reads the log dirs and replica sizes of brokers. It needs Describe on the cluster. The first two results
// have one entry for each of the given brokers, in the same order. The third result is ctx.Err().
func (c *Client) LogDirs(ctx context.Context, brokers []state.BrokerID) ([]state.BrokerLogDirs, []error, error) {
	out := make([]state.BrokerLogDirs, len(brokers))
	errs := make([]error, len(brokers))
	lists.InParallel(len(brokers), maxParallel, func(i int) { out[i], errs[i] = c.logDirsOf(ctx, brokers[i]) })
	return out, errs, ctx.Err()
}

// ReplicaSizes reads the log dirs of each broker in the given map, with the sizes of only the
// partitions that are listed for it. An empty list asks for all partitions. A broker that fails, or does not
// respond within Options.Timeout, is missing from the result.
func (c *Client) ReplicaSizes(
	ctx context.Context,
	partitions map[state.BrokerID][]state.TopicPartition,
) map[state.BrokerID]state.BrokerLogDirs {
	ctx, cancel := context.WithTimeout(ctx, c.opts.Timeout)
	defer cancel()
	brokers := slices.Collect(maps.Keys(partitions))
	out := map[state.BrokerID]state.BrokerLogDirs{}
	var mu sync.Mutex
	lists.InParallel(len(brokers), maxParallel, func(i int) {
		if dirs, err := c.logDirsOf(ctx, brokers[i], partitions[brokers[i]]...); err == nil {
			mu.Lock()
			defer mu.Unlock()
			out[brokers[i]] = dirs
		}
	})
	return out
}

// logDirsOf asks one broker about the given partitions, or about all if none are given.
//
// Some clusters do not offer DescribeLogDirs. The error is then UnsupportedVersion if the broker is reachable, and
// the error of a Metadata request if it is not. So a snapshot can ignore UnsupportedVersion, and still notices a
// broker that does not respond.
func (c *Client) logDirsOf(
	ctx context.Context, id state.BrokerID, only ...state.TopicPartition,
) (out state.BrokerLogDirs, err error) {
	out.Broker = id
	if !c.Supports(state.DescribeLogDirsAPI) {
		// The client refuses an unsupported request without contacting the broker. Only this Metadata request
		// shows whether the broker is reachable.
		noTopics := []string{} // nil would ask for all topics.
		if _, err := c.metadata(ctx, id, noTopics); err != nil {
			return out, err
		}
	}
	req := kmsg.NewPtrDescribeLogDirsRequest()
	for topic, ids := range idsByTopic(only) {
		req.Topics = append(req.Topics, kmsg.DescribeLogDirsRequestTopic{Topic: topic, Partitions: ids})
	}
	resp, err := req.RequestWith(ctx, c.readFrom(id))
	if err == nil {
		err = kafkaError(resp.ErrorCode, nil)
	}
	// Older brokers report a missing permission as an empty list, without an error code.
	if err == nil && len(resp.Dirs) == 0 {
		err = kafkaError(kerr.ClusterAuthorizationFailed.Code, nil)
	}
	if err != nil {
		return out, err
	}
	for i := range resp.Dirs {
		dir := &resp.Dirs[i]
		// Some hosted clusters list remote storage as a log dir, such as remote://bucket.
		if strings.Contains(dir.Dir, "://") {
			out.Remote = append(out.Remote, topicsWithData(dir)...)
			continue
		}
		out.Dirs = append(out.Dirs, state.LogDir{
			Path:     dir.Dir,
			Total:    sizeOf(dir.TotalBytes),
			Usable:   sizeOf(dir.UsableBytes),
			Offline:  dir.ErrorCode != 0,
			Cordoned: dir.IsCordoned,
		})
		for _, t := range dir.Topics {
			for _, p := range t.Partitions {
				out.Replicas = append(out.Replicas, state.ReplicaSize{
					TopicPartition: state.TopicPartition{Topic: t.Topic, Partition: p.Partition},
					Broker:         id,
					Dir:            dir.Dir,
					Bytes:          p.Size,
					Future:         p.IsFuture,
				})
			}
		}
	}
	return out, nil
}

func topicsWithData(dir *kmsg.DescribeLogDirsResponseDir) (topics []string) {
	hasData := func(p kmsg.DescribeLogDirsResponseDirTopicPartition) bool { return p.Size != 0 }
	for _, t := range dir.Topics {
		if slices.ContainsFunc(t.Partitions, hasData) {
			topics = append(topics, t.Topic)
		}
	}
	return topics
}

// sizeOf converts a size from Kafka's protocol, in which -1 means unknown.
func sizeOf(n int64) state.Size {
	if n < 0 || n > state.MaxLogDirBytes {
		return state.Size{}
	}
	return state.KnownSize(n)
}

// AlterLogDirs asks brokers to keep replicas in certain log dirs, and returns an error per item.
// For a replica that does not exist yet, Kafka returns kerr.ReplicaNotAvailable. The broker still
// remembers the log dir and creates the replica there, unless it restarts first.
func (c *Client) AlterLogDirs(ctx context.Context, alters []state.AlterLogDir) ([]error, error) {
	writer := batchWriter[state.AlterLogDir, state.TopicPartition]{
		name: state.AlterLogDirsAPI.Name,
		key:  func(a state.AlterLogDir) state.TopicPartition { return a.TopicPartition },
		send: sendLogDirs,
	}
	// The second result is the error of a request to the controller. There is none, as each item names its broker.
	errs, _ := writer.writeByBroker(ctx, c, alters, func(a state.AlterLogDir) state.BrokerID { return a.Broker })
	return errs, ctx.Err()
}

// sendLogDirs sends one AlterReplicaLogDirs request.
func sendLogDirs(
	ctx context.Context, to requester, alters []state.AlterLogDir,
) (map[state.TopicPartition]error, error) {
	byPath := map[string][]state.TopicPartition{}
	for _, a := range alters {
		byPath[a.Path] = append(byPath[a.Path], a.TopicPartition)
	}
	req := kmsg.NewPtrAlterReplicaLogDirsRequest()
	for _, path := range slices.Sorted(maps.Keys(byPath)) {
		dir := kmsg.AlterReplicaLogDirsRequestDir{Dir: path}
		for topic, ids := range idsByTopic(byPath[path]) {
			dir.Topics = append(dir.Topics, kmsg.AlterReplicaLogDirsRequestDirTopic{Topic: topic, Partitions: ids})
		}
		req.Dirs = append(req.Dirs, dir)
	}
	resp, err := req.RequestWith(ctx, to)
	if err != nil {
		return nil, err
	}
	errs := map[state.TopicPartition]error{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			errs[state.TopicPartition{Topic: t.Topic, Partition: p.Partition}] = kafkaError(p.ErrorCode, nil)
		}
	}
	return errs, nil
}
