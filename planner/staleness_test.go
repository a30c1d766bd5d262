package planner_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/planner"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// planAndSnapshot returns a plan and the snapshot that it was made from.
func planAndSnapshot() (*plans.Plan, *state.Snapshot) {
	live := given.WithOverrides(topic("t", given.On(1, 2), given.On(2, 3)), "retention.ms", "1000", "flush.ms", "7")
	s := given.Cluster(4, 0, live)
	w := declaredTopic("t", 3, 3, "retention.ms", "2000")
	w.IgnoreConfig = []string{"flush.*"}
	return planOf(desired(w, declaredTopic("new", 1, 1)), s), s
}

func TestWhatHasChangedSinceThePlanIsStale(t *testing.T) {
	tests := map[string]struct {
		change func(s *state.Snapshot)
		// stale is a part of the expected reason, or "" if the plan is not stale.
		stale string
	}{
		"nothing": {func(s *state.Snapshot) {}, ""},
		"a partition": {
			func(s *state.Snapshot) { s.Topics[0].Partitions[0].Replicas = given.On(1, 4) },
			"t-0: was [1 2] when the plan was made",
		},
		"an order": {
			func(s *state.Snapshot) { s.Topics[0].Partitions[0].Replicas = given.On(2, 1) },
			"t-0: was [1 2] when the plan was made",
		},
		"a leader": {func(s *state.Snapshot) { s.Topics[0].Partitions[0].Leader = 2 }, ""},
		"growth": {func(s *state.Snapshot) {
			s.Topics[0] = given.WithOverrides(topic("t", given.On(1, 2), given.On(2, 3), given.On(1, 2), given.On(1, 2)),
				"retention.ms", "1000")
		}, "topic "},
		"its override": {
			func(s *state.Snapshot) { given.WithOverrides(s.Topics[0], "retention.ms", "5") }, "topic \"t\", ",
		},
		"another override": {
			func(s *state.Snapshot) { given.WithOverrides(s.Topics[0], "segment.ms", "5") }, "topic \"t\", ",
		},
		"an ignored key": {
			func(s *state.Snapshot) { given.WithOverrides(s.Topics[0], "flush.ms", "5", "flush.messages", "8") }, "",
		},
		"throttled replicas": {
			func(s *state.Snapshot) {
				given.WithOverrides(s.Topics[0], "leader.replication.throttled.replicas", "*")
			}, "",
		},
		"the topic is gone": {func(s *state.Snapshot) { s.Topics = nil }, "topic "},
		"another made it": {
			func(s *state.Snapshot) {
				s.Topics = append([]state.Topic{topic("new", given.On(1), given.On(2))}, s.Topics...)
			}, "topic ",
		},
		"a new broker": {
			func(s *state.Snapshot) { s.Brokers = append(s.Brokers, state.Broker{ID: 9, Alive: true}) }, "broker ",
		},
		"a rack":           {func(s *state.Snapshot) { s.Brokers[0].Rack = "x" }, "broker "},
		"a broker is gone": {func(s *state.Snapshot) { s.Brokers = s.Brokers[:3] }, "broker "},
		"a broker died":    {func(s *state.Snapshot) { s.Brokers[3].Alive = false }, ""},
		"another cluster":  {func(s *state.Snapshot) { s.ClusterID = "x" }, "the cluster"},
	}
	for name, test := range tests {
		t.Run(name, func(t *testing.T) {
			p, s := planAndSnapshot()
			test.change(s)
			stale := plans.Stale(p, s)
			if test.stale == "" {
				assert.Empty(t, stale)
				return
			}
			require.Len(t, stale, 1)
			assert.Contains(t, stale[0], test.stale)
		})
	}
}

func TestAPlanOfConfigsOutlivesANewBroker(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1, 2)))
	p := planOf(desired(declaredTopic("t", 1, 2, "retention.ms", "2000")), s)
	change(t, p, "t")
	s.Brokers = append(s.Brokers, state.Broker{ID: 9, Alive: true})
	assert.Empty(t, plans.Stale(p, s))
}

func TestAPlanThatWasCarriedOutIsDone(t *testing.T) {
	p, s := planAndSnapshot()
	for _, step := range p.Steps {
		s = planner.Replay(s, step)
	}
	s.Brokers = append(s.Brokers, state.Broker{ID: 9, Alive: true})
	assert.Empty(t, plans.Stale(p, s))
}

func TestAMoveInFlightTowardsWhatIsWantedIsNotStale(t *testing.T) {
	p, s := planAndSnapshot()
	move := movesOf(t, p)[0]
	part := &s.Topics[0].Partitions[move.Partition]
	part.Replicas, part.Adding = move.After, move.After[2:]
	assert.Empty(t, plans.Stale(p, s))
}

func movesOf(t *testing.T, p *plans.Plan) []plans.Move {
	for _, step := range p.Steps {
		if step.Kind == plans.Reassign {
			return step.Moves
		}
	}
	t.Fatalf("nothing moves: %s", formatSteps(p))
	return nil
}
