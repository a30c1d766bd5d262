package planner_test

import (
	"fmt"
	"math"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/config/diag"
	"ballast/planner/plans"
	"ballast/state"
)

func TestMinISRIsLoweredBeforeReplicasGoAndRaisedAfterTheyCame(t *testing.T) {
	down := planOf(desired(declaredTopic("t", 1, 1, "min.insync.replicas", "1")), cluster(3, 0, withOverrides(topic("t", on(1, 2, 3)), "min.insync.replicas", "2")))
	noErrors(t, down)
	if got, want := formatSteps(down), "set_config(t min.insync.replicas) reassign(t)"; got != want {
		t.Errorf("got %+v, want %q", got, want)
	}
	up := planOf(desired(declaredTopic("t", 1, 3, "min.insync.replicas", "2")), cluster(3, 0, topic("t", on(1))))
	noErrors(t, up)
	if got, want := formatSteps(up), "reassign(t) set_config(t min.insync.replicas)"; got != want {
		t.Errorf("got %+v, want %q", got, want)
	}
}

func TestNeitherDeletionsNorMovesWaitForEachOther(t *testing.T) {
	s := cluster(3, 0, topic("gone", on(1)), topic("kept", on(1, 2)))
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
	s := cluster(3, 0, topic("t", on(1)))
	p := planOf(desired(declaredTopic("t", 1, 2, "cleanup.policy", "compact", "retention.ms", "1000", "segment.ms", "1000")), s)
	noErrors(t, p)
	if got, want := formatSteps(p), "set_config(t segment.ms) set_config(t cleanup.policy retention.ms) reassign(t)"; got != want {
		t.Errorf("got %+v, want %q", got, want)
	}
}

// The steps of different topics do not wait for each other.
func TestStepsWaitForStepsOfTheirTopic(t *testing.T) {
	s := cluster(3, 0, topic("grown", on(1)), topic("raised", on(1)))
	d := desired(declaredTopic("fresh", 1, 1), declaredTopic("grown", 2, 1), declaredTopic("raised", 2, 2))
	p := planOf(d, s)
	noErrors(t, p)
	if got, want := formatSteps(p), "create_topic(fresh) add_partitions(grown) reassign(raised) add_partitions(raised)"; got != want {
		t.Errorf("got %+v, want %q", got, want)
	}
	if got := formatWaits(p); got != "[] [] [] [3]" {
		t.Errorf("got %+v, want %q", got, "[] [] [] [3]")
	}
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
	s := cluster(2, 0, topic("t", on(1, 2), on(1, 2), on(1, 2), on(1, 2)))
	for i := range s.Topics[0].Partitions {
		s.Topics[0].Partitions[i].Leader = 2
	}
	w := declaredTopic("t", 4, 2)
	w.Leaders.Brokers = on(1)
	d := desired(w)
	d.Apply.Elections.Count = 3
	p := planOf(d, s)
	noErrors(t, p)
	if p.Estimate.Seconds != 10 || p.Summary.LeadersMoved != 4 {
		t.Errorf("got %+v %+v, want Estimate.Seconds = 10 and Summary.LeadersMoved = 4", p.Estimate, p.Summary)
	}
}

func TestWithKeepANonPreferredLeaderStays(t *testing.T) {
	s := cluster(2, 0, topic("t", on(1, 2)))
	s.Topics[0].Partitions[0].Leader = 2
	p := planOf(desired(declaredTopic("t", 1, 2)), s)
	unchanged(t, p, "t")
}

func TestWhatWaitsForAMoveInFlight(t *testing.T) {
	s := cluster(3, 0, topic("a", on(1, 2)), topic("b", on(1)))
	p := &s.Topics[0].Partitions[0]
	p.Replicas, p.ISR, p.Adding, p.Removing = on(2, 3, 1), on(1), on(2, 3), on(1)
	got := planOf(desired(declaredTopic("a", 2, 1), declaredTopic("b", 1, 2)), s)
	noErrors(t, got)
	if k, want := formatSteps(got), "reassign(a) add_partitions(a) elect_leaders(a) reassign(b)"; k != want {
		t.Errorf("got %+v, want %q", k, want)
	}
	a := change(t, got, "a").Assignments[0]
	if len(a.Before) != 2 || len(a.After) != 1 || a.Reasons[0] != plans.ReasonInFlight {
		t.Errorf("got %+v, want len(Before) = 2, len(After) = 1 and Reasons[0] = %v", a, plans.ReasonInFlight)
	}
	if f := got.InFlight; len(f) != 1 || f[0].Topic != "a" || len(f[0].Target) != 2 || f[0].Ours {
		t.Errorf("got %+v, want length = 1, f[0].Topic = %q, len(f[0].Target) = 2 and f[0].Ours = false", f, "a")
	}
}

func TestAStepHasItsBytesAndDuration(t *testing.T) {
	s := cluster(3, 0, topic("t", on(1), on(1)))
	for i := range s.Topics[0].Partitions {
		s.Topics[0].Partitions[i].Size = state.KnownSize(100_000_000)
	}
	p := planOf(desired(declaredTopic("t", 2, 3)), s)
	noErrors(t, p)
	step := p.Steps[0]
	if step.Bytes != 400_000_000 || step.Throttle != 50_000_000 || step.Seconds != 8 {
		t.Errorf("got %+v, want step.Bytes = 400_000_000, step.Throttle = 50_000_000 and step.Seconds = 8", step)
	}
	if e := p.Estimate; e.Bytes != 400_000_000 || e.Seconds != 9 || *e.BottleneckBroker != 1 {
		t.Errorf("got %+v, want Bytes = 400_000_000, Seconds = 9 and BottleneckBroker = 1", e)
	}
	if b := p.Brokers[0]; b.BytesOut != 400_000_000 || b.BytesIn != 0 || b.Before.Replicas != 2 || b.After.Replicas != 2 {
		t.Errorf("got %+v, want BytesOut = 400_000_000, BytesIn = 0, Before.Replicas = 2 and After.Replicas = 2", b)
	}
}

func TestThePeakCountsArrivingAndLeavingReplicas(t *testing.T) {
	p := planOf(drain(desired(declaredTopic("t", 2, 1)), 1), cluster(2, 0, topic("t", on(1), on(1))))
	noErrors(t, p)
	one, two := p.Brokers[0], p.Brokers[1]
	if one.Peak.Replicas != 2 || one.After.Replicas != 0 || two.Before.Replicas != 0 || two.Peak.Replicas != 2 || two.Peak.Bytes != 200 {
		t.Errorf("got %+v %+v, want one.Peak.Replicas = 2, one.After.Replicas = 0, two.Before.Replicas = 0, two.Peak.Replicas = 2 and two.Peak.Bytes = 200",
			one, two)
	}
}

func TestWithoutRoomOnDiskThePlanIsErroredAndSaysHowMuchIsMissing(t *testing.T) {
	s := cluster(2, 0, topic("t", on(1)))
	s.Brokers[1].LogDirs = []state.LogDir{{Path: "/d", Total: state.KnownSize(1000), Usable: state.KnownSize(110)}}
	p := planOf(drain(desired(declaredTopic("t", 1, 1)), 1), s)
	d := diagnostic(t, p, "disk_full")
	if d.Severity != diag.SeverityError || !p.Errored {
		t.Errorf("got %+v, want Severity = %v and errors", d, diag.SeverityError)
	}
	if riskCodes(change(t, p, "t")) != "disk_headroom" {
		t.Errorf("got %v, want %q", riskCodes(change(t, p, "t")), "disk_headroom")
	}
}

// A move in flight that already has the declared target is not a change. But min.insync.replicas is
// raised only after that move, because the new value needs its replicas.
func TestMinISRIsRaisedAfterAStepThatWaitsForMovesInFlight(t *testing.T) {
	moving := topic("orders", on(1, 2), on(2, 3))
	p0 := &moving.Partitions[0]
	p0.Adding, p0.ISR = on(2), on(1)
	p := planOf(desired(declaredTopic("orders", 2, 2, "min.insync.replicas", "2")), cluster(3, 0, moving))
	noErrors(t, p)
	if len(p.Steps) != 2 || p.Steps[0].Kind != plans.Reassign || p.Steps[1].Kind != plans.SetConfig {
		t.Fatalf("got %+v, want length = 2, Steps[0].Kind = %v and Steps[1].Kind = %v", p.Steps, plans.Reassign, plans.SetConfig)
	}
	if m := p.Steps[0].Moves; len(m) != 1 || m[0].Partition != 0 || len(m[0].Before) != 2 || len(m[0].After) != 2 || p.Steps[0].Bytes != 0 {
		t.Errorf("got %+v, want len(m) = 1, m[0].Partition = 0, len(m[0].Before) = 2, len(m[0].After) = 2 and Steps[0].Bytes = 0",
			p.Steps[0])
	}
	if c := change(t, p, "orders"); len(c.Assignments) != 0 || !p.InFlight[0].Wanted {
		t.Errorf("got %+v %+v, want Assignments empty and InFlight[0].Wanted = true", c, p.InFlight)
	}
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
		s := cluster(3, 0, topic("t", on(1)))
		s.Topics[0].Partitions[0].WriteRate = state.KnownRate(c.writeRate)
		d := desired(declaredTopic("t", 1, 2))
		d.Apply.BytesPerSecond = c.throttle
		p := planOf(d, s)
		if warns := strings.Contains(fmt.Sprint(codes(p)), "copy_too_slow"); warns != (c.needs != "") {
			t.Errorf("%s: got %v, want warns = %v", name, codes(p), (c.needs != ""))
		} else if warns && !strings.Contains(diagnostic(t, p, "copy_too_slow").Detail, c.needs) {
			t.Errorf("%s: got %s, want %q in copy_too_slow", name, diagnostic(t, p, "copy_too_slow").Detail, c.needs)
		}
	}
}

// Both brokers end as they began, but hold both partitions while they swap them.
func TestThePeakCanExceedTheLoadBeforeAndAfter(t *testing.T) {
	swapped := declaredTopic("t", 2, 1)
	swapped.Replicas.Pin = map[int32][]state.BrokerID{0: on(2), 1: on(1)}
	for _, b := range planOf(desired(swapped), cluster(2, 0, topic("t", on(1), on(2)))).Brokers {
		if b.Before.Bytes != 100 || b.After.Bytes != 100 || b.Peak.Bytes != 200 || b.Peak.Replicas != 2 {
			t.Errorf("got %+v, want Before.Bytes = 100, After.Bytes = 100, Peak.Bytes = 200 and Peak.Replicas = 2", b)
		}
	}
}

func TestThePeakCountsNewPartitions(t *testing.T) {
	if b := planOf(desired(declaredTopic("t", 3, 1)), cluster(1, 0)).Brokers[0]; b.Peak.Replicas != 3 || b.Peak.Leaders != 3 {
		t.Errorf("got %+v, want Peak.Replicas = 3 and Peak.Leaders = 3", b)
	}
}

func TestOnlyThePartitionWhoseCopyIsTooSlowIsNamed(t *testing.T) {
	s := cluster(2, 0, topic("t", on(1), on(1)))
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
		old, w := declaredTopic("old", 1, 1), declaredTopic("t", 1, 1)
		old.Replicas.Brokers, w.Replicas.Brokers = on(3), on(2)
		s := withFreeSpace(cluster(3, 0, storedOn("old", 2, test.leaving), storedOn("t", 1, 300)), 700, test.free, 1000)
		p := planOf(desired(old, w), s)
		noErrors(t, p)
		risks := fmt.Sprint(change(t, p, "t").Risks)
		if strings.Contains(risks, "disk_headroom") != (test.want != "") || !strings.Contains(risks, test.want) {
			t.Errorf("%s: got %s, want disk_headroom with %q, or none if that is empty", name, risks, test.want)
		}
	}
}

func TestWritesDuringACopyCountAsUsedSpace(t *testing.T) {
	w := declaredTopic("t", 1, 1)
	w.Replicas.Brokers = on(2)
	s := withFreeSpace(cluster(2, 0, storedOn("t", 1, 300)), 700, 410)
	s.Topics[0].Partitions[0].WriteRate = state.KnownRate(gigabyte / 100)
	p := planOf(desired(w), s)
	want := 89 + float64(p.Estimate.Seconds)/1000
	if got := *p.Brokers[1].After.DiskPercent; math.Abs(got-want) > 0.1 || got < 90 {
		t.Errorf("disk use after %d s = %g %%, want %g", p.Estimate.Seconds, got, want)
	}
	if risks := fmt.Sprint(change(t, p, "t").Risks); !strings.Contains(risks, "of which producers write") {
		t.Errorf("risks = %s, want low disk space because of the writes", risks)
	}
}
