package e2e

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go.yaml.in/yaml/v3"

	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/workflow"
	"ballast/workflow/forge/forgetest"
)

// This file runs the jobs of the examples as GitHub and GitLab would.

const (
	exampleRepository = "../../../examples/repository/"
	exampleWorkflows  = exampleRepository + ".github/workflows/"
	ballastAction     = "OWNER/ballast@v0.1.0"
)

// job describes a CI job to run for one cluster.
type job struct {
	// name is "review", "apply", "refresh", "manual", "pause", "unpause", "cancel" or "drift".
	name    string
	cluster string
	// request is the number of the pull request that a review job checks.
	request int
	// queued is true if the review runs in a merge queue.
	queued bool
	// unmerged is true if the review checks out the branch itself, as Gitea and GitLab without merged results do.
	unmerged bool
	// onMain is true if the review checks out main by mistake.
	onMain bool
	// checkoutPath is the folder of the workspace into which a job on GitHub checks out the repository, or "".
	checkoutPath string
	// schedule is the trigger of an apply or a refresh job: "" for a merge, "apply" for the hourly run, or "balance" for
	// the nightly run.
	schedule string

	// These are the inputs of the jobs that a person starts.
	targets, since, reason, ignorePause string
}

// runner runs a job until it ends or ctx cancels it. It returns the output and the exit code.
type runner func(f *forge, ctx context.Context, j job) (string, int)

// githubWorkflow is the part of a GitHub workflow that the tests read.
type githubWorkflow struct {
	Permissions map[string]string
	Jobs        map[string]struct {
		Concurrency concurrency
		Environment string
		Needs       string
		If          string
		Env         map[string]string
		Permissions map[string]string
		Steps       []step
	}
}

// concurrency says which other jobs a job waits for, or interrupts.
type concurrency struct {
	Group            string
	CancelInProgress string `yaml:"cancel-in-progress"`
}

// UnmarshalYAML also accepts the short form, which is only the name of the group.
func (c *concurrency) UnmarshalYAML(node *yaml.Node) error {
	if node.Kind == yaml.ScalarNode {
		return node.Decode(&c.Group)
	}
	type fields concurrency
	return node.Decode((*fields)(c))
}

// action is the part of action.yml that the tests read.
type action struct {
	Inputs map[string]struct{ Default string }
	Runs   struct{ Steps []step }
}

// step is a step of a GitHub workflow or action.
type step struct {
	ID, Name, If, Uses, Run string
	With, Env               map[string]string
}

func readAction(t *testing.T) (a action) {
	parseYAML(t, "../../../action.yml", &a)
	return a
}

func TestWorkflowsArePinnedAndHaveFewPermissions(t *testing.T) {
	steps := readAction(t).Runs.Steps
	for _, name := range []string{"review", "apply", "manual", "drift"} {
		var w githubWorkflow
		parseYAML(t, exampleWorkflows+name+".yml", &w)
		require.NotNil(t, w.Permissions, name)
		assert.Empty(t, w.Permissions, name)
		for id, job := range w.Jobs {
			if group := job.Concurrency.Group; group != "" {
				assert.Contains(t, group, ".cluster", "%s: want one per cluster", id)
			}
			for what, right := range job.Permissions {
				if right == "write" && what != "pull-requests" {
					assert.Empty(t, job.Environment, "job %s can write %s", id, what)
					assert.NotEqual(t, "contents", what, id)
				}
			}
			steps = append(steps, job.Steps...)
		}
	}
	for _, job := range readOneFileWorkflow(t).Jobs {
		steps = append(steps, job.Steps...)
	}
	pinned := regexp.MustCompile(`^[\w./-]+@[0-9a-f]{40}$`)
	runsBallast := regexp.MustCompile(`/bin/ballast" `)
	own, _ := filepath.Glob("../../../.github/workflows/*.yml")
	for _, name := range own {
		for _, use := range regexp.MustCompile(`uses: (\S+)`).FindAllStringSubmatch(read(name), -1) {
			steps = append(steps, step{Uses: use[1]})
		}
	}
	for _, s := range steps {
		if s.Uses != "" && s.Uses != ballastAction {
			assert.Regexp(t, pinned, s.Uses, "an action is not pinned to a commit")
		}
		assert.NotContains(t, s.Run, "${{", "an expression in the script of %q can run anything", s.Name)
		assert.Equal(t, strings.Contains(s.Run, "-comment"), s.Env["GITHUB_TOKEN"] != "", "the token of %q", s.Run)
		if runsBallast.MatchString(s.Run) {
			assert.Empty(t, s.Env["GH_TOKEN"]+s.Env["GH_ENTERPRISE_TOKEN"], "ballast would not unset these in %q", s.Name)
		}
	}
}

// An input that nobody has reviewed reaches only a job whose environment can require an approval.
func TestOnlyTheManualJobTakesUnreviewedInputs(t *testing.T) {
	for _, name := range []string{"review", "apply", "manual", "drift"} {
		t.Run(name, func(t *testing.T) {
			var w githubWorkflow
			parseYAML(t, exampleWorkflows+name+".yml", &w)
			for id, job := range w.Jobs {
				takesInputs := regexp.MustCompile(`inputs\.(targets|since|ignore-pause)`).MatchString(fmt.Sprint(job.Steps))
				approval := w.Jobs[job.Needs].Environment
				assert.Equal(t, strings.HasSuffix(approval, "-manual"), takesInputs, "job %s follows the environment %q",
					id, approval)
				if strings.HasSuffix(job.Environment, "-manual") {
					assert.Empty(t, job.Concurrency.Group, "job %s interrupts others before its approval", id)
				}
			}
		})
	}
	for name, j := range readPipeline(t, map[string]string{"targets": "unreviewed", "since": "unreviewed"}) {
		takesInputs := strings.Contains(strings.Join(slices.Concat(j.BeforeScript, j.Script), "\n"), "unreviewed")
		needsApproval := takesInputs || name == "cancel"
		assert.Equal(t, needsApproval, j.Environment == "$CLUSTER-manual",
			"on GitLab, job %s has the environment %v", name, j.Environment)
	}
}

func TestTheJobsThatApplyWorkWithAndWithoutPasswords(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for name, r := range map[string]runner{
		"GitHub": (*forge).github, "one file on GitHub": (*forge).oneFileOnGitHub,
		"GitLab": (*forge).gitlab, "one file on GitLab": (*forge).oneFileOnGitLab,
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			box := startChecked(t, sandbox.Options{Snapshot: sandbox.Empty(3, 1), Speed: 1})
			d := &day{forge: newForge(t, box.Bootstrap(), map[string]string{"README.md": ""}), runner: r}
			d.commit("first", map[string]string{"kafka/main.hcl": d.oneFileCluster() + loginOf("app", "1")})
			out, code := r(d.forge, t.Context(), job{name: "apply", cluster: "prod"})
			require.Equal(t, exitPartWay, code, out)

			d.passwords = passwordsFor("app.1")
			out, code = r(d.forge, t.Context(), job{name: "apply", cluster: "prod"})
			require.Equal(t, exitDone, code, out)
			assert.Equal(t, "1", liveValue(box.Snapshot(), loginKey))
		})
	}
}

// githubJob is the state of a running job in the tests' small interpreter of GitHub workflows.
type githubJob struct {
	*forge
	ctx       context.Context
	run       *pipelineRun
	workspace string
	temp      string
	output    string

	checkoutPath string
}

// github is the runner for GitHub Actions.
func (f *forge) github(ctx context.Context, j job) (string, int) {
	var w githubWorkflow
	id := cmp.Or(map[string]string{"unpause": "pause", "cancel": "manual"}[j.name], j.name)
	file := cmp.Or(map[string]string{"refresh": "apply", "pause": "manual"}[id], id) + ".yml"
	parseYAML(f.T, exampleWorkflows+file, &w)
	g, values := f.newGitHubJob(ctx, j)
	if j.name == "review" {
		g.run = f.begin(file, fmt.Sprint("request-", j.request))
	} else {
		g.run = f.begin(file, "main")
	}
	return g.runJob(w, id, values)
}

// newGitHubJob returns a job that has not started yet, and the values of the names in its expressions.
func (f *forge) newGitHubJob(ctx context.Context, j job) (*githubJob, map[string]string) {
	g := &githubJob{forge: f, ctx: ctx, workspace: f.workspace(j), temp: f.TempDir()}
	if g.checkoutPath = j.checkoutPath; j.checkoutPath != "" {
		parent := f.TempDir()
		require.NoError(f, os.Symlink(g.workspace, filepath.Join(parent, j.checkoutPath)))
		g.workspace = parent
	}
	values := map[string]string{
		"matrix.cluster": j.cluster, "inputs.cluster": j.cluster,
		"inputs.targets": j.targets, "inputs.since": j.since, "inputs.reason": j.reason, "inputs.duration": "2h",
		"inputs.ignore-pause": j.ignorePause,
		"inputs.command":      strings.Replace(j.name, "manual", "apply", 1),
		"github.run_attempt":  "1", "needs.approve.outputs.attempt": "1",
		"github.sha": f.git("rev-parse", "main"), "github.token": forgetest.Token, "github.repository": "team/kafka",
		"github.event.repository.default_branch": "main",
		"github.event.merge_group.base_sha":      "", "secrets.PUSHGATEWAY": f.server.URL,
		"secrets.SCRAM_PASSWORDS": f.passwords,
		"github.event.schedule":   map[string]string{"apply": "47 * * * *", "balance": "30 1 * * *"}[j.schedule],
	}
	values["github.event_name"], _ = j.trigger()
	values["github.event.pull_request.base.ref"], values["github.event.pull_request.state"] = "", ""
	event := "{}"
	if j.queued {
		values["github.event_name"] = "merge_group"
		values["github.event.merge_group.base_sha"] = f.git("rev-parse", "main")
	} else if j.request > 0 {
		values["github.event.pull_request.base.ref"], values["github.event.pull_request.state"] = "main", "open"
		event = fmt.Sprintf(`{"pull_request": {"number": %d, "head": {"sha": %q, "repo": {"full_name": "team/kafka"}}}}`,
			j.request, f.requests[j.request-1].head)
	}
	f.put(g.temp+"/event.json", event)
	return g, values
}

// runJob runs the job of a workflow that has the given id. It returns the output and the exit code.
func (g *githubJob) runJob(w githubWorkflow, id string, values map[string]string) (string, int) {
	definition := w.Jobs[id]
	if !g.holds(definition.If, values, 0) {
		return "The job is skipped.", -1
	}
	if environment := g.expand(map[string]string{"": definition.Environment}, values)[""]; environment != "" {
		values["secrets.KAFKA_USER"], values["secrets.KAFKA_PASSWORD"] = g.secretOf(environment), "secret"
	}
	code := g.steps(definition.Steps, values, g.expand(definition.Env, values))
	for _, pattern := range []string{"/passwords.json", "/*/passwords.json"} {
		left, _ := filepath.Glob(g.temp + pattern)
		assert.Empty(g, left, "the job leaves the passwords on the runner")
	}
	g.end(g.run, code == 0 && g.ctx.Err() == nil)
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
			inner["github.action_repository"], inner["github.action_ref"], _ = strings.Cut(s.Uses, "@")
			for name, input := range a.Inputs {
				inner["inputs."+name] = cmp.Or(with[name], input.Default)
			}
			inner["inputs.dir"] = filepath.Join(g.checkoutPath, inner["inputs.dir"])
			inner["inputs.traffic"] = workflow.NoTraffic
			code = cmp.Or(code, g.steps(a.Runs.Steps, inner, env))
		case uses == "actions/upload-artifact" && g.refusesUploads:
			code = cmp.Or(code, 1)
		case uses == "actions/upload-artifact":
			if read(with["path"]) != "" { // A missing file causes only a warning.
				g.keep(g.run, with["name"], with["path"])
			}
		case uses == "actions/checkout":
			values["steps."+s.ID+".outcome"] = "success"
			if ref := with["ref"]; ref != "" {
				g.git("-C", filepath.Join(g.workspace, g.checkoutPath), "checkout", "--quiet", ref)
			}
		default:
			g.Errorf("the forge does not know %s", s.Uses)
		}
	}
	return code
}

// script runs a step's script. If the job is cancelled, only the shell gets the signal.
func (g *githubJob) script(s step, values, env map[string]string) int {
	maps.Copy(env, map[string]string{
		"RUNNER_TEMP": g.temp, "RUNNER_TOOL_CACHE": g.home, "GITHUB_RUN_ID": fmt.Sprint(g.run.id),
		"GITHUB_EVENT_NAME": values["github.event_name"], "GITHUB_SHA": values["github.sha"],
		"GITHUB_OUTPUT": g.temp + "/output", "GITHUB_STEP_SUMMARY": g.temp + "/summary",
		"GITHUB_REPOSITORY": "team/kafka", "GITHUB_ACTION_PATH": actionPath(g.T), "GITHUB_SERVER_URL": g.server.URL,
		"GITHUB_API_URL": g.server.URL + "/api/v3", "GITHUB_ACTIONS": "true", "GITHUB_EVENT_PATH": g.temp + "/event.json",
		"GITHUB_BASE_REF": values["github.event.pull_request.base.ref"],
	})
	ctx := g.ctx
	// After a cancellation, only steps with always() get here, and they must run to their end.
	if ctx.Err() != nil {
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

// holds reports whether the condition of a step is true. It supports booleans, comparisons and status
// functions, joined by &&. code is the job's exit code so far.
func (g *githubJob) holds(condition string, values map[string]string, code int) bool {
	status := code == 0 && g.ctx.Err() == nil
	for term := range strings.SplitSeq(strings.Trim(condition, "${} "), " && ") {
		switch words := strings.Fields(term); {
		case term == "":
		case term == "always()":
			status = true
		case term == "!cancelled()":
			status = g.ctx.Err() == nil
		case len(words) == 1:
			if g.value(term, values) != "true" {
				return false
			}
		case (g.value(words[0], values) == g.value(words[2], values)) != (words[1] == "=="):
			return false
		}
	}
	return status
}

// value evaluates a string literal, or a name such as inputs.cluster.
func (g *githubJob) value(name string, values map[string]string) string {
	if strings.HasPrefix(name, "'") {
		return strings.Trim(name, "'")
	}
	value, ok := values[name]
	// A step that was skipped has no outputs, which is not an error.
	if !ok {
		assert.Regexp(g, `^steps\.`, name, "the forge does not know this value")
	}
	return value
}

var expression = regexp.MustCompile(`\$\{\{.*?\}\}`)

// expand replaces each ${{ … }} in some texts.
func (g *githubJob) expand(texts, values map[string]string) map[string]string {
	expanded := map[string]string{}
	for name, text := range texts {
		expanded[name] = expression.ReplaceAllStringFunc(text, func(e string) string {
			if strings.Contains(e, " && ") {
				return fmt.Sprint(g.holds(e, values, 0))
			}
			return g.value(strings.Trim(e, "${} "), values)
		})
	}
	return expanded
}

// gitlabJob is the part of a job in .gitlab/ballast.yml that the tests read.
type gitlabJob struct {
	BeforeScript []string `yaml:"before_script"`
	Script       []string
	Rules        []struct{ If string }
	Variables    map[string]string
	Extends      string
	Environment  any
	Artifacts    struct{ Paths []string }
	AllowFailure struct {
		ExitCodes []int `yaml:"exit_codes"`
	} `yaml:"allow_failure"`
}

// environment returns the name of the job's environment, which it can inherit from the job that it extends.
func (j gitlabJob) environment(jobs map[string]gitlabJob) string {
	switch e := j.Environment.(type) {
	case string:
		return e
	case map[string]any:
		return fmt.Sprint(e["name"])
	}
	if j.Extends == "" {
		return ""
	}
	return jobs[j.Extends].environment(jobs)
}

// interpolate decodes a GitLab CI file that has a spec header, after replacing each $[[ inputs.NAME ]] with
// its value.
func interpolate(t *testing.T, file string, inputs map[string]string, into any) {
	t.Helper()
	header, body, _ := strings.Cut(read(file), "\n---\n")
	var declared struct {
		Spec struct {
			Inputs map[string]struct{ Default, Regex string }
		}
	}
	err := yaml.Unmarshal([]byte(header), &declared)
	for name, input := range declared.Spec.Inputs {
		value := cmp.Or(inputs[name], input.Default)
		require.Regexp(t, input.Regex, value, "%s, %s", file, name)
		body = strings.ReplaceAll(body, "$[[ inputs."+name+" ]]", value)
	}
	require.NoError(t, errors.Join(err, yaml.Unmarshal([]byte(body), into)), "%s has an unknown input", file)
	require.NotContains(t, body, "$[[", "%s has an unknown input", file)
}

// readPipeline returns the example's jobs, by name.
func readPipeline(t *testing.T, inputs map[string]string) (jobs map[string]gitlabJob) {
	var pipeline struct {
		Include []struct{ Inputs map[string]any }
	}
	interpolate(t, exampleRepository+".gitlab-ci.yml", inputs, &pipeline)
	passed := map[string]string{"traffic": workflow.NoTraffic}
	for name, value := range pipeline.Include[0].Inputs {
		if value != nil {
			passed[name] = fmt.Sprint(value)
		}
	}
	interpolate(t, "../../../.gitlab/ballast.yml", passed, &jobs)
	return jobs
}

// gitlab is the runner for GitLab CI. If a job is cancelled, its processes get the signal.
func (f *forge) gitlab(ctx context.Context, j job) (string, int) {
	jobs := readPipeline(f.T, map[string]string{
		"targets": j.targets, "since": j.since, "reason": j.reason, "ignore-pause": j.ignorePause,
	})
	id := j.name
	if id == "apply" {
		id = cmp.Or(j.schedule, id)
	}
	name := id + ": [" + j.cluster + "]"
	common, definition := jobs[".ballast"], jobs[id]
	env := f.gitlabEnvironment(j)
	maps.Copy(env, map[string]string{
		"CLUSTER": j.cluster, "PUSHGATEWAY": f.server.URL, "CI_JOB_NAME": name,
		// The job must ignore these variables, because a pipeline's variables must not set flags.
		"BALLAST_BOOTSTRAP": "127.0.0.1:1", "BALLAST_SINCE": "HEAD",
	})
	ref := "main"
	if j.name == "review" {
		ref = fmt.Sprintf("refs/merge-requests/%d/merge", j.request)
	} else {
		env["KAFKA_USER"] = f.secretOf(strings.ReplaceAll(definition.environment(jobs), "$CLUSTER", j.cluster))
		f.addPasswordFile(env)
	}
	run := f.begin(name, ref)
	workspace := f.workspace(j)
	out, code := f.gitlabScript(ctx, workspace, slices.Concat(common.BeforeScript, definition.Script), env)
	f.keep(run, name, filepath.Join(workspace, common.Artifacts.Paths[0]))
	f.end(run, code == 0 || slices.Contains(definition.AllowFailure.ExitCodes, code))
	return out, code
}

// addPasswordFile gives a GitLab job the variable SCRAM_PASSWORDS, of the type File, if the project has it.
func (f *forge) addPasswordFile(env map[string]string) {
	if f.passwords != "" {
		env["SCRAM_PASSWORDS"] = filepath.Join(f.TempDir(), "SCRAM_PASSWORDS")
		f.put(env["SCRAM_PASSWORDS"], f.passwords)
	}
}

// gitlabEnvironment returns the variables that a job gets from GitLab, its project and its image.
func (f *forge) gitlabEnvironment(j job) map[string]string {
	temp := f.TempDir()
	env := map[string]string{
		"CI_API_V4_URL": f.server.URL + "/api/v4", "CI_PROJECT_ID": "1", "GITLAB_TOKEN": forgetest.Token,
		"GITLAB_CI": "true", "CI_JOB_URL": f.server.URL + "/team/kafka/-/jobs/1",
		"CI_DEFAULT_BRANCH": "main", "CI_COMMIT_SHA": f.git("rev-parse", "main"),
		"TMPDIR": temp, "PID_FILE": temp + "/pid", "PATH": f.home + "/image",
	}
	if j.name == "review" {
		env["CI_MERGE_REQUEST_IID"] = fmt.Sprint(j.request)
		env["CI_MERGE_REQUEST_TARGET_BRANCH_NAME"] = "main"
		env["CI_MERGE_REQUEST_PROJECT_ID"], env["CI_MERGE_REQUEST_SOURCE_PROJECT_ID"] = "1", "1"
		if head := f.requests[j.request-1].head; j.unmerged {
			env["CI_MERGE_REQUEST_EVENT_TYPE"], env["CI_COMMIT_SHA"] = "detached", head
		} else {
			env["CI_MERGE_REQUEST_EVENT_TYPE"], env["CI_MERGE_REQUEST_SOURCE_BRANCH_SHA"] = "merged_result", head
			env["CI_MERGE_REQUEST_TARGET_BRANCH_SHA"] = f.git("rev-parse", "main")
		}
	} else {
		env["CI_COMMIT_BRANCH"] = "main"
	}
	_, env["CI_PIPELINE_SOURCE"] = j.trigger()
	maps.Copy(env, f.gitlabVariables)
	return env
}

// gitlabScript runs the lines of a script in a container. If ctx ends, ballast gets the signal.
func (f *forge) gitlabScript(ctx context.Context, dir string, lines []string, env map[string]string) (string, int) {
	cmd := f.command(ctx, dir, strings.Join(lines, "\n"), env)
	cmd.Cancel = func() error {
		pid, err := strconv.Atoi(read(env["PID_FILE"]))
		if err != nil {
			return cmd.Process.Kill()
		}
		// FindProcess cannot fail on Unix.
		ballast, _ := os.FindProcess(pid)
		return ballast.Signal(syscall.SIGTERM)
	}
	return f.wait(cmd)
}

func parseYAML(t *testing.T, file string, into any) {
	t.Helper()
	src, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t, yaml.NewDecoder(bytes.NewReader(src)).Decode(into), file)
}

// read returns the text of a file without surrounding white space, or "" if the file cannot be read.
func read(file string) string {
	src, _ := os.ReadFile(file)
	return strings.TrimSpace(string(src))
}
