package planner_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// wideDrain empties broker 1 of twelve. It leads all twelve partitions.
func wideDrain(bytes int64) (*config.Desired, *state.Snapshot) {
	live := topic("t", slices.Repeat([][]state.BrokerID{given.On(1, 2, 3), given.On(1, 5, 6), given.On(1, 8, 9)}, 4)...)
	live = given.WithSize(live, bytes)
	return drain(desired(declaredTopic("t", 12, 3)), 1), given.Cluster(12, 3, live)
}

func TestLeadersLeaveFirstWithoutChangingTheResult(t *testing.T) {
	d, s := wideDrain(1e10)
	early := planOf(d, s)
	noErrors(t, early)
	assert.LessOrEqual(t, early.Brokers[0].BytesOut, int64(4e10))
	d.Apply.BytesPerSecond = 1e10
	for i, want := range change(t, planOf(d, s), "t").Assignments {
		got := change(t, early, "t").Assignments[i]
		assert.False(t, want.Handover)
		assert.Equal(t, want.After, got.After)
	}
}

func TestNoReplicaStandsInAsLeader(t *testing.T) {
	followers := given.On(2, 3, 5, 6, 8, 9)
	for name, edit := range map[string]func(*config.Desired, *state.Snapshot){
		"against a preference": func(d *config.Desired, _ *state.Snapshot) { d.Topics[0].Leaders.Racks = []string{"a"} },
		"if elections are slow": func(d *config.Desired, _ *state.Snapshot) {
			d.Apply.Elections = config.Elections{Count: 1, Every: 600}
		},
		"on a demoted broker": func(d *config.Desired, _ *state.Snapshot) {
			for _, id := range followers {
				d.Brokers = append(d.Brokers, config.Broker{ID: id, Weight: 1, NoLeaders: true})
			}
		},
		"under a foreign cordon": func(_ *config.Desired, s *state.Snapshot) {
			for _, id := range followers {
				s.Broker(id).Cordoned = true
			}
		},
		"out of sync": func(_ *config.Desired, s *state.Snapshot) {
			for _, p := range s.Partitions {
				p.ISR = given.On(1)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			d, s := wideDrain(1e10)
			edit(d, s)
			assert.NotContains(t, formatSteps(planOf(d, s)), string(plans.Demote))
		})
	}
}

// Broker 1 leads 30 partitions, and each of the five others gets six of them.
func TestADrainTakesAboutAsLongAsItsBusiestReceiver(t *testing.T) {
	lists := slices.Repeat([][]state.BrokerID{
		given.On(1, 2, 3), given.On(1, 3, 4), given.On(1, 4, 5), given.On(1, 5, 6), given.On(1, 6, 2),
	}, 6)
	d := drain(desired(declaredTopic("t", 30, 3)), 1)
	d.Apply.BytesPerSecond = gigabyte / 10
	got := planOf(d, given.Cluster(6, 0, withSize(topic("t", lists...), 40))).Estimate.Seconds
	assert.LessOrEqual(t, got, int64(3200), "want little more than the 2,400 s of a receiver")
}
