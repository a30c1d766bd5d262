package e2e

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
	"ballast/test/slow"
)

// This file runs the workflows in examples/one-file, as docs/ci.md describes them.

const oneFileExamples = "../../../examples/one-file/"

func readOneFileWorkflow(t *testing.T) (w githubWorkflow) {
	parseYAML(t, oneFileExamples+"github.yml", &w)
	return w
}

// oneFilePipeline is the part of gitlab.yml that the tests read.
type oneFilePipeline struct {
	Variables                           map[string]string
	Default, Review, Undo, Apply, Drift gitlabJob
}

func readOneFilePipeline(t *testing.T, j job) (p oneFilePipeline) {
	inputs := map[string]string{"since": j.since, "targets": j.targets, "ignore-pause": j.ignorePause}
	interpolate(t, oneFileExamples+"gitlab.yml", inputs, &p)
	return p
}

var oneFileSecrets = map[string]string{"KAFKA_READER_PASSWORD": "reads", "KAFKA_WRITER_PASSWORD": "writes"}

// trigger returns the event that starts a job, as GitHub and GitLab call it.
func (j job) trigger() (onGitHub, onGitLab string) {
	switch {
	case j.name == "review":
		return "pull_request", "merge_request_event"
	case j.name == "manual":
		return "workflow_dispatch", "web"
	case j.name == "drift", j.schedule != "":
		return "schedule", "schedule"
	}
	return "push", "push"
}

// oneFileOnGitHub is the runner for github.yml.
func (f *forge) oneFileOnGitHub(ctx context.Context, j job) (string, int) {
	g, values := f.newGitHubJob(ctx, j)
	g.run = f.begin("kafka.yml", "main")
	for name, secret := range oneFileSecrets {
		values["secrets."+name] = secret
	}
	id := map[string]string{"review": "check", "drift": "check", "apply": "apply", "manual": "apply"}[j.name]
	return g.runJob(readOneFileWorkflow(f.T), id, values)
}

// oneFileOnGitLab is the runner for gitlab.yml.
func (f *forge) oneFileOnGitLab(ctx context.Context, j job) (string, int) {
	pipeline := readOneFilePipeline(f.T, j)
	definition := map[string]gitlabJob{
		"review": pipeline.Review, "drift": pipeline.Drift, "apply": pipeline.Apply, "manual": pipeline.Apply,
	}[j.name]
	if j.targets == "" {
		return f.runOneFileJob(ctx, j, pipeline, definition)
	}
	undone, undoCode := f.runOneFileJob(ctx, j, pipeline, pipeline.Undo)
	applied, code := f.runOneFileJob(ctx, j, pipeline, definition)
	return undone + applied, cmp.Or(undoCode, code)
}

func (f *forge) runOneFileJob(
	ctx context.Context, j job, pipeline oneFilePipeline, definition gitlabJob,
) (string, int) {
	env := f.gitlabEnvironment(j)
	maps.Copy(env, oneFileSecrets)
	expand := func(text string) string { return os.Expand(text, func(name string) string { return env[name] }) }
	for _, variables := range []map[string]string{pipeline.Variables, definition.Variables} {
		for name, value := range variables {
			env[name] = expand(value)
		}
	}
	for term := range strings.SplitSeq(definition.Rules[0].If, " && ") {
		left, right, compares := strings.Cut(expand(term), " == ")
		if left == "" || (compares && left != strings.Trim(right, `"`)) {
			return "The job is skipped.", -1
		}
	}
	if definition.Environment != nil {
		f.addPasswordFile(env)
	}
	return f.shellExecutor(ctx, f.workspace(j), slices.Concat(definition.BeforeScript, definition.Script), env)
}

// shellExecutor runs the lines of a script as GitLab's packaged shell runner does: in a subshell, below su. If ctx ends,
// su kills the outer shell, and no other process gets a signal. The result comes once all of them have ended.
func (f *forge) shellExecutor(ctx context.Context, dir string, lines []string, env map[string]string) (string, int) {
	env["JOB_SCRIPT"] = strings.Join(lines, "\n")
	return f.wait(f.command(ctx, dir, `(eval "$JOB_SCRIPT") < /dev/null; exit 0`, env))
}

func TestOnlyTheOneFileApplyLogsInAsTheWriter(t *testing.T) {
	w, p := readOneFileWorkflow(t), readOneFilePipeline(t, job{})
	for _, test := range []struct {
		job, user, other string
		definition       any
	}{
		{job: "check on GitHub", user: "reader", other: "writer", definition: w.Jobs["check"]},
		{job: "apply on GitHub", user: "writer", other: "reader", definition: w.Jobs["apply"]},
		{
			job:        "review and drift on GitLab",
			user:       "reader",
			other:      "writer",
			definition: []any{p.Variables, p.Default, p.Review, p.Drift},
		},
		{job: "apply on GitLab", user: "writer", other: "reader", definition: p.Apply},
	} {
		t.Run(test.job, func(t *testing.T) {
			text := strings.ToLower(fmt.Sprint(test.definition))
			assert.Contains(t, text, "ballast-"+test.user)
			assert.Contains(t, text, "kafka_"+test.user+"_password")
			assert.NotContains(t, text, test.other)
			assert.Equal(t, test.user == "writer", strings.Contains(text, "scram_passwords"))
		})
	}
}

func TestOnlyAMergeOrTargetsInterruptTheOneFileApply(t *testing.T) {
	w := readOneFileWorkflow(t)
	apply, check := w.Jobs["apply"].Concurrency, w.Jobs["check"].Concurrency
	assert.Equal(t, "${{ github.event_name == 'push' || inputs.targets != '' }}", apply.CancelInProgress)
	assert.NotContains(t, apply.Group, "${{", "all applies share one group")
	assert.NotEqual(t, apply.Group, check.Group, "reviews do not wait for apply")
	assert.Equal(t, map[string]string{"contents": "read", "pull-requests": "write"}, w.Permissions)
}

func TestOneFileDoesAllThreeJobs(t *testing.T) {
	slow.Test(t, "runs many jobs")
	for name, r := range map[string]runner{"GitHub": (*forge).oneFileOnGitHub, "GitLab": (*forge).oneFileOnGitLab} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			box := startChecked(t, sandbox.Options{Snapshot: sandbox.Empty(4, 1), Speed: 1})
			client, err := kafka.Dial(t.Context(), kafka.Options{Bootstrap: box.Bootstrap()})
			require.NoError(t, err)
			defer client.Close()
			d := &day{forge: newForge(t, box.Bootstrap(), map[string]string{"README.md": ""}), runner: r, client: client}
			defer d.interrupt()
			d.mergeTheFirstRequest()
			d.interruptADrain(box)
			d.findDrift()
			d.undoDriftDuringACopy(box, name == "GitHub")
			d.recoverFromALostJournal()
		})
	}
}

func (d *day) oneFileCluster() string {
	return fmt.Sprintf(`cluster "prod" { bootstrap = split(",", %q) }
journal { backend = "kafka" }
apply { gate_settle = "0s" }
`, d.kafka)
}

// checkComments checks that a pull request has one comment for each text, which contains that text.
func (d *day) checkComments(request int, texts ...string) {
	d.Helper()
	comments := d.api.Comments(request)
	require.Len(d, comments, len(texts), "request %d", request)
	for i, text := range texts {
		assert.Contains(d, comments[i], text)
	}
}

// awaitResult waits until the running job has given a pull request a result that contains a text.
func (d *day) awaitResult(request int, text string) {
	d.Helper()
	d.await("the request has its result", func(*state.Snapshot) bool {
		comments := d.api.Comments(request)
		return strings.Contains(comments[len(comments)-1], text)
	})
}

func (d *day) mergeTheFirstRequest() {
	first := d.review(exitDone, "main.hcl", d.oneFileCluster()+topicC)
	d.merge(first)
	assert.Contains(d, d.expectJob(exitDone, job{name: "apply"}), "1 topic created")
	d.checkComments(first, "1 to create", ": applied and verified")

	assert.Contains(d, d.expectJob(exitDone, job{name: "apply", schedule: "apply"}), "Nothing to do")
	assert.Contains(d, d.expectJob(exitDone, job{name: "drift"}), "No drift")
	d.expectJob(exitDone, job{name: "review", request: first}) // Somebody runs the old review again.
	d.checkComments(first, "1 to create", ": applied and verified")

	shorter := topicWith("c", "partitions = 1", "replication_factor = 2", `config = { "retention.ms" = "1h" }`)
	d.checkComments(d.review(exitError, "main.hcl", d.oneFileCluster()+shorter), "allow_data_loss")
}

func (d *day) interruptADrain(box *sandbox.Sandbox) {
	partition := func(s *state.Snapshot) *state.Partition { return &s.Topic("c").Partitions[0] }
	broker := partition(d.snapshot()).Replicas[1]
	box.StallMove("c", 0)
	drain := d.review(exitDone, "brokers.hcl", fmt.Sprintf("broker \"%d\" { drain = true }\n", broker))
	d.mergeAndApply(drain)
	d.await("the drain copies", func(s *state.Snapshot) bool { return partition(s).InFlight() })

	later := d.review(exitDone, "later.hcl", strings.Replace(topicC, `"c"`, `"later"`, 1))
	d.interrupt()
	d.checkComments(drain, "drains broker", ": the next job continues")
	assert.NotContains(d, d.api.Comments(drain)[1], "To cancel", "the interrupted job advises a cancel")
	d.mergeAndApply(later)
	d.awaitResult(later, ": applied") // The drain is still stalled.
	box.ResumeMove("c", 0)
	ended := <-d.outcome
	require.Equal(d, exitDone, ended.code, ended.output)
	require.NotContains(d, partition(d.snapshot()).Replicas, broker)
	d.interrupt()
	d.checkComments(later, "1 to create", ": applied")
	results := d.api.Comments(drain)
	out := results[len(results)-1]
	assert.Contains(d, out, ": applied\n")
	assert.Contains(d, out, fmt.Sprint("broker ", broker))
}

func (d *day) findDrift() {
	d.setByHand("c", segment, anHour)
	d.expectJob(exitDone, job{name: "apply", schedule: "apply"})
	assert.Contains(d, d.expectJob(exitChanges, job{name: "drift"}), "-target topic.c:segment.ms")
	assert.Contains(d, d.expectJob(exitError, job{name: "manual", targets: "-ignore-pause"}), "Nothing matches the target")
}

// GitHub itself cancels the running job. On GitLab, the new job must stop it.
func (d *day) undoDriftDuringACopy(box *sandbox.Sandbox, forgeCancels bool) {
	box.StallMove("c", 0)
	d.mergeAndApply(d.review(exitDone, "main.hcl", d.oneFileCluster()+strings.Replace(topicC, "= 2", "= 3", 1)))
	d.await("the copy runs", func(s *state.Snapshot) bool { return s.Topic("c").Partitions[0].InFlight() })
	d.merge(d.review(exitDone, "next.hcl", strings.Replace(topicC, `"c"`, `"next"`, 1)))
	if forgeCancels {
		d.interrupt()
	}
	interrupted, manual := d.outcome, make(chan jobOutcome, 1)
	d.outcome = manual
	go func() {
		defer close(manual)
		out, code := d.runner(d.forge, d.Context(), job{name: "manual", targets: "topic.c:segment.ms"})
		manual <- jobOutcome{out, code}
	}()
	d.awaitTopics("next") // The job has applied the targets, and continues with what was merged.
	box.ResumeMove("c", 0)
	ended := <-manual
	require.Equal(d, exitDone, ended.code, ended.output)
	d.outcome = interrupted
	d.interrupt()
	d.expectJob(exitDone, job{name: "drift"})
}

func (d *day) recoverFromALostJournal() {
	deletion := kmsg.NewPtrDeleteTopicsRequest()
	deletion.TopicNames = []string{"ballast-journal"}
	deletion.Topics = []kmsg.DeleteTopicsRequestTopic{{Topic: new("ballast-journal")}}
	d.byHand(deletion)
	lastApplied := d.git("rev-parse", "main")
	last := d.review(exitDone, "last.hcl", strings.Replace(topicC, `"c"`, `"last"`, 1))
	d.merge(last)
	d.expectJob(exitError, job{name: "apply"})
	d.checkComments(last, "1 to create", "-since COMMIT")
	assert.Contains(d, d.expectJob(exitDone, job{name: "manual", since: lastApplied}), "1 topic created")
	comments := d.api.Comments(last)
	assert.Contains(d, comments[len(comments)-1], ": applied and verified")

	d.byHand(deletion) // The next job fails before it knows its commits.
	d.expectJob(exitError, job{name: "apply"})
	d.checkComments(last, comments...)
}
