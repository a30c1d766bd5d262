package e2e

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
)

const (
	liveCluster = `cluster "lab" { bootstrap = ["` + forwardedPort + `"] }` + "\n"
	deleteJobs  = `
		absent_topic "jobs" {
			max_bytes = "1TB"
			allow_remote = true
		}`
	moveJobs = `
		topic "jobs" {
			ignore_config = ["*"]
			replicas { pin = { 0 = [1, 2, 4] } }
		}`
)

// withJobs returns a scene whose first topic is "jobs". Its only partition has 4,000 records of 10 kB.
func withJobs(change func(*state.Snapshot, *state.Topic, *state.Partition)) scene {
	return scene{before: func(o *sandbox.Options) {
		jobs := given.Topic("jobs", given.On(1, 2, 3))
		p := &jobs.Partitions[0]
		p.Size, p.Offsets = state.KnownSize(40e6), &state.Positions{Latest: 4000}
		change(o.Snapshot, &jobs, p)
		o.Snapshot.Topics = slices.Insert(o.Snapshot.Topics, 0, jobs)
	}}
}

// tiered leaves only the last records of a partition of 10 kB records on its brokers.
func tiered(t *state.Topic, p *state.Partition, localRecords int64) {
	t.Config[state.RemoteStorage] = state.ConfigValue{Value: "true", Source: state.SourceTopic}
	p.Size, p.Offsets.Earliest = state.KnownSize(localRecords*10_000), p.Offsets.Latest-localRecords
}

func allowed(principal string, op state.Operation, kind state.ResourceKind, name string) state.ACL {
	return state.ACL{
		Principal: principal, Kind: kind, Name: name, Operation: op, Host: state.Wildcard,
	}
}

func (r *remote) declareOnly(hcl string) {
	require.NoError(r, os.WriteFile(filepath.Join(r.dir, "main.hcl"), []byte(liveCluster+hcl), 0o600))
}

func (r *remote) saveSnapshot() (file string) {
	file = filepath.Join(r.dir, "snapshot.json")
	r.expect(exitDone, "snapshot -out "+file)
	return file
}

// findings returns what a plan says beyond its edits.
func (r *remote) findings(flags string) (lines []string) {
	var p plans.Plan
	require.NoError(r, json.Unmarshal([]byte(r.run("plan -json "+flags).out), &p))
	for _, d := range p.Diagnostics {
		lines = append(lines, fmt.Sprint(d.Severity, " ", d.Code, ": ", d.Summary, ". ", d.Detail))
	}
	for _, c := range p.Changes {
		lines = append(lines, c.Topic+" "+c.InEffect)
	}
	for _, c := range p.Values {
		lines = append(lines, c.Address()+" "+c.Values[0].InEffect)
	}
	return lines
}

// everyEdit has a configuration for each kind of edit to a cluster of randomUsers.
func everyEdit() []string {
	edits := []string{
		deleteJobs,
		`absent_topic "jobs" { allow_remote = true }`,
		`absent_topic "missing" {}`,
		`
			unmanaged { replicas = "place" }
			balance { by = ["disk"] }`,
		moveJobs,
		`
			topic "jobs" {
				ignore_config = ["*"]
				partitions = 3
			}`,
		`
			topic "jobs" {
				ignore_config = ["*"]
				replication_factor = 4
			}`,
		`
			topic "jobs" {
				ignore_config = ["*"]
				replication_factor = 2
			}`,
		`topic "jobs" {}`,
		`
			topic "new" {
				partitions = 4
				replication_factor = 3
			}`,
		`
			topic "new" {
				partitions = 4
				replication_factor = 3
				config = { "retention.bytes" = "300GB" }
			}`,
		`
			unmanaged { replicas = "drain" }
			broker "1" { drain = true }`,
		`broker "1" { leaders = false }`,
		`principal "User:shop" {}`,
		`principal "User:new" { reads = ["jobs", "orders"] }`,
		`absent_principal "User:worker" {}`,
		`quota "User:shop" { producer_byte_rate = "1kB/s" }`,
		`quota "User:worker" { consumer_byte_rate = "1kB/s" }`,
		`quota "User:Shop" { request_percentage = 50 }`,
		`
			quota "all" {
				principal = "*"
				request_percentage = 0.01
			}`,
	}
	for _, config := range [][2]string{
		{"retention.ms", "1h"}, {"retention.ms", "300d"}, {"retention.bytes", "1GB"}, {"retention.bytes", "9TB"},
		{"segment.bytes", "2GB"}, {"segment.ms", "1h"}, {"cleanup.policy", "compact"}, {"min.insync.replicas", "3"},
		{"max.message.bytes", "1000"}, {"max.message.bytes", "9MB"}, {"compression.type", "uncompressed"},
		{"compression.type", "lz4"},
		{"message.timestamp.type", "LogAppendTime"}, {"message.timestamp.before.max.ms", "1h"},
	} {
		known, _ := state.TopicConfigNamed(config[0])
		defaults := map[string]string{state.MinISRConfig: "1", known.Broker: config[1]}
		text, _ := json.Marshal(defaults)
		edits = append(edits,
			fmt.Sprintf(`
				topic "jobs" {
					ignore_config = ["remote.*"]
					config = { %q = %q }
				}`, config[0], config[1]),
			fmt.Sprintf("broker_defaults { config = %s }", text))
	}
	return edits
}

// randomUsers returns a scene in which "jobs" has random traffic, groups and ACLs, beside a growing topic.
func randomUsers(seed uint64) scene {
	random := rand.New(rand.NewPCG(seed, 0))
	often := func() bool { return seed == 0 || random.IntN(3) > 0 }
	return withJobs(func(s *state.Snapshot, jobs *state.Topic, p *state.Partition) {
		orders := &s.Topics[0].Partitions[random.IntN(4)]
		orders.Size, orders.WriteRate = state.KnownSize(200e9), state.KnownRate(2e6)
		p.Size, p.Offsets.Latest, p.Offsets.Committed = state.KnownSize(100e9), 10e6, map[string]int64{}
		if often() {
			p.WriteRate, p.ReadRate = state.KnownRate(1e6), state.KnownRate(1e6)
			p.Offsets.Committed["billing"] = 2e6 + random.Int64N(8e6)
		}
		if often() {
			jobs.ShareGroups, p.Offsets.Committed["workers"] = []string{"workers"}, 9e6
		}
		if often() {
			jobs.Members = map[string]int{"tail": 2, "workers": 1}
		}
		if often() {
			s.Access.ACLs = state.SortedACLs([]state.ACL{
				allowed("User:shop", state.OpWrite, state.OnTopic, "jobs"),
				allowed("User:worker", state.OpRead, state.OnTopic, "jobs"),
				allowed("User:worker", state.OpRead, state.OnGroup, "workers"),
			})
		}
		if often() {
			jobs.Config[state.RetentionBytes] = state.ConfigValue{Value: "100000000000", Source: state.SourceStatic}
			s.Topics[0].Config[state.RetentionBytes] = state.ConfigValue{Value: "-1", Source: state.SourceTopic}
		}
		if !often() {
			tiered(jobs, p, 1e5)
		}
	})
}

func TestALivePlanFindsWhatASnapshotFinds(t *testing.T) {
	t.Parallel()
	clusters := slow.Size[uint64](1, 8)
	for seed := range clusters {
		onRemote(t, randomUsers(seed), func(r *remote) {
			file := r.saveSnapshot()
			for _, hcl := range everyEdit() {
				r.declareOnly(hcl)
				saved := r.findings("-snapshot " + file)
				assert.Equal(t, saved, r.findings(""), "seed %d, %s", seed, hcl)
			}
		})
	}
}

func TestALivePlanReadsOnlyWhatItsEditsNeed(t *testing.T) {
	t.Parallel()
	type reads struct{ Offsets, Groups bool }
	onRemote(t, randomUsers(0), func(r *remote) {
		for hcl, want := range map[string]reads{
			`topic "jobs" {}`:                {},
			`broker "1" { leaders = false }`: {},
			`topic "jobs" { config = { "max.message.bytes" = "9MB", "min.insync.replicas" = 2 } }`: {},
			moveJobs:   {Offsets: true},
			deleteJobs: {Offsets: true, Groups: true},
		} {
			r.declareOnly(hcl)
			r.ForgetRequests()
			r.expect(exitDone, "plan")
			got := reads{r.Loads()[kmsg.ListOffsets.Int16()].Requests > 0, r.Loads()[kmsg.OffsetFetch.Int16()].Requests > 0}
			assert.Equal(t, want, got, hcl)
		}
	})
}

func TestShareGroupsAndActiveMembersAreUsers(t *testing.T) {
	t.Parallel()
	onRemote(t, withJobs(func(_ *state.Snapshot, jobs *state.Topic, p *state.Partition) {
		jobs.ShareGroups, p.Offsets.Committed = []string{"workers"}, map[string]int64{"workers": 2100}
		jobs.Members = map[string]int{"tail": 2}
	}), func(r *remote) {
		r.declareOnly(deleteJobs)
		r.expect(exitDone, "plan", `"workers" (share group, 1,900 records behind)`, `"tail" (2 members, no offsets)`)
		r.expect(exitDone, "topics -full", "workers, tail")
		r.expect(exitDone, "topics -idle", "1 topic,")
		checkSchema(t, schemaOf(t, "topics"), "the topics", r.run("topics -json").out)
		checkSchema(t, schemaOf(t, "snapshot"), "the snapshot", read(r.saveSnapshot()))
		for _, key := range []kmsg.Key{
			kmsg.DescribeGroups, kmsg.DescribeShareGroupOffsets, kmsg.DescribeACLs, kmsg.ListOffsets,
		} {
			remove := r.InjectFault(sandbox.Fault{Key: key.Int16(), Code: kerr.ClusterAuthorizationFailed.Code})
			r.expect(exitDone, "plan", "Cannot read the")
			remove()
		}
	})
}

func TestAShareGroupIsBehindOnlyByWhatItHasNotAcknowledged(t *testing.T) {
	t.Parallel()
	for lag, isWarned := range map[int64]bool{0: false, 1: true} {
		t.Run(fmt.Sprint("lag=", lag), func(t *testing.T) {
			onRemote(t, withJobs(func(_ *state.Snapshot, jobs *state.Topic, p *state.Partition) {
				jobs.ShareGroups, p.Offsets.Committed = []string{"workers"}, map[string]int64{"workers": 2100}
				p.Offsets.Acknowledged = map[string]int64{"workers": 1900 - lag}
			}), func(r *remote) {
				r.declareOnly(`topic "jobs" {
					config          = { "retention.ms" = "1m" }
					allow_data_loss = true
				}`)
				file := r.saveSnapshot()
				checkSchema(t, schemaOf(t, "snapshot"), "the snapshot", read(file))
				for _, source := range []string{"", " -snapshot " + file} {
					assert.Regexp(t, fmt.Sprintf(`workers \(share group\) +0 +%d\n`, lag), r.run("topics -topic jobs"+source).out)
					plan := r.expect(exitDone, "plan"+source).out
					assert.Equal(t, isWarned, strings.Contains(plan, "unread_records_deleted"), plan)
				}
			})
		})
	}
}

func TestADeletionCountsRemoteRecords(t *testing.T) {
	t.Parallel()
	for localRecords, want := range map[int64]string{
		30: "size 300 kB on the brokers, and about 39 MB in tiered storage",
		0:  "size 0 B on the brokers, and 3,900 records of unknown size in tiered storage",
	} {
		t.Run(fmt.Sprintf("localRecords=%v", localRecords), func(t *testing.T) {
			onRemote(t, withJobs(func(_ *state.Snapshot, jobs *state.Topic, p *state.Partition) {
				tiered(jobs, p, localRecords)
				p.Offsets.Start, p.Offsets.Committed = new(int64(100)), map[string]int64{"asleep": 110}
			}), func(r *remote) {
				checkSchema(t, schemaOf(t, "topics"), "the topics", r.run("topics -json").out)
				r.declareOnly(`absent_topic "jobs" { allow_remote = true }`)
				r.expect(exitError, "plan", "will not be deleted", "max_bytes")
				r.declareOnly(deleteJobs)
				r.expect(exitDone, applyAskingFor("topic.jobs"), want, `"asleep" (3,890 records behind)`, "1 topic deleted")
			})
		})
	}
}

func TestAMoveWithoutALocalRecordNamesItsCure(t *testing.T) {
	t.Parallel()
	onRemote(t, withJobs(func(_ *state.Snapshot, jobs *state.Topic, p *state.Partition) { tiered(jobs, p, 0) }),
		func(r *remote) {
			const cure = "--broker 4 --add-config " + state.SkipTieredConfig + "=false"
			r.setConfig(state.BrokerResource, "", state.SkipTieredConfig, "true")
			r.declareOnly(moveJobs + "\napply { stall_timeout = \"10s\" }")
			r.expect(exitDone, "plan", "move will not end", cure)
			o := r.run("apply -auto-approve")
			assert.Equal(t, exitPartWay, o.code, "apply should stop, and name the cause\n%s", o)
			assert.Contains(t, o.String(), "waits for a local one", "apply should stop, and name the cause")
			r.setConfig(state.BrokerResource, "4", state.SkipTieredConfig, "false")
			r.expect(exitDone, "apply -auto-approve")
		})
}

func TestStatusSamplesANearlyFullDisk(t *testing.T) {
	t.Parallel()
	onRemote(t, withJobs(func(s *state.Snapshot, _ *state.Topic, p *state.Partition) {
		p.Size, p.WriteRate, p.Offsets = state.KnownSize(6e9), state.KnownRate(10_000), nil
		s.Brokers[1].LogDirs[0].Usable = state.KnownSize(32e9)
	}), func(r *remote) {
		require.NoError(r, r.Traffic("jobs", 0, 40e6))
		time.Sleep(10 * time.Second) // The clock is simulated.
		r.expect(exitDone, "status", "fill up in 13 minutes", `"jobs" (40 MB/s)`, "the last seconds")
	})
}

func TestAPlanShowsTheLimitsInEffect(t *testing.T) {
	t.Parallel()
	s := randomUsers(0)
	onRemote(t, s, func(r *remote) {
		r.declareOnly(`topic "jobs" { config = { "retention.ms" = "30d" } }`)
		r.expect(exitDone, "plan", "keeps records for only 28 hours", "-> 28 hours (100 GB, by retention.bytes) at 1.0 MB/s")
		checkSchema(t, schemaOf(t, "plan"), "the plan", r.run("plan -json").out)

		const all = `
			quota "all" {
				principal = "*"
				producer_byte_rate = "100kB/s"
			}
		`
		r.declareOnly(all)
		r.expect(exitDone, "plan", "below the traffic", `"User:shop" uses up to 1.0 MB/s ("jobs")`)
		r.declareOnly(all + `quota "User:shop" { producer_byte_rate = "50MB/s" }`)
		o := r.expect(exitDone, "apply -auto-approve", "no limit -> 50 MB/s; by its ACLs")
		assert.NotContains(t, o.out, "below the traffic", "a default should not throttle a principal with its own quota")
		r.declareOnly(all + `quota "User:shop" {}`)
		r.expect(exitDone, "plan", `falls from 50 MB/s to 100 kB/s (from quota "User:*")`, "in effect: 50 MB/s -> 100 kB/s")
		checkSchema(t, schemaOf(t, "plan"), "the plan", r.run("plan -json").out)

		r.declareOnly(`quota "User:Shop" { request_percentage = 50 }`)
		r.expect(exitDone, "plan", `Did you mean "User:shop"?`)
	})
}

func TestTheSpaceOfADeletedTopicComesBackAfterAMinute(t *testing.T) {
	t.Parallel()
	onRemote(t, withJobs(func(s *state.Snapshot, _ *state.Topic, _ *state.Partition) {
		s.Brokers[0].LogDirs[0].Usable = state.KnownSize(1000)
	}), func(r *remote) {
		r.declareOnly(localJournalBlock + deleteJobs + `
			topic "orders" {
				min_insync_replicas = 2
				replication_factor = 4
			}`)
		o := r.run(applyAskingFor("topic.jobs"))
		assert.Equal(t, exitDone, o.code, "%s", o)
		assert.GreaterOrEqual(t, o.took, time.Minute)
		assert.Contains(t, o.out, "Warning: The log dir")
	})
}

func TestAQuietSampleDoesNotHideProducers(t *testing.T) {
	t.Parallel()
	onRemote(t, withJobs(func(_ *state.Snapshot, jobs *state.Topic, p *state.Partition) { tiered(jobs, p, 30) }),
		func(r *remote) {
			r.declareOnly(
				`topic "jobs" { config = { "remote.storage.enable" = true, "message.timestamp.before.max.ms" = "1h" } }`)
			r.expect(exitDone, "plan", "will refuse records")
		})
}
