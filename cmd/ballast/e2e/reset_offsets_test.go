package e2e

import (
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/test/slow"
	"ballast/test/wait"
	"ballast/workflow"
	"ballast/workflow/offsets"
	"ballast/workflow/report/groups"
)

// offsetsLab has a cluster, and a working directory without a configuration.
type offsetsLab struct {
	*testing.T
	// box is nil on real Kafka.
	box       *sandbox.Sandbox
	bootstrap []string
	app       *kgo.Client
	admin     *kadm.Client
	dir       string
}

func offsetsLabOn(t *testing.T, bootstrap []string) *offsetsLab {
	app, err := kgo.NewClient(kgo.SeedBrokers(bootstrap...), kgo.RecordPartitioner(kgo.ManualPartitioner()))
	require.NoError(t, err)
	t.Cleanup(app.Close)
	return &offsetsLab{T: t, bootstrap: bootstrap, app: app, admin: kadm.NewClient(app), dir: t.TempDir()}
}

// newOffsetsLab starts an embedded cluster. Both partitions of "orders" end at 100, and the second begins at 40. The
// group "app" is at 10 and 50. The group "late" is at 100 and 5, and "queue" is a share group.
func newOffsetsLab(t *testing.T, more ...state.Topic) *offsetsLab {
	orders := given.SizedTopic("orders", 1000, given.On(1), given.On(2))
	orders.ShareGroups = []string{"queue"}
	orders.Partitions[0].Offsets = &state.Positions{
		Latest: 100, Committed: map[string]int64{"app": 10, "late": 100, "queue": 90, "ballast-journal": 1},
		Acknowledged: map[string]int64{"queue": 4},
	}
	orders.Partitions[1].Offsets = &state.Positions{
		Earliest: 40, Latest: 100, Committed: map[string]int64{"app": 50, "late": 5},
	}
	snap := sandbox.Empty(3, 3)
	snap.Topics = append(more, orders)
	require.NoError(t, snap.Normalize())
	box := startChecked(t, sandbox.Options{Snapshot: snap, Speed: 1})
	l := offsetsLabOn(t, box.Bootstrap())
	l.box = box
	return l
}

// run runs a command in the lab's directory, and returns its output without line wraps.
func (l *offsetsLab) run(code int, line string) string {
	l.Helper()
	return unwrapped(l.output(code, line))
}

func (l *offsetsLab) output(code int, line string) string {
	l.Helper()
	cmd := exec.Command(os.Args[0], append(strings.Fields(line), "-bootstrap", strings.Join(l.bootstrap, ","))...)
	cmd.Dir = l.dir
	out, _ := cmd.CombinedOutput()
	require.Equal(l, code, cmd.ProcessState.ExitCode(), "%s\n%s", line, out)
	return string(out)
}

// reset resets a group without asking, and returns the output as it was printed.
func (l *offsetsLab) reset(code int, group, flags string) string {
	l.Helper()
	return l.output(code, "reset-offsets -auto-approve -group "+group+" "+flags)
}

// follow runs the command that an output prints after a purpose.
func (l *offsetsLab) follow(output, purpose string) {
	l.Helper()
	match := regexp.MustCompile(purpose + `: ballast (.*)`).FindStringSubmatch(output)
	require.NotNil(l, match, output)
	l.run(exitDone, match[1]+" -auto-approve")
}

// offsets returns a group's offsets in the first two partitions of "orders".
func (l *offsetsLab) offsets(group string) (list []int64) {
	l.Helper()
	found, err := l.admin.FetchOffsetsForTopics(l.Context(), group, "orders")
	require.NoError(l, err)
	return []int64{found["orders"][0].At, found["orders"][1].At}
}

func (l *offsetsLab) trim(partition int32, start int64) {
	l.Helper()
	deleted, err := l.admin.DeleteRecords(l.Context(), kadm.Offsets{"orders": {partition: {At: start}}})
	require.NoError(l, err)
	require.NoError(l, deleted.Error())
}

func (l *offsetsLab) files() []string {
	names, _ := filepath.Glob(filepath.Join(l.dir, "*"))
	return names
}

func (l *offsetsLab) report(flags string) (r groups.Report) {
	l.Helper()
	code, out, errOut := ballast(append(strings.Fields("groups -json "+flags), "-bootstrap", l.bootstrap[0], l.dir)...)
	require.Equal(l, exitDone, code, errOut)
	checkSchema(l.T, schemaOf(l.T, "groups"), "groups", out)
	require.NoError(l, json.Unmarshal([]byte(out), &r))
	return r
}

func TestGroupsSeparatesLagFromMissedRecords(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	assert.Regexp(t, `missed app classic Empty 0 orders 140 0 queue share Empty 0 orders up to 66 0 `+
		`no offset in 1 partition late classic Empty 0 orders 60 35\s*$`, l.run(exitDone, "groups"))
	assert.Contains(t, l.run(exitDone, "groups -group l*"), "orders-1 5 100 60 35")
	assert.Contains(t, l.run(exitDone, "topics -topic orders -traffic none"), "late 0 60 35")
	assert.Equal(t, groups.Partition{
		Topic: "orders", Partition: 1,
		Offset: new(int64(5)), End: new(int64(100)), Lag: new(int64(60)), Missed: new(int64(35)),
	}, l.report("-group late").Groups[0].Partitions[1])
	assert.Contains(t, l.run(exitError, "groups -group latte"), `Did you mean "late"?`)
}

func TestGroupsNeverShowsAnUnreadFigureAsZero(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	remove := l.box.InjectFault(sandbox.Fault{
		Key: kmsg.ListOffsets.Int16(), Brokers: given.On(2), Code: kerr.KafkaStorageError.Code,
	})
	out := l.run(exitDone, "groups -group app -group late")
	assert.Contains(t, out, "app classic Empty 0 orders at least 90 unknown")
	assert.Contains(t, out, "late classic Empty 0 orders unknown unknown")
	assert.Contains(t, out, "orders-1 50 unknown unknown unknown")
	assert.Contains(t, out, "KAFKA_STORAGE_ERROR")
	assert.Contains(t, unwrapped(l.reset(exitError, "app", "-to latest")), "cannot read its offsets from broker 2")
	remove()
	l.box.InjectFault(sandbox.Fault{Key: kmsg.OffsetFetch.Int16(), Code: kerr.GroupAuthorizationFailed.Code})
	assert.Contains(t, l.run(exitError, "groups -group app"), "app classic Empty unknown unknown unknown unknown")
	assert.Nil(t, l.report("-group a*").Groups[0].Lag)
	assert.Contains(t, l.run(exitError, "reset-offsets -group app -to latest -dry-run"), "--operation Describe --group app")
}

func TestAResetIsPlannedVerifiedAndUndone(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	assert.Contains(t, l.run(exitDone, "reset-offsets -group app -to 45 -dry-run"),
		"Plan: skips 35 records in 1 partition, reads 5 records again in 1 partition.")
	assert.Contains(t, l.run(exitError, "reset-offsets -group app -to 45"), "needs confirmation")
	assert.Contains(t, l.reset(exitDone, "app", "-shift 0"), "No changes.")
	assert.Empty(t, l.box.Writes())
	assert.Empty(t, l.files())

	out := l.reset(exitDone, "app", "-topic orders:0 -shift 1")
	assert.Contains(t, out, "orders-0   10 -> 11  skips 1 record\n")
	assert.Contains(t, out, "assign()")
	assert.Contains(t, out, "Verified")
	assert.NotContains(t, out, "make these counts too high")
	assert.Equal(t, []int64{11, 50}, l.offsets("app"))
	l.follow(out, "To undo the reset")
	assert.Equal(t, []int64{10, 50}, l.offsets("app"))
}

func TestAnUndoLeavesOffsetsThatAreDeleted(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	out := l.reset(exitDone, "late", "-to earliest")
	assert.Contains(t, unwrapped(out), "5 -> 40 leaves 60 records to read; 35 records missed")
	assert.Contains(t, unwrapped(out), "an undo would leave their new one: orders-1")
	l.follow(out, "To undo the reset")
	assert.Equal(t, []int64{100, 40}, l.offsets("late"))

	saved := regexp.MustCompile(`-from-file \S+`).FindString(l.reset(exitDone, "app", "-to latest"))
	l.trim(0, 20)
	out = l.reset(exitError, "app", saved)
	assert.Contains(t, out, "orders-0: offset 10 is out of the range 20 to 100")
	l.follow(out, "To reset only the other partitions")
	assert.Equal(t, []int64{100, 50}, l.offsets("app"))
}

func TestAResetByTimeCreatesAGroup(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t, given.WithOverrides(given.Topic("apps-store-changelog", given.On(1)), "cleanup.policy", "compact"))
	const topic = "apps-store-changelog"
	first := time.Now().Add(-150 * time.Minute)
	for i := range 3 {
		record := &kgo.Record{Topic: topic, Key: []byte("k"), Timestamp: first.Add(time.Duration(i) * time.Hour)}
		require.NoError(t, l.app.ProduceSync(t.Context(), record).FirstErr())
	}
	out := l.reset(exitDone, "apps", "-topic "+topic+" -back 2h")
	assert.Regexp(t, `^Group "apps" does not exist, and will be created. Did you mean "app"`, out)
	assert.Contains(t, unwrapped(out), "none -> 1 leaves up to 2 records to read")
	assert.Contains(t, out, "kafka-streams-application-reset")
	assert.Contains(t, out, "To undo the reset: ballast reset-offsets -group apps -delete")
	assert.NotContains(t, out, "assign()", "a consumer that commits would have created the group")
	assert.Contains(t, unwrapped(l.reset(exitDone, "apps", "-to 1900-01-01T00:00:00+02:00")),
		"1 -> 0 reads up to 1 record again; the log begins later")
	assert.Contains(t, unwrapped(l.reset(exitDone, "apps", "-to 2200-01-01T00:00:00Z")), "0 -> 3 skips 3 records")
}

func TestAResetIsRefusedBeforeItsFirstWrite(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	l.box.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(r kmsg.Response) {
		m := r.(*kmsg.MetadataResponse)
		m.Topics = append(m.Topics[:len(m.Topics):len(m.Topics)], kmsg.MetadataResponseTopic{
			Topic: new("lost"), Partitions: []kmsg.MetadataResponseTopicPartition{{Leader: -1, Replicas: []int32{3}}},
		})
	}})
	for flags, cause := range map[string]string{
		"app -to 39":                     "orders-1: offset 39 is out of the range 40 to 100",
		"app -shift 51":                  "orders-1: offset 101 is out of the range 40 to 100",
		"late -topic orders:1 -shift 40": "cannot shift, because the group's offset 5 is out of the range",
		"new -topic orders -shift 1":     "no offset to shift from",
		"app -to 2027-01-05T10:00:00":    "a time with its zone",
		"app -topic order -to 1":         `Did you mean "orders"?`,
		"app -topic orders:2 -to 1":      "only the partitions 0 to 1",
		"app -topic orders: -to 1":       "Invalid -topic",
		"app -topic lost -to latest":     "lost-0: it has no leader",
		"app -to 50 -shift 1":            "exactly one of",
		"app -group late -to 50":         "needs one group",
		"new -to 50":                     "does not exist",
		"a* -topic orders -to 50":        "does not exist",
		"ballast-journal -to 50":         "the lock of ballast's journal",
		"queue -delete":                  "kafka-share-groups",
		"ballast-journal -delete":        "the lock of ballast's journal",
		"ap -delete":                     `Did you mean "app"?`,
		"a* -delete":                     "does not exist",
		"app -delete -to 50":             "exactly one of",
		"app -delete=false":              "exactly one of",
		"app -delete -topic=":            "-topic",
		"app -delete -topic orders:2":    "only the partitions 0 to 1",
		"app -topic a/b -to 1":           "has characters other than",
		"queue -to 50":                   "kafka-share-groups",
	} {
		args := append(strings.Fields("reset-offsets -auto-approve -group "+flags), "-bootstrap", l.bootstrap[0], l.dir)
		code, _, errOut := ballast(args...)
		assert.Equal(t, exitError, code, flags)
		assert.Contains(t, unwrapped(errOut), cause, flags)
	}
	assert.Empty(t, l.box.Writes())
}

func TestMembersAreNamedAndStopAReset(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	member, err := kgo.NewClient(kgo.SeedBrokers(l.bootstrap...), kgo.ConsumerGroup("app"), kgo.ClientID("worker-7"),
		kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	require.NoError(t, err)
	t.Cleanup(member.Close)
	wait.Until(t, "the member reads", func() bool { return len(l.report("-group app").Groups[0].Partitions[0].Members) == 1 })
	assert.Contains(t, l.run(exitDone, "groups -group app"), "orders-0 10 100 90 0 worker-7 on 127.0.0.1")
	assert.Contains(t, unwrapped(l.reset(exitError, "app", "-to latest")), `client id "worker-7"`)
	assert.Contains(t, l.run(exitDone, "reset-offsets -group app -to latest -dry-run"), "has 1 member")
	assert.Empty(t, l.box.Requests(kmsg.OffsetCommit.Int16()))
}

func TestARefusedCommitLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	for refusal, advice := range map[*kerr.Error]string{
		kerr.UnknownMemberID:          `Group "app" has members`,
		kerr.GroupAuthorizationFailed: "--operation Read --group app",
		kerr.InvalidCommitOffsetSize:  "INVALID_COMMIT_OFFSET_SIZE",
	} {
		l.box.InjectFault(sandbox.Fault{Key: kmsg.OffsetCommit.Int16(), Code: refusal.Code, Times: 1})
		assert.Contains(t, unwrapped(l.reset(exitError, "app", "-to latest")), advice)
		assert.Empty(t, l.files())
	}
}

func TestACommitWithAnUnknownOutcomeIsReadBack(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	l.box.InjectFault(sandbox.Fault{Key: kmsg.OffsetCommit.Int16(), Code: kerr.RequestTimedOut.Code, Times: 1})
	assert.NotContains(t, l.reset(exitPartWay, "app", "-to latest"), "Verified")
	l.box.InjectFault(sandbox.Fault{Key: kmsg.OffsetCommit.Int16(), NoResponse: true, Times: 1})
	assert.Contains(t, l.reset(exitDone, "app", "-to latest"), "Verified")
	l.box.InjectFault(sandbox.Fault{Key: kmsg.OffsetCommit.Int16(), Code: kerr.NotCoordinator.Code, Times: 1})
	assert.Contains(t, l.reset(exitDone, "app", "-to earliest"), "Verified")
}

func TestAPartialResetIsFinishedWithAbsoluteOffsets(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	// The request is not carried out, but the response accepts the first partition.
	l.box.InjectFault(sandbox.Fault{
		Key: kmsg.OffsetCommit.Int16(), Times: 1, Code: kerr.TopicAuthorizationFailed.Code,
		Rewrite: func(r kmsg.Response) { r.(*kmsg.OffsetCommitResponse).Topics[0].Partitions[0].ErrorCode = 0 },
	})
	out := l.reset(exitPartWay, "app", "-shift 1")
	assert.Contains(t, out, "orders-0: still needs offset 11: accepted, but the offset is now 10")
	assert.Contains(t, out, "orders-1: still needs offset 51: TOPIC_AUTHORIZATION_FAILED")
	l.follow(out, "To reset the remaining partitions")
	l.follow(out, "To reset the remaining partitions")
	assert.Equal(t, []int64{11, 51}, l.offsets("app"))
}

func TestAnOffsetThatIsDeletedDuringTheCommitIsNamed(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	var hasCommitted atomic.Bool
	l.box.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Rewrite: func(r kmsg.Response) {
		switch r := r.(type) {
		case *kmsg.OffsetCommitResponse:
			hasCommitted.Store(true)
		case *kmsg.ListOffsetsResponse:
			if hasCommitted.Load() {
				r.Topics[0].Partitions[0].Offset = 100
			}
		}
	}})
	assert.Contains(t, l.reset(exitPartWay, "app", "-topic orders:0 -to 0"), "offset 0, which has just been deleted")
}

func TestAResetChecksItsPlanAgainAndSavesTheOffsetsFirst(t *testing.T) {
	for cause, meanwhile := range map[string]func(*offsetsLab){
		"offset 0 is out of the range 5 to 100": func(l *offsetsLab) { l.trim(0, 5) },
		"the offset has changed from 10 to 11":  func(l *offsetsLab) { l.reset(exitDone, "app", "-shift 1") },
		"it was deleted and created again": func(l *offsetsLab) {
			l.box.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(r kmsg.Response) {
				m := r.(*kmsg.MetadataResponse)
				m.Topics = slices.Clone(m.Topics)
				for i := range m.Topics {
					m.Topics[i].TopicID[0]++
				}
			}})
		},
		"Cannot save the old offsets": func(l *offsetsLab) {
			if os.Remove(l.dir) != nil {
				l.Skip("the working directory cannot be removed here")
			}
		},
	} {
		t.Run(cause, func(t *testing.T) {
			l := newOffsetsLab(t)
			t.Chdir(l.dir)
			options := workflow.Options{Dir: ".", Connect: workflow.ConnectFlags{Bootstrap: l.bootstrap}}
			reset, err := workflow.PlanReset(t.Context(), options, offsets.Request{Group: "app", To: offsets.Earliest{}}, false)
			require.NoError(t, err)
			defer reset.Close()
			meanwhile(l)
			l.box.ForgetRequests()
			_, err = reset.Apply(t.Context())
			require.ErrorContains(t, err, cause)
			assert.Empty(t, l.box.Writes())
		})
	}
}

func TestOnlyADryRunWorksWithoutReadOnTheTopic(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	l.box.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(r kmsg.Response) {
		m := r.(*kmsg.MetadataResponse)
		m.Topics = slices.Clone(m.Topics)
		for i := range m.Topics {
			m.Topics[i].AuthorizedOperations = 1 << kmsg.ACLOperationDescribe
		}
	}})
	l.box.InjectFault(sandbox.Fault{Key: kmsg.DescribeProducers.Int16(), Code: kerr.TopicAuthorizationFailed.Code})
	assert.Contains(t, l.run(exitDone, "reset-offsets -group app -to latest -dry-run"), "make these counts too high")
	assert.Contains(t, unwrapped(l.reset(exitError, "app", "-to latest")), "--operation Read --topic orders")
	assert.Empty(t, l.box.Writes())
}

func TestAResetNamesTheOtherGroupsOfItsFile(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	require.NoError(t, os.WriteFile(filepath.Join(l.dir, "all.csv"), []byte("App,orders,0,1\napp,orders,1,60\n"), 0o644))
	assert.Contains(t, l.reset(exitDone, "app", "-topic orders -from-file all.csv"), `lines for group "App"`)
	assert.Equal(t, []int64{10, 60}, l.offsets("app"))
	assert.Contains(t, l.reset(exitError, "app", "-topic orders:0 -from-file all.csv"), "the file has no offset for it")
}

func TestAResetHasOnlyTheCaveatsThatCanApply(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	assert.Regexp(t, `No changes.\s*$`, l.reset(exitDone, "app", "-shift 0"))
	out := l.reset(exitDone, "app", "-shift -1")
	assert.NotContains(t, out, "metadata")
	assert.NotContains(t, out, "last member left")

	member, err := kgo.NewClient(kgo.SeedBrokers(l.bootstrap...), kgo.ConsumerGroup("app"), kgo.ConsumeTopics("orders"),
		kgo.DisableAutoCommit())
	require.NoError(t, err)
	wait.Until(t, "the member reads", func() bool { return len(l.report("-group app").Groups[0].Partitions[0].Members) == 1 })
	member.Close()
	require.NoError(t, l.admin.CommitAllOffsets(t.Context(), "app",
		kadm.Offsets{"orders": {0: {Topic: "orders", At: 20, Metadata: "stream time"}}}))
	out = unwrapped(l.reset(exitDone, "app", "-shift -1"))
	assert.Contains(t, out, "clears the metadata that a consumer has stored with 1 offset")
	assert.Contains(t, out, "after the last member left")
	assert.NotContains(t, out, "assign()")
}

func TestAResetBesideAMovingCoordinatorSaysToRetry(t *testing.T) {
	slow.Test(t, "waits for the coordinator")
	t.Parallel()
	l := newOffsetsLab(t)
	l.box.InjectFault(sandbox.Fault{Key: kmsg.OffsetFetch.Int16(), Code: kerr.NotCoordinator.Code})
	assert.Contains(t, unwrapped(l.reset(exitError, "app", "-to latest")), "Retry in a minute")
}
