package planner_test

import (
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

	"ballast/config"
	"ballast/planner/plans"
	"ballast/state"
)

// twoHalves has topic t on broker 1, and topic u on broker 2. Each has ten partitions of the given gigabytes, and
// keeps them for a week. The disks have 1 TB.
func twoHalves(ofT, ofU int64) *state.Snapshot {
	s := cluster(2, 0, withSize(topic("t", times(10, 1)...), ofT), withSize(topic("u", times(10, 2)...), ofU))
	return withPlainValues(withDisks(s, 1000, 1000))
}

func doubled(lines string) string { return "topic \"t\" {\npartitions = 20\n" + lines + "\n}\n" }

func TestAddedPartitionsGoWhereTheyWillFit(t *testing.T) {
	for name, test := range map[string]struct {
		ofT, ofU int64
		hcl      string
		// want is how many of the ten added partitions broker 2 gets.
		want int
	}{
		"a large topic":       {70, 70, doubled(""), 2},
		"nearly full disks":   {88, 88, doubled(""), 0},
		"the source is tight": {92, 85, doubled(""), 1},
		"a tiny topic":        {1, 70, doubled(""), 10},
		"disks stay even":     {10, 10, doubled(""), 10},
		"a longer retention":  {10, 70, doubled(`config = { "retention.ms" = "49d" }`), 2},
		"a longer default":    {10, 70, doubled("") + defaultsBlock(`"log.retention.ms" = "49d"`, false), 2},
		"a shorter retention": {70, 70, doubled(`config = { "retention.ms" = "1h" }`), 10},
		"a compacted topic":   {70, 70, doubled(`config = { "cleanup.policy" = "compact" }`), 10},
	} {
		t.Run(name, func(t *testing.T) {
			s := twoHalves(test.ofT, test.ofU)
			p := planOf(loadHCL(t, test.hcl), s)
			noErrors(t, p)
			if got := afterPlan(p, s).Loads()[2].Replicas - 10; got != test.want || p.Summary.ReplicasAdded > 0 {
				t.Errorf("broker 2 gets %d partitions, with %d copies; want %d and none", got, p.Summary.ReplicasAdded, test.want)
			}
			if reports(p, "bytes_uneven") {
				t.Errorf("got %+v, want no warning", diagnostic(t, p, "bytes_uneven"))
			}
		})
	}
}

// Moving the added partitions would cost nothing, but the small topic can even out the counts, too.
func TestABalanceLeavesAddedPartitionsWhereTheyFit(t *testing.T) {
	s := twoHalves(70, 70)
	s.Topics = append(s.Topics, withSize(topic("v", times(20, 1)...), 0))
	p := planOf(loadHCL(t, doubled("")+"topic \"v\" {}\nbalance { by = [\"disk\", \"replicas\"] }"), s)
	if got := codesAmong(p, "bytes_uneven", "disk_will_fill"); got != "" {
		t.Errorf("got %s, want no warning", got)
	}
}

func TestAPlanWarnsIfAddedPartitionsMustFillADisk(t *testing.T) {
	p := planOf(loadHCL(t, doubled(`replicas { balance = "topic" }`)), twoHalves(70, 70))
	mentions(t, diagnostic(t, p, "bytes_uneven"), "Broker 2 will go from 70 to 105 %", `balance = "topic"`)
	mentions(t, diagnostic(t, p, "disk_will_fill"), "6 days", "lack 50 GB")
}

func TestAnExplanationNamesTheDiskThatAnAddedPartitionSpares(t *testing.T) {
	d, s := loadHCL(t, doubled("")), twoHalves(88, 88)
	why := explained(t, d, s, "t", 15).Replicas[0].Why
	if !strings.Contains(why, "88 % full, and that of broker 2 would be 92 % full, once the added partitions") {
		t.Errorf("got %q, want the later use of both disks", why)
	}
}

// Kafka would put all added partitions into /b, which has no replica, but little space.
func TestAddedPartitionsDoNotFillOneLogDir(t *testing.T) {
	s := cluster(1, 0, withSize(topic("t", times(10, 1)...), 70))
	s.Broker(1).LogDirs = []state.LogDir{logDirAt("/a", 1000*gigabyte, 70), logDirAt("/b", 200*gigabyte, 70)}
	for _, p := range s.Partitions {
		putReplica(p, 1, s.Broker(1).LogDirs[0])
	}
	d := loadHCL(t, doubled(""))
	p := planOf(d, s)
	for _, a := range change(t, p, "t").Assignments {
		if !reflect.DeepEqual(state.ReplicaDirs(a.LogDirs), state.ReplicaDirs{{Broker: 1, Path: "/a"}}) {
			t.Errorf("partition %d goes to %v, want /a", a.Partition, a.LogDirs)
		}
	}
	if got := codesAmong(p, "bytes_uneven", "disk_will_fill"); got != "" {
		t.Errorf("got %s, want no warning", got)
	}
	s.FixedLogDirs = true
	mentions(t, diagnostic(t, planOf(d, s), "bytes_uneven"), `Log dir "/b" of broker 1`)
}

func TestABalanceThatFillsSmallDisksPrintsWeights(t *testing.T) {
	live := withSize(topic("t", slices.Concat(times(20, 1), times(50, 2))...), 60)
	s := withDisks(cluster(2, 0, live), 2000, 5000)
	for _, p := range s.Partitions {
		p.WriteRate, p.ReadRate = state.KnownRate(100_000), state.KnownRate(100_000)
	}
	const files = "topic \"t\" {}\nbalance {}\n"
	lines := diagnostic(t, planOf(loadHCL(t, files), s), "bytes_uneven").Remedies[0].Declare
	if lines != "broker \"1\" { weight = 2 }\nbroker \"2\" { weight = 5 }" {
		t.Errorf("got %q, want the weights 2 and 5", lines)
	}
	if p := planOf(loadHCL(t, files+lines), s); !p.Empty() || reports(p, "bytes_uneven") {
		t.Errorf("with the weights, got %+v and %v, want no change", p.Summary, codes(p))
	}
}

func TestAPlanAdvisesCuttingTheRetentionBeforeCopying(t *testing.T) {
	raised := func(key, value string) *config.Desired {
		return loadHCL(t, fmt.Sprintf("topic \"t\" {\nreplication_factor = 2\nconfig = { %q = %q }\n}", key, value))
	}
	const advice = `the lower retention of topic "t" first`
	for key, value := range map[string]string{state.RetentionMs: "1h", state.RetentionBytes: "1GB"} {
		d := raised(key, value)
		mentions(t, diagnostic(t, planOf(d, twoHalves(70, 70)), "disk_full"), "apply "+advice)
		refused := merged(d, twoHalves(70, 70),
			plans.TopicKey("t", plans.FieldReplicationFactor, ""), plans.TopicKey("t", plans.FieldConfig, key))
		mentions(t, diagnostic(t, refused, "disk_full"), "merge "+advice)
	}
	for key, value := range map[string]string{state.RetentionMs: "6d", state.RetentionBytes: "1TB"} {
		full := diagnostic(t, planOf(raised(key, value), twoHalves(70, 70)), "disk_full")
		assert.NotContains(t, full.Detail, advice, "%s = %s deletes little", key, value)
	}
}
