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

// twoHalves has topic t on broker 1, and topic u on broker 2. Each has ten partitions of the given gigabytes, and
// keeps them for a week. The disks have 1 TB.
func twoHalves(ofT, ofU int64) *state.Snapshot {
	s := given.Cluster(2, 0, withSize(topic("t", times(10, 1)...), ofT), withSize(topic("u", times(10, 2)...), ofU))
	return withPlainValues(withDisks(s, 1000, 1000))
}

func doubled(lines string) string {
	return `
		topic "t" {
			partitions = 20
			` + lines + `
		}
	`
}

func TestAddedPartitionsGoWhereTheyWillFit(t *testing.T) {
	for name, test := range map[string]struct {
		ofT, ofU int64
		hcl      string
		// want is how many of the ten added partitions broker 2 gets.
		want int
	}{
		"a large topic":       {ofT: 70, ofU: 70, hcl: doubled(""), want: 2},
		"nearly full disks":   {ofT: 88, ofU: 88, hcl: doubled(""), want: 0},
		"the source is tight": {ofT: 92, ofU: 85, hcl: doubled(""), want: 1},
		"a tiny topic":        {ofT: 1, ofU: 70, hcl: doubled(""), want: 10},
		"disks stay even":     {ofT: 10, ofU: 10, hcl: doubled(""), want: 10},
		"a longer retention":  {ofT: 10, ofU: 70, hcl: doubled(`config = { "retention.ms" = "49d" }`), want: 2},
		"a longer default": {
			ofT: 10, ofU: 70, hcl: doubled("") + defaultsBlock(`"log.retention.ms" = "49d"`, false), want: 2,
		},
		"a shorter retention": {ofT: 70, ofU: 70, hcl: doubled(`config = { "retention.ms" = "1h" }`), want: 10},
		"a compacted topic":   {ofT: 70, ofU: 70, hcl: doubled(`config = { "cleanup.policy" = "compact" }`), want: 10},
	} {
		t.Run(name, func(t *testing.T) {
			s := twoHalves(test.ofT, test.ofU)
			p := planOf(loadHCL(t, test.hcl), s)
			noErrors(t, p)
			assert.Equal(t, test.want, afterPlan(p, s).Loads()[2].Replicas-10)
			assert.Zero(t, p.Summary.ReplicasAdded)
			assert.False(t, reports(p, "bytes_uneven"))
		})
	}
}

// Moving the added partitions would cost nothing, but the small topic can even out the counts, too.
func TestABalanceLeavesAddedPartitionsWhereTheyFit(t *testing.T) {
	s := twoHalves(70, 70)
	s.Topics = append(s.Topics, withSize(topic("v", times(20, 1)...), 0))
	p := planOf(loadHCL(t, doubled("")+`
		topic "v" {}
		balance { by = ["disk", "replicas"] }`), s)
	assert.Empty(t, codesAmong(p, "bytes_uneven", "disk_will_fill"))
}

func TestAPlanWarnsIfAddedPartitionsMustFillADisk(t *testing.T) {
	p := planOf(loadHCL(t, doubled(`replicas { balance = "topic" }`)), twoHalves(70, 70))
	mentions(t, diagnostic(t, p, "bytes_uneven"), "Broker 2 will go from 70 to 105 %", `balance = "topic"`)
	mentions(t, diagnostic(t, p, "disk_will_fill"), "6 days", "lack 50 GB")
}

func TestAnExplanationNamesTheDiskThatAnAddedPartitionSpares(t *testing.T) {
	d, s := loadHCL(t, doubled("")), twoHalves(88, 88)
	why := explained(t, d, s, "t", 15).Replicas[0].Why
	assert.Contains(t, why, "88 % full, and that of broker 2 would be 92 % full, once the added partitions",
		"want the later use of both disks")
}

// Kafka would put all added partitions into /b, which has no replica, but little space.
func TestAddedPartitionsDoNotFillOneLogDir(t *testing.T) {
	s := given.Cluster(1, 0, withSize(topic("t", times(10, 1)...), 70))
	s.Broker(1).LogDirs = []state.LogDir{logDirAt("/a", 1000*gigabyte, 70), logDirAt("/b", 200*gigabyte, 70)}
	for _, p := range s.Partitions {
		putReplica(p, 1, s.Broker(1).LogDirs[0])
	}
	d := loadHCL(t, doubled(""))
	p := planOf(d, s)
	for _, a := range change(t, p, "t").Assignments {
		assert.Equal(t, state.ReplicaDirs{{Broker: 1, Path: "/a"}}, state.ReplicaDirs(a.LogDirs), "partition %d", a.Partition)
	}
	assert.Empty(t, codesAmong(p, "bytes_uneven", "disk_will_fill"))
	s.FixedLogDirs = true
	mentions(t, diagnostic(t, planOf(d, s), "bytes_uneven"), `Log dir "/b" of broker 1`)
}

func TestABalanceThatFillsSmallDisksPrintsWeights(t *testing.T) {
	live := withSize(topic("t", slices.Concat(times(20, 1), times(50, 2))...), 60)
	s := withDisks(given.Cluster(2, 0, live), 2000, 5000)
	for _, p := range s.Partitions {
		p.WriteRate, p.ReadRate = state.KnownRate(100_000), state.KnownRate(100_000)
	}
	const files = `
		topic "t" {}
		balance {}
	`
	lines := diagnostic(t, planOf(loadHCL(t, files), s), "bytes_uneven").Remedies[0].Declare
	assert.Equal(t, "broker \"1\" { weight = 2 }\nbroker \"2\" { weight = 5 }", lines)
	p := planOf(loadHCL(t, files+lines), s)
	assert.True(t, p.Empty(), "with the weights: %v", codes(p))
	assert.False(t, reports(p, "bytes_uneven"), "with the weights: %v", codes(p))
}

func TestAPlanAdvisesCuttingTheRetentionBeforeCopying(t *testing.T) {
	raised := func(key, value string) *config.Desired {
		return loadHCL(t, fmt.Sprintf(`
			topic "t" {
				replication_factor = 2
				config = { %q = %q }
			}`, key, value))
	}
	const advice = `the lower retention of topic "t" first`
	for key, value := range map[string]string{state.RetentionMs: "1h", state.RetentionBytes: "1GB"} {
		t.Run(key+"="+value, func(t *testing.T) {
			d := raised(key, value)
			mentions(t, diagnostic(t, planOf(d, twoHalves(70, 70)), "disk_full"), "apply "+advice)
			refused := merged(d, twoHalves(70, 70),
				plans.TopicKey("t", plans.FieldReplicationFactor, ""), plans.TopicKey("t", plans.FieldConfig, key))
			mentions(t, diagnostic(t, refused, "disk_full"), "merge "+advice)
		})
	}
	for key, value := range map[string]string{state.RetentionMs: "6d", state.RetentionBytes: "1TB"} {
		t.Run(key+"="+value, func(t *testing.T) {
			full := diagnostic(t, planOf(raised(key, value), twoHalves(70, 70)), "disk_full")
			assert.NotContains(t, full.Detail, advice, "this limit deletes little")
		})
	}
}
