package e2e

import (
	"fmt"
	"html"
	"io/fs"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/test/slow"
	"ballast/test/wait"
	"ballast/workflow/forge/forgetest"
)

// hosting is a branch on a forge. Its commands run with -comment.
type hosting struct {
	*branch
	forge *forgetest.Forge
	// env has the variables of its jobs.
	env       map[string]string
	requestOf map[string]int
}

// hosted puts the branch on a forge of the given kind, unless it is on one already.
func (b *branch) hosted(kind string) *hosting {
	if b.hosting == nil {
		f := forgetest.New()
		server := httptest.NewServer(f)
		b.Cleanup(server.Close)
		b.hosting = &hosting{branch: b, forge: f, env: forgetest.Env(kind, server.URL), requestOf: map[string]int{}}
	}
	return b.hosting
}

// merged returns the number of a new pull request that has brought the given commits.
func (h *hosting) merged(commits ...string) int {
	number := h.forge.Open("")
	h.forge.Merge(number, commits...)
	for _, commit := range commits {
		h.requestOf[commit] = number
	}
	return number
}

// comment returns the only comment of a pull request, or "".
func (h *hosting) comment(number int) string {
	h.Helper()
	all := h.forge.Comments(number)
	require.LessOrEqual(h, len(all), 1, "%q", all)
	return html.UnescapeString(strings.Join(all, ""))
}

func (h *hosting) awaitComment(number int, says string) {
	h.Helper()
	wait.UntilNil(h, "the comment says "+says, func() error {
		if text := h.comment(number); !strings.Contains(text, says) {
			return fmt.Errorf("it is %q", text)
		}
		return nil
	})
}

// start starts a command. The function end waits for it, checks its exit code, and returns its output.
func (h *hosting) start(args ...string) (_ *os.Process, end func(code int) string) {
	cmd := exec.CommandContext(h.Context(), os.Args[0], append(args, "-comment", h.dir)...)
	for _, variable := range os.Environ() { // These tests can themselves run in a forge's CI.
		if !strings.HasPrefix(variable, "GIT") && !strings.HasPrefix(variable, "CI_") {
			cmd.Env = append(cmd.Env, variable)
		}
	}
	for name, value := range h.env {
		cmd.Env = append(cmd.Env, name+"="+value)
	}
	var out strings.Builder
	cmd.Stdout, cmd.Stderr = &out, &out
	require.NoError(h, cmd.Start())
	return cmd.Process, func(code int) string {
		h.Helper()
		_ = cmd.Wait()
		require.Equal(h, code, cmd.ProcessState.ExitCode(), out.String())
		assert.NotContains(h, out.String(), forgetest.Token)
		return out.String()
	}
}

func (h *hosting) commentingJob(code int, flags ...string) string {
	h.Helper()
	_, end := h.start(append([]string{"apply", "-changed"}, flags...)...)
	return end(code)
}

func (h *hosting) review(code, number int, base string, flags ...string) string {
	h.Helper()
	h.env["BALLAST_FORGE_REQUEST"] = strconv.Itoa(number)
	_, end := h.start(append([]string{"plan", "-base", base}, flags...)...)
	return end(code)
}

// waitingCommits returns the commits that the journal keeps for their results.
func (h *hosting) waitingCommits() (merges []journal.Merge) {
	h.editCursor(func(c *journal.Cursor) { merges = c.Merges })
	return merges
}

const cannotComment = "Cannot comment on the pull request"

func TestMergesInARowClaimOnlyTheirOwnWork(t *testing.T) {
	h := newBranch(t, topicA).hosted("github")
	h.merge(exitDone, "", topicA+topicWith("legacy", "partitions = 1", "replication_factor = 2"))
	files := topicA + `absent_topic "legacy" {}` + "\n"
	deletion := h.commit(files)
	deletes := h.merged(deletion)
	creates := h.merged(h.commit(files + topicC))
	files += topicWith("c", "partitions = 1", "replication_factor = 2", segmentOf("1h"))
	edits := h.merged(h.commit(files))
	harmless := h.merged(h.commit(files + "# a comment\n"))
	report := filepath.Join(t.TempDir(), "report.md")
	h.commentingJob(exitDone, "-report", report)

	assert.Contains(t, h.comment(deletes), "**Deleted** `legacy`")
	assert.NotContains(t, h.comment(deletes), "`c`")
	assert.Contains(t, h.comment(creates), "Created `c`")
	assert.NotContains(t, h.comment(creates), "legacy")
	assert.Contains(t, h.comment(edits), "Changed `c`: segment.ms")
	assert.Empty(t, h.comment(harmless))
	assert.Equal(t, 1, strings.Count(read(report), "### "), "the report is one document")
	assert.Contains(t, html.UnescapeString(read(report)), deletion[:12]+`: topic "legacy"`)
}

func TestARebasedRequestGetsOneResultForAllItsCommits(t *testing.T) {
	for _, kind := range forgetest.Kinds {
		t.Run(kind, func(t *testing.T) {
			h := newBranch(t, topicA+topicB).hosted(kind)
			h.setByHand("a", segment, "60000")
			pushed := topicWith("b", segmentOf("2h"))
			h.commit(topicA + pushed)
			files := topicWith("a", segmentOf("1h")) + pushed
			number := h.merged(h.commit(files), h.commit(files+topicC), h.commit(files+topicC+"# a comment\n"))
			h.commentingJob(exitPartWay)

			assert.Contains(t, h.comment(number), ": not applied in full, 1 conflict\n")
			assert.Contains(t, h.comment(number), "-target topic.a:segment.ms")
			assert.Contains(t, h.comment(number), "Created `c`")
			assert.NotContains(t, h.comment(number), "`b`")
			assert.Len(t, h.waitingCommits(), 4, "the next job asks again about the pushed commit")
		})
	}
}

func TestTheRepairOfATeamSaysThatItIncludesOthersChanges(t *testing.T) {
	for name, hasOwnJob := range map[string]bool{"in a job of its own": true, "in the same job": false} {
		t.Run(name, func(t *testing.T) {
			const team = `team "one" { topics = ["c*"] }`
			h := newBranch(t, team).hosted("github")
			valid := h.git("rev-parse", "HEAD")
			h.write("teams/one/main.hcl", topicC+"{")
			h.merged(h.commit(team))
			if hasOwnJob {
				h.commentingJob(exitPartWay)
			}
			h.write("teams/one/main.hcl", topicC)
			repair := h.merged(h.commit(team))
			h.commentingJob(exitDone)
			assert.Contains(t, h.comment(repair), "includes the changes after commit "+valid[:12])
		})
	}
}

func TestABrokenRequestThatSharesAJobWithItsFixPointsToThatFix(t *testing.T) {
	const team = `team "one" { topics = ["c*"] }`
	h := newBranch(t, team).hosted("github")
	commit := func(text string) string {
		h.write("teams/one/main.hcl", text)
		return h.commit(team)
	}
	broken := h.merged(commit(topicC + "{"))
	draft, fix := commit(topicC+"{{"), commit(topicC)
	repair := h.merged(draft, fix)
	commit(topicC + "# a comment\n")
	h.commentingJob(exitDone)
	assert.Regexp(t, `(?s)replaced by a later merge.*changes team.*one.*commit `+fix[:12], h.comment(broken))
	assert.Contains(t, h.comment(repair), ": applied")
}

func TestEachKindOfChangeIsInItsOwnResult(t *testing.T) {
	h := newBranch(t, topicA+topicB, readACL("User:old", "a")).hosted("github")
	files, requestOf := topicA+topicB, map[string]int{}
	merge := func(says, edited string) {
		files = edited + "\n"
		requestOf[says] = h.merged(h.commit(files))
	}
	merge("User:new", files+`principal "User:new" { reads = ["a"] }`)
	merge("User:old", files+`absent_principal "User:old" {}`)
	merge("replication factor 3", strings.Replace(files, topicA, topicWith("a", "replication_factor = 3"), 1))
	merge("2 partitions", strings.Replace(files, topicB, topicWith("b", "partitions = 2"), 1))
	merge("broker 2", files+drainOf2)
	h.commentingJob(exitDone)
	for own, number := range requestOf {
		assert.Regexp(t, "- Changed .*"+own, h.comment(number))
		for other := range requestOf {
			if other != own {
				assert.NotContains(t, h.comment(number), other)
			}
		}
	}
}

// neverStopWaitingForA stalls the copies of topic "a", and makes jobs wait for them.
func (h *hosting) neverStopWaitingForA() {
	h.write("cluster.hcl", strings.Replace(read(filepath.Join(h.dir, "cluster.hcl")), `"20s"`, `"1h"`, 1))
	h.box.StallMove("a", 0)
}

// startLongDrain merges a drain of broker 2 that never ends by itself, and stops its job with a signal.
func startLongDrain(t *testing.T, signal os.Signal, code int) (h *hosting, drain int) {
	slow.Test(t, "waits for early results")
	h = newBranch(t, topicA+topicB).hosted("github")
	h.neverStopWaitingForA()
	drain = h.merged(h.commit(topicA + topicB + drainOf2))
	job, end := h.start("apply", "-changed", "-throttle", "10kB/s")
	h.awaitComment(drain, ": in progress, about ")
	wait.Until(t, "the copy runs", func() bool { return aMoves(h.box.Snapshot()) })
	require.NoError(t, job.Signal(signal))
	end(code)
	return h, drain
}

func TestASmallMergeGetsItsResultDuringADrain(t *testing.T) {
	h, drain := startLongDrain(t, os.Interrupt, exitPartWay)
	assert.Contains(t, h.comment(drain), ": the next job continues\n")
	small := h.merged(h.commit(topicWith("a", segmentOf("1h")) + topicB + topicC + drainOf2))
	_, end := h.start("apply", "-changed")
	h.awaitComment(small, ": applied\n")
	assert.Contains(t, h.comment(small), "At the time of this comment: An earlier merge is still open")
	assert.True(t, aMoves(h.box.Snapshot()))
	assert.NotContains(t, h.comment(drain), ": applied")

	h.box.ResumeMove("a", 0)
	end(exitDone)
	assert.Contains(t, h.comment(small), "Created `c`")
	assert.NotRegexp(t, "(?i)broker|moved|copied", h.comment(small))
	assert.Contains(t, h.comment(drain), "Broker 2 is empty")
	assert.NotContains(t, h.comment(drain), "Created")
}

func TestAConflictGetsItsCommandDuringADrain(t *testing.T) {
	h, _ := startLongDrain(t, os.Interrupt, exitPartWay)
	h.setByHand("a", segment, "60000")
	number := h.merged(h.commit(topicWith("a", segmentOf("1h")) + topicB + drainOf2))
	_, end := h.start("apply", "-changed")
	h.awaitComment(number, "-target topic.a:segment.ms")
	assert.Contains(t, h.comment(number), "10kB/s")
	h.box.ResumeMove("a", 0)
	end(exitPartWay)
}

// The run writes the journal while another goroutine renders the comments.
func TestTheAdviceInAResultDoesNotReadTheJournal(t *testing.T) {
	h := newBranch(t, topicA).hosted("github")
	h.setByHand("a", segment, "60000")
	h.ballast(exitDone, "", "pause")
	number := h.merged(h.commit(topicWith("a", segmentOf("1h"))))
	const fromJournal = "Wait for the end of the pause"
	assert.Contains(t, h.commentingJob(exitPartWay), fromJournal)
	assert.Contains(t, h.comment(number), "-target topic.a:segment.ms")
	assert.NotContains(t, h.comment(number), fromJournal)
}

func TestAResultDoesNotWaitForAnotherConfigOfItsTopic(t *testing.T) {
	slow.Test(t, "waits for an early result")
	h := newBranch(t, topicA).hosted("github")
	h.neverStopWaitingForA()
	raised := []string{"replication_factor = 4", "min_insync_replicas = 3"}
	h.commit(topicWith("a", raised...))
	small := h.merged(h.commit(topicWith("a", append(raised, segmentOf("1h"))...)))
	_, end := h.start("apply", "-changed")
	h.awaitComment(small, ": applied\n")
	h.box.ResumeMove("a", 0)
	end(exitDone)
}

func TestTheFinalCheckCorrectsAnEarlyResult(t *testing.T) {
	const killed = -1
	h, drain := startLongDrain(t, os.Kill, killed)
	small := h.merged(h.commit(topicWith("a", segmentOf("1h")) + topicB + drainOf2))
	_, end := h.start("apply", "-changed")
	h.awaitComment(small, ": applied\n")
	h.setByHand("a", segment, "60000")
	h.box.ResumeMove("a", 0)
	end(exitPartWay)
	assert.Contains(t, h.comment(small), "1 conflict")
	assert.NotContains(t, h.comment(small), "Changed")
	assert.Contains(t, h.comment(drain), ": applied\n", "the next job makes up for the one that was killed")
}

func TestTheNextJobPostsWhatTheForgeHasRefused(t *testing.T) {
	for name, test := range map[string]struct {
		token string
		fault forgetest.Fault
	}{
		"no token":   {},
		"401":        {token: "expired"},
		"403":        {forgetest.Token, forgetest.Status(403)},
		"500":        {forgetest.Token, forgetest.Status(500, "Retry-After: 0")},
		"rate limit": {forgetest.Token, forgetest.Status(429, "Retry-After: 3600")},
		"redirect":   {forgetest.Token, forgetest.Status(307, "Location: http://127.0.0.1:1")},
	} {
		t.Run(name, func(t *testing.T) {
			h := newBranch(t, topicA).hosted("github")
			number := h.merged(h.commit(topicA + topicC))
			h.env["GITHUB_TOKEN"] = test.token
			h.forge.Fail(test.fault)
			out := h.commentingJob(exitDone, "-report", filepath.Join(t.TempDir(), "report.md"))
			assert.Equal(t, 1, strings.Count(out, cannotComment), out)
			assert.NotNil(t, h.box.Snapshot().Topic("c"))

			h.env["GITHUB_TOKEN"] = forgetest.Token
			h.forge.Fail(nil)
			assert.NotContains(t, h.commentingJob(exitDone), cannotComment)
			assert.Regexp(t, `(?s): applied\n.*topic "c"`, h.comment(number))
			assert.Empty(t, h.waitingCommits())
		})
	}
}

const noRequest = "The forge names no pull request"

func TestJobsAskForAnHourAboutACommitWithoutARequest(t *testing.T) {
	h := newBranch(t, topicA).hosted("gitea")
	rebased := []string{h.commit(topicA + topicC), h.commit(topicA + topicC)}
	pushed := h.commit(topicWith("a", segmentOf("1h")) + topicC)
	assert.Contains(t, h.commentingJob(exitDone), noRequest)
	assert.NotContains(t, h.commentingJob(exitDone), noRequest)
	number := h.merged(rebased...)
	h.commentingJob(exitDone)
	assert.Contains(t, h.comment(number), ": applied\n")

	require.Len(t, h.waitingCommits(), 1)
	h.editCursor(func(c *journal.Cursor) {
		c.Merges = slices.Clone(c.Merges)
		c.Merges[0].Seen = c.Merges[0].Seen.Add(-time.Hour)
	})
	assert.Contains(t, h.commentingJob(exitDone), noRequest+" for commit "+pushed[:12])
	assert.Empty(t, h.waitingCommits())
}

func TestAJobWaitsForItsRequestWithoutTheLock(t *testing.T) {
	slow.Test(t, "waits for the forge")
	h := newBranch(t, topicA).hosted("github")
	h.env[awaitsRequestsVariable] = "1"
	commit := h.commit(topicA + topicC)
	_, end := h.start("apply", "-changed")
	wait.Until(t, "the job has created its topic", func() bool { return h.box.Snapshot().Topic("c") != nil })
	h.job(exitDone, "", "-lock-timeout", "1m")
	number := h.merged(commit)
	assert.NotContains(t, end(exitDone), noRequest)
	assert.Contains(t, h.comment(number), "Created `c`")
}

func TestALongJobFindsARequestThatTheForgeShowsLate(t *testing.T) {
	slow.Test(t, "waits for an early result")
	h := newBranch(t, topicA+topicB).hosted("github")
	h.neverStopWaitingForA()
	commit, number := h.commit(topicA+topicB+drainOf2), h.forge.Open("")
	catchUp := sync.OnceFunc(func() {
		h.forge.Merge(number, commit)
		h.box.ResumeMove("a", 0)
	})
	h.forge.Fail(func(w http.ResponseWriter, r *http.Request, healthy http.Handler) {
		healthy.ServeHTTP(w, r)
		catchUp()
	})
	h.commentingJob(exitDone)
	assert.Contains(t, h.comment(number), "Broker 2 is empty")
}

func TestALockedConversationHoldsUpNoOtherResult(t *testing.T) {
	h := newBranch(t, topicA).hosted("github")
	other := h.merged(h.commit(topicA + topicC))
	locked := h.merged(h.commit(topicWith("a", segmentOf("1h")) + topicC))
	h.forge.Fail(func(w http.ResponseWriter, r *http.Request, healthy http.Handler) {
		if strings.HasSuffix(r.URL.Path, fmt.Sprintf("/%d/comments", locked)) {
			w.WriteHeader(http.StatusForbidden)
		} else {
			healthy.ServeHTTP(w, r)
		}
	})
	assert.Contains(t, h.commentingJob(exitDone), cannotComment)
	assert.Contains(t, h.comment(other), "Created `c`")
	assert.Len(t, h.waitingCommits(), 1)
}

func TestAForgeThatHangsStopsNoJob(t *testing.T) {
	slow.Test(t, "waits for the timeout of a request")
	h := newBranch(t, topicA+topicB).hosted("github")
	h.merged(h.commit(topicA + topicB + drainOf2))
	h.forge.Fail(forgetest.Hang)
	out := h.commentingJob(exitDone)
	assert.Contains(t, out, "Broker 2 is empty")
	assert.Equal(t, 1, strings.Count(out, "did not respond in time"), out)
	assert.Len(t, h.waitingCommits(), 1)
}

func TestAJobThatFailsBeforeItsLockSaysSoButReplacesNoResult(t *testing.T) {
	h := newBranch(t, topicA).hosted("github")
	commit := h.commit(topicA + topicC)
	number := h.merged(commit)
	fail := func() { assert.NotContains(t, h.commentingJob(exitError, "-var", "unknown=1"), cannotComment) }
	fail()
	assert.Empty(t, h.comment(number), "no merge has started this job")

	h.env["GITHUB_EVENT_NAME"], h.env["GITHUB_SHA"] = "push", commit
	fail()
	assert.Contains(t, h.comment(number), ": not applied\n")
	h.commentingJob(exitDone)
	fail()
	assert.Contains(t, h.comment(number), ": applied and verified")

	h.env["GITHUB_SHA"] = h.commit(topicA + topicC)
	unrelated := h.merged(h.env["GITHUB_SHA"])
	fail()
	assert.Empty(t, h.comment(unrelated))
}

func TestAReviewReplacesItsPlanOrFails(t *testing.T) {
	h := newBranch(t, topicA).hosted("gitlab")
	number := h.forge.Open("")
	h.commit(topicA + "{")
	h.review(exitError, number, "HEAD~1")
	assert.Contains(t, h.comment(number), "do not merge yet")
	h.commit(topicA + topicC)
	h.review(exitDone, number, "HEAD~2")
	assert.Contains(t, h.comment(number), "### lab: adds a risk; 1 to create")

	h.forge.Fail(forgetest.Status(403))
	out := h.review(exitError, number, "HEAD~2")
	assert.Contains(t, out, "1 to create")
	assert.Contains(t, out, cannotComment)
}

func TestAnOldJobOfAnyOtherCIDoesNotReplaceThePlan(t *testing.T) {
	h := newBranch(t, topicA).hosted("github")
	base := h.git("rev-parse", "HEAD")
	older := h.commit(topicWith("a", segmentOf("1h")))
	last := h.commit(topicA + topicC)
	dropped := h.commit(topicWith("a", segmentOf("2h")))
	number := h.forge.Open(last)
	h.git("checkout", h.git("commit-tree", "-p", base, "-p", last, "-m", "Merged by CI", last+"^{tree}"))
	h.review(exitDone, number, base)
	for _, commit := range []string{older, dropped} {
		h.git("checkout", commit)
		assert.Contains(t, h.review(exitError, number, base), "not at the pull request's last commit")
		assert.Contains(t, h.comment(number), "1 to create")
	}
}

func TestAReviewOfAnotherBranchFailsEvenForAFork(t *testing.T) {
	h := newBranch(t, topicA).hosted("github")
	const event = `{"pull_request": {"number": 1, "head": {"sha": %q, "repo": {"full_name": "fork/kafka"}}}}`
	file := filepath.Join(t.TempDir(), "event.json")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, event, h.commit(topicA+topicC)), 0o600))
	h.env["GITHUB_EVENT_NAME"], h.env["GITHUB_EVENT_PATH"] = "pull_request", file
	_, end := h.start("plan", "-base", "HEAD~1")
	assert.Contains(t, end(exitDone), "comes from a fork")
	h.git("checkout", "HEAD~1")
	_, end = h.start("plan", "-base", "HEAD")
	assert.Contains(t, end(exitError), "The checkout lacks the pull request's last commit")
	h.dir += "-missing"
	_, end = h.start("plan", "-base", "HEAD")
	assert.NotContains(t, end(exitError), "fetch-depth", "a missing directory is the only cause")
}

func TestAJobThatCannotKnowItsLoginAsksForIt(t *testing.T) {
	h := newBranch(t, topicA).hosted("github")
	h.merged(h.commit(topicA + topicC))
	assert.NotContains(t, h.commentingJob(exitDone), "BALLAST_FORGE_AUTHOR")
	h.env = map[string]string{
		"BALLAST_FORGE": "github", "BALLAST_FORGE_URL": h.env["GITHUB_API_URL"],
		"BALLAST_FORGE_REPOSITORY": forgetest.Repository, "GITHUB_TOKEN": forgetest.Token,
	}
	h.merged(h.commit(topicWith("a", segmentOf("1h")) + topicC))
	assert.Contains(t, h.commentingJob(exitDone), `Set BALLAST_FORGE_AUTHOR to "github-actions[bot]"`)
}

func TestOnlyReviewsAndMergesComment(t *testing.T) {
	b := newBranch(t, topicA)
	b.ballast(exitError, "-comment needs -base", "plan", "-comment")
	b.ballast(exitError, "-comment needs -changed", "apply", "-auto-approve", "-comment")
}

func TestNoChildProcessOrFileGetsTheToken(t *testing.T) {
	h := newBranch(t, topicA).hosted("github")
	git, err := exec.LookPath("git")
	require.NoError(t, err)
	number := h.forge.Open("")
	commit := h.commit(topicA + topicC)
	spy := fmt.Sprintf(`#!/bin/sh
env >> "$0.env"
exec %q "$@"
`, git)
	require.NoError(t, os.WriteFile(filepath.Join(h.root, "git"), []byte(spy), 0o700))
	h.env["PATH"], h.env["BALLAST_LOG"] = h.root+":"+os.Getenv("PATH"), "debug"
	h.review(exitDone, number, "HEAD~1", "-out", filepath.Join(h.root, "plan"))
	h.forge.Merge(number, commit)
	h.commentingJob(exitDone, "-report", filepath.Join(h.root, "report.md"))

	assert.Len(t, h.forge.Comments(number), 2)
	assert.FileExists(t, filepath.Join(h.root, "git.env"))
	require.NoError(t, filepath.WalkDir(h.root, func(file string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			assert.Zero(t, strings.Count(read(file), forgetest.Token), file)
		}
		return err
	}))
}

func TestNoConfigurationCanReadTheToken(t *testing.T) {
	h := newBranch(t, topicA+`team "one" { topics = ["c*"] }`).hosted("github")
	base, snapshot := h.git("rev-parse", "HEAD"), filepath.Join(t.TempDir(), "snapshot.json")
	h.ballast(exitDone, "", "snapshot", "-out", snapshot)
	const process = `"/proc/self/environ"`
	leak := func(value string) string { return topicWith("c", `config = { "cleanup.policy" = `+value+` }`) }
	offline := []string{"-snapshot", snapshot}
	for _, attack := range []struct {
		file, text string
		flags      []string
		code       int
	}{
		{"teams/one/c.hcl", leak(`env("GITHUB_TOKEN")`), nil, exitError},
		{"teams/one/c.hcl", leak(`file(` + process + `)`), nil, exitError},
		{"c.hcl", leak(`file(` + process + `)`), offline, exitError},
		{"cluster.hcl", `cluster "lab" { properties_file = ` + process + ` }`, offline, exitDone},
		{"cluster.hcl", `cluster "lab" { bootstrap = [env("GITHUB_TOKEN")] }`, nil, exitError},
	} {
		h.git("reset", "--hard", base)
		h.write(attack.file, attack.text)
		number := h.forge.Open(h.commit(read(filepath.Join(h.dir, "main.hcl"))))
		h.review(attack.code, number, base, attack.flags...)
		assert.NotEmpty(t, h.comment(number), attack.text)
		assert.NotContains(t, h.comment(number), forgetest.Token, attack.text)
	}
}

func TestNoSymlinkOfATeamLeadsToTheToken(t *testing.T) {
	toRoot := strings.Repeat("../", 30)
	for name, attack := range map[string]struct{ link, target, reads string }{
		"a configuration file": {"link.hcl", "/proc/self/environ", "link.hcl"},
		"a relative link":      {"link", toRoot + "proc/self/environ", "link"},
		"a directory":          {"link", "/proc/self", "link/environ"},
	} {
		t.Run(name, func(t *testing.T) {
			const team = `team "one" { topics = ["c*"] }`
			h := newBranch(t, team).hosted("github")
			h.write("teams/one/c.hcl", topicWith("c", `config = { "cleanup.policy" = file("teams/one/`+attack.reads+`") }`))
			require.NoError(t, os.Symlink(attack.target, filepath.Join(h.dir, "teams/one", attack.link)))
			commit := h.commit(team)
			number := h.forge.Open(commit)
			assert.Contains(t, h.review(exitError, number, "HEAD~1"), "symlink")
			h.forge.Merge(number, commit)
			h.commentingJob(exitPartWay)
			assert.Len(t, h.forge.Comments(number), 2)
			assert.NotContains(t, strings.Join(h.forge.Comments(number), ""), forgetest.Token)
		})
	}
}
