package workflow

import (
	"testing"
	"testing/synctest"
	"time"

	"ballast/state"
)

func TestWhichValuesOfTrafficAreRefused(t *testing.T) {
	const invalid, needsCluster = "Invalid -traffic", "-traffic needs a live cluster"
	for _, test := range []struct {
		options Options
		want    string
	}{
		{Options{Traffic: "1s"}, ""},
		{Options{Traffic: "1h"}, ""},
		{Options{Traffic: DayTraffic}, ""},
		{Options{Traffic: "999ms"}, invalid},
		{Options{Traffic: "61m"}, invalid},
		{Options{Traffic: DayTraffic, Snapshot: "file"}, needsCluster},
		{Options{Traffic: "1s", Sandbox: "file"}, needsCluster},
		{Options{Traffic: NoTraffic, Snapshot: "file"}, ""},
	} {
		_, err := (&Workspace{Options: test.options}).TrafficMeter(true)
		expectError(t, test.options.Traffic, err, test.want)
	}
}

func TestRepeatedReadingsFollowTheTraffic(t *testing.T) {
	for traffic, wait := range map[string]time.Duration{"1m": time.Minute, DayTraffic: 13 * time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			ws, snap := newWorkspace(t, t.TempDir()), snapshotOf("a")
			ws.Options.Traffic = traffic
			snap.Topics[0].Partitions[0].Size, snap.Topics[0].Partitions[0].WriteRate = state.KnownSize(100e9), state.KnownRate(1e6)
			box := useCluster(t, ws, snap)
			must(t, ws.Connect(t.Context()))
			meter, err := ws.TrafficMeter(false)
			must(t, err)
			expectRate := func(want int64) {
				t.Helper()
				snap, err := MeasuredCluster{ws.Client, meter}.Snapshot(t.Context())
				must(t, err)
				if got := snap.Topics[0].Partitions[0].WriteRate; !got.Known || got.BytesPerSecond < want*9/10 || got.BytesPerSecond > want*11/10 {
					t.Errorf("with -traffic %s: got %+v, want about %d", traffic, got, want)
				}
			}
			expectRate(1e6)
			must(t, box.Traffic("a", 0, 2e6)) // This adds to the rate of the snapshot.
			time.Sleep(2 * wait)
			expectRate(3e6)
		})
	}
}
