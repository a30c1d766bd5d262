package e2e

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/given"
	"ballast/workflow"
	"ballast/workflow/offsets"
)

// readTopic returns a topic whose one partition ends at 500, with the groups' offsets and members.
func readTopic(name string, committed map[string]int64, members map[string]int) state.Topic {
	t := given.SizedTopic(name, 1000, given.On(1))
	t.Members, t.Partitions[0].Offsets = members, &state.Positions{Latest: 500, Committed: committed}
	return t
}

func TestAGroupIsDeletedAndRestored(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	plan := l.run(exitDone, "reset-offsets -group app -delete -dry-run")
	assert.Contains(t, plan, "Plan: deletes the group, and its offsets in 2 partitions, with 140 records unread.")
	assert.Contains(t, plan, "auto.offset.reset")
	assert.Contains(t, l.run(exitError, "reset-offsets -group app -delete"), "needs confirmation")
	assert.Empty(t, l.box.Writes())

	out := l.reset(exitDone, "app", "-delete")
	assert.Contains(t, out, "Verified: the group is deleted.")
	assert.NotContains(t, l.run(exitDone, "groups"), "app")
	l.follow(out, "To undo the deletion")
	assert.Equal(t, []int64{10, 50}, l.offsets("app"))
}

func TestTheOffsetsOfATopicThatWasLeftGoWhileMembersRun(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t, readTopic("new", map[string]int64{"app": 500}, map[string]int{"app": 1}))
	assert.Contains(t, l.run(exitDone, "groups"), "140 0 no member subscribes to orders")
	assert.Equal(t, []string{"orders"}, l.report("-group app").Groups[0].Unsubscribed)
	assert.Empty(t, l.report("-group late").Groups[0].Unsubscribed, "an empty group tells nothing")
	assert.Contains(t, l.reset(exitError, "app", "-delete"), "has members")
	assert.Contains(t, l.reset(exitError, "app", "-topic orders -topic new -delete"), "has members")
	shown := l.output(exitDone, "groups -group app")
	assert.Contains(t, unwrapped(shown), "another service with the same group id has stopped")
	l.follow(shown, "If the group has left it")
	assert.Empty(t, l.box.Writes())

	out := unwrapped(l.reset(exitDone, "app", "-topic orders -delete"))
	assert.Contains(t, out, `has 1 member, and none subscribes to "orders"`)
	assert.Contains(t, out, "An undo works only while the group has no members.")
	assert.Equal(t, []string{"new"}, l.report("-group app").Groups[0].Topics)
	assert.Contains(t, l.reset(exitDone, "app", "-topic orders -delete"), "No changes.")
}

func TestAGroupWithoutOffsetsCanGo(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	l.reset(exitDone, "app", "-topic orders -delete")
	out := l.reset(exitDone, "app", "-delete")
	assert.Contains(t, out, "Plan: deletes the group, which has no offsets.")
	assert.NotContains(t, out, "To undo")
	assert.NotContains(t, l.run(exitDone, "groups"), "app")
}

func TestADeletionNamesTheOffsetsThatCannotBeRestored(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t, readTopic("gone", map[string]int64{"late": 7}, nil))
	remove := l.box.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(r kmsg.Response) {
		m := r.(*kmsg.MetadataResponse)
		m.Topics = lists.Filter(m.Topics, func(t kmsg.MetadataResponseTopic) bool { return *t.Topic != "gone" })
	}})
	out := l.reset(exitDone, "late", "-delete")
	remove()
	assert.Contains(t, unwrapped(out), "gone-0 7 -> none the topic does not exist")
	assert.Contains(t, unwrapped(out), "not within a log: gone-0 at 7, orders-1 at 5.")
	l.follow(out, "To undo the deletion")
	assert.Equal(t, []string{"orders"}, l.report("-group late").Groups[0].Topics)
	assert.Equal(t, []int64{100, -1}, l.offsets("late"))
}

func TestADeletionSaysWhatItCannotSee(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	l.box.InjectFault(sandbox.Fault{Key: kmsg.ListOffsets.Int16(), Brokers: given.On(2), Code: kerr.KafkaStorageError.Code})
	l.box.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(r kmsg.Response) {
		if m := r.(*kmsg.MetadataResponse); len(m.Topics) == 1 && strings.HasPrefix(*m.Topics[0].Topic, "any-topic") {
			m.Topics[0].ErrorCode = kerr.TopicAuthorizationFailed.Code
		}
	}})
	out := unwrapped(l.reset(exitDone, "app", "-delete"))
	assert.Contains(t, out, "with an unknown number of records unread")
	assert.Contains(t, out, "topics that you may not describe")
	assert.Equal(t, "orders,0,10\norders,1,50", read(l.files()[0]))
}

func TestARefusedDeletionLeavesNothingBehind(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	for key, flags := range map[kmsg.Key]string{kmsg.DeleteGroups: "-delete", kmsg.OffsetDelete: "-delete -topic orders"} {
		for refusal, advice := range map[*kerr.Error]string{
			kerr.NonEmptyGroup:            `Group "app" has members`,
			kerr.GroupAuthorizationFailed: "--operation Delete --group app",
		} {
			l.box.InjectFault(sandbox.Fault{Key: key.Int16(), Code: refusal.Code, Times: 1})
			assert.Contains(t, unwrapped(l.reset(exitError, "app", flags)), advice)
			assert.Empty(t, l.files())
		}
	}
}

func TestADeletionWithAnUnknownOutcomeIsReadBack(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	l.box.InjectFault(sandbox.Fault{Key: kmsg.OffsetDelete.Int16(), Code: kerr.RequestTimedOut.Code, Times: 1})
	assert.Contains(t, l.reset(exitPartWay, "app", "-delete -topic orders"), "orders-0: may still have its offset")
	l.box.InjectFault(sandbox.Fault{Key: kmsg.DeleteGroups.Int16(), Code: kerr.RequestTimedOut.Code, Times: 1})
	assert.Contains(t, l.reset(exitPartWay, "app", "-delete"), "The group may still exist")
	l.box.InjectFault(sandbox.Fault{Key: kmsg.DeleteGroups.Int16(), NoResponse: true, Times: 1})
	assert.Contains(t, l.reset(exitDone, "app", "-delete"), "Verified")
}

func TestAGroupThatHasCommittedSinceThePlanIsNotDeleted(t *testing.T) {
	l := newOffsetsLab(t, readTopic("new", nil, nil))
	t.Chdir(l.dir)
	options := workflow.Options{Dir: ".", Connect: workflow.ConnectFlags{Bootstrap: l.bootstrap}}
	deletion, err := workflow.PlanReset(t.Context(), options, offsets.Request{Group: "app", To: offsets.Delete{}}, false)
	require.NoError(t, err)
	defer deletion.Close()
	l.reset(exitDone, "app", "-topic new -to 3")
	_, err = deletion.Apply(t.Context())
	require.ErrorContains(t, err, "new-0: the group has a new offset there")
}

func TestAFirstOffsetIsUndone(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t)
	l.follow(l.reset(exitDone, "fresh", "-topic orders -to latest"), "To undo the reset")
	assert.NotContains(t, l.run(exitDone, "groups"), "fresh")

	l.reset(exitDone, "app", "-topic orders:1 -delete")
	require.NoError(t, os.Mkdir(filepath.Join(l.dir, ".git"), 0o755))
	out := l.reset(exitDone, "app", "-to latest")
	assert.Contains(t, out, "none -> 100  skips up to 60 records")
	assert.Contains(t, out, "Plan: skips up to 150 records in 2 partitions.")
	assert.Contains(t, out, "an untracked file in this git checkout")
	l.follow(out, "To undo the reset")
	l.follow(out, "Then run")
	assert.Equal(t, []int64{10, -1}, l.offsets("app"))
}
