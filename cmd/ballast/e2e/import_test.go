package e2e

import (
	"errors"
	"fmt"
	"math/rand"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/realkafka"
	"ballast/test/slow"
	"ballast/test/snapshotfile"
)

// irregularCluster returns a cluster like one that has grown over years. It has 200 topics of all sizes, and
// many of them are placed without regard to racks.
func irregularCluster(brokers, racks, partitions int) *state.Snapshot {
	s := sandbox.Empty(brokers, racks)
	random := rand.New(rand.NewSource(int64(racks)))
	for i := range 200 {
		t := state.Topic{
			Name:   fmt.Sprintf("%s.topic-%03d", []string{"cart", "orders", "search"}[i%3], i),
			Config: map[string]state.ConfigValue{},
		}
		factor := 1 + random.Intn(min(brokers, 4))
		for p := range 1 + random.Intn(partitions) {
			list := placedByHand(random, s, factor, p)
			t.Partitions = append(t.Partitions, state.Partition{
				ID:       int32(p),
				Replicas: list,
				ISR:      list,
				Leader:   list[random.Intn(len(list))],
				Size:     state.KnownSize(random.Int63n(1e9)),
			})
		}
		addRandomOverrides(random, t.Config, factor)
		s.Topics = append(s.Topics, t)
	}
	return s
}

// placedByHand returns a replica list that is usually spread over racks, and sometimes random.
func placedByHand(random *rand.Rand, s *state.Snapshot, factor, p int) []state.BrokerID {
	order := random.Perm(len(s.Brokers))
	if random.Intn(10) > 0 {
		for i := range order {
			order[i] = (p + i*len(order)/3 + i/3) % len(order)
		}
	}
	var list []state.BrokerID
	for _, b := range order[:factor] {
		list = append(list, s.Brokers[b].ID)
	}
	return list
}

// addRandomOverrides adds topic configs to configs. factor is the topic's replication factor.
func addRandomOverrides(random *rand.Rand, configs map[string]state.ConfigValue, factor int) {
	own := func(key, value string) { configs[key] = state.ConfigValue{Value: value, Source: state.SourceTopic} }
	if factor > 1 {
		own("min.insync.replicas", fmt.Sprint(factor-1))
	}
	for _, c := range []struct {
		key    string
		values []string
	}{
		{"retention.ms", []string{"-1", "604800000", "604800000", "9223372036854775807"}},
		{"cleanup.policy", []string{"compact", "compact,delete", "delete"}},
		{"segment.bytes", []string{"1073741824", "104857600"}},
	} {
		if n := random.Intn(2 * len(c.values)); n < len(c.values) {
			own(c.key, c.values[n])
		}
	}
}

// The import of 200 live topics is formatted, and its plan has no changes.
func TestAnImportHasNoChanges(t *testing.T) {
	slow.Test(t, "runs many commands")
	t.Parallel()
	for _, racks := range []int{3, 0} {
		box := startChecked(t, sandbox.Options{Snapshot: irregularCluster(9, racks, 12), Speed: 1000})
		importsToNoChanges(t, box.Bootstrap())
		importsToNoChanges(t, box.Bootstrap(), "-separator", ".")
	}
}

// This test repeats TestAnImportHasNoChanges on Apache Kafka.
func TestAnImportHasNoChangesOnRealKafka(t *testing.T) {
	realkafka.Require(t)
	live := realkafka.Start(t, realkafka.Options{Brokers: 3, Racks: 3})
	client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: live.Bootstrap()})
	require.NoError(t, err)
	t.Cleanup(func() { client.Close() })
	var ask []state.NewTopic
	var names []string
	for _, topic := range irregularCluster(3, 3, 3).Topics {
		n := state.NewTopic{Name: topic.Name, Config: map[string]string{}}
		for key, v := range topic.Config {
			n.Config[key] = v.Value
		}
		for _, p := range topic.Partitions {
			n.Assignments = append(n.Assignments, p.Replicas)
		}
		ask, names = append(ask, n), append(names, n.Name)
	}
	errs, err := client.CreateTopics(t.Context(), ask)
	require.NoError(t, errors.Join(append(errs, err)...))
	require.NoError(t, live.AwaitTopics(t.Context(), names...))
	importsToNoChanges(t, live.Bootstrap())
	if live.Options.Major() < 4 {
		storyOn(t, live).importsASmallSegment()
		storyOn(t, live).refusesAGroupBlock()
	}
}

// importsASmallSegment imports a topic whose segments are smaller than Kafka 4 accepts.
func (s *story) importsASmallSegment() {
	s.createTopic(state.NewTopic{
		Name: "small", Assignments: [][]state.BrokerID{{1, 2, 3}}, Config: map[string]string{"segment.bytes": "100000"},
	})
	s.client.AwaitAgreement(s.Context(), []string{"small"})
	s.ballast(exitDone, "import", "-bootstrap", s.kafka.Bootstrap()[0])
	topics := read(filepath.Join(s.dir, "topics.hcl"))
	assert.Contains(s, topics, "segment.bytes")
	assert.NotContains(s, topics, "ignore_config")
	s.ballast(exitDone, "plan", "-detailed-exitcode")
	for _, command := range []string{"status", "check", "drift -full"} {
		cmd, out := s.command(strings.Fields(command)...)
		// The exit code is ignored, because the other topics are placed badly on purpose.
		_ = cmd.Run()
		assert.Contains(s, unwrapped(out.String()),
			"segment.bytes = 100000, which Kafka 4 does not accept", command)
	}
}

// importsToNoChanges imports the 200 topics into a new directory. The files must be formatted, and their plan
// must be empty.
func importsToNoChanges(t *testing.T, bootstrap []string, flags ...string) {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "prod")
	mustRun := func(args ...string) string {
		t.Helper()
		code, out, errOut := ballast(append(args, dir)...)
		require.Equal(t, exitDone, code, "%s\n%s\n%s", strings.Join(args, " "), out, errOut)
		return out
	}
	mustRun(append([]string{"import", "-bootstrap", strings.Join(bootstrap, ",")}, flags...)...)
	mustRun("fmt", "-check")
	plan := mustRun("plan", "-detailed-exitcode")
	assert.Contains(t, plan, "No changes. 200 topics match their declarations", "%q", flags)
}

func TestImportTakesTopicsOfApplicationsOnlyWithInternal(t *testing.T) {
	file := snapshotOfSingleReplicas(t, "orders", "_schemas")
	for internal, want := range map[string]string{
		"-internal=false": "Imported 1 topic", "-internal": "Imported 2 topics",
	} {
		t.Run(internal, func(t *testing.T) {
			code, _, errOut := ballast("import", "-snapshot", file, internal, t.TempDir())
			assert.Equal(t, exitDone, code)
			assert.Contains(t, errOut, want)
		})
	}
}

func TestImportDoesNotPromiseAnEmptyPlanIfSomethingDiffers(t *testing.T) {
	dir := t.TempDir()
	const missing = `
		topic "missing" {
			partitions = 1
			replication_factor = 1
		}
	`
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(missing), 0o644))
	code, _, errOut := ballast("import", "-snapshot", snapshotOfSingleReplicas(t, "orders"), dir)
	assert.Equal(t, exitDone, code)
	assert.Contains(t, errOut, "which shows the remaining differences")
}

// snapshotOfSingleReplicas writes a snapshot of three brokers and returns its path. Each topic has
// one replica, on broker 1.
func snapshotOfSingleReplicas(t *testing.T, topics ...string) string {
	t.Helper()
	s := sandbox.Empty(3, 3)
	s.ClusterID, s.TakenAt = "lab-0000000000000000A", time.Now()
	for _, name := range slices.Sorted(slices.Values(topics)) {
		s.Topics = append(s.Topics, given.WithDefaults(given.Topic(name, given.On(1)), state.MinISRConfig, "1"))
	}
	file := filepath.Join(t.TempDir(), "snapshot.json")
	snapshotfile.Write(t, file, s)
	return file
}
