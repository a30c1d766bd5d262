package findings_test

import (
	"testing"

	"ballast/config"
	"ballast/findings"
	"ballast/planner/placement"
	"ballast/plans"
	"ballast/state"
)

func TestMeasuresWithTheSameObstacleShareAFinding(t *testing.T) {
	block := &config.ClusterBalance{MaxCopy: new(int64(1_000_000_000))}
	found := findings.DiagnoseBalance(block, &findings.Balance{
		BrokersByRack: `rack "a": 2, rack "b": 1`,
		Imbalances: []findings.Imbalance{
			{Measure: plans.DiskUse, Broker: 1, Percent: 12.5, Obstacle: placement.CopyLimit},
			{Measure: plans.ReplicaCount, Broker: 3, Percent: 40, Obstacle: placement.UnequalRacks},
			{Measure: plans.NetworkIn, Broker: 2, Percent: -20, Obstacle: placement.CopyLimit},
		},
	})
	if len(found) != 2 || found[0].Code != "balance_limited" || found[1].Code != "balance_out_of_reach" {
		t.Fatalf("got %+v", found)
	}
	expect(t, found[0].Detail, "Broker 1 remains 12.5 % above its share of disk. Broker 2 remains 20 % below its share of network in.")
	expect(t, found[1].Detail, "Broker 3 remains 40 % above", `rack "a": 2, rack "b": 1`)
}

func TestCopiesThatNeedSeparateFileSystemsAreNamed(t *testing.T) {
	dir := func(path string, free int64) state.LogDir {
		return state.LogDir{Path: path, Total: state.KnownSize(1000), Usable: state.KnownSize(free)}
	}
	for name, c := range map[string]struct {
		secondFree, growth int64
		want               int
	}{
		"the copies fit only on two disks": {secondFree: 100, growth: 51, want: 1},
		"the copies fit on one disk":       {secondFree: 100, growth: 50},
		"the log dirs differ":              {secondFree: 101, growth: 51},
	} {
		live := &state.Snapshot{Brokers: []state.Broker{{ID: 1, Alive: true, LogDirs: []state.LogDir{dir("/a", 100), dir("/b", c.secondFree)}}}}
		facts := findings.Placement{Brokers: []findings.PlacedBroker{{LogDirs: findings.PlacedLogDirs{PeakGrowth: []int64{c.growth, c.growth}}}}}
		found := findings.DiagnosePlacement(&config.Desired{}, live, &plans.Plan{Brokers: []plans.Broker{{ID: 1}}}, facts)
		if len(found) != c.want || (c.want > 0 && found[0].Code != "log_dirs_may_share") {
			t.Errorf("%s: got %+v", name, found)
		}
	}
}
