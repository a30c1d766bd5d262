package e2e

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
)

// onlyUnused returns the example policy about deletions, which exempts the topics in an HCL list.
var onlyUnused = hcltext.OnlyUnused

// failingGroup makes the offsets of one group unreadable.
func failingGroup(name string, err *kerr.Error) sandbox.Fault {
	return sandbox.Fault{Key: kmsg.OffsetFetch.Int16(), Rewrite: func(resp kmsg.Response) {
		groups := resp.(*kmsg.OffsetFetchResponse).Groups
		for i := range groups {
			if groups[i].Group == name {
				groups[i].ErrorCode, groups[i].Topics = err.Code, nil
			}
		}
	}}
}

func TestOneUnreadableGroupHidesNoOther(t *testing.T) {
	t.Parallel()
	for _, err := range []*kerr.Error{
		kerr.GroupAuthorizationFailed, kerr.UnknownServerError, kerr.CoordinatorLoadInProgress,
	} {
		t.Run(err.Message, func(t *testing.T) {
			onRemote(t, withJobs(func(_ *state.Snapshot, jobs *state.Topic, p *state.Partition) {
				p.Offsets.Committed = map[string]int64{"a": 1, "b": 10, "c": 10, "d": 10, "e": 10}
				jobs.Members = map[string]int{"tail": 2}
			}), func(r *remote) {
				r.InjectFault(failingGroup("a", err))
				r.declareOnly(deleteJobs)
				says := []string{`Cannot read the offsets of group "a"`, `"b" (3,990`, `"e" (3,990`, `"tail" (2 members`}
				r.expect(exitDone, "plan", says...)
				r.expect(exitDone, "plan -snapshot "+r.saveSnapshot(), says...)
				r.expect(exitDone, "topics -full", "b, c, d, e, tail", says[0])
			})
		})
	}
}

// withOffsetsOn4 returns a scene with an idle topic "jobs", in which only broker 4 stores some groups.
func withOffsetsOn4() scene {
	return withJobs(func(s *state.Snapshot, _ *state.Topic, _ *state.Partition) {
		s.Topics = append([]state.Topic{given.Topic("__consumer_offsets", given.On(1), given.On(4))}, s.Topics...)
	})
}

func TestAnOfflineOffsetsPartitionMakesTheGroupsIncomplete(t *testing.T) {
	t.Parallel()
	const says = "a partition of __consumer_offsets is offline"
	onRemote(t, withOffsetsOn4(), func(r *remote) {
		r.declareOnly(deleteJobs + onlyUnused("[]"))
		r.expect(exitDone, "plan")
		r.perform(steps(stopping(4)))
		r.expect(exitError, "plan", says, "exempt the topic by its name")
		r.expect(exitError, "plan -snapshot "+r.saveSnapshot(), says)
		r.expect(exitDone, "topics", says)
		r.expect(exitDone, "topics -idle", "Left out")
		r.declareOnly("")
		r.expect(exitDone, "consumers -group *", says)
	})
}

func TestAHiddenOffsetsTopicMattersOnlyAfterAFailure(t *testing.T) {
	t.Parallel()
	hide := sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(resp kmsg.Response) {
		if m := resp.(*kmsg.MetadataResponse); len(m.Topics) == 1 && *m.Topics[0].Topic == "__consumer_offsets" {
			m.Topics = []kmsg.MetadataResponseTopic{{Topic: m.Topics[0].Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		}
	}}
	for name, fail := range map[string]remoteAction{
		"a broker": stopping(4), "a disk": func(r *remote) { require.NoError(r, r.FailLogDir(4, "")) },
	} {
		t.Run(name, func(t *testing.T) {
			onRemote(t, withOffsetsOn4(), func(r *remote) {
				r.InjectFault(hide)
				r.declareOnly(deleteJobs + onlyUnused("[]"))
				assert.NotContains(t, r.expect(exitDone, "plan").String(), "group")
				r.perform(steps(fail))
				r.expect(exitError, "plan", "grant Describe on __consumer_offsets")
			})
		})
	}
}

// pendingDeletion returns a branch whose job has kept the idle topic "jobs", because it cannot list the groups.
func pendingDeletion(t *testing.T) (b *branch, endFault func()) {
	t.Parallel()
	o := sandbox.Options{Snapshot: sandbox.Empty(3, 1)}
	withJobs(func(*state.Snapshot, *state.Topic, *state.Partition) {}).before(&o)
	b = startBranch(t, o.Snapshot)
	b.commit(onlyUnused("[]"))
	b.job(exitDone, "", "-since", "HEAD")
	endFault = b.box.InjectFault(sandbox.Fault{Key: kmsg.ListGroups.Int16(), Code: kerr.UnknownServerError.Code})
	b.propose(exitError, "may affect clients", onlyUnused("[]")+deleteJobs, "-format", "markdown")
	out := strings.Join(strings.Fields(b.job(exitPartWay, "")), " ")
	assert.Contains(t, out, "ballast cannot read the consumer groups")
	assert.Contains(t, out, "exempt the topic by its name")
	require.NotNil(t, b.box.Snapshot().Topic("jobs"))
	return b, endFault
}

func TestAHeldDeletionRunsOnceTheFactsAreBack(t *testing.T) {
	b, endFault := pendingDeletion(t)
	b.merge(exitDone, "1 topic created", onlyUnused("[]")+deleteJobs+"\n"+topicC)
	require.NotNil(t, b.box.Snapshot().Topic("jobs"))
	endFault()
	b.job(exitDone, "1 topic deleted")
}

func TestTheReviewThatReleasesAHeldDeletionMayAffectClients(t *testing.T) {
	b, _ := pendingDeletion(t)
	b.propose(exitDone, "may affect clients", onlyUnused(`["jobs"]`)+deleteJobs, "-format", "markdown")
	b.job(exitDone, "1 topic deleted")
}

func TestAnIgnoredWarningOfUnknownClientsLeavesTheTitleCalm(t *testing.T) {
	t.Parallel()
	onRemote(t, withOffsetsOn4(), func(r *remote) {
		r.perform(steps(stopping(4)))
		r.declareOnly(deleteJobs)
		assert.NotContains(t, r.expect(exitDone, "plan -format markdown", "may affect clients").out, "affects clients")
		r.declareOnly(deleteJobs + "\n" + `ignore_warning "clients_unknown" {}`)
		assert.NotContains(t, r.expect(exitDone, "plan -format markdown").out, "affect")
	})
}
