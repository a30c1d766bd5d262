package planner_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
	"ballast/test/given"
)

func TestMinISRIsLoweredBeforeReplicasGoAndRaisedAfterTheyCame(t *testing.T) {
	s := given.Cluster(3, 0, given.WithOverrides(topic("t", given.On(1, 2, 3)), "min.insync.replicas", "2"))
	down := planOf(desired(declaredTopic("t", 1, 1, "min.insync.replicas", "1")), s)
	noErrors(t, down)
	assert.Equal(t, "set_config(t min.insync.replicas) reassign(t)", formatSteps(down))
	d := desired(declaredTopic("t", 1, 3, "min.insync.replicas", "2"))
	up := planOf(d, given.Cluster(3, 0, topic("t", given.On(1))))
	noErrors(t, up)
	assert.Equal(t, "reassign(t) set_config(t min.insync.replicas)", formatSteps(up))
}

func TestNeitherDeletionsNorMovesWaitForEachOther(t *testing.T) {
	s := given.Cluster(3, 0, topic("gone", given.On(1)), topic("kept", given.On(1, 2)))
	d := desired(declaredTopic("kept", 2, 3, "retention.ms", "1000", "max.message.bytes", "2000000"))
	d.Absent = []config.AbsentTopic{{Name: "gone", MaxBytes: 100}}
	p := planOf(d, s)
	noErrors(t, p)
	assert.Equal(t, "delete_topic(gone) set_config(kept max.message.bytes) set_config(kept retention.ms) "+
		"reassign(kept) add_partitions(kept)", formatSteps(p))
	assert.Equal(t, "[] [] [2] [2] [4]", formatWaits(p))
}

// retention.ms has no effect on a compacted topic. If it were set before the topic becomes
// compacted, Kafka would delete records that the plan does not mention.
func TestRetentionChangesTogetherWithTheCleanupPolicy(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1)))
	d := desired(declaredTopic("t", 1, 2, "cleanup.policy", "compact", "retention.ms", "1000", "segment.ms", "1000"))
	p := planOf(d, s)
	noErrors(t, p)
	assert.Equal(t, "set_config(t segment.ms) set_config(t cleanup.policy retention.ms) reassign(t)", formatSteps(p))
}

// The steps of different topics do not wait for each other.
func TestStepsWaitForStepsOfTheirTopic(t *testing.T) {
	s := given.Cluster(3, 0, topic("grown", given.On(1)), topic("raised", given.On(1)))
	d := desired(declaredTopic("fresh", 1, 1), declaredTopic("grown", 2, 1), declaredTopic("raised", 2, 2))
	p := planOf(d, s)
	noErrors(t, p)
	want := "create_topic(fresh) add_partitions(grown) reassign(raised) add_partitions(raised)"
	assert.Equal(t, want, formatSteps(p))
	assert.Equal(t, "[] [] [] [3]", formatWaits(p))
}

// formatWaits formats the WaitsFor list of each step of a plan.
func formatWaits(p *plans.Plan) string {
	var out []string
	for _, s := range p.Steps {
		out = append(out, fmt.Sprint(s.WaitsFor))
	}
	return strings.Join(out, " ")
}

func TestElectionsAreSpacedOut(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", given.On(1, 2), given.On(1, 2), given.On(1, 2), given.On(1, 2)))
	for i := range s.Topics[0].Partitions {
		s.Topics[0].Partitions[i].Leader = 2
	}
	w := declaredTopic("t", 4, 2)
	w.Leaders.Brokers = given.On(1)
	d := desired(w)
	d.Apply.Elections.Count = 3
	p := planOf(d, s)
	noErrors(t, p)
	assert.Equal(t, int64(10), p.Estimate.Seconds)
	assert.Equal(t, 4, p.Summary.LeadersMoved)
}

func TestWithKeepANonPreferredLeaderStays(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", given.On(1, 2)))
	s.Topics[0].Partitions[0].Leader = 2
	p := planOf(desired(declaredTopic("t", 1, 2)), s)
	unchanged(t, p, "t")
}

func TestWhatWaitsForAMoveInFlight(t *testing.T) {
	s := given.Cluster(3, 0, topic("a", given.On(1, 2)), topic("b", given.On(1)))
	p := &s.Topics[0].Partitions[0]
	p.Replicas, p.ISR, p.Adding, p.Removing = given.On(2, 3, 1), given.On(1), given.On(2, 3), given.On(1)
	got := planOf(desired(declaredTopic("a", 2, 1), declaredTopic("b", 1, 2)), s)
	noErrors(t, got)
	assert.Equal(t, "reassign(a) add_partitions(a) elect_leaders(a) reassign(b)", formatSteps(got))
	a := change(t, got, "a").Assignments[0]
	assert.Len(t, a.Before, 2)
	assert.Len(t, a.After, 1)
	assert.Equal(t, plans.ReasonInFlight, a.Reasons[0])
	f := got.InFlight
	require.Len(t, f, 1)
	assert.Equal(t, "a", f[0].Topic)
	assert.Len(t, f[0].Target, 2)
	assert.False(t, f[0].Ours)
}

func TestAStepHasItsBytesAndDuration(t *testing.T) {
	s := given.Cluster(3, 0, topic("t", given.On(1), given.On(1)))
	for i := range s.Topics[0].Partitions {
		s.Topics[0].Partitions[i].Size = state.KnownSize(100_000_000)
	}
	p := planOf(desired(declaredTopic("t", 2, 3)), s)
	noErrors(t, p)
	step := p.Steps[0]
	assert.Equal(t, int64(400_000_000), step.Bytes)
	assert.Equal(t, int64(50_000_000), step.Throttle)
	assert.Equal(t, int64(8), step.Seconds)
	e := p.Estimate
	assert.Equal(t, int64(400_000_000), e.Bytes)
	assert.Equal(t, int64(9), e.Seconds)
	assert.Equal(t, state.BrokerID(1), *e.BottleneckBroker)
	b := p.Brokers[0]
	assert.Equal(t, int64(400_000_000), b.BytesOut)
	assert.Zero(t, b.BytesIn)
	assert.Equal(t, 2, b.Before.Replicas)
	assert.Equal(t, 2, b.After.Replicas)
}

func TestThePeakCountsArrivingAndLeavingReplicas(t *testing.T) {
	p := planOf(drain(desired(declaredTopic("t", 2, 1)), 1), given.Cluster(2, 0, topic("t", given.On(1), given.On(1))))
	noErrors(t, p)
	one, two := p.Brokers[0], p.Brokers[1]
	assert.Equal(t, 2, one.Peak.Replicas)
	assert.Zero(t, one.After.Replicas)
	assert.Zero(t, two.Before.Replicas)
	assert.Equal(t, 2, two.Peak.Replicas)
	assert.Equal(t, int64(200), two.Peak.Bytes)
}

func TestWithoutRoomOnDiskThePlanIsErroredAndSaysHowMuchIsMissing(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", given.On(1)))
	s.Brokers[1].LogDirs = []state.LogDir{{Path: "/d", Total: state.KnownSize(1000), Usable: state.KnownSize(110)}}
	p := planOf(drain(desired(declaredTopic("t", 1, 1)), 1), s)
	assert.Equal(t, diag.SeverityError, diagnostic(t, p, "disk_full").Severity)
	assert.True(t, p.Errored)
	assert.Equal(t, "disk_headroom", riskCodes(change(t, p, "t")))
}

// A move in flight that already has the declared target is not a change. But min.insync.replicas is
// raised only after that move, because the new value needs its replicas.
func TestMinISRIsRaisedAfterAStepThatWaitsForMovesInFlight(t *testing.T) {
	moving := topic("orders", given.On(1, 2), given.On(2, 3))
	p0 := &moving.Partitions[0]
	p0.Adding, p0.ISR = given.On(2), given.On(1)
	p := planOf(desired(declaredTopic("orders", 2, 2, "min.insync.replicas", "2")), given.Cluster(3, 0, moving))
	noErrors(t, p)
	require.Len(t, p.Steps, 2)
	require.Equal(t, plans.Reassign, p.Steps[0].Kind)
	require.Equal(t, plans.SetConfig, p.Steps[1].Kind)
	m := p.Steps[0].Moves
	require.Len(t, m, 1)
	assert.Zero(t, m[0].Partition)
	assert.Len(t, m[0].Before, 2)
	assert.Len(t, m[0].After, 2)
	assert.Zero(t, p.Steps[0].Bytes)
	assert.Empty(t, change(t, p, "orders").Assignments)
	assert.True(t, p.InFlight[0].Wanted)
}

func TestACopyThatMayNeverCatchUpIsAWarning(t *testing.T) {
	for name, c := range map[string]struct {
		throttle, writeRate int64
		needs               string
	}{
		"the writes come on top":      {50_000_000, 80_000_000, ""},
		"they dwarf the throttle":     {5_000_000, 90_000_000, "needs 110 MB/s"},
		"they outrun a broker's copy": {0, 270_000_000, "needs 330 MB/s"},
	} {
		t.Run(name, func(t *testing.T) {
			s := given.Cluster(3, 0, topic("t", given.On(1)))
			s.Topics[0].Partitions[0].WriteRate = state.KnownRate(c.writeRate)
			d := desired(declaredTopic("t", 1, 2))
			d.Apply.BytesPerSecond = c.throttle
			p := planOf(d, s)
			warns := reports(p, "copy_too_slow")
			require.Equal(t, c.needs != "", warns)
			if warns {
				assert.Contains(t, diagnostic(t, p, "copy_too_slow").Detail, c.needs)
			}
		})
	}
}

// Both brokers end as they began, but hold both partitions while they swap them.
func TestThePeakCanExceedTheLoadBeforeAndAfter(t *testing.T) {
	swapped := declaredTopic("t", 2, 1)
	swapped.Replicas.Pin = map[int32][]state.BrokerID{0: given.On(2), 1: given.On(1)}
	for _, b := range planOf(desired(swapped), given.Cluster(2, 0, topic("t", given.On(1), given.On(2)))).Brokers {
		assert.Equal(t, int64(100), b.Before.Bytes, "broker %d", b.ID)
		assert.Equal(t, int64(100), b.After.Bytes, "broker %d", b.ID)
		assert.Equal(t, int64(200), b.Peak.Bytes, "broker %d", b.ID)
		assert.Equal(t, 2, b.Peak.Replicas, "broker %d", b.ID)
	}
}

func TestThePeakCountsNewPartitions(t *testing.T) {
	b := planOf(desired(declaredTopic("t", 3, 1)), given.Cluster(1, 0)).Brokers[0]
	assert.Equal(t, 3, b.Peak.Replicas)
	assert.Equal(t, 3, b.Peak.Leaders)
}

func TestOnlyThePartitionWhoseCopyIsTooSlowIsNamed(t *testing.T) {
	s := given.Cluster(2, 0, topic("t", given.On(1), given.On(1)))
	s.Topics[0].Partitions[1].WriteRate = state.KnownRate(gigabyte)
	mentions(t, diagnostic(t, planOf(desired(declaredTopic("t", 2, 2)), s), "copy_too_slow"), "The copy of t-1 may")
}

// Broker 2 has a disk of 1 TB and gets 300 GB, while topic old leaves it.
func TestACopyThatLeavesLittleSpaceOrWaitsForItIsARisk(t *testing.T) {
	for name, test := range map[string]struct {
		free, leaving int64
		want          string
	}{
		"more than a tenth stays free": {free: 410},
		"less stays free":              {free: 390, want: "broker 2 has 390 GB free and gets up to 300 GB more"},
		"the copy waits for space":     {free: 200, leaving: 500, want: "broker 2 has 200 GB free"},
	} {
		t.Run(name, func(t *testing.T) {
			old, w := declaredTopic("old", 1, 1), declaredTopic("t", 1, 1)
			old.Replicas.Brokers, w.Replicas.Brokers = given.On(3), given.On(2)
			s := withFreeSpace(given.Cluster(3, 0, storedOn("old", 2, test.leaving), storedOn("t", 1, 300)), 700,
				test.free, 1000)
			p := planOf(desired(old, w), s)
			noErrors(t, p)
			risks := fmt.Sprint(change(t, p, "t").Risks)
			assert.Equal(t, test.want != "", strings.Contains(risks, "disk_headroom"), risks)
			assert.Contains(t, risks, test.want)
		})
	}
}

func TestWritesDuringACopyCountAsUsedSpace(t *testing.T) {
	w := declaredTopic("t", 1, 1)
	w.Replicas.Brokers = given.On(2)
	s := withFreeSpace(given.Cluster(2, 0, storedOn("t", 1, 300)), 700, 410)
	s.Topics[0].Partitions[0].WriteRate = state.KnownRate(gigabyte / 100)
	p := planOf(desired(w), s)
	want := 89 + float64(p.Estimate.Seconds)/1000
	got := *p.Brokers[1].After.DiskPercent
	assert.InDelta(t, want, got, 0.1)
	assert.GreaterOrEqual(t, got, 90.0)
	risks := fmt.Sprint(change(t, p, "t").Risks)
	assert.Contains(t, risks, "of which producers write", "want low disk space because of the writes")
}
