package onkafka

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"regexp"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/config/units"
	"ballast/internal/phrase"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/realkafka"
	"ballast/test/wait"
	"ballast/workflow/files"
)

// TestTieredStorageOnRealKafka compares the bytes of plans and of progress with those that reach
// the disk of a new replica. Each partition has 31 MB in segments of 4 MB, and keeps 12 MB or more
// on its brokers. The story ends with the deletion of tiered topics.
func TestTieredStorageOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	properties := realkafka.TieredStorage(t)
	for _, key := range []string{"replication.factor", "min.isr", "num.partitions"} {
		properties["share.coordinator.state.topic."+key] = "1"
	}
	s := newStoryOn(t, realkafka.Options{Brokers: 2, Racks: 1, Version: realkafka.DefaultVersion, Config: properties})
	s.createTieredTopic("local", 31*megabyte)
	s.createTieredTopic("skipping", 31*megabyte)
	// This topic is so small that all of it is still on the leader's disk.
	s.createTieredTopic("young", 10*megabyte)

	// The segments of this topic are uploaded while the others are copied.
	s.createTopic(state.NewTopic{Name: "cold", Assignments: [][]state.BrokerID{{1}}, Config: map[string]string{
		state.RemoteStorage: "true", state.LocalRetentionMs: "1000",
	}})
	s.fill("cold", 1, megabyte)

	s.copiesAsPlanned("local", 12*megabyte, 17*megabyte)

	skip := state.AlterConfigs{
		Resource: state.ConfigResource{Type: state.BrokerResource},
		Changes:  []state.ConfigChange{{Name: state.SkipTieredConfig, Value: new("true")}},
	}
	errs, err := s.client.AlterConfigs(t.Context(), []state.AlterConfigs{skip})
	require.NoError(t, err)
	require.NoError(t, errs[0])
	wait.Until(t, "all full segments are in tiered storage", func() bool {
		now, err := s.client.Snapshot(t.Context())
		if err != nil {
			return false
		}
		p := now.Partition(state.TopicPartition{Topic: "skipping"})
		return p.Skipped > 0 && p.CopySize().Bytes <= 4*megabyte
	})
	copied, out := s.copiesAsPlanned("skipping", 1, 4*megabyte)
	lines := regexp.MustCompile(` of (\S+) (\w+) copied`).FindAllStringSubmatch(out, -1)
	for _, progress := range lines {
		total, err := units.ParseBytes(progress[1] + progress[2])
		require.NoError(t, err, progress[0])
		assert.InEpsilon(t, copied, total, sizeTolerance, progress[0])
	}
	assert.NotEmpty(t, lines, "apply has shown no progress")
	s.copiesAsPlanned("young", 10*megabyte, 11*megabyte)

	clients := &clientStory{story: s}
	clients.deletesATieredQueue("local")
	clients.movesAndDeletesARemoteTopic("cold")
}

// deletesATieredQueue plans to delete a tiered topic of 31 MB. Its users are a share group without members, a
// consumer that never commits, and a group whose offset is in tiered storage.
func (s *clientStory) deletesATieredQueue(topic string) {
	connect := func(options ...kgo.Opt) *kgo.Client {
		client, err := kgo.NewClient(append(options, kgo.SeedBrokers(s.kafka.Bootstrap()...))...)
		require.NoError(s, err)
		s.Cleanup(client.Close)
		return client
	}
	s.app = connect()
	s.admin = kadm.NewClient(s.app)
	connect(kgo.ConsumerGroup("tail"), kgo.ConsumeTopics(topic), kgo.DisableAutoCommit(),
		kgo.ConsumeResetOffset(kgo.NewOffset().AtEnd()))
	worker := connect(kgo.ShareGroup("workers"), kgo.ConsumeTopics(topic), kgo.FetchMaxWait(200*time.Millisecond))
	// A share group begins at the end of the log, and has no offset until it acknowledges a record.
	wait.Until(s.T, "the share group gets a record", func() bool {
		require.NoError(s, s.send(kgo.Record{Topic: topic}))
		ctx, cancel := context.WithTimeout(s.Context(), time.Second)
		defer cancel()
		fetched := worker.PollFetches(ctx)
		fetched.EachRecord(func(r *kgo.Record) { r.Ack(kgo.AckAccept) })
		return fetched.NumRecords() > 0
	})
	require.NoError(s, worker.FlushAcks(s.Context()))
	var acknowledged int64
	wait.Until(s.T, "both groups read the topic", func() bool {
		now, err := s.client.Snapshot(s.Context())
		if err != nil || errors.Join(s.client.AddOffsets(s.Context(), now), s.client.AddMembers(s.Context(), now)) != nil {
			return false
		}
		offsets := cmp.Or(now.Topic(topic).Partitions[0].Offsets, &state.Positions{})
		acknowledged = offsets.Committed["workers"] + offsets.Acknowledged["workers"]
		return acknowledged > 0 && len(now.Topic(topic).Members) == 2
	})
	worker.Close()
	for range 7 {
		require.NoError(s, s.send(kgo.Record{Topic: topic}))
	}
	require.NoError(s,
		s.admin.CommitAllOffsets(s.Context(), "asleep", kadm.OffsetsList{{Topic: topic, At: 7, LeaderEpoch: -1}}.Offsets()))

	s.declare(fmt.Sprintf(`
		absent_topic %q {
			allow_remote = true
			max_bytes = "20MB"
		}`, topic))
	s.shows("topics -full", "asleep, workers, tail")
	file := filepath.Join(s.dir, "snapshot.json")
	s.shows("snapshot -out " + file)
	saved, _, err := files.ReadSnapshot(file)
	require.NoError(s, err)
	local, remote := saved.Topic(topic).Size().Bytes, saved.Topic(topic).RemoteSize().Bytes
	assert.InEpsilon(s, 31*megabyte, local+remote, sizeTolerance, "%d local and %d remote bytes", local, remote)
	behind := func(offset int64) string {
		return phrase.Count(int(saved.Topic(topic).Partitions[0].Offsets.Latest-offset), "record") + " behind)"
	}
	for _, command := range []string{
		"plan -snapshot " + file, "apply -auto-approve -sandbox " + file, applyAskingFor("topic." + topic),
	} {
		s.shows(command, "about "+phrase.Bytes(remote)+" in tiered storage", `"workers" (share group, `+behind(acknowledged),
			`"tail" (1 member, no offsets)`, `"asleep" (`+behind(7))
	}
}

// movesAndDeletesARemoteTopic follows the advice about a topic without local records.
func (s *clientStory) movesAndDeletesARemoteTopic(topic string) {
	wait.Until(s.T, "the last segment has left the disk", func() bool { return s.bytesOnDisk(topic, 1) == 0 })
	s.declare(fmt.Sprintf(`
		topic %q {
			ignore_config = ["*"]
			replicas { pin = { 0 = [1, 2] } }
		}`, topic))
	s.shows("plan", "move will not end", "--broker 2 --add-config "+state.SkipTieredConfig+"=false")
	_, err := s.admin.AlterBrokerConfigs(s.Context(),
		[]kadm.AlterConfig{{Name: state.SkipTieredConfig, Value: new("false")}}, 2)
	require.NoError(s, err)
	s.shows("apply -auto-approve", "1 replica copied")

	s.declare(fmt.Sprintf("absent_topic %q { allow_remote = true }", topic))
	s.ballast(exitError, "plan")
	s.declare(fmt.Sprintf(`
		absent_topic %q {
			allow_remote = true
			max_bytes = 1
		}`, topic))
	s.shows(applyAskingFor("topic."+topic), "records of unknown size in tiered storage", "1 topic deleted")
}

// createTieredTopic fills a partition on broker 1, and waits until local retention has removed the old
// segments.
func (s *story) createTieredTopic(name string, bytes int64) {
	s.createTopic(state.NewTopic{Name: name, Assignments: [][]state.BrokerID{{1}}, Config: map[string]string{
		state.RemoteStorage:       "true",
		state.LocalRetentionBytes: "12000000",
		"segment.bytes":           "4000000",
	}})
	s.fill(name, 1, bytes)
	wait.Until(s, "old segments have left the disk", func() bool { return s.bytesOnDisk(name, 1) < 16*megabyte })
}

// bytesOnDisk returns the local size of partition 0 on a broker, or math.MaxInt64 if the broker does not
// report it.
func (s *story) bytesOnDisk(topic string, broker state.BrokerID) int64 {
	response := s.client.ReplicaSizes(s.Context(), map[state.BrokerID][]state.TopicPartition{broker: {{Topic: topic}}})
	if replicas := response[broker].Replicas; len(replicas) == 1 {
		return replicas[0].Bytes
	}
	return math.MaxInt64
}

// copiesAsPlanned adds a replica on broker 2. The copy must have between least and most bytes, and must match
// the plan. It returns the size of the copy and the output of apply.
func (s *story) copiesAsPlanned(topic string, least, most int64) (copied int64, out string) {
	const layout = `cluster "real" { bootstrap = [%q] }
journal { backend = "local" }
apply { throttle = "%dkB/s" }
topic %q {
  replicas { pin = { 0 = [1, 2] } }
  config = { "remote.storage.enable" = true, "local.retention.bytes" = "12MB", "segment.bytes" = "4MB" }
}
`
	// The copy is throttled to last about this long, so that apply has progress to show.
	const seconds = 8
	text := fmt.Appendf(nil, layout, s.kafka.Address(1), most/seconds/1000, topic)
	require.NoError(s, os.WriteFile(filepath.Join(s.dir, "main.hcl"), text, 0o644))
	var plan plans.Plan
	cmd, planned := s.command("plan", "-json")
	// Warnings must not get mixed into the JSON document.
	cmd.Stderr = s.Output()
	require.NoError(s, errors.Join(cmd.Run(), json.Unmarshal(planned.Bytes(), &plan)))
	out = s.ballast(exitDone, "apply", "-auto-approve")
	copied = s.bytesOnDisk(topic, 2)
	s.Logf("%s: Kafka has copied %d of the leader's %d bytes\n%s", topic, copied, s.bytesOnDisk(topic, 1), out)
	assert.GreaterOrEqual(s, copied, least, topic)
	assert.LessOrEqual(s, copied, most, topic)
	assert.InEpsilon(s, copied, plan.Summary.BytesToCopy, sizeTolerance, topic)
	assert.InEpsilon(s, copied, plan.Estimate.Bytes, sizeTolerance, topic)
	return copied, out
}

// sizeTolerance is the fraction by which a size that ballast shows may differ from the real one.
const sizeTolerance = 0.05
