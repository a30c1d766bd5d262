package benchmarks

import (
	"os"
	"path/filepath"
	"testing"
	"time"
)

// BenchmarkReview measures the review of a pull request that adds one topic to 5,000, with
// the command of the action. It fails if that takes more than 2 seconds.
func BenchmarkReview(b *testing.B) {
	binary := build(b)
	s := Scenario{Cluster: Cluster{Racks: []int{10, 10, 10}, Topics: 5000, Partitions: 10, RF: 3, Striped: true}}
	snapshot, err := s.Cluster.Snapshot()
	if err != nil {
		b.Fatal(err)
	}
	base := b.TempDir()
	head := b.TempDir()
	if err := s.Write(base, snapshot); err != nil {
		b.Fatal(err)
	}
	s.Cluster.Topics++
	if err := os.WriteFile(filepath.Join(head, ConfigFile), []byte(s.HCL()), 0o644); err != nil {
		b.Fatal(err)
	}
	var used Used
	for b.Loop() {
		used, err = run(time.Minute, head, binary, "plan", "-base", base,
			"-snapshot", filepath.Join(base, SnapshotFile), "-out", "reviewed.plan", "-format", "markdown")
		if err != nil {
			b.Fatal(err)
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(used.CPU.Seconds(), "CPU-s/review")
	b.ReportMetric(float64(used.MiB), "MiB")
	if min(used.CPU, used.Wall) > 2*time.Second {
		b.Errorf("the review took %+v, promised are 2 seconds", used)
	}
}
