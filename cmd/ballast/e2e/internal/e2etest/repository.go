package e2etest

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/cmd/ballast/e2e/internal/hcltext"
	"ballast/config/diag"
	"ballast/internal/lists"
	"ballast/workflow"
)

// Repository is the main branch of a temporary git repository with a configuration. A "job" is one run of
// `apply -changed`, which CI starts after a merge.
type Repository struct {
	*testing.T
	// Root is the repository, and Dir is the directory of the configuration in it.
	Root, Dir string
	Runner    Runner
}

// NewRepository returns a repository without files or commits.
func NewRepository(t *testing.T, ballast Runner) *Repository {
	r := &Repository{T: t, Root: t.TempDir(), Runner: ballast}
	r.Dir = filepath.Join(r.Root, "prod")
	r.Git("init", "--quiet", "--template=", "--initial-branch=main")
	return r
}

// CommitMain commits main.hcl, in a new repository if dir has none.
func CommitMain(t *testing.T, dir string) {
	r := &Repository{T: t, Root: dir}
	r.Git("init", "--quiet", "--template=")
	r.Git("add", "main.hcl")
	r.Git("commit", "--quiet", "--allow-empty", "--message=change")
}

// Git runs git in the repository, and returns its output.
func (r *Repository) Git(args ...string) string {
	r.Helper()
	return r.GitWith("", args...)
}

// GitWith runs git in the repository with the given standard input, and returns its output.
func (r *Repository) GitWith(input string, args ...string) string {
	r.Helper()
	options := []string{
		"-C", r.Root, "-c", "user.name=test", "-c", "user.email=test@example.com", "-c", "core.fsync=none", "-c",
		"maintenance.auto=false",
	}
	cmd := exec.Command("git", append(options, args...)...)
	cmd.Stdin = strings.NewReader(input)
	out, err := cmd.CombinedOutput()
	require.NoError(r, err, "git %v\n%s", args, out)
	return strings.TrimSpace(string(out))
}

// Write writes a file of the configuration.
func (r *Repository) Write(name, text string) {
	r.Helper()
	file := filepath.Join(r.Dir, name)
	require.NoError(r, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(r, os.WriteFile(file, []byte(text), 0o644))
}

// Read returns a file of the configuration.
func (r *Repository) Read(name string) string {
	r.Helper()
	text, err := os.ReadFile(filepath.Join(r.Dir, name))
	require.NoError(r, err)
	return string(text)
}

// Commit replaces main.hcl, and commits it with all other changes.
func (r *Repository) Commit(hcl string) string {
	r.Helper()
	r.Write("main.hcl", hcl)
	r.Git("add", "--all")
	r.Git("commit", "--quiet", "--allow-empty", "--message=change")
	return r.Git("rev-parse", "HEAD")
}

// Ballast runs a command on the configuration, checks its exit code and a text in its output, and returns the output.
func (r *Repository) Ballast(code int, says string, args ...string) string {
	r.Helper()
	got, out, errOut := r.Runner(append(args, r.Dir)...)
	require.Equal(r, code, got, "%v\n%s\n%s", args, out, errOut)
	require.Contains(r, out+errOut, says, "%v", args)
	return out + errOut
}

// Job runs `apply -changed`.
func (r *Repository) Job(code int, says string, flags ...string) string {
	r.Helper()
	return r.Ballast(code, says, append([]string{"apply", "-changed"}, flags...)...)
}

// Merge commits main.hcl, and runs its job.
func (r *Repository) Merge(code int, says, hcl string) string {
	r.Helper()
	r.Commit(hcl)
	return r.Job(code, says)
}

// ReviewOf commits main.hcl, and returns the review of that commit.
func (r *Repository) ReviewOf(code int, says, hcl string) string {
	r.Helper()
	r.Commit(hcl)
	return r.Ballast(code, says, "plan", "-base", "HEAD~1")
}

// ReviewLive is like ReviewOf, but ignores how the output is wrapped. A text that begins with "!" must not appear.
func (r *Repository) ReviewLive(code int, hcl string, texts ...string) {
	r.Helper()
	out := r.ReviewOf(code, "", hcl)
	for _, text := range texts {
		if text, isUnwanted := strings.CutPrefix(text, "!"); isUnwanted {
			require.NotContains(r, Unwrapped(out), text)
		} else {
			require.Contains(r, Unwrapped(out), text)
		}
	}
}

// Answer writes hcl as main.hcl, and runs apply as a person who gives one answer to a question about a loss, and yes to
// any other. It returns the questions, and the diagnostics of the plan that has run.
func (r *Repository) Answer(deletes bool, code int, hcl string, targets ...string) string {
	r.Helper()
	r.Write("main.hcl", hcl)
	var said []string
	applied, err := workflow.Apply(r.Context(), workflow.Options{Dir: r.Dir, Targets: targets}, workflow.ApplyRequest{
		Confirm: func(question string) error {
			said = append(said, question)
			return nil
		},
		ConfirmLoss: func(q workflow.LossQuestion) (bool, error) {
			said = append(said, "Delete "+q.Losses+"?")
			return deletes, nil
		},
	})
	require.NoError(r, err)
	said = append(said, lists.Map(applied.Plan.Diagnostics, diag.Diagnostic.FullDetail)...)
	require.EqualValues(r, code, applied.Exit, said)
	return strings.Join(said, "\n")
}

// SavePlan saves a plan in a new file.
func (r *Repository) SavePlan(flags ...string) (file string) {
	file = filepath.Join(r.TempDir(), "plan")
	r.Ballast(exitDone, "", append([]string{"plan", "-out", file}, flags...)...)
	return file
}

// FollowTheREADME performs the everyday tasks from the README on an imported cluster. The cluster must have
// the topic "orders", with two partitions and some records. If grants is true, the tasks include ACLs.
func (r *Repository) FollowTheREADME(grants bool) {
	r.Helper()
	applies := func(says string) {
		r.Helper()
		assert.NotContains(r, r.Ballast(exitDone, says, "apply", "-auto-approve"), "is down")
		r.Ballast(exitDone, "No changes", "plan", "-detailed-exitcode")
	}
	r.Ballast(exitDone, "No changes", "plan", "-detailed-exitcode")

	r.Write("main.hcl", hcltext.Topic("payments", "partitions = 2", "replication_factor = 3"))
	r.Ballast(exitChanges, "the topic does not exist", "drift")
	applies("1 topic created")

	r.Write("topics.hcl", strings.Replace(r.Read("topics.hcl"), "= 2", "= 4", 1))
	r.Write("main.hcl", hcltext.Topic("payments", "partitions = 2", "replication_factor = 3",
		`config = { "segment.ms" = "3600000" }`))
	applies("2 partitions added")

	if grants {
		r.Write("access.hcl", `principal "User:sa-1" { writes = ["orders"] }`)
		applies("Granted")
		r.Write("access.hcl", `principal "User:sa-1" {}`)
		applies("Revoked")
	}

	r.Commit(r.Read("main.hcl"))
	r.Job(exitDone, "", "-since", "HEAD")
	r.Merge(exitDone, "1 topic created", hcltext.Topic("payments", "partitions = 3", "replication_factor = 3")+
		hcltext.Topic("audit", "partitions = 1", "replication_factor = 3"))
	r.Merge(exitDone, "2 topics deleted", `
		absent_topic "payments" {}
		absent_topic "audit" {}
	`)

	r.Ballast(exitDone, "No drift", "drift")
	r.Ballast(exitDone, "", "check")
	r.Ballast(exitDone, "", "status")
}
