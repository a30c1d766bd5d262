package e2etest

import (
	"fmt"
	"math/rand"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/sandbox"
)

// IrregularCluster returns a cluster like one that has grown over years. It has 200 topics of all sizes, and
// many of them are placed without regard to racks.
func IrregularCluster(brokers, racks, partitions int) *state.Snapshot {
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

// ImportsToNoChanges imports the 200 topics into a new directory. The files must be formatted, and their plan
// must be empty.
func ImportsToNoChanges(t *testing.T, ballast Runner, bootstrap []string, flags ...string) {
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
