package planner_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

// threeDrains empties brokers 1 to 3 of six in three racks. Each has the only replica of four partitions of 1 GB.
func threeDrains() (*config.Desired, *state.Snapshot) {
	live := topic("t", slices.Repeat([][]state.BrokerID{given.On(1), given.On(2), given.On(3)}, 4)...)
	live = given.WithSize(live, 1e9)
	return drain(desired(declaredTopic("t", 12, 1)), 1, 2, 3), given.Cluster(6, 3, live)
}

func TestThePlanNamesTheLimitThatBinds(t *testing.T) {
	for want, tighten := range map[plans.Limit]func(*config.Apply, *state.Snapshot){
		plans.LimitThrottle: func(*config.Apply, *state.Snapshot) {},
		plans.LimitLink:     func(a *config.Apply, _ *state.Snapshot) { a.BytesPerSecond = 0 },
		plans.LimitElections: func(a *config.Apply, _ *state.Snapshot) {
			a.Elections = config.Elections{Count: 1, Every: 60}
		},
		plans.LimitBatchPartitions: func(a *config.Apply, _ *state.Snapshot) { a.MaxBatchPartitions = 1 },
		plans.LimitExistingThrottle: func(a *config.Apply, s *state.Snapshot) {
			a.BytesPerSecond = 0
			s.Brokers[0].Config = map[string]state.ConfigValue{state.LeaderRate: {Value: "1000000", Source: state.SourceBroker}}
			s.Topics[0] = given.WithOverrides(s.Topics[0], state.LeaderList, "*")
		},
	} {
		t.Run(string(want), func(t *testing.T) {
			d, s := threeDrains()
			tighten(&d.Apply, s)
			assert.Equal(t, want, planOf(d, s).Estimate.LimitedBy)
		})
	}
}

func TestThePlanCountsTheBytesThatCrossRacks(t *testing.T) {
	for racks, want := range map[[6]string]int64{
		{"a", "b", "c", "a", "a", "a"}: 8e9,
		{"a", "a", "a", "a", "a", "a"}: 0,
		{}:                             0,
	} {
		t.Run(fmt.Sprintf("%+v", racks), func(t *testing.T) {
			d, s := threeDrains()
			for i, rack := range racks {
				s.Brokers[i].Rack = rack
			}
			assert.Equal(t, want, planOf(d, s).Estimate.CrossRackBytes)
		})
	}
}
