package importer

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/config/diag"
	"ballast/config/topicconfig"
	"ballast/internal/wildcard"
	"ballast/state"
	"ballast/test/given"
)

// imported runs an import and returns the files that it would write. existing is the text of main.hcl before
// the import, or "" for an empty directory.
func imported(t rapid.TB, existing string, s *state.Snapshot, o Options) []File {
	t.Helper()
	dir, err := os.MkdirTemp("", "ballast-import")
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	if existing != "" {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(existing), 0o644))
	}
	r, err := Import(dir, config.Options{}, s, o)
	require.NoError(t, err)
	require.False(t, diag.HasErrors(r.Diagnostics), "%+v", r.Diagnostics)
	return r.Files
}

// cluster returns a snapshot of six brokers in three racks, with the given topics.
func cluster(topics ...state.Topic) *state.Snapshot {
	return given.ClusterInRacks("r1 r1 r2 r2 r3 r3", topics...)
}

// liveTopic returns a topic with overrides, and with an inherited config that an import must leave out.
func liveTopic(name string, overrides map[string]string, partitions ...[]state.BrokerID) state.Topic {
	t := given.WithDefaults(given.Topic(name, partitions...), "segment.bytes", "1073741824")
	for key, value := range overrides {
		t = given.WithOverrides(t, key, value)
	}
	return t
}

func TestOfTheConfigsOnlyTheMinISRBecomesADefault(t *testing.T) {
	even, uneven := given.On(1, 3, 5), given.On(1, 2, 3)
	zstd := func(more ...string) map[string]string {
		m := map[string]string{"compression.type": "zstd", "min.insync.replicas": "2"}
		for i := 0; i < len(more); i += 2 {
			m[more[i]] = more[i+1]
		}
		return m
	}
	unread := liveTopic("unread", nil, even)
	unread.Config = nil
	internal := liveTopic("__internal", nil, even)
	internal.Internal = true
	s := cluster(
		liveTopic("a", zstd("retention.ms", "604800000", "leader.replication.throttled.replicas", "*"), even, even),
		liveTopic("b", zstd("cleanup.policy", "compact,delete", "preallocate", "TRUE", "confluent.x", "1"), even, uneven),
		liveTopic("c", zstd("min.insync.replicas", "5", "segment.bytes", "13"), even),
		liveTopic("d", map[string]string{"vendor.note": "say \"${hi}\""}, given.On(1, 3), even),
		unread, internal,
	)
	files := imported(t, "", s, Options{
		NewCluster: &config.Cluster{Name: "lab", Bootstrap: []string{"kafka-1:9092"}, ClusterID: "x"},
	})
	got := ""
	for _, f := range files {
		got += fmt.Sprintf("-- %s --\n%s", f.Name, f.Text)
	}
	want := `-- cluster.hcl --
cluster "lab" {
  bootstrap  = ["kafka-1:9092"]
  cluster_id = "x"
}

# Each apply records its work in a topic, so any machine can continue it.
journal {
  backend = "kafka"
}
-- topics.hcl --
# The usual settings. An edit here changes every topic that does not state its own.
# With min_insync_replicas = null, a topic follows the brokers' setting.
defaults {
  partitions          = 2
  replication_factor  = 3
  min_insync_replicas = 2
}

topic "a" {
  config = {
    "compression.type" = "zstd"
    "retention.ms"     = "7d"
  }
}

# These partitions are not even over the racks: 1. Remove rack_spread to move them.
topic "b" {
  config = {
    "cleanup.policy"   = "compact,delete"
    "compression.type" = "zstd"
    preallocate        = "TRUE"
  }

  replicas {
    rack_spread = "keep"
  }
}

# ballast does not manage min.insync.replicas: it is 5, above the replication factor.
# ballast does not manage segment.bytes: Kafka 4.4.0 does not have it, or not with this value.
topic "c" {
  partitions    = 1
  config        = { "compression.type" = "zstd" }
  ignore_config = ["min.insync.replicas", "segment.bytes"]
}

# Its partitions have 2 to 3 replicas. Set replication_factor to change that.
# ballast does not manage vendor.note: Kafka 4.4.0 does not have it, or not with this value.
topic "d" {
  replication_factor  = null
  min_insync_replicas = null
  ignore_config       = ["vendor.note"]
}

# Its configs could not be read.
topic "unread" {
  partitions    = 1
  ignore_config = ["*"]
}
`
	assert.Equal(t, want, got)
	checkImported(t, s, files)
}

// checkImported checks that the files load without diagnostics, and declare each
// topic as it is in the cluster.
func checkImported(t rapid.TB, s *state.Snapshot, files []File, more ...string) {
	t.Helper()
	dir, err := os.MkdirTemp("", "ballast-import")
	require.NoError(t, err)
	defer os.RemoveAll(dir)
	text := ""
	for _, f := range files {
		more = append(more, f.Name, string(f.Text))
	}
	for i := 0; i < len(more); i += 2 {
		text += "-- " + more[i] + " --\n" + more[i+1]
		require.NoError(t, os.WriteFile(filepath.Join(dir, more[i]), []byte(more[i+1]), 0o644))
	}
	l := config.Load(dir, config.Options{})
	require.Empty(t, l.Diagnostics, text)
	for i := range s.Topics {
		live := &s.Topics[i]
		if live.Internal {
			continue
		}
		d := l.Desired.Topic(live.Name)
		require.NotNil(t, d, "%s\n%s", live.Name, text)
		require.Empty(t, difference(d, live, racksOf(s, &config.Desired{})), "%s\n%s", live.Name, text)
	}
}

// difference names the property of a live topic that a declaration would change. It returns "" if there is
// none.
func difference(d *config.Topic, live *state.Topic, racks racks) string {
	if d.Partitions != 0 && d.Partitions != len(live.Partitions) {
		return "partitions"
	}
	for i := range live.Partitions {
		if n := len(live.Partitions[i].Target()); d.ReplicationFactor != 0 && n != d.ReplicationFactor {
			return "replication factor"
		}
	}
	if d.Replicas.RackSpread != config.SpreadKeep && len(racks.live) > 0 &&
		(racks.hasBrokerWithoutRack || len(racks.uneven(live)) > 0) {
		return "rack spread"
	}
	if d.Replicas.Racks != nil || d.Replicas.Balance == config.BalanceTopic || d.Leaders.Balance == config.BalanceTopic {
		return "placement"
	}
	for key, value := range d.Config {
		if v := live.Config[key]; v.Source != state.SourceTopic || !topicconfig.SameValue(key, v.Value, value) {
			return "config " + key
		}
	}
	for key, v := range live.Config {
		_, declared := d.Config[key]
		ignored := slices.ContainsFunc(d.IgnoreConfig, func(g string) bool { return wildcard.Match(g, key) })
		if v.Source == state.SourceTopic && !declared && !ignored && !topicconfig.IsThrottleKey(key) &&
			!topicconfig.IsVendorKey(key) {
			return "override " + key
		}
	}
	return ""
}

func load(t *testing.T, text string) *config.Desired {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(text), 0o644))
	return config.Load(dir, config.Options{}).Desired
}

func TestImportBesideAConfiguration(t *testing.T) {
	even := given.On(1, 3, 5)
	s := cluster(liveTopic("declared", nil, even),
		liveTopic("new", map[string]string{"retention.ms": "1000"}, given.On(1, 2)))
	const existing = `
defaults {
  replication_factor = 3
  keyed              = true
  config             = { "compression.type" = "zstd" }
  replicas {
    racks   = ["r1"]
    balance = "topic"
  }
  leaders { balance = "topic" }
}
defaults "one" {
  topics = ["n*"]
  config = { "segment.ms" = "1d", "retention.ms" = "2s" }
}
defaults "other" {
  topics = ["*w"]
  config = { "segment.ms" = null, "retention.ms" = "1s" }
}
topic "declared" {
  config = null
  replicas {
    racks   = null
    balance = null
  }
  leaders { balance = null }
}
`
	files := imported(t, existing, s, Options{})
	require.Len(t, files, 1)
	require.Equal(t, 1, strings.Count(string(files[0].Text), "topic "))
	require.NotContains(t, string(files[0].Text), "defaults")
	checkImported(t, s, files, "main.hcl", existing)
}

// Each replica has a rack of its own, but both are in one site.
func TestATopicThatIsUnevenOverSitesKeepsItsReplicas(t *testing.T) {
	s := cluster(liveTopic("t", nil, given.On(1, 3)))
	sites := fmt.Sprintf("site \"east\" { racks = [%q, %q] }\nsite \"west\" { racks = [%q] }\n",
		s.Broker(1).Rack, s.Broker(3).Rack, s.Broker(5).Rack)
	for name, c := range map[string]struct {
		existing string
		keeps    bool
	}{
		"with sites":    {sites, true},
		"without sites": {"defaults {}\n", false},
	} {
		t.Run(name, func(t *testing.T) {
			text := string(imported(t, c.existing, s, Options{})[0].Text)
			assert.Equal(t, c.keeps, strings.Contains(text, `rack_spread = "keep"`), text)
			assert.Equal(t, c.keeps, strings.Contains(text, "over the sites and their racks"), text)
		})
	}
}

func TestImportIsSplitAndChosenByName(t *testing.T) {
	even := given.On(1, 3, 5)
	s := cluster(liveTopic("shop.orders", nil, even), liveTopic("shop.carts", nil, even),
		liveTopic("billing.invoices", nil, even), liveTopic("plain", nil, even))
	files := imported(t, "", s, Options{Separator: ".", Topics: []string{"shop.*", "p*"}})
	var names []string
	for _, f := range files {
		names = append(names, fmt.Sprint(f.Name, " ", strings.Count(string(f.Text), `topic "`)))
	}
	assert.Equal(t, []string{"defaults.hcl 0", "topics-shop.hcl 2", "topics.hcl 1"}, names)
	assert.Empty(t, imported(t, "", s, Options{Topics: []string{}}), "files, although there is nothing to import")
}

// removeConflicts removes combinations of overrides that no topic can have, because Kafka refuses them.
func removeConflicts(overrides map[string]string) {
	lookup := func(key string) (string, bool) {
		value, ok := overrides[key]
		return value, ok
	}
	for _, conflict := range state.ConfigConflicts(lookup, false) {
		delete(overrides, conflict.Key)
	}
}

// TestImportChangesNothing checks, for random clusters, that the generated files
// leave each topic as it is.
func TestImportChangesNothing(t *testing.T) {
	keys := append(topicconfig.KnownKeys(), "vendor.key", "vendor.other")
	values := []string{
		"", "-1", "0", "1", "2", "3", "14", "1048576", "007", "1.50", "0.5", "true", "TRUE", "compact", "delete,compact",
		"zstd", "${x} %{y} \"\n\u202e", "9223372036854775807",
	}
	rapid.Check(t, func(t *rapid.T) {
		s := cluster()
		for i := range s.Brokers {
			s.Brokers[i].Alive = rapid.IntRange(0, 9).Draw(t, "alive") > 0
			if rapid.IntRange(0, 19).Draw(t, "rack") == 0 {
				s.Brokers[i].Rack = ""
			}
		}
		for n := range rapid.IntRange(1, 8).Draw(t, "topics") {
			config := map[string]string{}
			for range rapid.IntRange(0, 4).Draw(t, "overrides") {
				config[rapid.SampledFrom(keys).Draw(t, "key")] = rapid.SampledFrom(values).Draw(t, "value")
			}
			removeConflicts(config)
			var partitions [][]state.BrokerID
			size := rapid.IntRange(1, 4).Draw(t, "factor")
			for range rapid.IntRange(1, 3).Draw(t, "partitions") {
				ids := rapid.Permutation(given.On(1, 2, 3, 4, 5, 6)).Draw(t, "brokers")
				partitions = append(partitions, ids[:size])
				if rapid.IntRange(0, 9).Draw(t, "mixed") == 0 {
					size = 1
				}
			}
			topic := liveTopic(fmt.Sprintf("t%d", n), config, partitions...)
			if rapid.IntRange(0, 9).Draw(t, "unread") == 0 {
				topic.Config = nil
			}
			s.Topics = append(s.Topics, topic)
		}
		files := imported(t, "", s, Options{})
		checkImported(t, s, files)
	})
}

func TestTheClusterBlockSurvivesADeadBroker(t *testing.T) {
	s := cluster(liveTopic("t", nil, given.On(1, 3, 5)))
	for i := range s.Brokers {
		s.Brokers[i].Host, s.Brokers[i].Port = fmt.Sprint("kafka-", i+1), 9092
	}
	s.Brokers[2].Alive = false
	files := imported(t, "", s, Options{NewCluster: &config.Cluster{Name: "lab", Bootstrap: []string{"kafka-1:9092"}}})
	got := load(t, string(files[0].Text)).Cluster.Bootstrap
	assert.Equal(t, []string{"kafka-1:9092", "kafka-4:9092", "kafka-5:9092"}, got, "want one address per rack")
}

func TestKafkasOwnTopicKeepsAConfigThatTheDefaultsAlsoHave(t *testing.T) {
	const existing = `defaults { config = { "cleanup.policy" = "compact" } }`
	s := cluster(liveTopic("__consumer_offsets", map[string]string{"cleanup.policy": "compact"},
		given.On(1, 3, 5)))
	checkImported(t, s, imported(t, existing, s, Options{Internal: true}), "main.hcl", existing)
}

func TestVeryLargeLimitsAreImportedExactly(t *testing.T) {
	for _, limit := range []string{"31536000000000", "9223372036854775000", "9223372036854000000"} {
		s := cluster(liveTopic("a", map[string]string{"retention.ms": limit, "retention.bytes": limit},
			given.On(1, 3, 5)))
		checkImported(t, s, imported(t, "", s, Options{}))
	}
}

func TestAnImportWarnsIfItRunsOutOfRounds(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, "main.hcl"), []byte(`cluster "lab" {}`), 0o644))
	for limit, wantWarnings := range map[int]int{1: 1, maxRounds: 0} {
		t.Run(fmt.Sprintf("limit=%v", limit), func(t *testing.T) {
			s := cluster(liveTopic("a", nil, given.On(1, 3, 5)))
			im := &importer{draft: newDraft(dir, config.Options{}), snapshot: s}
			im.runRounds(limit, nil)
			assert.Len(t, im.notices, wantWarnings)
		})
	}
}
