package gitea

import (
	"fmt"
	"html"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"time"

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

// publishActions creates ballast's action and the stand-ins for the actions that it and the workflow use.
func (s *server) publishActions() {
	s.create("checkout", false, files{"action.yml": s.read("testdata/checkout.yml")})
	for _, name := range []string{"upload-artifact", "setup-go"} {
		s.create(name, false, files{"action.yml": s.read("testdata/unavailable.yml")})
	}
	action := files{"action.yml": withLocalActions(s.read("../../action.yml"))}
	scripts, err := filepath.Glob("../../.github/*.sh")
	must(s.T, err)
	for _, script := range scripts {
		action[".github/"+filepath.Base(script)] = s.read(script)
	}
	s.create("ballast", false, action)
}

// withLocalActions replaces the name of each action by that of its repository on the server.
func withLocalActions(yaml string) string {
	return regexp.MustCompile(`uses: \w+/([\w-]+)@\S+`).ReplaceAllString(yaml, "uses: "+owner+"/$1@main")
}

func (s *server) read(file string) string {
	text, err := os.ReadFile(file)
	must(s.T, err)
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

// propose opens a pull request with some files on top of the clone's last commit, and returns its number.
func (r *repository) propose(title string, contents files) int {
	branch := strings.ToLower(strings.ReplaceAll(title, " ", "-"))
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
	if state.Conclusion != conclusion {
		r.Fatalf("run %d ends with %q, want %q:\n%s", run, state.Conclusion, conclusion, log)
	}
	return log
}

// expectRun is expectEnd for the next run.
func (r *repository) expectRun(conclusion string) (log string) {
	r.Helper()
	return r.expectEnd(r.nextRun(), conclusion)
}

// poll is wait.Until with fewer calls, because Gitea hashes the password for each request.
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
	if len(comments) != len(patterns) {
		r.Fatalf("request %d has the comments %q, want %d", number, comments, len(patterns))
	}
	for i, pattern := range patterns {
		r.expectMatch(comments[i], pattern)
	}
}

func (r *repository) expectMatch(text, pattern string) {
	r.Helper()
	if !regexp.MustCompile("(?s)" + pattern).MatchString(text) {
		r.Errorf("nothing matches %q in:\n%s", pattern, text)
	}
}
