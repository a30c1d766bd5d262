package planner_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner"
	"ballast/state"
	"ballast/test/given"
)

// drawHealthyCluster draws a cluster whose brokers are all alive and in sync.
func drawHealthyCluster(t *rapid.T, maxPartitions int) *state.Snapshot {
	s := given.Cluster(rapid.IntRange(3, 8).Draw(t, "brokers"), 0)
	racks := rapid.IntRange(0, 4).Draw(t, "racks")
	for i := range s.Brokers {
		s.Brokers[i].ID--
		if racks > 0 {
			s.Brokers[i].Rack = []string{"r0", "r1", "r2", "r3"}[i%racks]
		}
	}
	for _, name := range []string{"t0", "t1", "t2"} {
		lists := make([][]state.BrokerID, rapid.IntRange(1, maxPartitions).Draw(t, "partitions"))
		rf := rapid.IntRange(1, 3).Draw(t, "rf")
		for i := range lists {
			lists[i] = rapid.Permutation(brokerIDs(s)).Draw(t, "replicas")[:rf]
		}
		s.Topics = append(s.Topics, topic(name, lists...))
	}
	return s
}

// drawApplied draws a random configuration, and a healthy cluster to which it has been applied.
func drawApplied(t *rapid.T) (*config.Desired, *state.Snapshot) {
	s := drawHealthyCluster(t, 12)
	return applied(drawDesired(t, s), s)
}

// applied plans d and returns the cluster after that plan. It marks the topics that had errors as
// broken in d, so that later plans skip them.
func applied(d *config.Desired, s *state.Snapshot) (*config.Desired, *state.Snapshot) {
	p := planOf(d, s)
	for _, problem := range p.Diagnostics {
		if problem.Severity == diag.SeverityError && problem.Topic != "" {
			d.Broken = append(d.Broken, problem.Topic)
		}
	}
	for _, step := range p.Steps {
		s = planner.Replay(s, step)
	}
	return d, s
}

func TestCreatingOrDeletingATopicChangesNoOther(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawApplied(t)
		name := rapid.SampledFrom([]string{"t0", "zz"}).Draw(t, "topic")
		if name == "t0" {
			s.Topics = slices.DeleteFunc(s.Topics, func(t state.Topic) bool { return t.Name == name })
		} else {
			lopsided := given.On(rapid.SampledFrom(brokerIDs(s)).Draw(t, "broker"))
			s.Topics = append(s.Topics, topic(name, slices.Repeat([][]state.BrokerID{lopsided}, 50)...))
		}
		for _, c := range planOf(d, s).Changes {
			require.Equal(t, name, c.Topic, "%+v", c)
		}
	})
}

func TestBrokersThatAreDownChangeNothing(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		d, s := drawApplied(t)
		checkRestartsChangeNothing(t, d, s)
	})
}

func checkRestartsChangeNothing(t *rapid.T, d *config.Desired, s *state.Snapshot) {
	for range rapid.IntRange(1, 2).Draw(t, "brokers down") {
		id := rapid.SampledFrom(brokerIDs(s)).Draw(t, "broker")
		if slices.ContainsFunc(d.Brokers, func(b config.Broker) bool { return b.ID == id && b.Drain }) {
			continue
		}
		given.Down(s, id)
		if rapid.Bool().Draw(t, "rack unknown") {
			s.Broker(id).Rack = ""
		}
	}
	p := planOf(d, s)
	require.Empty(t, p.Changes)
	noErrors(t, p)
}

// takeDownAndHideRack is like given.Down for Kafka before 4.0, which does not show the rack of a broker
// that is down.
func takeDownAndHideRack(s *state.Snapshot, id state.BrokerID) {
	given.Down(s, id)
	s.Broker(id).Rack = ""
}
