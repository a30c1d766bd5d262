package e2e

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"ballast/apply/journal"
	"ballast/internal/lists"
	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// testdata/journals has a folder for each version of the journal, with files that a build of that
// version has written. Never change them: all later builds must read them, as they read users' journals.
//
//	MOMENT.file          a local journal
//	MOMENT.topic         the messages of a journal in the cluster, one JSON object per line
//	MOMENT.BACKEND.json  the cluster at that moment
//
// The runs have applied the commits of repository.fast-import, which has a tag for each moment. At
// "finished", two merges are applied, and a deletion is pending. At "unfinished", the drain of broker 5
// was interrupted, continued and killed, with one move done and one in flight. Its second run began with
// a kind of record that ballast no longer knows, so the history lacks that run.
const oldJournals = "testdata/journals/"

func TestAnUpgradeKeepsCommitPendingChangesAndHistory(t *testing.T) {
	slow.Test(t, "runs many commands")
	forEachOldJournal(t, "finished", func(b *upgraded) {
		b.checkHistory("incomplete", "done")
		// This undoes a merged change, which the next job must not apply again.
		b.setByHand("orders.events", segment, anHour)
		b.run(exitPartWay, "No changes", "apply", "-changed") // The deletion is still pending.

		b.edit("teams/search/main.hcl", `"2h"`, `"3h"`)
		b.run(exitDone, `topic "search.old"`, "apply", "-changed")
		b.checkConfig("search.queries", segment, "10800000")
		b.checkConfig("orders.events", segment, anHour)

		// The higher limit allows the pending deletion.
		b.edit("teams/search/main.hcl", `"1MB"`, `"1GB"`)
		b.run(exitDone, "", "apply", "-changed")
		require.Nil(b, b.box.Snapshot().Topic("search.old"))
		b.checkHistory("done", "done", "incomplete", "done")
	})
}

func TestAnUpgradeFinishesARun(t *testing.T) {
	forEachOldJournal(t, "unfinished", func(b *upgraded) {
		b.run(exitPartWay, "Broker 5 is empty", "apply", "-changed") // The deletion is still pending.
		snap := b.box.Snapshot()
		require.False(b, snap.Topic("orders.events").HasReplicasOn(5))
		text, _ := json.Marshal(snap)
		assert.NotContains(b, string(text), `throttled.rate"`, "a throttle is left")
		require.Equal(b, map[string]string{"segment.ms": "7200000"}, snap.Topic("orders.events").Overrides())
		b.checkHistory("incomplete", "stopped", "incomplete", "done")
		b.run(exitPartWay, `topic "search.old"`, "apply", "-changed")
	})
}

// upgraded is a repository and a cluster whose journal was written by an earlier build of ballast.
type upgraded struct {
	*branch
	// flags tell each command where the cluster and the journal are.
	flags []string
}

// forEachOldJournal runs a test for each journal version and backend in testdata/journals, at the given
// moment.
func forEachOldJournal(t *testing.T, moment string, test func(*upgraded)) {
	snapshots, err := filepath.Glob(oldJournals + "*/" + moment + ".*.json")
	require.NoError(t, err)
	require.NotEmpty(t, snapshots)
	for _, snapshot := range snapshots {
		file := strings.TrimSuffix(snapshot, ".json")
		t.Run(strings.TrimPrefix(file, oldJournals), func(t *testing.T) {
			t.Parallel()
			b := &upgraded{branch: newRepository(t)}
			b.gitWith(read(oldJournals+"repository.fast-import")+"\n", "fast-import", "--quiet")
			b.git("reset", "--hard", moment)
			snap, _, err := state.Decode(strings.NewReader(read(snapshot)), snapshot)
			require.NoError(b, err)
			b.box, err = sandbox.Start(sandbox.Options{Snapshot: snap, Speed: 1000})
			require.NoError(b, err)
			t.Cleanup(func() { b.box.Close() })
			b.flags = []string{"-bootstrap", b.box.Bootstrap()[0]}
			if filepath.Ext(file) == ".topic" {
				b.produce(read(file))
			} else {
				b.useLocalJournal(read(file) + "\n")
			}
			test(b)
		})
	}
}

func (b *upgraded) useLocalJournal(text string) {
	dir := b.TempDir()
	require.NoError(b, os.Mkdir(filepath.Join(dir, journal.LocalDir), 0o755))
	require.NoError(b, os.WriteFile(filepath.Join(dir, journal.LocalDir, "prod.journal"), []byte(text), 0o600))
	b.flags = append(b.flags, "-local-journal", dir)
}

// produce writes the messages of a .topic file to the journal's topic, one batch per message.
func (b *upgraded) produce(lines string) {
	client, err := kgo.NewClient(kgo.SeedBrokers(b.box.Bootstrap()...), kgo.DefaultProduceTopic("ballast-journal"),
		kgo.ProducerLinger(0))
	require.NoError(b, err)
	defer client.Close()
	for line := range strings.Lines(lines) {
		var m struct {
			Key     string
			Value   *string
			Headers map[string]string
		}
		require.NoError(b, json.Unmarshal([]byte(line), &m))
		record := &kgo.Record{Key: []byte(m.Key)}
		if m.Value != nil {
			record.Value = []byte(*m.Value)
		}
		for name, value := range m.Headers {
			record.Headers = append(record.Headers, kgo.RecordHeader{Key: name, Value: []byte(value)})
		}
		require.NoError(b, client.ProduceSync(b.Context(), record).FirstErr())
	}
}

func (b *upgraded) run(code int, says string, args ...string) string {
	b.Helper()
	return b.ballast(code, says, slices.Concat(args, b.flags)...)
}

// edit commits a change of one file.
func (b *upgraded) edit(name, old, new string) {
	b.write(name, strings.Replace(b.read(name), old, new, 1))
	b.git("commit", "--quiet", "--all", "--message=change")
}

// checkHistory checks the results of all runs, newest first.
func (b *upgraded) checkHistory(want ...journal.Result) {
	b.Helper()
	var history struct{ Runs []journal.Run }
	require.NoError(b, json.Unmarshal([]byte(b.run(exitDone, "", "history", "-json")), &history))
	require.Equal(b, want, lists.Map(history.Runs, func(r journal.Run) journal.Result { return r.Result }))
}
