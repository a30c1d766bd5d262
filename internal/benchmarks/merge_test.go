package benchmarks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
	"time"

	"ballast/state/sandbox"
)

// BenchmarkMerge measures `apply -changed` for a merge that adds one topic to 5,000. It fails if
// that takes more than 4 CPU seconds, with those of git and without those of the cluster.
func BenchmarkMerge(b *testing.B) {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	binary, dir := build(b), b.TempDir()
	s := Scenario{Cluster: Cluster{Racks: []int{10, 10, 10}, Topics: 5000, Partitions: 10, RF: 3, Striped: true}}
	snapshot, err := s.Cluster.Snapshot()
	must(err)
	box, err := sandbox.Start(sandbox.Options{Snapshot: snapshot})
	must(err)
	defer box.Close()
	git := func(args ...string) {
		must(exec.Command("git", append([]string{"-C", dir, "-c", "user.name=test", "-c", "user.email=test@example.com"}, args...)...).Run())
	}
	commit := func() {
		text := s.HCL() + fmt.Sprintf("cluster \"large\" { bootstrap = [%q] }\n", box.Bootstrap()[0])
		must(os.WriteFile(filepath.Join(dir, ConfigFile), []byte(text), 0o644))
		git("add", ConfigFile)
		git("commit", "--message=change")
	}
	git("init")
	commit()
	var used Used
	for b.Loop() {
		s.Cluster.Topics++
		commit()
		used, err = run(5*time.Minute, dir, binary, "apply", "-changed", "-since", "HEAD~1")
		must(err)
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(used.CPU.Seconds(), "CPU-s/merge")
	b.ReportMetric(float64(used.MiB), "MiB")
	if created := len(box.Snapshot().Topics); created != s.Cluster.Topics || used.CPU > 4*time.Second {
		b.Errorf("the merge took %+v and left %d topics, promised are 4 CPU seconds", used, created)
	}
}
