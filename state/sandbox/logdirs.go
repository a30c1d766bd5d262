package sandbox

import (
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
)

// This file responds to DescribeLogDirs and AlterReplicaLogDirs. disks.go simulates the directories. A future
// replica is the copy that a broker makes while it moves a replica to another of its directories.

func describeLogDirs(c *call, req *kmsg.DescribeLogDirsRequest, resp *kmsg.DescribeLogDirsResponse) {
	for _, d := range c.broker.dirs {
		out := kmsg.NewDescribeLogDirsResponseDir()
		out.Dir = d.path
		out.TotalBytes = d.total
		out.UsableBytes = d.reportedFree(c.now)
		out.IsCordoned = d.cordoned()
		if d.offline {
			out.ErrorCode = kerr.KafkaStorageError.Code
			out.TotalBytes = -1
			out.UsableBytes = -1
		} else {
			out.Topics = c.replicasIn(d, req.Topics)
		}
		resp.Dirs = append(resp.Dirs, out)
	}
	if c.behaves(RemoteLogDir) {
		resp.Dirs = append(resp.Dirs, remoteLogDir(resp.Dirs))
	}
}

// replicasIn returns the replicas in a log directory that belong to the wanted partitions, or all
// replicas if that list is nil.
func (c *call) replicasIn(
	d *logDir, wanted []kmsg.DescribeLogDirsRequestTopic,
) (out []kmsg.DescribeLogDirsResponseDirTopic) {
	asked := map[string][]int32{}
	for _, t := range wanted {
		asked[t.Topic] = append(asked[t.Topic], t.Partitions...)
	}
	for _, p := range d.replicasAndFutures() {
		if wanted != nil && !slices.Contains(asked[p.topic.name], p.id) {
			continue
		}
		replica, here := c.describeReplica(p, d)
		if !here {
			continue
		}
		startsNewTopic := len(out) == 0 || out[len(out)-1].Topic != p.topic.name // The partitions are sorted by topic.
		if startsNewTopic {
			out = append(out, kmsg.DescribeLogDirsResponseDirTopic{Topic: p.topic.name})
		}
		t := &out[len(out)-1]
		t.Partitions = append(t.Partitions, replica)
	}
	return out
}

// replicasAndFutures returns the partitions that have a replica or a future replica here, by topic and id.
func (d *logDir) replicasAndFutures() []*partition {
	if len(d.broker.futures) == 0 {
		return d.replicas
	}
	all := slices.Clone(d.replicas)
	for _, f := range d.broker.futures {
		if f.to == d {
			all = append(all, f.p)
		}
	}
	slices.SortFunc(all, (*partition).compare)
	return all
}

// describeReplica returns the replica or future replica of a partition in a log directory. The
// second result is false if the directory has neither, or does not show it yet.
//
// Only a future replica has an OffsetLag. A replica that copies from its leader reports 0, as in every measurement on
// real Kafka.
func (c *call) describeReplica(p *partition, d *logDir) (out kmsg.DescribeLogDirsResponseDirTopicPartition, here bool) {
	out.Partition = p.id
	if future := d.broker.future(p); future != nil && future.to == d {
		out.IsFuture = true
		out.Size = int64(future.bytes)
		out.OffsetLag = int64(future.missing()) / recordBytes
		return out, true
	}
	if !slices.Contains(p.dirs, d) {
		return out, false
	}
	// A replica that has skipped records is smaller than the others, by missingBytes.
	out.Size = max(0, p.bytesAt(d.broker.id)-d.missingBytes(p))
	outOfSync := p.follower(d.broker.id)
	if outOfSync == nil {
		return out, true // The replica is in the ISR.
	}
	if !outOfSync.caughtUp {
		out.Size -= out.Size % c.SizeStep // Round down, because in Kafka a throttled copy grows in bursts.
	}
	isTooNew := c.now.Before(outOfSync.visibleAt) // A new replica appears only after a delay.
	return out, !isTooNew
}

func alterLogDirs(c *call, req *kmsg.AlterReplicaLogDirsRequest, resp *kmsg.AlterReplicaLogDirsResponse) {
	fillLogDirsResponse(req, resp, c.alterLogDir)
}

// fillLogDirsResponse fills the response to AlterReplicaLogDirs with the error code that codeFor
// returns for each item. It replaces any items that the response already has. The response has no log directories,
// so a topic appears in it once for each directory of the request that names the topic.
func fillLogDirsResponse(
	req *kmsg.AlterReplicaLogDirsRequest,
	resp *kmsg.AlterReplicaLogDirsResponse,
	codeFor func(tp state.TopicPartition, dir string) int16,
) {
	resp.Topics = nil
	for _, dir := range req.Dirs {
		for _, t := range dir.Topics {
			out := kmsg.AlterReplicaLogDirsResponseTopic{Topic: t.Topic}
			for _, id := range t.Partitions {
				tp := state.TopicPartition{Topic: t.Topic, Partition: id}
				out.Partitions = append(out.Partitions, kmsg.AlterReplicaLogDirsResponseTopicPartition{
					Partition: id,
					ErrorCode: codeFor(tp, dir.Dir),
				})
			}
			resp.Topics = append(resp.Topics, out)
		}
	}
}

// alterLogDir starts, redirects or cancels a move between log directories, and returns Kafka's
// code (ReplicaManager.alterReplicaLogDirs).
func (c *call) alterLogDir(tp state.TopicPartition, path string) int16 {
	b := c.broker
	to := b.dirAt(path)
	p := c.partition(tp.Topic, tp.Partition)
	switch {
	case to == nil:
		return kerr.LogDirNotFound.Code
	case to.offline, slices.Contains(b.stranded, p):
		return kerr.KafkaStorageError.Code
	case to.cordoned():
		return kerr.InvalidReplicaAssignment.Code // Kafka refuses this even if it would cancel a move.
	case p == nil:
		// In this case and the next, the broker has no such replica yet. It responds with an error, but remembers
		// the directory, to create the replica there later.
		b.chosenDirs[tp] = to
		return kerr.UnknownTopicOrPartition.Code
	case !slices.Contains(p.replicas, b.id):
		b.chosenDirs[tp] = to
		return kerr.ReplicaNotAvailable.Code
	case b.dir(p).offline:
		return kerr.KafkaStorageError.Code
	}
	moving := b.future(p) // It is nil unless the replica is moving between directories.
	if moving != nil && moving.to == to {
		return 0 // The replica is already moving there.
	}
	// A move to another directory is cancelled, if there is one.
	c.dropFuture(moving)
	// A request for the replica's present directory only cancels. Any other request starts a new move.
	if b.dir(p) != to {
		b.futures = append(b.futures, &future{p: p, to: to})
		c.ratesStale = true
	}
	return 0
}
