package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/config"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

const usesLocalJournal = "this run uses the local journal"

// setJournalBlock replaces the local journal block of startBranch.
func (b *branch) setJournalBlock(block string) {
	b.write("cluster.hcl", strings.Replace(b.read("cluster.hcl"), `journal { backend = "local" }`, block, 1))
}

// withoutFiles runs a command on the branch's cluster, in an empty directory.
func (b *branch) withoutFiles(code int, args ...string) string {
	b.Helper()
	got, out, errOut := ballast(append(args, "-bootstrap", b.box.Bootstrap()[0], b.TempDir())...)
	require.Equal(b, code, got, "%v\n%s\n%s", args, out, errOut)
	return out + errOut
}

func TestACommandWithoutFilesUsesTheTopicOnlyIfItExists(t *testing.T) {
	b := newBranch(t, "")
	assert.Contains(t, b.withoutFiles(exitDone, "pause"), "The pause applies only to runs that use the journal")
	require.Nil(t, b.box.Snapshot().Topic(config.DefaultJournalTopic))

	b.setJournalBlock("")
	b.merge(exitDone, "", topicC)
	b.withoutFiles(exitDone, "pause", "-reason", "from a laptop")
	b.ballast(exitDone, "from a laptop", "status")
}

func TestAPauseWithoutFilesFailsIfItCannotSeeTheTopic(t *testing.T) {
	b := newBranch(t, "")
	b.box.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(resp kmsg.Response) {
		if m := resp.(*kmsg.MetadataResponse); len(m.Topics) == 1 && *m.Topics[0].Topic == config.DefaultJournalTopic {
			m.Topics = []kmsg.MetadataResponseTopic{{Topic: m.Topics[0].Topic, ErrorCode: kerr.TopicAuthorizationFailed.Code}}
		}
	}})
	assert.Contains(t, b.withoutFiles(exitPartWay, "pause"), "Runs on other machines may not be paused")
	b.withoutFiles(exitDone, "pause", "-local-journal", b.TempDir())
	b.withoutFiles(exitDone, "cancel", "-auto-approve")
}

func TestAPauseThatMissesAllMovesSaysSoFirst(t *testing.T) {
	t.Parallel()
	onRemote(t, scene{}, func(r *remote) {
		r.perform(steps(foreignMove))
		o := r.exitsWith(exitPartWay, "pause")
		assert.True(t, strings.HasPrefix(o.out, "No running move was slowed"), o.out)
	})
}

func TestTheNextJobMovesALocalJournalToTheTopic(t *testing.T) {
	for name, block := range map[string]string{"no block": "", "declared": `journal { backend = "kafka" }`} {
		t.Run(name, func(t *testing.T) {
			b := newBranch(t, topicA)
			b.ballast(exitDone, "", "pause", "-reason", "from before")
			b.setJournalBlock(block)
			assert.NotContains(t, b.merge(exitDone, "The local journal has moved", topicA+topicC), usesLocalJournal)
			require.NotNil(t, b.box.Snapshot().Topic("c"))
			assert.Contains(t, b.withoutFiles(exitDone, "status"), "from before")
			assert.NotContains(t, b.job(exitDone, ""), "The local journal has moved")

			// The file must not stand in for a lost topic, because its commit is outdated.
			require.NoError(t, b.box.ForeignDelete(config.DefaultJournalTopic))
			b.job(exitError, "-since")
		})
	}
}

func TestARunnerWithAnOldLocalJournalIsUpgraded(t *testing.T) {
	slow.Test(t, "runs many commands")
	forEachOldJournal(t, "unfinished", func(b *upgraded) {
		if len(b.flags) == 2 {
			return // This journal is in a topic already.
		}
		require.NoError(b, os.CopyFS(b.dir, os.DirFS(b.flags[3])))
		b.flags = b.flags[:2]
		b.edit("main.hcl", `journal { backend = "kafka" }`, "")
		b.run(exitDone, usesLocalJournal, "status")
		assert.Contains(b, b.run(exitDone, "Broker 5 is empty", "apply", "-changed"), "has unfinished work")
		b.edit("teams/search/main.hcl", `"1MB"`, `"1GB"`) // This allows the pending deletion.
		b.run(exitDone, "has merged changes that are not applied", "apply", "-changed")
		require.Nil(b, b.box.Snapshot().Topic(config.DefaultJournalTopic))

		b.run(exitDone, "The local journal has moved", "apply", "-changed")
		require.NoError(b, os.RemoveAll(filepath.Join(b.dir, ".ballast"))) // The next job is on another runner.
		b.edit("teams/search/main.hcl", `"2h"`, `"3h"`)
		b.run(exitDone, "", "apply", "-changed")
		b.checkConfig("search.queries", segment, "10800000")
	})
}

func TestADamagedLocalJournalIsNotPassedOver(t *testing.T) {
	b := newBranch(t, "")
	b.setJournalBlock("")
	b.write(fmt.Sprintf(".ballast/%s.journal", b.box.Snapshot().ClusterID), "damaged\n")
	b.merge(exitError, "because it cannot be read", topicC)
	assert.Nil(t, b.box.Snapshot().Topic("c"))
}

func TestOnlyAWriterNeedsTheJournalsPermissions(t *testing.T) {
	b := newBranch(t, "")
	b.setJournalBlock("")
	b.merge(exitDone, "", topicA)
	b.box.InjectFault(sandbox.Fault{Key: kmsg.Fetch.Int16(), Code: kerr.TopicAuthorizationFailed.Code})
	const otherWay = `journal { backend = "local" }`
	for _, command := range []string{"plan", "status"} {
		assert.NotContains(t, b.ballast(exitDone, "", command), otherWay)
	}
	assert.Contains(t, b.merge(exitError, "kafka-acls", topicA+topicC), otherWay)
}
