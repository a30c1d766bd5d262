package importer

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"ballast/state"
)

func TestTheUsualValuesOfEachClusterAreSaidOnce(t *testing.T) {
	clusterOf := func(partitions int, replicas []state.BrokerID, configs map[string]string) *state.Snapshot {
		s := cluster()
		for i := range 8 {
			s.Topics = append(s.Topics, liveTopic(fmt.Sprint("t", i), configs, slices.Repeat([][]state.BrokerID{replicas}, partitions)...))
		}
		return s
	}
	live := map[string]*state.Snapshot{
		"prod":    clusterOf(12, []state.BrokerID{1, 3, 5}, map[string]string{state.MinISRConfig: "2"}),
		"staging": clusterOf(3, []state.BrokerID{1, 3}, nil),
		"dev":     clusterOf(1, []state.BrokerID{1}, nil),
	}
	live["prod"].Topics[0] = clusterOf(48, []state.BrokerID{1, 3, 5}, map[string]string{state.MinISRConfig: "2", "retention.ms": "-1"}).Topics[0]
	for _, order := range [][]string{{"prod", "staging", "dev"}, {"dev", "prod", "staging"}} {
		dir := directory{t: t, path: t.TempDir()}
		for _, label := range order {
			dir.importAs(label, live[label], Options{})
		}
		for label, want := range map[string]string{"prod": "12 3 map[min.insync.replicas:2]", "staging": "3 2 map[]", "dev": "1 1 map[]"} {
			d := dir.checkPlanIsEmpty(label, live[label]).Defaults
			if got := fmt.Sprint(d.Partitions, d.ReplicationFactor, d.Config); got != want {
				t.Errorf("%v: defaults of %s = %s, want %s", order, label, got, want)
			}
		}
		if got := strings.Count(dir.text(), ` on "`); got != 3 {
			t.Errorf("%v: %d on blocks, want two in the defaults and one in t0:\n%s", order, got, dir.text())
		}
	}
}

func TestDefaultsFitAnEmptyClusterOfOneBroker(t *testing.T) {
	dir := directory{t: t, path: t.TempDir()}
	dir.write("main.hcl", onlyProd+"defaults {\n replication_factor = 3\n min_insync_replicas = 2\n}\n")
	dev := &state.Snapshot{Brokers: []state.Broker{{ID: 1, Alive: true}}}
	want := []string{"replication_factor = 1", "min_insync_replicas = null"}
	if got := dir.importAs("dev", dev, Options{}).ChangedDefaults; !slices.Equal(got, want) {
		t.Errorf("changed defaults = %q, want %q", got, want)
	}
	if d := dir.checkPlanIsEmpty("dev", dev).Defaults; d.ReplicationFactor != 1 || len(d.Config) > 0 {
		t.Errorf("got\n%s\nwant one replica and no min ISR in dev", dir.text())
	}
}

func TestClustersWithFewTopicsGetDefaultsThatFitTheirBrokers(t *testing.T) {
	for wantInProd, topics := range map[string][]state.Topic{"3 map[min.insync.replicas:2]": nil, "3 map[]": smallTopics("a")} {
		live := map[string]*state.Snapshot{"prod": cluster(topics...), "dev": {Brokers: []state.Broker{{ID: 1, Alive: true}}, Topics: topics}}
		for _, order := range [][]string{{"prod", "dev"}, {"dev", "prod"}} {
			dir := directory{t: t, path: t.TempDir()}
			for _, label := range order {
				dir.importAs(label, live[label], Options{})
			}
			for label, want := range map[string]string{"prod": wantInProd, "dev": "1 map[]"} {
				d := dir.checkPlanIsEmpty(label, live[label]).Defaults
				if got := fmt.Sprint(d.ReplicationFactor, d.Config); got != want {
					t.Errorf("%v: defaults of %s = %s, want %s\n%s", order, label, got, want, dir.text())
				}
			}
		}
	}
}

// Each word is a topic, with its replication factor and its min ISR.
func TestDefaultsSurviveTheStopOfABrokerUnlessMostTopicsDoNot(t *testing.T) {
	for topics, want := range map[string]string{
		"32 32 31 33 43 43 53":             "3 2",
		"43 43 53 53":                      "4 3",
		"11 11 11 11 11 32 32 32 21 21 42": "3 2",
		"33 33 32":                         "3 3",
	} {
		s := cluster()
		for i, word := range strings.Fields(topics) {
			replicas := []state.BrokerID{1, 3, 5, 2, 4}[:word[0]-'0']
			s.Topics = append(s.Topics, liveTopic(fmt.Sprintf("t%02d", i), map[string]string{state.MinISRConfig: word[1:]}, replicas))
		}
		dir := directory{t: t, path: t.TempDir()}
		dir.importAs("prod", s, Options{})
		d := dir.checkPlanIsEmpty("prod", s).Defaults
		if got := fmt.Sprint(d.ReplicationFactor, " ", d.Config[state.MinISRConfig]); got != want {
			t.Errorf("%s: the defaults are %s, want %s", topics, got, want)
		}
	}
}

func TestDefaultsSurviveTheStopOfABrokerWithAnInheritedMinISR(t *testing.T) {
	s := cluster()
	for i, factor := range []int{2, 2, 2, 2, 2, 4, 4, 4, 5, 5, 5, 4} {
		topic := liveTopic(fmt.Sprintf("t%02d", i), nil, []state.BrokerID{1, 3, 5, 2, 4}[:factor])
		topic.Config[state.MinISRConfig] = state.ConfigValue{Value: "2", Source: state.SourceDefault}
		s.Topics = append(s.Topics, topic)
	}
	dir := directory{t: t, path: t.TempDir()}
	dir.importAs("prod", s, Options{})
	if got := dir.checkPlanIsEmpty("prod", s).Defaults.ReplicationFactor; got != 4 {
		t.Errorf("the default replication factor is %d, want 4, the most common one above the min ISR of 2", got)
	}
}
