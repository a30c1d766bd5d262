package main

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"ballast/cmd/ballast/internal/flow"
)

// This file runs the jobs of the example repository as GitHub and GitLab would.

const (
	exampleRepository = "../../examples/repository/"
	exampleWorkflows  = exampleRepository + ".github/workflows/"
	ballastAction     = "OWNER/ballast@v0.1.0"
)

// job is a job to run for one cluster.
type job struct {
	name      string // review, apply or drift
	dir       string
	request   int    // of a review
	scheduled bool   // an apply at night
	targets   string // of an apply that is run by hand
}

// runner runs a job until it ends or ctx cancels it. It returns the output and the exit code.
type runner func(f *forge, ctx context.Context, j job) (string, int)

// workflow is the part of a GitHub workflow that the tests read.
type workflow struct {
	Permissions map[string]string
	Jobs        map[string]struct {
		Concurrency struct {
			Group  string
			Cancel bool `yaml:"cancel-in-progress"`
		}
		Permissions map[string]string
		Steps       []step
	}
}

type action struct {
	Inputs map[string]struct{ Default string }
	Runs   struct{ Steps []step }
}

type step struct {
	ID, Name, If, Uses, Run string
	With, Env               map[string]string
}

func readAction(t *testing.T) (a action) {
	parseYAML(t, "../../action.yml", &a)
	return a
}

func TestWorkflowsArePinnedAndHaveFewRights(t *testing.T) {
	steps := readAction(t).Runs.Steps
	for _, name := range []string{"review", "apply", "drift"} {
		var w workflow
		parseYAML(t, exampleWorkflows+name+".yml", &w)
		if w.Permissions == nil || len(w.Permissions) > 0 {
			t.Errorf("workflow %s has the permissions %v, want none", name, w.Permissions)
		}
		job := w.Jobs[name]
		if !strings.Contains(job.Concurrency.Group, "matrix.dir") || job.Concurrency.Cancel == (name == "drift") {
			t.Errorf("job %s has the concurrency %+v", name, job.Concurrency)
		}
		for what, right := range job.Permissions {
			if right == "write" && (what != "pull-requests" || name != "review") {
				t.Errorf("job %s can write %s", name, what)
			}
		}
		steps = append(steps, job.Steps...)
	}
	pinned := regexp.MustCompile(`^[\w./-]+@[0-9a-f]{40}$`)
	runsBallast := regexp.MustCompile(`(?m)^\s*(exec )?ballast `)
	for _, s := range steps {
		if s.Uses != "" && s.Uses != ballastAction && !pinned.MatchString(s.Uses) {
			t.Errorf("%s is not pinned to a commit", s.Uses)
		}
		if strings.Contains(s.Run, "${{") {
			t.Errorf("an expression in the script of %q can run anything", s.Name)
		}
		if runsBallast.MatchString(s.Run) && s.Env["GH_TOKEN"] != "" {
			t.Errorf("ballast gets the token in %q", s.Name)
		}
	}
}

// githubJob is a job that runs on GitHub.
type githubJob struct {
	*forge
	ctx       context.Context
	run       *pipelineRun
	workspace string
	temp      string
	output    string
}

// github is the runner for GitHub Actions.
func (f *forge) github(ctx context.Context, j job) (string, int) {
	var w workflow
	parseYAML(f.T, exampleWorkflows+j.name+".yml", &w)
	g := &githubJob{forge: f, ctx: ctx, workspace: f.workspace(j), temp: f.TempDir()}
	values := map[string]string{
		"matrix.dir": j.dir, "inputs.dir": j.dir, "inputs.targets": j.targets,
		"github.token": "token", "github.repository": "team/kafka", "github.event_name": "push",
		"github.event.pull_request.number": fmt.Sprint(j.request), "github.event.pull_request.head.repo.full_name": "team/kafka",
		"vars.BALLAST_RELEASE": f.server.URL + "/ballast.tar.gz", "vars.METRICS_DIR": f.home,
	}
	if j.scheduled {
		values["github.event_name"] = "schedule"
	}
	if j.name == "review" {
		g.run = f.begin("review.yml", fmt.Sprint("request-", j.request), f.requests[j.request-1].head)
	} else {
		g.run = f.begin(j.name+".yml", "main", f.git("rev-parse", "main"))
		values["secrets.KAFKA_USER"] = f.kafka
		values["secrets.KAFKA_PASSWORD"] = "secret"
	}
	code := g.steps(w.Jobs[j.name].Steps, values, nil)
	f.end(g.run, code == 0 && ctx.Err() == nil)
	return g.output + read(g.temp+"/summary"), code
}

// steps runs the steps of a job or an action, and returns the exit code of the first that fails.
func (g *githubJob) steps(steps []step, values, outerEnv map[string]string) (code int) {
	for _, s := range steps {
		if !g.holds(s.If, values, code) {
			continue
		}
		with := g.expand(s.With, values)
		env := g.expand(s.Env, values)
		maps.Copy(env, outerEnv)
		switch uses, _, _ := strings.Cut(s.Uses, "@"); {
		case uses == "":
			code = cmp.Or(code, g.script(s, values, env))
		case s.Uses == ballastAction:
			a := readAction(g.T)
			inner := maps.Clone(values)
			for name, input := range a.Inputs {
				inner["inputs."+name] = cmp.Or(with[name], input.Default)
			}
			inner["inputs.traffic"] = flow.NoTraffic
			code = cmp.Or(code, g.steps(a.Runs.Steps, inner, env))
		case uses == "actions/upload-artifact":
			g.keep(g.run, with["name"], with["path"])
		case uses != "actions/checkout":
			g.Errorf("the forge does not know %s", s.Uses)
		}
	}
	return code
}

// script runs a step's script. If the job is cancelled, only the shell gets the signal.
func (g *githubJob) script(s step, values, env map[string]string) int {
	maps.Copy(env, map[string]string{
		"RUNNER_TEMP": g.temp, "RUNNER_TOOL_CACHE": g.home, "PATH": strings.ReplaceAll(read(g.temp+"/path"), "\n", ":"),
		"GITHUB_PATH": g.temp + "/path", "GITHUB_OUTPUT": g.temp + "/output", "GITHUB_STEP_SUMMARY": g.temp + "/summary",
		"GITHUB_REPOSITORY": "team/kafka", "GITHUB_BASE_REF": "main", "GITHUB_REF_NAME": "main",
	})
	ctx := g.ctx
	if ctx.Err() != nil { // a step that runs always
		ctx = context.Background()
	}
	cmd := g.command(ctx, g.workspace, s.Run, env)
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	out, code := g.wait(cmd)
	g.output += out
	for line := range strings.Lines(read(g.temp + "/output")) {
		name, value, _ := strings.Cut(strings.TrimSpace(line), "=")
		values["steps."+s.ID+".outputs."+name] = value
	}
	return code
}

// holds evaluates the condition of a step: comparisons and status functions, joined by &&.
func (g *githubJob) holds(condition string, values map[string]string, code int) bool {
	status := code == 0 && g.ctx.Err() == nil
	for term := range strings.SplitSeq(strings.Trim(condition, "${} "), " && ") {
		switch words := strings.Fields(term); {
		case term == "":
		case term == "always()":
			status = true
		case term == "!cancelled()":
			status = g.ctx.Err() == nil
		case (g.value(words[0], values) == g.value(words[2], values)) != (words[1] == "=="):
			return false
		}
	}
	return status
}

func (g *githubJob) value(name string, values map[string]string) string {
	if strings.HasPrefix(name, "'") {
		return strings.Trim(name, "'")
	}
	value, ok := values[name]
	if !ok {
		g.Errorf("the forge does not know %s", name)
	}
	return value
}

var expression = regexp.MustCompile(`\$\{\{.*?\}\}`)

// expand replaces each ${{ … }} in some texts.
func (g *githubJob) expand(texts, values map[string]string) map[string]string {
	expanded := map[string]string{}
	for name, text := range texts {
		expanded[name] = expression.ReplaceAllStringFunc(text, func(e string) string { return g.value(strings.Trim(e, "${} "), values) })
	}
	return expanded
}

// gitlabJob is the part of a job of the template that the tests read.
type gitlabJob struct {
	BeforeScript []string `yaml:"before_script"`
	Script       []string
	Artifacts    struct{ Paths []string }
	AllowFailure struct {
		ExitCodes []int `yaml:"exit_codes"`
	} `yaml:"allow_failure"`
}

func readTemplate(t *testing.T) (jobs map[string]gitlabJob) {
	parseYAML(t, "../../ci/gitlab.yml", &jobs)
	return jobs
}

// gitlab is the runner for GitLab CI. If a job is cancelled, its processes get the signal.
func (f *forge) gitlab(ctx context.Context, j job) (string, int) {
	var pipeline map[string]any
	parseYAML(f.T, exampleRepository+".gitlab-ci.yml", &pipeline)
	template := readTemplate(f.T)
	common := template[".ballast"]
	definition := template[pipeline[j.name].(map[string]any)["extends"].([]any)[0].(string)]
	temp := f.TempDir()
	env := map[string]string{
		"CI_API_V4_URL": f.server.URL + "/api/v4", "CI_PROJECT_ID": "1", "CI_DEFAULT_BRANCH": "main", "BALLAST_TOKEN": "token",
		"DIR": j.dir, "TARGETS": j.targets, "TRAFFIC": flow.NoTraffic, "METRICS_DIR": f.home, "TMPDIR": temp, "PID_FILE": temp + "/pid",
	}
	if j.scheduled {
		env["TARGETS"] = "balance"
	}
	ref := "main"
	main := f.git("rev-parse", "main")
	if j.name == "review" {
		ref = fmt.Sprintf("refs/merge-requests/%d/merge", j.request)
		env["CI_MERGE_REQUEST_IID"] = fmt.Sprint(j.request)
		env["CI_MERGE_REQUEST_TARGET_BRANCH_SHA"] = main
	} else {
		env["KAFKA_USER"] = f.kafka
	}
	run := f.begin(j.name, ref, main)
	workspace := f.workspace(j)
	cmd := f.command(ctx, workspace, strings.Join(slices.Concat(common.BeforeScript, definition.Script), "\n"), env)
	cmd.Cancel = func() error {
		pid, err := strconv.Atoi(read(env["PID_FILE"]))
		if err != nil {
			return cmd.Process.Kill()
		}
		ballast, _ := os.FindProcess(pid) // it cannot fail on Unix
		return ballast.Signal(syscall.SIGTERM)
	}
	out, code := f.wait(cmd)
	f.keep(run, j.name+": ["+j.dir+"]", filepath.Join(workspace, common.Artifacts.Paths[0]))
	f.end(run, code == 0 || slices.Contains(definition.AllowFailure.ExitCodes, code))
	return out, code
}

// The other tests install a release file.
func TestWorkflowsBuildFromSource(t *testing.T) {
	t.Parallel()
	f := newForge(t, nil, map[string]string{
		"go.mod":              "module ballast\n",
		"cmd/ballast/main.go": "package main\n\nfunc main() { println(\"built\") }\n",
	})
	f.git("tag", "v1")
	for name, script := range map[string]string{
		"GitLab": strings.Join(readTemplate(t)[".ballast"].BeforeScript, "\n"),
		"GitHub": readAction(t).Runs.Steps[0].Run + "\nPATH=$(cat \"$GITHUB_PATH\"):$PATH",
	} {
		temp := t.TempDir()
		env := map[string]string{
			"BALLAST_FROM": f.repo + "#v1", "GOCACHE": goCache(t), "TMPDIR": temp, "COMMAND": "drift",
			"GITHUB_ACTION_PATH": f.repo, "GITHUB_PATH": temp + "/path", "GITHUB_OUTPUT": temp + "/output", "RUNNER_TEMP": temp, "RUNNER_TOOL_CACHE": temp,
		}
		if out, code := f.shell(f.repo, script+"\nballast", env); code != 0 || !strings.HasSuffix(strings.TrimSpace(out), "built") {
			t.Errorf("%s ends with %d:\n%s", name, code, out)
		}
	}
}

func parseYAML(t *testing.T, file string, into any) {
	t.Helper()
	src, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	if err := yaml.NewDecoder(bytes.NewReader(src)).Decode(into); err != nil {
		t.Fatalf("%s: %v", file, err)
	}
}

func read(file string) string {
	src, _ := os.ReadFile(file) // it need not exist
	return strings.TrimSpace(string(src))
}

func goCache(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("go", "env", "GOCACHE").Output()
	if err != nil {
		t.Skipf("nothing can be built: %v", err)
	}
	return strings.TrimSpace(string(out))
}

func TestCronWatches(t *testing.T) {
	t.Parallel()
	dir, kept := t.TempDir(), t.TempDir()
	if err := os.CopyFS(dir, os.DirFS("../../examples/quickstart")); err != nil {
		t.Fatal(err)
	}
	box := startSandbox(t, filepath.Join(dir, "snapshot.json"))
	f := newForge(t, nil, map[string]string{"README.md": "empty"})
	script, err := filepath.Abs("../../examples/cron/ballast-drift")
	if err != nil {
		t.Fatal(err)
	}
	metrics := filepath.Join(kept, "ballast.prom")
	env := map[string]string{
		"BALLAST_BOOTSTRAP":     strings.Join(box.Bootstrap(), ","),
		"BALLAST_CONFIGURATION": dir,
		"BALLAST_METRICS_FILE":  metrics,
	}
	run := func(want int, script string) string {
		t.Helper()
		out, code := f.shell(dir, script, env)
		if code != want {
			t.Fatalf("%s exits with %d, want %d:\n%s", script, code, want, out)
		}
		return out
	}
	run(exitChanges, script)
	run(exitDone, "ballast apply -auto-approve")
	run(exitDone, script)
	if text := read(metrics); !strings.Contains(text, `ballast_drift{cluster="quickstart"} 0`) {
		t.Errorf("the metrics are:\n%s", text)
	}
}
