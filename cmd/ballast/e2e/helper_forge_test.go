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

	"github.com/stretchr/testify/require"

	"ballast/workflow/forge/forgetest"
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
	// api responds to ballast's calls, and keeps the comments.
	api *forgetest.Forge
	// requests has pull request n at index n-1.
	requests []*request
	// dispatched has the workflows that jobs have started.
	dispatched []string
	// metrics has what the Pushgateway holds, by cluster.
	metrics map[string]string
	// passwords is the secret SCRAM_PASSWORDS, or "" if the repository lacks it.
	passwords string
	// refusesUploads makes GitHub refuse all artifacts.
	refusesUploads bool
	// gitlabVariables replace the variables that GitLab's jobs get otherwise.
	gitlabVariables map[string]string
}

// request is a pull request on GitHub, or a merge request on GitLab.
type request struct {
	// head is the last commit of the request, and merged is its merge commit once it has one.
	head, merged string
}

// pipelineRun is one run of a GitHub workflow or a GitLab pipeline. artifacts maps the name of each artifact
// to the directory with its files.
type pipelineRun struct {
	name, ref, commit string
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
	f.api = forgetest.New()
	mux.Handle("/api/", f.api)
	mux.HandleFunc("GET /api/v4/projects/1/jobs/artifacts/{ref}/raw/.ballast-out/{file}", f.serveArtifact)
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
	require.NoError(f, err, "git %s\n%s", strings.Join(args, " "), out)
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
	require.NoError(f, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(f, os.WriteFile(file, []byte(text), 0o644))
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
	f.api.Open(head)
	f.git("switch", "--quiet", "main")
	return number
}

func (f *forge) merge(number int) {
	f.Helper()
	f.git("merge", "--quiet", "--no-ff", "--message", fmt.Sprint("Merge request ", number), fmt.Sprint("request-", number))
	f.mu.Lock()
	defer f.mu.Unlock()
	f.requests[number-1].merged = f.git("rev-parse", "HEAD")
	f.api.Merge(number, f.requests[number-1].merged)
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
	require.NoError(f, err)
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
	run.commit = f.git("rev-parse", "refs/heads/main")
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

// secretOf returns the Kafka addresses that the jobs of a CI environment get as their secret.
func (f *forge) secretOf(environment string) string {
	return map[string]string{"prod": f.kafka, "staging": f.staging}[strings.TrimSuffix(environment, "-manual")]
}

func response(w http.ResponseWriter, document any) { _ = json.NewEncoder(w).Encode(document) }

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

// gh responds to the calls of gh, GitHub's command line tool.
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
		f.dispatched = append(f.dispatched, args[2])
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
			list = append(list, map[string]any{"databaseId": i + 1, "event": run.event, "headSha": run.commit})
		}
	}
	response(w, list)
}

// serveArtifact serves a file of the latest successful job with a name, as GitLab does.
func (f *forge) serveArtifact(w http.ResponseWriter, r *http.Request) {
	if r.Header.Get("Authorization") != "Bearer "+forgetest.Token {
		http.Error(w, "who are you?", http.StatusUnauthorized)
		return
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	for _, run := range slices.Backward(f.runs) {
		if run.ok && run.ref == r.PathValue("ref") && run.artifacts[r.FormValue("job")] != "" {
			http.ServeFile(w, r, filepath.Join(run.artifacts[r.FormValue("job")], r.PathValue("file")))
			return
		}
	}
	http.NotFound(w, r)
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
