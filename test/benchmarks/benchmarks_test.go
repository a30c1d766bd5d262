package benchmarks

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"ballast/test/slow"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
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
	out, err := exec.Command("go", "build", "-o", binary, "ballast/cmd/ballast").CombinedOutput()
	require.NoError(tb, err, "%s", out)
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
				m, err = Measure(binary, b.TempDir(), s)
				require.NoError(b, err)
			}
			b.ReportMetric(0, "ns/op")
			b.ReportMetric(m.Seconds(), "s/plan")
			b.ReportMetric(m.CPU.Seconds(), "CPU-s/plan")
			b.ReportMetric(float64(m.MiB), "MiB")
			assert.Empty(b, m.BrokenPromises())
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
	require.NoError(t, err)
	second, _ := small().Cluster.Snapshot()
	assert.Equal(t, second, first, "two snapshots differ")
}

// This test runs one small scenario, so that the measuring code stays working between benchmark runs.
func TestASmallRunIsMeasured(t *testing.T) {
	m, err := Measure(build(t), t.TempDir(), small())
	require.NoError(t, err)
	assert.GreaterOrEqual(t, m.MiB, 1)
	assert.Positive(t, m.Wall)
	assert.Positive(t, m.CPU)
	assert.GreaterOrEqual(t, m.Copies, 1)
	assert.GreaterOrEqual(t, m.Copies, m.Bound)
	assert.GreaterOrEqual(t, m.Failover, 1)
	assert.Zero(t, m.ShortReplicas)
	assert.LessOrEqual(t, m.ShortLeaders, 25.0)
	assert.Zero(t, m.SecondPlanChanges)
	assert.GreaterOrEqual(t, m.Busiest, 1.0)
	over := m.BrokenPromises()
	assert.Contains(t, over, "promised are 1e-09; ")
	assert.Contains(t, over, "MiB, promised are 1")
	assert.Contains(t, Table([]Measured{m}), "| small | ")
}
