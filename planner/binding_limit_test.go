package planner_test

import (
	"slices"
	"testing"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// threeDrains empties brokers 1 to 3 of six in three racks. Each has the only replica of four partitions of 1 GB.
func threeDrains() (*config.Desired, *state.Snapshot) {
	live := topic("t", slices.Repeat([][]state.BrokerID{on(1), on(2), on(3)}, 4)...)
	for i := range live.Partitions {
		live.Partitions[i].Size = state.KnownSize(1e9)
	}
	return drain(desired(declaredTopic("t", 12, 1)), 1, 2, 3), cluster(6, 3, live)
}

func TestThePlanNamesTheLimitThatBinds(t *testing.T) {
	for want, tighten := range map[plans.Limit]func(*config.Apply, *state.Snapshot){
		plans.LimitThrottle:        func(*config.Apply, *state.Snapshot) {},
		plans.LimitLink:            func(a *config.Apply, _ *state.Snapshot) { a.BytesPerSecond = 0 },
		plans.LimitElections:       func(a *config.Apply, _ *state.Snapshot) { a.Elections = config.Elections{Count: 1, Every: 60} },
		plans.LimitBatchPartitions: func(a *config.Apply, _ *state.Snapshot) { a.MaxBatchPartitions = 1 },
		plans.LimitExistingThrottle: func(a *config.Apply, s *state.Snapshot) {
			a.BytesPerSecond = 0
			s.Brokers[0].Config = map[string]state.ConfigValue{state.LeaderRate: {Value: "1000000", Source: state.SourceBroker}}
			s.Topics[0] = withOverrides(s.Topics[0], state.LeaderList, "*")
		},
	} {
		d, s := threeDrains()
		tighten(&d.Apply, s)
		if got := planOf(d, s).Estimate.LimitedBy; got != want {
			t.Errorf("the plan is limited by %q, want %q", got, want)
		}
	}
}

func TestThePlanCountsTheBytesThatCrossRacks(t *testing.T) {
	for racks, want := range map[[6]string]int64{
		{"a", "b", "c", "a", "a", "a"}: 8e9,
		{"a", "a", "a", "a", "a", "a"}: 0,
		{}:                             0,
	} {
		d, s := threeDrains()
		for i, rack := range racks {
			s.Brokers[i].Rack = rack
		}
		if got := planOf(d, s).Estimate.CrossRackBytes; got != want {
			t.Errorf("with racks %q, %d bytes cross racks, want %d", racks, got, want)
		}
	}
}
