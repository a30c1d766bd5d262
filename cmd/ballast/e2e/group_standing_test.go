package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state/sandbox"
	"ballast/test/wait"
)

func TestRecordsWithoutAnOffsetCountAsUpTo(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t, readTopic("done", map[string]int64{"stuck": 500}, map[string]int{"stuck": 1}),
		readTopic("events", nil, map[string]int{"stuck": 1, "tail": 1}))
	list := l.run(exitDone, "groups")
	assert.Contains(t, list, "missed stuck classic Stable 1 done, events up to 500 0 no offset in 1 partition app")
	assert.Contains(t, list, "tail classic Stable 1 events unknown unknown")
	stuck := l.report("-group stuck").Groups[0]
	assert.Zero(t, *stuck.Lag)
	assert.EqualValues(t, 500, stuck.WithoutOffset)
	assert.Contains(t, l.run(exitDone, "topics -topic events -traffic none"), "stuck 1 up to 500 tail 1 no offsets")
	checkSchema(t, schemaOf(t, "topics"), "the topics", l.output(exitDone, "topics -traffic none -json"))
}

func TestAPolicySeesAConsumerThatIsStuckAtItsFirstRecord(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t, readTopic("done", map[string]int64{"stuck": 500}, map[string]int{"stuck": 1}),
		readTopic("events", nil, map[string]int{"stuck": 1}), readTopic("tailed", nil, map[string]int{"tail": 1}))
	l.run(exitDone, "snapshot -traffic none -out snapshot.json")
	for _, test := range []struct {
		topic, bytes string
		code         int
	}{{"events", "100", exitError}, {"events", "1000000000", exitDone}, {"tailed", "100", exitDone}} {
		require.NoError(t, os.WriteFile(filepath.Join(l.dir, "main.hcl"), fmt.Appendf(nil, `
			topic %q {
				config          = { "retention.bytes" = %s }
				allow_data_loss = true
			}
			policy "unread" {
				condition     = !contains(change.risks, "unread_records_deleted")
				error_message = "Wait."
			}`, test.topic, test.bytes), 0o644))
		out := l.run(test.code, "plan")
		assert.Equal(t, test.code == exitError, strings.Contains(out, `"stuck" (up to 500 records)`), out)
		code, _, errOut := ballast("plan", "-snapshot", filepath.Join(l.dir, "snapshot.json"), l.dir)
		assert.Equal(t, test.code, code, "from a snapshot, %v: %s", test, errOut)
	}
}

func TestAnOffsetBeyondTheEndIsMarked(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t, readTopic("cut", map[string]int64{"ahead": 501, "done": 500}, nil))
	assert.Contains(t, l.run(exitDone, "groups"), "ahead classic Empty 0 cut 0 0 offset beyond the end done")
	assert.True(t, l.report("-group ahead").Groups[0].BeyondEnd)
	assert.False(t, l.report("-group done").Groups[0].BeyondEnd)
	assert.Contains(t, l.run(exitDone, "topics -topic cut -traffic none"), "ahead 0 0 offset beyond the end done 0 0")
}

func TestAGroupThatCommitsWhileItIsReadIsNotBeyondTheEnd(t *testing.T) {
	t.Parallel()
	l := newOffsetsLab(t, readTopic("busy", map[string]int64{"fast": 500}, nil))
	var hasReadGroups atomic.Bool
	l.box.InjectFault(sandbox.Fault{Key: sandbox.AnyKey, Rewrite: func(r kmsg.Response) {
		switch r := r.(type) {
		case *kmsg.OffsetFetchResponse:
			hasReadGroups.Store(true)
		case *kmsg.ListOffsetsResponse:
			if p := &r.Topics[0].Partitions[0]; p.Offset == 500 && !hasReadGroups.Load() {
				p.Offset = 490
			}
		}
	}})
	out := l.run(exitDone, "topics -topic busy -traffic none")
	assert.Contains(t, out, "fast 0 0")
	assert.NotContains(t, out, "beyond")
}

func TestALongNameOfAMemberIsPrintedOnce(t *testing.T) {
	t.Parallel()
	l, name := newOffsetsLab(t), strings.Repeat("worker", 14)
	member, err := kgo.NewClient(kgo.SeedBrokers(l.bootstrap...), kgo.ConsumerGroup("app"), kgo.ClientID(name),
		kgo.ConsumeTopics("orders"), kgo.DisableAutoCommit())
	require.NoError(t, err)
	t.Cleanup(member.Close)
	wait.Until(t, "the member reads", func() bool { return len(l.report("-group app").Groups[0].Partitions[0].Members) == 1 })
	assert.Contains(t, l.run(exitDone, "groups -group app"), "90 0 #1 orders-1 50 100 50 0 #1 #1 is "+name+" on 127.0.0.1")
}
