package benchmarks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"ballast/test/slow"
)

// build compiles the program to measure and returns its path. If BALLAST_BINARY is set, it returns that path
// instead.
func build(tb testing.TB) string {
	tb.Helper()
	slow.Test(tb, "builds ballast and runs it")
	if binary := os.Getenv("BALLAST_BINARY"); binary != "" {
		return binary
	}
	binary := filepath.Join(tb.TempDir(), "ballast")
	if out, err := exec.Command("go", "build", "-o", binary, "ballast/cmd/ballast").CombinedOutput(); err != nil {
		tb.Fatalf("%v\n%s", err, out)
	}
	return binary
}

// BenchmarkPromised measures what docs/explanations/performance.md promises, prints its table, and
// fails if a promise is broken.
func BenchmarkPromised(b *testing.B) {
	binary := build(b)
	var runs []Measured
	for _, s := range Promised() {
		b.Run(s.Name, func(b *testing.B) {
			var m Measured
			for b.Loop() {
				var err error
				if m, err = Measure(binary, b.TempDir(), s); err != nil {
					b.Fatal(err)
				}
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(m.Seconds(), "s/plan")
			b.ReportMetric(m.CPU.Seconds(), "CPU-s/plan")
			b.ReportMetric(float64(m.MiB), "MiB")
			if over := m.BrokenPromises(); over != "" {
				b.Error(over)
			}
			if len(runs) == 0 || runs[len(runs)-1].Scenario.Name != s.Name {
				runs = append(runs, m)
			}
		})
	}
	fmt.Printf("\n%s\n", Table(runs))
}

// small returns a scenario that plans quickly, with limits that no run can meet.
func small() Scenario {
	return Scenario{Name: "small", Balance: "topic", Ratio: 1e-9, MiB: 1,
		Cluster: Cluster{Racks: []int{10, 10, 10}, New: 10, Topics: 20, Partitions: 30, RF: 3, Striped: true}}
}

func TestClustersAreTheSameEachTime(t *testing.T) {
	first, err := small().Cluster.Snapshot()
	if err != nil {
		t.Fatal(err)
	}
	if second, _ := small().Cluster.Snapshot(); !reflect.DeepEqual(first, second) {
		t.Error("two snapshots differ")
	}
}

// This test runs one small scenario, so that the measuring code stays working between benchmark runs.
func TestASmallRunIsMeasured(t *testing.T) {
	m, err := Measure(build(t), t.TempDir(), small())
	if err != nil {
		t.Fatal(err)
	}
	if m.MiB < 1 || m.Wall <= 0 || m.CPU <= 0 || m.Copies < 1 || m.Copies < m.Bound || m.Failover < 1 {
		t.Errorf("got %+v, want MiB at least 1, Wall above 0, CPU above 0, Copies at least 1, Copies at least %v and Failover at least 1",
			m, m.Bound)
	}
	if m.ShortReplicas != 0 || m.ShortLeaders > 25 || m.SecondPlanChanges != 0 || m.Busiest < 1 {
		t.Errorf("got %+v, want ShortReplicas = 0, ShortLeaders at most 25, SecondPlanChanges = 0 and Busiest at least 1", m)
	}
	if over := m.BrokenPromises(); !strings.Contains(over, "promised are 1e-09; ") || !strings.Contains(over, "MiB, promised are 1") {
		t.Errorf("got %+v, want %q in it and %q in it", over, "promised are 1e-09; ", "MiB, promised are 1")
	}
	if table := Table([]Measured{m}); !strings.Contains(table, "| small | ") {
		t.Errorf("got %+v, want %q in it", table, "| small | ")
	}
}
