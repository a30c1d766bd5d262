package importer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/state"
	"ballast/test/given"
)

func TestTheUsualValuesOfEachClusterAreSaidOnce(t *testing.T) {
	clusterOf := func(partitions int, replicas []state.BrokerID, configs map[string]string) *state.Snapshot {
		s := cluster()
		for i := range 8 {
			s.Topics = append(s.Topics,
				liveTopic(fmt.Sprint("t", i), configs, slices.Repeat([][]state.BrokerID{replicas}, partitions)...))
		}
		return s
	}
	live := map[string]*state.Snapshot{
		"prod":    clusterOf(12, given.On(1, 3, 5), map[string]string{state.MinISRConfig: "2"}),
		"staging": clusterOf(3, given.On(1, 3), nil),
		"dev":     clusterOf(1, given.On(1), nil),
	}
	live["prod"].Topics[0] = clusterOf(48, given.On(1, 3, 5),
		map[string]string{state.MinISRConfig: "2", "retention.ms": "-1"}).Topics[0]
	for _, order := range [][]string{{"prod", "staging", "dev"}, {"dev", "prod", "staging"}} {
		t.Run(strings.Join(order, ","), func(t *testing.T) {
			dir := directory{t: t, path: t.TempDir()}
			for _, label := range order {
				dir.importAs(label, live[label], Options{})
			}
			for label, want := range map[string]config.Topic{
				"prod":    {Partitions: 12, ReplicationFactor: 3, Config: map[string]string{state.MinISRConfig: "2"}},
				"staging": {Partitions: 3, ReplicationFactor: 2, Config: map[string]string{}},
				"dev":     {Partitions: 1, ReplicationFactor: 1, Config: map[string]string{}},
			} {
				d := dir.checkPlanIsEmpty(label, live[label]).Defaults
				assert.Equal(t, want.Partitions, d.Partitions, label)
				assert.Equal(t, want.ReplicationFactor, d.ReplicationFactor, label)
				assert.Equal(t, want.Config, d.Config, label)
			}
			assert.Equal(t, 3, strings.Count(dir.text(), ` on "`), "two in the defaults and one in t0:\n%s", dir.text())
		})
	}
}

func TestDefaultsFitAnEmptyClusterOfOneBroker(t *testing.T) {
	dir := directory{t: t, path: t.TempDir()}
	dir.write("main.hcl", onlyProd+`defaults {
 replication_factor = 3
 min_insync_replicas = 2
}
`)
	dev := &state.Snapshot{Brokers: []state.Broker{{ID: 1, Alive: true}}}
	want := []string{"replication_factor = 1", "min_insync_replicas = null"}
	assert.Equal(t, want, dir.importAs("dev", dev, Options{}).ChangedDefaults)
	d := dir.checkPlanIsEmpty("dev", dev).Defaults
	assert.Equal(t, 1, d.ReplicationFactor, dir.text())
	assert.Empty(t, d.Config)
}

func TestClustersWithFewTopicsGetDefaultsThatFitTheirBrokers(t *testing.T) {
	for name, c := range map[string]struct {
		topics       []state.Topic
		configInProd map[string]string
	}{
		"no topic":  {nil, map[string]string{state.MinISRConfig: "2"}},
		"one topic": {smallTopics("a"), map[string]string{}},
	} {
		t.Run(name, func(t *testing.T) {
			live := map[string]*state.Snapshot{
				"prod": cluster(c.topics...), "dev": {Brokers: []state.Broker{{ID: 1, Alive: true}}, Topics: c.topics},
			}
			for _, order := range [][]string{{"prod", "dev"}, {"dev", "prod"}} {
				dir := directory{t: t, path: t.TempDir()}
				for _, label := range order {
					dir.importAs(label, live[label], Options{})
				}
				prod := dir.checkPlanIsEmpty("prod", live["prod"]).Defaults
				assert.Equal(t, 3, prod.ReplicationFactor, "%s first", order[0])
				assert.Equal(t, c.configInProd, prod.Config, "%s first", order[0])
				dev := dir.checkPlanIsEmpty("dev", live["dev"]).Defaults
				assert.Equal(t, 1, dev.ReplicationFactor, "%s first", order[0])
				assert.Empty(t, dev.Config, "%s first", order[0])
			}
		})
	}
}

// Each word is a topic, with its replication factor and its min ISR.
func TestDefaultsSurviveTheStopOfABrokerUnlessMostTopicsDoNot(t *testing.T) {
	for topics, want := range map[string]struct {
		factor int
		minISR string
	}{
		"32 32 31 33 43 43 53":             {3, "2"},
		"43 43 53 53":                      {4, "3"},
		"11 11 11 11 11 32 32 32 21 21 42": {3, "2"},
		"33 33 32":                         {3, "3"},
	} {
		t.Run(topics, func(t *testing.T) {
			s := cluster()
			for i, word := range strings.Fields(topics) {
				replicas := given.On(1, 3, 5, 2, 4)[:word[0]-'0']
				s.Topics = append(s.Topics,
					liveTopic(fmt.Sprintf("t%02d", i), map[string]string{state.MinISRConfig: word[1:]}, replicas))
			}
			dir := directory{t: t, path: t.TempDir()}
			dir.importAs("prod", s, Options{})
			d := dir.checkPlanIsEmpty("prod", s).Defaults
			assert.Equal(t, want.factor, d.ReplicationFactor)
			assert.Equal(t, want.minISR, d.Config[state.MinISRConfig])
		})
	}
}

func TestDefaultsSurviveTheStopOfABrokerWithAnInheritedMinISR(t *testing.T) {
	s := cluster()
	for i, factor := range []int{2, 2, 2, 2, 2, 4, 4, 4, 5, 5, 5, 4} {
		topic := liveTopic(fmt.Sprintf("t%02d", i), nil, given.On(1, 3, 5, 2, 4)[:factor])
		topic.Config[state.MinISRConfig] = state.ConfigValue{Value: "2", Source: state.SourceDefault}
		s.Topics = append(s.Topics, topic)
	}
	dir := directory{t: t, path: t.TempDir()}
	dir.importAs("prod", s, Options{})
	got := dir.checkPlanIsEmpty("prod", s).Defaults.ReplicationFactor
	assert.Equal(t, 4, got, "want 4, the most common one above the min ISR of 2")
}

// devWithOneBroker returns a directory into which dev has been imported, and the snapshot of prod.
func devWithOneBroker(t *testing.T, blocks string) (directory, *state.Snapshot) {
	names := []string{"audit", "pay.events", "pay.failed", "shop.orders"}
	dev := given.ClusterInRacks("r1", topicsOn(given.On(1), names...)...)
	prod := cluster()
	for _, name := range names {
		prod.Topics = append(prod.Topics, liveTopic(name, map[string]string{state.MinISRConfig: "2"}, given.On(1, 3, 5)))
	}
	dev.ClusterID, prod.ClusterID = "dev", "prod"
	d := directory{t: t, path: t.TempDir()}
	d.write("main.hcl", shopTeam+blocks)
	d.importAs("dev", dev, Options{ClusterID: "dev"})
	return d, prod
}

const typedIDs = "cluster \"dev\" { cluster_id = \"dev\" }\ncluster \"prod\" { cluster_id = \"prod\" }\n"

func TestASecondClusterGetsItsOwnDefaultsHoweverItIsImported(t *testing.T) {
	for blocksName, blocks := range map[string]string{
		"no blocks": "", "no ids": "cluster \"dev\" {}\ncluster \"prod\" {}\n", "typed ids": typedIDs,
	} {
		for name, first := range map[string]Options{
			"whole": {}, "a topic": {Topics: []string{"audit"}}, "a team": {Team: "shop"},
		} {
			t.Run(blocksName+", "+name, func(t *testing.T) {
				d, prod := devWithOneBroker(t, blocks)
				first.ClusterID = "prod"
				d.importAs("prod", prod, first)
				defaults := d.checkPlanIsEmpty("prod", prod).Defaults
				assert.Equal(t, 3, defaults.ReplicationFactor, d.text())
				assert.Equal(t, "2", defaults.Config[state.MinISRConfig], d.text())
			})
		}
	}
}

func TestOldTopicsDoNotLowerTheDefaultsOfAClusterWithAnID(t *testing.T) {
	for name, c := range map[string]struct {
		live           *state.Snapshot
		factor, minISR string
	}{
		"no min ISR":      {cluster(topicsOn(given.On(1, 3, 5), "a", "b", "c")...), "3", "2"},
		"fewer replicas":  {cluster(topicsOn(given.On(1), "a", "b", "c")...), "3", "2"},
		"too few brokers": {given.ClusterInRacks("r1", topicsOn(given.On(1), "a", "b", "c")...), "1", ""},
	} {
		t.Run(name, func(t *testing.T) {
			d := directory{t: t, path: t.TempDir()}
			d.write("main.hcl", typedIDs+"defaults {\nreplication_factor = 3\nmin_insync_replicas = 2\n}\n")
			c.live.ClusterID = "prod"
			d.importAs("prod", c.live, Options{})
			defaults := d.checkPlanIsEmpty("prod", c.live).Defaults
			assert.Equal(t, c.factor, fmt.Sprint(defaults.ReplicationFactor), d.text())
			assert.Equal(t, c.minISR, defaults.Config[state.MinISRConfig], d.text())
		})
	}
}

func TestAClusterWithAJournalKeepsItsDefaultsWithAWarning(t *testing.T) {
	d, prod := devWithOneBroker(t, typedIDs+`journal { backend = "kafka" }`+"\n")
	prod.Topics = append(prod.Topics, liveTopic(config.DefaultJournalTopic, nil, given.On(1, 3, 5)))
	require.NoError(t, prod.Normalize())
	r := d.importAs("prod", prod, Options{})
	assert.Empty(t, r.ChangedDefaults)
	assert.Contains(t, warningsOf(r), `on "prod" { replication_factor = 3 }`)
}

func TestAPartialImportChangesNoDefaultThatAnotherTopicNeeds(t *testing.T) {
	s := cluster(slices.Concat(topicsOn(given.On(1, 3), "a", "b", "c"), topicsOn(given.On(1, 3, 5), "d"))...)
	d := directory{t: t, path: t.TempDir()}
	d.write("main.hcl", devAndProd+"\ndefaults {\n partitions = 1\n replication_factor = 3\n}\ntopic \"d\" {}\n")
	d.importAs("dev", s, Options{Topics: []string{"a"}})
	assert.Equal(t, 3, d.checkPlanIsEmpty("dev", s).Topic("d").ReplicationFactor)
}
