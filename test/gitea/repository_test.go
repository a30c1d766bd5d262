package gitea

import (
	"fmt"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/test/wait"
)

// repository is a repository on the server, with a clone in dir.
type repository struct {
	*server
	dir, api string
	// lastRun is the id of the latest run that nextRun has returned.
	lastRun int
}

// files maps paths to their contents.
type files map[string]string

// create creates a repository whose main branch has some files.
func (s *server) create(name string, isPrivate bool, contents files) *repository {
	s.call("POST", "user/repos", fields{"name": name, "private": isPrivate, "default_branch": "main"}, nil)
	r := &repository{server: s, dir: s.TempDir(), api: "repos/" + owner + "/" + name + "/"}
	r.git("init", "--initial-branch=main")
	r.git("remote", "add", "origin", strings.Replace(s.url, "//", "//"+owner+":"+password+"@", 1)+"/"+owner+"/"+name)
	r.push("main", "Start", contents)
	return r
}

// workflow returns the short workflow. As docs/ci.md says, it names a mirror of actions/checkout, which it creates.
func (s *server) workflow() string {
	s.create("checkout", false, files{"action.yml": s.read("testdata/checkout.yml")})
	mirror := s.url + "/" + owner + "/checkout@main"
	return regexp.MustCompile(`actions/checkout@\w+`).ReplaceAllString(s.read("../../examples/one-file/github.yml"),
		mirror)
}

func (s *server) read(file string) string {
	text, err := os.ReadFile(file)
	require.NoError(s, err)
	return string(text)
}

func (r *repository) git(args ...string) string {
	r.Helper()
	identity := []string{"-c", "user.name=" + owner, "-c", "user.email=" + owner + "@localhost.localdomain"}
	return r.run(r.command(r.dir, "git", append(identity, args...)...))
}

// push commits some files on top of the clone's last commit, and pushes that to a branch.
func (r *repository) push(branch, message string, contents files) {
	for name, text := range contents {
		r.write(filepath.Join(r.dir, name), text)
	}
	r.git("add", ".")
	r.git("commit", "--message", message)
	r.git("push", "origin", "HEAD:refs/heads/"+branch)
}

// checkOut checks out a revision, such as origin/main.
func (r *repository) checkOut(revision string) {
	r.git("fetch", "origin")
	r.git("checkout", "--detach", revision)
}

func branchOf(title string) string { return strings.ToLower(strings.ReplaceAll(title, " ", "-")) }

// propose opens a pull request with some files on top of the clone's last commit, and returns its number.
func (r *repository) propose(title string, contents files) int {
	branch := branchOf(title)
	r.push(branch, title, contents)
	var request struct{ Number int }
	r.call("POST", r.api+"pulls", fields{"title": title, "head": branch, "base": "main"}, &request)
	return request.Number
}

// merge merges a pull request in a style such as "merge" or "squash", and checks out the result.
func (r *repository) merge(number int, style string) {
	wait.UntilNil(r, "Gitea merges the request", func() error { // It first checks for conflicts in the background.
		_, err := r.request("POST", fmt.Sprint(r.api, "pulls/", number, "/merge"), fields{"Do": style})
		return err
	})
	r.checkOut("origin/main")
}

// dispatch starts the workflow by hand.
func (r *repository) dispatch(targets string) {
	inputs := fields{"targets": targets, "since": ""}
	r.call("POST", r.api+"actions/workflows/kafka.yml/dispatches", fields{"ref": "main", "inputs": inputs}, nil)
}

// nextRun waits for the next run of the workflow to begin, and returns its id.
func (r *repository) nextRun() int {
	r.lastRun++
	r.poll("a run begins", func() bool {
		_, err := r.request("GET", fmt.Sprint(r.api, "actions/runs/", r.lastRun), nil)
		return err == nil
	})
	return r.lastRun
}

// expectEnd waits for a run to end with a conclusion such as "success", and returns the logs of its jobs.
func (r *repository) expectEnd(run int, conclusion string) (log string) {
	r.Helper()
	path := fmt.Sprint(r.api, "actions/runs/", run)
	var state struct{ Status, Conclusion string }
	r.poll("the run ends", func() bool {
		r.call("GET", path, nil, &state)
		return state.Status == "completed"
	})
	var list struct{ Jobs []struct{ ID int } }
	r.call("GET", path+"/jobs", nil, &list)
	for _, job := range list.Jobs {
		text, _ := r.request("GET", fmt.Sprint(r.api, "actions/jobs/", job.ID, "/logs"), nil) // A skipped job has none.
		log += string(text)
	}
	require.Equal(r, conclusion, state.Conclusion, "run %d:\n%s", run, log)
	return log
}

// expectRun is expectEnd for the next run.
func (r *repository) expectRun(conclusion string) (log string) {
	r.Helper()
	return r.expectEnd(r.nextRun(), conclusion)
}

// poll is wait.Until with fewer calls, which leaves the processors to Gitea and its jobs.
func (r *repository) poll(what string, condition func() bool) {
	r.Helper()
	tick := time.Tick(time.Second)
	wait.Until(r, what, func() bool {
		<-tick
		return condition()
	})
}

// comments returns the comments of a pull request.
func (r *repository) comments(number int) (bodies []string) {
	var list []struct{ Body string }
	r.call("GET", fmt.Sprint(r.api, "issues/", number, "/comments"), nil, &list)
	for _, comment := range list {
		bodies = append(bodies, html.UnescapeString(comment.Body))
	}
	return bodies
}

// expectComments checks that a pull request has one comment for each regular expression.
func (r *repository) expectComments(number int, patterns ...string) {
	r.Helper()
	comments := r.comments(number)
	require.Len(r, comments, len(patterns), "request %d", number)
	for i, pattern := range patterns {
		assert.Regexp(r, "(?s)"+pattern, comments[i])
	}
}

// result returns the last comment of a pull request, which must have one.
func (r *repository) result(number int) string {
	r.Helper()
	comments := r.comments(number)
	require.NotEmpty(r, comments, "request %d", number)
	return comments[len(comments)-1]
}

// awaitResult waits until the last comment of a pull request contains a text.
func (r *repository) awaitResult(number int, text string) {
	r.Helper()
	r.poll(fmt.Sprintf("request %d says %q", number, text), func() bool {
		return strings.Contains(r.result(number), text)
	})
}
