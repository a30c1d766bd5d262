package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/internal/lists"
	"ballast/internal/phrase"
	"ballast/state/sandbox"
	"ballast/test/slow"
	"ballast/workflow/forge/forgetest"
)

// pod is the part of a CronJob's pod that the tests read.
type pod struct {
	SecurityContext map[string]any `yaml:"securityContext"`
	InitContainers  []container    `yaml:"initContainers"`
	Containers      []container
}

type container struct {
	Name            string
	Command, Args   []string
	WorkingDir      string `yaml:"workingDir"`
	Resources       struct{ Requests map[string]string }
	SecurityContext map[string]any `yaml:"securityContext"`
}

// jobSpec is the part of a CronJob's job that the tests read.
type jobSpec struct {
	BackoffLimit     *int                  `yaml:"backoffLimit"`
	TTL              int                   `yaml:"ttlSecondsAfterFinished"`
	PodFailurePolicy struct{ Rules []any } `yaml:"podFailurePolicy"`
	Template         struct{ Spec pod }
}

func readPod(t *testing.T, name string) pod { return readJobSpec(t, name).Template.Spec }

func readJobSpec(t *testing.T, name string) jobSpec {
	var cron struct {
		Spec struct {
			JobTemplate struct{ Spec jobSpec } `yaml:"jobTemplate"`
		}
	}
	parseYAML(t, "../../../examples/kubernetes/"+name+".yaml", &cron)
	return cron.Spec.JobTemplate.Spec
}

// runPod runs the containers of a CronJob in a new directory, and checks their highest exit code.
func (f *forge) runPod(name string, env map[string]string, want int) {
	f.Helper()
	p, work := readPod(f.T, name), f.TempDir()
	output, highest := "", 0
	for _, c := range slices.Concat(p.InitContainers, p.Containers) {
		if c.Command == nil {
			c.Command = []string{"ballast"}
		}
		words := lists.Map(slices.Concat(c.Command, c.Args),
			strings.NewReplacer("$(REPOSITORY_URL)", f.repo, "\n", ";").Replace)
		dir := work + strings.TrimPrefix(c.WorkingDir, "/work")
		out, code := f.shell(dir, strings.Join(lists.Map(words, phrase.ShellWord), " "), env)
		output, highest = output+out, max(highest, code)
	}
	require.Equal(f, want, highest, "%s\n%s", name, output)
}

func TestTheCronJobsAreRestricted(t *testing.T) {
	for _, name := range []string{"apply", "drift"} {
		p := readPod(t, name)
		for _, c := range slices.Concat(p.InitContainers, p.Containers) {
			t.Run(name+"/"+c.Name, func(t *testing.T) {
				assert.Subset(t, p.SecurityContext, map[string]any{
					"runAsNonRoot":   true,
					"seccompProfile": map[string]any{"type": "RuntimeDefault"},
				})
				assert.Subset(t, c.SecurityContext, map[string]any{
					"allowPrivilegeEscalation": false,
					"capabilities":             map[string]any{"drop": []any{"ALL"}},
				})
			})
		}
	}
}

func TestTheCronJobsSurviveEvictionsFailuresAndQuotas(t *testing.T) {
	evicted := map[string]any{"type": "DisruptionTarget", "status": "True"}
	for _, name := range []string{"apply", "drift"} {
		t.Run(name, func(t *testing.T) {
			spec := readJobSpec(t, name)
			assert.Equal(t, []any{map[string]any{"action": "Ignore", "onPodConditions": []any{evicted}}},
				spec.PodFailurePolicy.Rules)
			assert.Equal(t, new(0), spec.BackoffLimit)
			assert.Greater(t, spec.TTL, 3600, "a failed job must stay until the next one has run")
			for _, c := range slices.Concat(spec.Template.Spec.InitContainers, spec.Template.Spec.Containers) {
				assert.Contains(t, c.Resources.Requests, "memory", c.Name)
				assert.Contains(t, c.Resources.Requests, "cpu", c.Name)
			}
		})
	}
}

func TestTheCronJobsApplyWatchAndFeedReviews(t *testing.T) {
	slow.Test(t, "runs many jobs")
	t.Parallel()
	box := startChecked(t, sandbox.Options{Snapshot: sandbox.Empty(3, 1), Speed: 1})
	cluster := fmt.Sprintf(`
		cluster "prod" { bootstrap = [%q] }
		journal { backend = "kafka" }
	`, box.Bootstrap()[0])
	f := newForge(t, nil, map[string]string{"kafka/cluster.hcl": cluster})
	env := map[string]string{"BALLAST_CLUSTER": "prod", "SNAPSHOTS_URL": filepath.Join(t.TempDir(), "snapshots")}
	run := func(script, says string) {
		t.Helper()
		out, code := f.shell(f.repo, script, env)
		require.Equal(t, exitDone, code, "%s\n%s", script, out)
		require.Contains(t, out, says, script)
	}
	run(`git init --bare "$SNAPSHOTS_URL"; ballast apply -changed -since HEAD kafka`, "")
	f.runPod("drift", env, exitDone)

	request := f.propose("Add a topic", map[string]string{"kafka/main.hcl": topicC})
	f.merge(request)
	run(`git clone --branch prod "$SNAPSHOTS_URL" ~/snapshots
		ballast plan -base HEAD~1 -snapshot ~/snapshots/snapshot.json kafka`, "1 to create")
	f.runPod("apply", map[string]string{
		"BALLAST_CLUSTER": "prod", "GITHUB_TOKEN": forgetest.Token,
		"BALLAST_FORGE": "github", "BALLAST_FORGE_URL": f.server.URL + "/api/v3", "BALLAST_FORGE_REPOSITORY": "team/kafka",
	}, exitDone)
	comments := f.api.Comments(request)
	require.Len(t, comments, 1)
	assert.Contains(t, comments[0], "### prod: applied")
	run("ballast plan -detailed-exitcode kafka", "")

	f.put(f.repo+"/kafka/main.hcl", topicWith("c", segmentOf("1h")))
	run("ballast apply -auto-approve kafka", "1 config changed")
	f.runPod("drift", env, exitChanges)
}
