package e2e

import (
	"encoding/json"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/test/slow"
)

// history returns the command and result of each run, newest first.
func (s *machine) history() string {
	s.Helper()
	out := s.ballast(exitDone, "history", "-json")
	checkSchema(s.T, schemaOf(s.T, "history"), "history", out)
	var d struct{ Runs []journal.Run }
	require.NoError(s, json.Unmarshal([]byte(out), &d))
	var runs []string
	for _, r := range d.Runs {
		runs = append(runs, r.Command+" "+string(r.Result))
	}
	return strings.Join(runs, ", ")
}

func TestHistoryAndStatusFollowARunThatDies(t *testing.T) {
	slow.Test(t, "runs many commands")
	s := newQuickstart(t)
	s.beforeSignal = func(int) {
		assert.Equal(t, "apply running", s.history(), "during the run")
		out := s.ballast(exitDone, "status")
		assert.Regexp(t, `An apply is running.*\n(.*\n)?Progress: 6 moves left, .* still to copy`, out)
	}
	s.applyAndSignal(os.Kill)
	s.ballast(exitDone, "cancel", "-auto-approve")
	s.beforeSignal = nil
	s.applyAndSignal(os.Interrupt)
	s.ballast(exitDone, "apply", "-auto-approve", "-throttle", "none")
	assert.Equal(t, "apply done, apply stopped, cancel cancelled, apply aborted", s.history())
	assert.Equal(t, 2, strings.Count(s.ballast(exitDone, "history"), "These settings were planned"))
}

func TestHistoryNamesTheAuthorsOfAJobsCommits(t *testing.T) {
	b := newBranch(t, topicA)
	commitAs := func(author, subject, hcl string) {
		b.write("main.hcl", hcl)
		b.git("commit", "-qam", subject, "--author", author+" <a@example.com>")
	}
	commitAs("first", "Add c", topicA+topicC)
	b.job(exitDone, "1 topic created")
	commitAs("second", "Roll a \x1b[31mhourly", topicWith("a", segmentOf("1h"))+topicC)
	b.job(exitDone, "1 config changed")
	runs := strings.Split(b.ballast(exitDone, "", "history"), "\n\n")
	assert.Contains(t, runs[0], `by second: Roll a \x1b[31mhourly`)
	assert.NotContains(t, runs[0], "by first")
	assert.Contains(t, runs[1], "by first: Add c")
	checkSchema(t, schemaOf(t, "history"), "history", b.ballast(exitDone, "", "history", "-json"))
	require.NoError(t, os.RemoveAll(b.root+"/.git"))
	assert.NotContains(t, b.ballast(exitDone, "2 runs", "history"), "by first")
}

func TestHistorySaysWhoChangedWhichSetting(t *testing.T) {
	b := newBranch(t, topicA)
	b.merge(exitDone, "", topicWith("a", segmentOf("2h"))+topicC)
	b.write("main.hcl", topicWith("a", segmentOf("3h"))+topicC)
	b.git("commit", "-qam", "Unreviewed")
	b.apply(exitDone, "", "topic.a")
	all := b.ballast(exitDone, "The history goes back to", "history")
	assert.Equal(t, 2, strings.Count(all, "login:   User:ANONYMOUS"))
	assert.Contains(t, all, `~ topic "a": segment.ms  7 days -> 2 hours`)
	assert.Contains(t, all, `~ topic "a": segment.ms  2 hours -> 3 hours`)
	assert.Contains(t, all, `+ topic "c"`)
	assert.NotContains(t, all, "Unreviewed", "a run by hand has applied no commits")

	assert.NotContains(t, b.ballast(exitDone, "2 of 2 runs", "history", "-target", "topic.a:segment.*"), `"c"`)
	assert.NotContains(t, b.ballast(exitDone, "1 of 2 runs", "history", "-target", "topic.c"), "segment.ms")
	b.ballast(exitDone, "0 of 2 runs", "history", "-target", "topic.a:retention.ms")
	b.ballast(exitError, `Invalid -target "a"`, "history", "-target", "a")
}

func TestHistoryNamesTheRunsThatCanHideAMatch(t *testing.T) {
	b := newBranch(t, topicA)
	hcl := topicA
	for _, name := range strings.Split("cdefghijkl", "") {
		hcl += newTopic(name, 1)
	}
	b.merge(exitDone, "", hcl)
	b.ballast(exitDone, "10 more settings", "history")
	b.ballast(exitDone, "can hide a match", "history", "-target", "topic.l:partitions")
	checkSchema(t, schemaOf(t, "history"), "history", b.ballast(exitDone, "cut_runs", "history", "-json", "-target", "topic.l"))
}

func TestHistorySelectsTheTopicsOfATeam(t *testing.T) {
	b := newBranch(t, ownerOfA+"\n")
	b.merge(exitDone, "", ownerOfA+"\n"+newTopic("a2", 2))
	b.merge(exitDone, "", ownerOfA+"\n"+newTopic("a2", 2)+newTopic("c", 2))
	assert.Contains(t, b.ballast(exitDone, "1 of 2 runs", "history", "-target", "team.t"), `"a2"`)
}
