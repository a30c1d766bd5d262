package e2e

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/planner/plans"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// These tests make the same edit on clusters that differ only in their state. The title must tell them apart.

// writtenFor returns a scene whose topic "jobs" has got ten records of 1 kB per second for some days. It keeps records
// for 30 days.
func writtenFor(days float64, more ...func(*state.Snapshot, *state.Topic, *state.Partition)) scene {
	return withJobs(func(s *state.Snapshot, t *state.Topic, p *state.Partition) {
		bytes := int64(days * 864e6)
		t.Config[state.RetentionMs] = state.ConfigValue{Value: thirtyDays, Source: state.SourceTopic}
		p.Size, p.Offsets.Latest, p.WriteRate = state.KnownSize(bytes), bytes/1000, state.KnownRate(min(bytes, 10_000))
		for _, change := range more {
			change(s, t, p)
		}
	})
}

func stopped(_ *state.Snapshot, _ *state.Topic, p *state.Partition) { p.WriteRate = state.KnownRate(0) }

func cutTo(key, value string) string {
	return topicWith("jobs", `ignore_config = ["*"]`,
		fmt.Sprintf("config = { %[1]q = %[2]q }\nallow_data_loss = { %[1]q = %[2]q }", key, value))
}

// title returns what a plan's last line says before it counts the changes.
func (r *remote) title(flags string) string {
	out := unwrapped(r.expect(exitDone, "plan "+flags).out)
	return regexp.MustCompile(`Plan: ([^;]*)`).FindStringSubmatch(out)[1]
}

func dateIn(days int) string { return time.Now().UTC().AddDate(0, 0, days).Format(time.DateOnly) }

func TestATitleSaysHowMuchIsDeleted(t *testing.T) {
	t.Parallel()
	byAge, bySize := cutTo(state.RetentionMs, "7d"), cutTo(state.RetentionBytes, "3GB")
	inherits := func(_ *state.Snapshot, t *state.Topic, _ *state.Partition) { delete(t.Config, state.RetentionMs) }
	isTiered := func(_ *state.Snapshot, t *state.Topic, p *state.Partition) { tiered(t, p, 0) }
	const plain, today = "deletes data", "can delete data (none on TODAY)"
	for name, c := range map[string]struct {
		scene                   scene
		hcl, live, saved, entry string
	}{
		"old records": {
			writtenFor(26), byAge, "deletes data (about 17 GB)", plain, "up to 17.3 million of 22.5 million records (about 17 GB)",
		},
		"records that expire within a day": {
			writtenFor(6.5), byAge, plain, plain, "of 5.62 million records at first (an unknown part of 5.6 GB)",
		},
		"young records": {
			writtenFor(2), byAge, "can delete data (none before LATER)", "can delete data (none before LATER)",
			"no record before LATER",
		},
		"no records": {writtenFor(0), byAge, today, today, "no record on TODAY"},
		"a large log": {
			writtenFor(10), bySize, "deletes data (up to 5.64 GB)", "deletes data (up to 5.64 GB)",
			"up to 5.64 GB of 8.6 GB (about 5.64 million records), then 864 MB a day",
		},
		"a log just above the limit": {
			writtenFor(3.5), bySize, "deletes data (up to 24 MB, then 864 MB a day)",
			"deletes data (up to 24 MB, then 864 MB a day)", "up to 24 MB of 3.0 GB",
		},
		"a small deletion beside a cut that is due soon": {
			writtenFor(2), byAge + `absent_topic "orders" { max_bytes = "1GB" }`, "deletes data (about 4.0 MB, more from LATER)",
			"deletes data (about 4.0 MB, more from LATER)", "no record before LATER",
		},
		"a small log":                   {writtenFor(1), bySize, today, today, "no record on TODAY"},
		"a log that soon has the limit": {writtenFor(3), bySize, plain, plain, "an unknown part of 2.6 GB"},
		"a deletion": {
			writtenFor(2, stopped), deleteJobs, "deletes data (about 1.7 GB)", "deletes data (about 1.7 GB)",
			"up to 1.73 million records (1.7 GB)",
		},
		"the deletion of an empty topic": {writtenFor(0), deleteJobs, today, today, "no record on TODAY"},
		"a tiered topic":                 {writtenFor(2, stopped, isTiered), deleteJobs, plain, plain, ""},
		"a default": {
			writtenFor(5, inherits), defaultRetention("3d"), "deletes data (about 2.6 GB)", plain, "up to 2.6 million of",
		},
	} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, c.scene, func(r *remote) {
				dates := strings.NewReplacer("TODAY", dateIn(0), "LATER", dateIn(5))
				r.declareOnly(c.hcl)
				assert.Equal(t, dates.Replace(c.live), r.title(""))
				assert.Equal(t, dates.Replace(c.saved), r.title("-snapshot "+r.saveSnapshot()), "from a snapshot")
				out := unwrapped(r.expect(exitDone, "plan", "(cannot be undone)", dates.Replace(c.entry)).out)
				assert.Equal(t, c.entry != "", strings.Contains(out, "at stake:"), out)
				assert.NotRegexp(t, `in effect: [^(]*\([\d.]+ GB`, out, "a projection reads like another loss")
				checkSchema(t, schemaOf(t, "plan"), "the plan", r.run("plan -json").out)
			})
		})
	}
}

func TestAReadingThatIsOlderThanADayPromisesNothing(t *testing.T) {
	t.Parallel()
	onRemote(t, writtenFor(0), func(r *remote) {
		r.declareOnly(topicWith("jobs", `config = { "retention.ms" = "7d", "max.message.bytes" = 1000 }`, consentTo("7d")))
		file := r.saveSnapshot()
		require.Equal(t, "can delete data (none on "+dateIn(0)+")", r.title("-snapshot "+file))
		old := regexp.MustCompile(`"taken_at": *"[^"]*"`).ReplaceAllString(read(file), `"taken_at": "`+dateIn(-2)+`T00:00:00Z"`)
		require.NoError(t, os.WriteFile(file, []byte(old), 0o600))
		assert.Equal(t, "deletes data, affects clients", r.title("-snapshot "+file))
		assert.NotContains(t, r.run("plan -snapshot "+file).out, "at stake")
	})
}

func TestNoDecisionDependsOnAStake(t *testing.T) {
	t.Parallel()
	onRemote(t, writtenFor(26), func(r *remote) {
		r.declareOnly(cutTo(state.RetentionMs, "7d"))
		digest := func() string {
			var p plans.Plan
			require.NoError(t, json.Unmarshal([]byte(r.expect(exitDone, "plan -json").out), &p))
			return p.Digest
		}
		file, measured := filepath.Join(r.dir, "saved.plan"), digest()
		r.expect(exitDone, "plan -target topic.jobs:retention.ms -out "+file)

		r.InjectFault(sandbox.Fault{Key: kmsg.ListOffsets.Int16(), Code: kerr.KafkaStorageError.Code, Only: func(req kmsg.Request) bool {
			since := req.(*kmsg.ListOffsetsRequest).Topics[0].Partitions[0].Timestamp
			return since > 0 && time.Since(time.UnixMilli(since)) > 2*state.Day
		}})
		out := r.expect(exitDone, "plan", "an unknown part of 22 GB", "Plan: deletes data;").out
		assert.NotContains(t, out, "Warning")
		assert.Equal(t, measured, digest())
		r.expect(exitDone, "show "+file, "deletes data (about 17 GB)")
		require.NoError(t, r.Fill("jobs", 0, 30e9))
		r.expect(exitDone, "apply -auto-approve -config "+r.dir+" "+file, "1 config changed")
	})
}

func TestATitleSaysWhetherClientsAreAffected(t *testing.T) {
	t.Parallel()
	type change = func(*state.Snapshot, *state.Topic, *state.Partition)
	granted := func(name string, isPrefix bool) change {
		return func(s *state.Snapshot, _ *state.Topic, _ *state.Partition) {
			for _, op := range []state.Operation{state.OpRead, state.OpWrite} {
				acl := allowed("User:shop", op, state.OnTopic, name)
				acl.Prefixed = isPrefix
				s.Access.ACLs = append(s.Access.ACLs, acl)
			}
		}
	}
	prefix, exact := granted("jo", true), granted("jobs", false)
	behind := func(records int64) change {
		return func(_ *state.Snapshot, _ *state.Topic, p *state.Partition) {
			p.Offsets.Committed = map[string]int64{"billing": p.Offsets.Latest - records}
		}
	}
	member := func(_ *state.Snapshot, t *state.Topic, _ *state.Partition) { t.Members = map[string]int{"billing": 1} }
	table := func(_ *state.Snapshot, t *state.Topic, _ *state.Partition) {
		t.Config[state.CleanupPolicy] = state.ConfigValue{Value: "compact", Source: state.SourceTopic}
	}
	grow, compact := topicWith("jobs", `ignore_config = ["*"]`, "partitions = 2"), cutTo(state.CleanupPolicy, "compact")
	const inUse, affects, remaps = "deleted_topic_in_use", "affects clients", "remaps keys"
	for name, c := range map[string]struct {
		scene                   scene
		hcl, flags, code, title string
	}{
		"producers":             {writtenFor(2, prefix), deleteJobs, "", inUse, affects},
		"a member":              {writtenFor(2, stopped, behind(0), member), deleteJobs, "", inUse, affects},
		"unread records":        {writtenFor(2, stopped, behind(5)), deleteJobs, "", inUse, affects},
		"unmeasured traffic":    {writtenFor(2, stopped, prefix), deleteJobs, "-traffic none", inUse, affects},
		"a short measurement":   {writtenFor(2, stopped, prefix), deleteJobs, "-traffic 5s", inUse, affects},
		"old offsets":           {writtenFor(2, stopped, behind(0)), deleteJobs, "", inUse, ""},
		"a grant with its name": {writtenFor(2, stopped, exact), deleteJobs, "", inUse, ""},
		"an idle table":         {writtenFor(2, stopped, prefix, table), deleteJobs, "", inUse, ""},
		"only a prefix":         {writtenFor(2, stopped, prefix), deleteJobs, "", "", ""},

		"more partitions for old keys":    {writtenFor(2, stopped, prefix), grow, "", "keys_remapped", remaps},
		"more partitions for a new topic": {writtenFor(0, prefix), grow, "", "", ""},
		"compaction of a busy topic":      {writtenFor(2, prefix), compact, "", "keyless_records_refused", affects},
		"compaction with a rare writer":   {writtenFor(2, stopped, prefix), compact, "", "keyless_records_refused", ""},
		"compaction of a new topic":       {writtenFor(0, prefix), compact, "", "", ""},
	} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, c.scene, func(r *remote) {
				r.declareOnly(c.hcl)
				assert.Equal(t, c.title, regexp.MustCompile(affects+"|"+remaps).FindString(r.title(c.flags)))
				codes := regexp.MustCompile(inUse + "|keys_remapped|grown_topic_in_use|keyless_records_refused")
				assert.Equal(t, c.code, codes.FindString(r.run("plan "+c.flags).out))
			})
		})
	}
}

func TestANewPrefixNamesTheTopicsThatAreEasyToOverlook(t *testing.T) {
	t.Parallel()
	snap := given.WithACLs(sandbox.Empty(3, 1), readACL("User:bi", "pay-checked"), readACL("User:ops", "*"))
	var topics string
	for _, name := range []string{"pay-checked", "payroll", "shop.carts"} {
		snap.Topics, topics = append(snap.Topics, given.Topic(name, given.On(1, 2, 3))), topics+topicWith(name)
	}
	snap.Topics = append(snap.Topics, given.Topic("sum-store-changelog", given.On(1, 2, 3)))
	b := startBranch(t, snap)
	b.takeSnapshot()
	access := func(line string) string {
		return topics + "principal \"User:bi\" {\n groups = [\"bi\"]\n" + line + "\n}"
	}
	base := b.commit(access(`reads = ["pay-checked"]`))
	for line, want := range map[string]string{
		`reads = ["pay*"]`:                                    `gets Read on topic "payroll"`,
		`owns = ["pay-*"]`:                                    `gets All on topic "pay-checked"`,
		`reads = ["pay-*"]`:                                   "",
		`reads = ["pay-checked*", "shop*"]`:                   "",
		`reads = ["pay-checked"]` + "\n" + `owns = ["sum-*"]`: "",
	} {
		b.commit(access(line))
		out := unwrapped(b.ballast(exitDone, "", "plan", "-base", base, "-snapshot", b.snapshotFile()))
		assert.Contains(t, out, want, line)
		assert.Equal(t, want != "", strings.Contains(out, "Plan: grants wide access"), out)
		assert.NotContains(t, out, "revoke", line)
		assert.NotContains(t, out, "wide_access", line)
	}
	b.commit(access(`reads = ["pay-x*"]`))
	b.ballast(exitDone, "Plan: revokes access", "plan", "-base", base, "-snapshot", b.snapshotFile())
}

func TestAResultSaysThatATopicWasDeletedAlthoughAClientCreatesItAgain(t *testing.T) {
	b := newBranch(t, topicA)
	client, err := kgo.NewClient(kgo.SeedBrokers(b.box.Bootstrap()...))
	require.NoError(t, err)
	defer client.Close()
	b.box.InjectFault(sandbox.Fault{Key: kmsg.DeleteTopics.Int16(), Rewrite: func(kmsg.Response) {
		_, err := kadm.NewClient(client).CreateTopic(t.Context(), 1, 1, nil, "a")
		assert.NoError(t, err)
	}})
	merge := b.commit(`absent_topic "a" { max_bytes = "1GB" }`)
	b.expectResults(b.reportingJob(exitPartWay), results{merge: "\\*\\*Deleted\\*\\* `a`"})
	assert.Contains(t, b.apply(exitPartWay, "it exists again", "topic.a"), "1 topic deleted")
}
