package benchmarks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state"
	"ballast/state/sandbox"
	"ballast/test/snapshotfile"
)

// BenchmarkReviewAndMerge measures the review and the merge of a pull request that adds one topic, with
// the commands of the action. The times include those of git, but not those of the cluster. It fails
// if they need more than docs/explanations/performance.md promises.
func BenchmarkReviewAndMerge(b *testing.B) {
	binary := build(b)
	// maxRatio limits the CPU time, as a multiple of that of `ballast validate`.
	const maxRatio = 15
	for _, size := range []struct{ topics, teams int }{{topics: 5000}, {topics: 20_000, teams: 200}} {
		b.Run(fmt.Sprintf("%d topics, %d teams", size.topics, size.teams), func(b *testing.B) {
			r := newTeamRepository(b, size.topics, size.teams)
			r.ballast(binary, "apply", "-changed", "-since", "HEAD")
			// A real snapshot has all configs and offsets, and is much larger than the generated one.
			if size.teams > 0 {
				r.ballast(binary, "snapshot", "-out", SnapshotFile)
			}
			var validate, review, merge Used
			for b.Loop() {
				r.addTopic()
				validate = r.ballast(binary, "validate")
				review = r.ballast(binary, "plan", "-base", "HEAD~1", "-snapshot", SnapshotFile, "-out", "reviewed.plan",
					"-format", "markdown")
				merge = r.ballast(binary, "apply", "-changed")
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(validate.CPU.Seconds(), "CPU-s/validate")
			check := func(name string, used Used) {
				b.ReportMetric(used.CPU.Seconds(), "CPU-s/"+name)
				b.ReportMetric(float64(used.MiB), "MiB/"+name)
				assert.Less(b, used.MiB<<20, int(1e9), name)
				assert.LessOrEqual(b, used.CPU, maxRatio*validate.CPU, name)
			}
			check("review", review)
			check("merge", merge)
			assert.Len(b, r.box.Snapshot().Topics, r.topics)
		})
	}
}

// teamRepository is a git repository with the configuration of a large embedded cluster. If it has teams,
// they share the topics evenly, and each topic declares a retention.
type teamRepository struct {
	*testing.B
	box           *sandbox.Sandbox
	dir           string
	topics, teams int
	files         map[string]*strings.Builder
}

func newTeamRepository(b *testing.B, topics, teams int, edits ...func(*state.Snapshot)) *teamRepository {
	r := &teamRepository{B: b, dir: b.TempDir(), teams: teams, files: map[string]*strings.Builder{}}
	snapshot, err := Cluster{Racks: []int{10, 10, 10}, Topics: topics, Partitions: 10, RF: 3, Striped: true}.Snapshot()
	require.NoError(r, err)
	for i := range snapshot.Topics {
		snapshot.Topics[i].Name = r.declareTopic()
		if teams > 0 {
			snapshot.Topics[i].Config[state.RetentionMs] = state.ConfigValue{Value: "86400000", Source: state.SourceTopic}
		}
	}
	for _, edit := range edits {
		edit(snapshot)
	}
	snapshotfile.Write(b, filepath.Join(r.dir, SnapshotFile), snapshot)
	r.box, err = sandbox.Start(sandbox.Options{Snapshot: snapshot})
	require.NoError(r, err)
	b.Cleanup(func() { r.box.Close() })
	r.declare(ConfigFile, `cluster "large" { bootstrap = [%q] }
	journal { backend = "local" }
	%s`, r.box.Bootstrap()[0], Scenario{Cluster: Cluster{RF: 3}}.HCL())
	for team := range teams {
		r.declare(ConfigFile, "team \"t%d\" { topics = [\"t%[1]d.*\"] }\n", team)
	}
	r.git("init")
	r.commit()
	return r
}

func (r *teamRepository) declare(file, format string, args ...any) {
	if r.files[file] == nil {
		r.files[file] = &strings.Builder{}
	}
	fmt.Fprintf(r.files[file], format, args...)
}

// declareTopic declares the next topic, and returns its name.
func (r *teamRepository) declareTopic() string {
	name, file, config := TopicName(r.topics), ConfigFile, ""
	if r.teams > 0 {
		team := fmt.Sprint("t", r.topics%r.teams)
		name, file, config = team+"."+name, "teams/"+team+"/topics.hcl", "  config     = { \"retention.ms\" = \"1d\" }\n"
	}
	r.topics++
	r.declare(file, `topic %q {
		partitions = 10
		%s}
	`, name, config)
	return name
}

func (r *teamRepository) addTopic() {
	r.declareTopic()
	r.commit()
}

func (r *teamRepository) commit() {
	for name, text := range r.files {
		file := filepath.Join(r.dir, name)
		require.NoError(r, os.MkdirAll(filepath.Dir(file), 0o755))
		require.NoError(r, os.WriteFile(file, []byte(text.String()), 0o644))
	}
	r.git("add", "*.hcl")
	r.git("commit", "--message=change")
}

func (r *teamRepository) git(args ...string) {
	options := []string{"-C", r.dir, "-c", "user.name=test", "-c", "user.email=test@example.com"}
	require.NoError(r, exec.Command("git", append(options, args...)...).Run())
}

func (r *teamRepository) ballast(command ...string) Used {
	used, err := run(15*time.Minute, r.dir, command...)
	require.NoError(r, err)
	return used
}
