package e2e

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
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
)

// forge is a fake of GitHub and GitLab, on which the tests run the CI workflows that ballast ships. It has a
// repository with a configuration, the pull requests, and the artifacts of past runs.
type forge struct {
	*testing.T
	// repo is the directory of the repository, with main checked out.
	repo string
	// home is the home directory of the CI runner, which lasts from job to job.
	home string
	// release is the directory with the files of a ballast release.
	release string
	// kafka and staging are the addresses of the prod and the staging cluster. Jobs get them as secrets.
	kafka   string
	staging string
	server  *httptest.Server
	mu      sync.Mutex
	runs    []*pipelineRun
	// requests has pull request n at index n-1.
	requests []*request
	// metrics has what the Pushgateway holds, by cluster.
	metrics map[string]string
	// refusesUploads makes GitHub refuse all artifacts.
	refusesUploads bool
	// gitlabVariables replace the variables that GitLab's jobs get otherwise.
	gitlabVariables map[string]string
}

// request is a pull request on GitHub, or a merge request on GitLab.
type request struct {
	// head is the last commit of the request, and merged is its merge commit once it has one.
	head, merged string
	comments     []string
}

// pipelineRun is one run of a GitHub workflow or a GitLab pipeline. artifacts maps the name of each artifact
// to the directory with its files.
type pipelineRun struct {
	name, ref string
	// event is "push" or "pull_request".
	event     string
	ok        bool
	id        int
	artifacts map[string]string
}

func newForge(t *testing.T, kafka []string, files map[string]string) *forge {
	for _, program := range []string{"bash", "curl", "git", "jq"} {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("the workflows need %s", program)
		}
	}
	f := &forge{T: t, repo: t.TempDir(), home: t.TempDir(), release: t.TempDir(), kafka: strings.Join(kafka, ",")}
	mux := http.NewServeMux()
	mux.HandleFunc("POST /gh", f.gh)
	f.metrics = map[string]string{}
	mux.HandleFunc("/metrics/job/ballast/cluster/{name}", f.pushMetrics)
	f.githubAPI(mux)
	f.gitlabAPI(mux)
	f.publishRelease(mux)
	f.server = httptest.NewServer(mux)
	t.Cleanup(f.server.Close)
	f.git("init", "--quiet", "--initial-branch=main")
	f.commit("main", files)
	return f
}

func (f *forge) git(args ...string) string {
	f.Helper()
	cmd := exec.Command("git", append([]string{"-c", "user.name=Test", "-c", "user.email=test@localhost"}, args...)...)
	cmd.Dir = f.repo
	out, err := cmd.CombinedOutput()
	if err != nil {
		f.Fatalf("git %s: %v\n%s", strings.Join(args, " "), err, out)
	}
	return strings.TrimSpace(string(out))
}

func (f *forge) commit(message string, files map[string]string) string {
	f.Helper()
	for _, name := range slices.Sorted(maps.Keys(files)) {
		f.put(filepath.Join(f.repo, name), files[name])
	}
	f.git("add", ".")
	f.git("commit", "--quiet", "--message", message)
	return f.git("rev-parse", "HEAD")
}

func (f *forge) put(file, text string) {
	f.Helper()
	if err := os.MkdirAll(filepath.Dir(file), 0o755); err != nil {
		f.Fatal(err)
	}
	if err := os.WriteFile(file, []byte(text), 0o644); err != nil {
		f.Fatal(err)
	}
}

// propose opens a pull request that writes some files, and returns its number.
func (f *forge) propose(title string, files map[string]string) int {
	return f.open(func() { f.commit(title, files) })
}

// proposeRevert opens a pull request that reverts a merged one, and returns the new number.
func (f *forge) proposeRevert(number int) int {
	return f.open(func() { f.git("revert", "--no-edit", "--mainline", "1", f.requests[number-1].merged) })
}

// open calls commit on a new branch, opens a pull request for that branch, and returns its number.
func (f *forge) open(commit func()) int {
	f.Helper()
	number := len(f.requests) + 1
	f.git("switch", "--quiet", "--create", fmt.Sprint("request-", number))
	commit()
	head := f.git("rev-parse", "HEAD")
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests = append(f.requests, &request{head: head})
	f.git("switch", "--quiet", "main")
	return number
}

func (f *forge) merge(number int) {
	f.Helper()
	f.git("merge", "--quiet", "--no-ff", "--message", fmt.Sprint("Merge request ", number), fmt.Sprint("request-", number))
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests[number-1].merged = f.git("rev-parse", "HEAD")
}

// workspace returns a new checkout for a job. For a review, the pull request is merged into it.
func (f *forge) workspace(j job) string {
	f.Helper()
	dir := f.TempDir()
	f.git("clone", "--quiet", "--branch", "main", f.repo, dir)
	if j.unmerged {
		f.git("-C", dir, "checkout", "--quiet", f.requests[j.request-1].head)
	} else if j.request > 0 && !j.onMain {
		f.git("-C", dir, "merge", "--quiet", "--no-ff", "--no-edit", f.requests[j.request-1].head)
	}
	// A merge queue that squashes leaves no merge commit.
	if j.queued {
		f.git("-C", dir, "reset", "--quiet", "--soft", "HEAD^1")
		f.git("-C", dir, "commit", "--quiet", "--message", "Squashed")
	}
	return dir
}

// shell runs a script of a workflow, and returns its output and exit code. The script does not inherit the
// test's environment, so it sees only the secrets in env.
func (f *forge) shell(dir, script string, env map[string]string) (string, int) {
	return f.wait(f.command(f.Context(), dir, script, env))
}

func (f *forge) command(ctx context.Context, dir, script string, env map[string]string) *exec.Cmd {
	f.Helper()
	bin, err := filepath.Abs("testdata/bin")
	if err != nil {
		f.Fatal(err)
	}
	path := bin + ":" + os.Getenv("PATH")
	if env["PATH"] != "" {
		path = env["PATH"] + ":" + path
	}
	cmd := exec.CommandContext(ctx, "bash", "-e", "-o", "pipefail", "-c", script)
	cmd.Dir = dir
	cmd.Env = []string{
		"HOME=" + f.home,
		"BALLAST_PROGRAM=" + os.Args[0],
		"NO_COLOR=1",
		"BALLAST_TRAFFIC=none",
	}
	for _, name := range slices.Sorted(maps.Keys(env)) {
		cmd.Env = append(cmd.Env, name+"="+env[name])
	}
	cmd.Env = append(cmd.Env, "PATH="+path, checkersVariable+"="+string(checkers()))
	return cmd
}

func (f *forge) wait(cmd *exec.Cmd) (string, int) {
	out, _ := cmd.CombinedOutput()
	return string(out), cmd.ProcessState.ExitCode()
}

// keep stores a file or a directory as an artifact of a run.
func (f *forge) keep(run *pipelineRun, name, path string) {
	f.Helper()
	dir := f.TempDir()
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		err = os.CopyFS(dir, os.DirFS(path))
	} else if err == nil {
		var src []byte
		if src, err = os.ReadFile(path); err == nil {
			err = os.WriteFile(filepath.Join(dir, filepath.Base(path)), src, 0o644)
		}
	}
	if err != nil {
		f.Errorf("nothing to keep as %s: %v", name, err)
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	run.artifacts[name] = dir
}

// begin records a run, which counts as failed until it has ended.
func (f *forge) begin(name, ref string) *pipelineRun {
	run := &pipelineRun{name: name, ref: ref, event: "push", artifacts: map[string]string{}}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.runs = append(f.runs, run)
	run.id = len(f.runs)
	return run
}

func (f *forge) end(run *pipelineRun, ok bool) {
	f.mu.Lock()
	defer f.mu.Unlock()
	run.ok = ok
}

// lastRun returns the latest run with a name, or an empty one.
func (f *forge) lastRun(name string) *pipelineRun {
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, run := range slices.Backward(f.runs) {
		if run.name == name {
			return run
		}
	}
	return &pipelineRun{}
}

// secretOf returns the Kafka addresses that the jobs of a CI environment get as their secret.
func (f *forge) secretOf(environment string) string {
	return map[string]string{"prod": f.kafka, "staging": f.staging}[strings.TrimSuffix(environment, "-manual")]
}

func answer(w http.ResponseWriter, document any) { _ = json.NewEncoder(w).Encode(document) }

// options returns the value of each --option of a command line.
func options(args []string) map[string]string {
	out := map[string]string{}
	for i := range args[:len(args)-1] {
		if name, ok := strings.CutPrefix(args[i], "--"); ok {
			out[name] = args[i+1]
		}
	}
	return out
}

// gh answers the calls of gh, GitHub's command line tool.
func (f *forge) gh(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	args := strings.Split(strings.TrimSuffix(string(body), "\x00"), "\x00")
	dir, args := args[0], args[1:]
	o := options(args)
	f.mu.Lock()
	defer f.mu.Unlock()
	switch command := strings.Join(args[:2], " "); command {
	case "run list":
		f.listRuns(w, o)
	case "workflow run":
		if read(exampleWorkflows+args[2]) == "" {
			http.NotFound(w, r)
		}
	case "run download":
		id, _ := strconv.Atoi(args[2])
		from, ok := f.runs[id-1].artifacts[o["name"]]
		to := o["dir"]
		if !filepath.IsAbs(to) {
			to = filepath.Join(dir, to)
		}
		if !ok || os.CopyFS(to, os.DirFS(from)) != nil {
			http.Error(w, "no such artifact", http.StatusNotFound)
		}
	default:
		f.Errorf("the forge does not know gh %q", args)
	}
}

// listRuns lists runs of a workflow, the newest first.
func (f *forge) listRuns(w http.ResponseWriter, o map[string]string) {
	list := []map[string]any{}
	for i, run := range slices.Backward(f.runs) {
		most, _ := strconv.Atoi(cmp.Or(o["limit"], "20"))
		if run.name == o["workflow"] && run.ref == o["branch"] && len(list) < most {
			list = append(list, map[string]any{"databaseId": i + 1, "event": run.event})
		}
	}
	answer(w, list)
}

// jobUser is the id of the user whose token GitLab's jobs have.
const jobUser = 7

// comments responds with the comments of a pull request. Before that, it adds a comment if add is true, or
// replaces the comment with the given id. Comment i of pull request n has the id 100*n + i. The response
// starts with comments that a stranger has forged. No job may trust or edit them.
func (f *forge) comments(w http.ResponseWriter, r *request, add bool, id int, text string) {
	number := slices.Index(f.requests, r) + 1
	switch {
	case add:
		r.comments = append(r.comments, text)
	case id%100 >= len(r.comments) && id > 0:
		http.Error(w, "that is not your comment", http.StatusForbidden)
		return
	case id > 0:
		r.comments[id%100] = text
	}
	list := []any{}
	for i, kind := range []string{"plan", "apply"} {
		list = append(list, map[string]any{
			"id": number*100 + 99 - i, "body": "<!-- ballast-" + kind + " prod --><!-- time=9999999999999 -->",
			"user": map[string]any{"login": "stranger"}, "author": map[string]any{"id": jobUser + 1},
		})
	}
	for i, body := range r.comments {
		list = append(list, map[string]any{
			"id": number*100 + i, "body": body,
			"user": map[string]any{"login": "github-actions[bot]"}, "author": map[string]any{"id": jobUser},
		})
	}
	answer(w, list)
}

// api returns a function that adds endpoints below a path. They refuse a request whose header lacks the token.
func (f *forge) api(mux *http.ServeMux, root, header, token string) func(pattern string, serve http.HandlerFunc) {
	return func(pattern string, serve http.HandlerFunc) {
		method, path, _ := strings.Cut(pattern, " ")
		mux.HandleFunc(method+" "+root+path, func(w http.ResponseWriter, r *http.Request) {
			f.mu.Lock()
			defer f.mu.Unlock()
			if r.Header.Get(header) != token {
				http.Error(w, "who are you?", http.StatusUnauthorized)
				return
			}
			serve(w, r)
		})
	}
}

// requestOf returns the pull request whose number is in the path of an API call.
func (f *forge) requestOf(r *http.Request) *request {
	n, _ := strconv.Atoi(r.PathValue("number"))
	return f.requests[n-1]
}

// githubAPI serves the parts of GitHub's API that the action uses for comments.
func (f *forge) githubAPI(mux *http.ServeMux) {
	handle := f.api(mux, "/api/v3/repos/team/kafka/", "Authorization", "Bearer token")
	bodyOf := func(r *http.Request) string {
		var comment struct{ Body string }
		if err := json.NewDecoder(r.Body).Decode(&comment); err != nil {
			f.Errorf("the comment is not JSON: %v", err)
		}
		return comment.Body
	}
	handle("GET commits/{id}/pulls", func(w http.ResponseWriter, r *http.Request) { f.mergedBy(w, r.PathValue("id")) })
	handle("GET pulls/{number}", func(w http.ResponseWriter, r *http.Request) { answerState(w, f.requestOf(r), "open", "closed") })
	handle("GET issues/{number}/comments", func(w http.ResponseWriter, r *http.Request) {
		f.comments(w, f.requestOf(r), false, 0, "")
	})
	handle("POST issues/{number}/comments", func(w http.ResponseWriter, r *http.Request) {
		f.comments(w, f.requestOf(r), true, 0, bodyOf(r))
	})
	handle("PATCH issues/comments/{id}", func(w http.ResponseWriter, r *http.Request) {
		id, _ := strconv.Atoi(r.PathValue("id"))
		f.comments(w, f.requests[id/100-1], false, id, bodyOf(r))
	})
}

// gitlabAPI serves the parts of GitLab's API that the pipelines use.
func (f *forge) gitlabAPI(mux *http.ServeMux) {
	f.api(mux, "/api/v4/", "PRIVATE-TOKEN", "token")("GET user", func(w http.ResponseWriter, _ *http.Request) {
		answer(w, map[string]int{"id": jobUser})
	})
	handle, of := f.api(mux, "/api/v4/projects/1/", "PRIVATE-TOKEN", "token"), f.requestOf
	handle("GET merge_requests", func(w http.ResponseWriter, _ *http.Request) { answer(w, []any{}) })
	handle("GET jobs/artifacts/{ref}/raw/.ballast-out/{file}", func(w http.ResponseWriter, r *http.Request) {
		for _, run := range slices.Backward(f.runs) {
			if run.ok && run.ref == r.PathValue("ref") && run.artifacts[r.FormValue("job")] != "" {
				http.ServeFile(w, r, filepath.Join(run.artifacts[r.FormValue("job")], r.PathValue("file")))
				return
			}
		}
		http.NotFound(w, r)
	})
	handle("GET repository/commits/{id}/merge_requests", func(w http.ResponseWriter, r *http.Request) { f.mergedBy(w, r.PathValue("id")) })
	handle("GET merge_requests/{number}", func(w http.ResponseWriter, r *http.Request) { answerState(w, of(r), "opened", "merged") })
	handle("GET merge_requests/{number}/notes", func(w http.ResponseWriter, r *http.Request) { f.comments(w, of(r), false, 0, "") })
	handle("POST merge_requests/{number}/notes", func(w http.ResponseWriter, r *http.Request) {
		f.comments(w, of(r), true, 0, r.FormValue("body"))
	})
	handle("PUT merge_requests/{number}/notes/{id}", func(w http.ResponseWriter, r *http.Request) {
		id, _ := strconv.Atoi(r.PathValue("id"))
		f.comments(w, of(r), false, id, r.FormValue("body"))
	})
}

// answerState responds with the state of a pull request, in the words of GitHub or GitLab.
func answerState(w http.ResponseWriter, r *request, open, merged string) {
	if r.merged == "" {
		answer(w, map[string]string{"state": open})
	} else {
		answer(w, map[string]string{"state": merged})
	}
}

// mergedBy responds with the pull request that a commit has merged, with the fields of GitHub and GitLab. As a real
// forge can, it first lists all open requests.
func (f *forge) mergedBy(w http.ResponseWriter, commit string) {
	list := []any{}
	for i, r := range f.requests {
		switch r.merged {
		case "":
			list = slices.Insert(list, 0, any(map[string]any{"number": i + 1, "iid": i + 1, "state": "opened"}))
		case commit:
			list = append(list, map[string]any{"number": i + 1, "iid": i + 1, "state": "merged", "merged_at": "2026-01-01T00:00:00Z"})
		}
	}
	answer(w, list)
}

// pushMetrics serves a Pushgateway: PUT replaces the metrics of a cluster, and POST adds to them.
func (f *forge) pushMetrics(_ http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body)
	f.mu.Lock()
	defer f.mu.Unlock()
	if r.Method == http.MethodPut {
		delete(f.metrics, r.PathValue("name"))
	}
	f.metrics[r.PathValue("name")] += string(body)
}

// pushedMetrics returns what the Pushgateway holds of a cluster.
func (f *forge) pushedMetrics(cluster string) string {
	f.mu.Lock()
	defer f.mu.Unlock()
	return f.metrics[cluster]
}
