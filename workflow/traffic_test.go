package workflow

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

func TestWhichValuesOfTrafficAreRefused(t *testing.T) {
	const invalid, needsCluster = "Invalid -traffic", "-traffic needs a live cluster"
	for name, test := range map[string]struct {
		options Options
		want    string
	}{
		"the shortest":          {Options{Traffic: "1s"}, ""},
		"the longest":           {Options{Traffic: "1h"}, ""},
		"a day":                 {Options{Traffic: DayTraffic}, ""},
		"too short":             {Options{Traffic: "999ms"}, invalid},
		"too long":              {Options{Traffic: "61m"}, invalid},
		"a day of a snapshot":   {Options{Traffic: DayTraffic, Snapshot: "file"}, needsCluster},
		"a second of a sandbox": {Options{Traffic: "1s", Sandbox: "file"}, needsCluster},
		"none of a snapshot":    {Options{Traffic: NoTraffic, Snapshot: "file"}, ""},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := newWorkspace(test.options).trafficMeter(true)
			expectRefusal(t, err, test.want)
		})
	}
}

func TestRepeatedReadingsFollowTheTraffic(t *testing.T) {
	for traffic, wait := range map[string]time.Duration{"1m": time.Minute, DayTraffic: 13 * time.Hour} {
		t.Run(traffic, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				ws, snap := workspaceIn(t, t.TempDir()), snapshotOf("a")
				ws.Options.Traffic = traffic
				snap.Topics[0] = given.WithWriteRate(given.WithSize(snap.Topics[0], 100e9), 1e6)
				box := useCluster(t, ws, snap)
				require.NoError(t, ws.connect(t.Context()))
				meter, err := ws.trafficMeter(false)
				require.NoError(t, err)
				expectRate := func(want int64) {
					t.Helper()
					snap, err := measuredCluster{ws.Client, meter, ws}.Snapshot(t.Context())
					require.NoError(t, err)
					got := snap.Topics[0].Partitions[0].WriteRate
					assert.True(t, got.Known)
					assert.GreaterOrEqual(t, got.BytesPerSecond, want*9/10)
					assert.LessOrEqual(t, got.BytesPerSecond, want*11/10)
				}
				expectRate(1e6)
				require.NoError(t, box.Traffic("a", 0, 2e6)) // This adds to the rate of the snapshot.
				time.Sleep(2 * wait)
				expectRate(3e6)
			})
		})
	}
}

// meterOf connects to a cluster with the compacted topic "a", to which producers write.
func meterOf(t *testing.T, traffic string, sampleInterval time.Duration) (measuredCluster, *sandbox.Sandbox) {
	t.Helper()
	ws, snap := workspaceIn(t, t.TempDir()), snapshotOf("a")
	ws.Options.Traffic, ws.Options.SampleInterval = traffic, sampleInterval
	snap.Topics[0].Config[state.CleanupPolicy] = state.ConfigValue{Value: "compact", Source: state.SourceTopic}
	snap.Topics[0] = given.WithWriteRate(given.WithSize(snap.Topics[0], 100e9), 1e6)
	box := useCluster(t, ws, snap)
	require.NoError(t, ws.connect(t.Context()))
	meter, err := ws.trafficMeter(false)
	require.NoError(t, err)
	return measuredCluster{ws.Client, meter, ws}, box
}

func TestOnlyCompleteRatesOfTheLastDayAreReused(t *testing.T) {
	for _, isComplete := range []bool{true, false} {
		synctest.Test(t, func(t *testing.T) {
			cluster, box := meterOf(t, DayTraffic, time.Second)
			if !isComplete {
				box.InjectFault(sandbox.Fault{Key: kmsg.ListGroups.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
			}
			_, err := cluster.Snapshot(t.Context())
			require.NoError(t, err)
			box.ForgetRequests()
			snap, err := cluster.Snapshot(t.Context())
			require.NoError(t, err)
			isReused := len(box.Requests(kmsg.ListOffsets.Int16())) == 0
			rate := snap.Topics[0].Partitions[0].WriteRate
			assert.Equal(t, isComplete, isReused)
			assert.True(t, rate.Known)
		})
	}
}

func TestHowOftenALogIsSampled(t *testing.T) {
	for name, test := range map[string]struct {
		// age is that of the snapshot when the sample starts, and each reading takes the time of delay.
		interval, age, delay time.Duration
		want                 int
	}{
		"readings are quick":        {interval: time.Second, age: 0, delay: 0, want: sampleReadings},
		"they are too slow":         {interval: time.Second, age: 0, delay: 1500 * time.Millisecond, want: 2},
		"all of them would be late": {interval: time.Second, age: time.Minute, delay: 0, want: 1},
		"there is no interval":      {interval: 0, age: time.Minute, delay: 0, want: sampleReadings},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				cluster, box := meterOf(t, DayTraffic, test.interval)
				snap, err := new(trafficMeter).readWithOffsets(t.Context(), cluster.Client)
				require.NoError(t, err)
				time.Sleep(test.age)
				box.ForgetRequests()
				box.InjectFault(sandbox.Fault{Key: kmsg.ListOffsets.Int16(), Delay: test.delay})
				queries := snap.CompactedQueries()
				cluster.Traffic.sample(t.Context(), cluster.Client, snap, snap.NewSamples(queries), queries)
				assert.Len(t, box.Requests(kmsg.ListOffsets.Int16()), test.want)
			})
		})
	}
}

func TestOtherReadsDoNotAddToTheWaitForASample(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, _ := meterOf(t, DayTraffic, time.Second)
		start := time.Now()
		_, err := cluster.Traffic.readWith(t.Context(), cluster.Client, func(*state.Snapshot) { time.Sleep(time.Second / 2) })
		require.NoError(t, err)
		assert.Equal(t, time.Second, time.Since(start))
	})
}

func TestACompactedLogIsSampledWithinTheWindow(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		cluster, box := meterOf(t, "1m", time.Second)
		start := time.Now()
		_, err := cluster.Snapshot(t.Context())
		require.NoError(t, err)
		isSample := func(r sandbox.Request) bool { return r.At.After(start) && r.At.Before(start.Add(time.Minute)) }
		assert.Len(t, lists.Filter(box.Requests(kmsg.ListOffsets.Int16()), isSample), sampleReadings)
	})
}
