package benchmarks

import (
	"bufio"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/state/sandbox"
)

// BenchmarkLargeRun measures the process of an apply that replaces all of 30 brokers, with 100,000 moves. It
// compares the CPU time of two minutes of copying with the CPU time up to the first report of progress, most of
// which is planning.
func BenchmarkLargeRun(b *testing.B) {
	const period, maxRatio, mostMB = 2 * time.Minute, 2, 500
	binary := build(b)
	for b.Loop() {
		cmd := exec.CommandContext(b.Context(), binary, "apply", "-auto-approve", replaceAllBrokers(b))
		out, err := cmd.StdoutPipe()
		cmd.Stderr = cmd.Stdout
		err = errors.Join(err, cmd.Start())
		require.NoError(b, err)
		lines := bufio.NewScanner(out)
		nextProgress := func() (time.Time, Used) {
			for lines.Scan() {
				if strings.Contains(lines.Text(), "of 100,000 moves done") {
					return time.Now(), usedSoFar(b, cmd.Process.Pid)
				}
			}
			b.Fatalf("apply has ended early: %v", cmd.Wait())
			return time.Time{}, Used{}
		}
		began, before := nextProgress()
		now, after := began, before
		for now.Sub(began) < period {
			now, after = nextProgress()
		}
		cmd.Process.Kill()
		cmd.Wait()
		cores, megabytes := (after.CPU-before.CPU).Seconds()/now.Sub(began).Seconds(), float64(after.MiB<<20)/1e6
		ratio := cores * period.Seconds() / before.CPU.Seconds()
		b.ReportMetric(cores, "cores")
		b.ReportMetric(ratio, "run/start")
		b.ReportMetric(megabytes, "MB")
		assert.LessOrEqual(b, ratio, float64(maxRatio))
		assert.LessOrEqual(b, megabytes, float64(mostMB))
	}
}

// replaceAllBrokers starts an embedded cluster in which half of the brokers are empty. It returns the directory
// of a configuration that drains the others.
func replaceAllBrokers(b *testing.B) (dir string) {
	snapshot, err := Cluster{
		Racks: []int{20, 20, 20}, New: 50, Topics: 2000, Partitions: 50, RF: 3, Striped: true,
	}.Snapshot()
	require.NoError(b, err)
	for _, p := range snapshot.Partitions {
		p.Size.Bytes = min(p.Size.Bytes, 1e9)
	}
	box, err := sandbox.Start(sandbox.Options{Snapshot: snapshot, Speed: 1})
	require.NoError(b, err)
	b.Cleanup(func() { box.Close() })
	text := fmt.Appendf(nil, "cluster \"large\" { bootstrap = [%q] }\njournal { backend = \"local\" }\n",
		box.Bootstrap()[0])
	for i := range 30 {
		text = fmt.Appendf(text, "broker \"%d\" { drain = true }\n", BrokerID(i%3, i/3))
	}
	for _, t := range snapshot.Topics {
		text = fmt.Appendf(text, "topic %q {}\n", t.Name)
	}
	dir = b.TempDir()
	require.NoError(b, os.WriteFile(filepath.Join(dir, ConfigFile), text, 0o644))
	return dir
}

// usedSoFar returns the CPU time and the peak memory of a running process. See proc(5).
func usedSoFar(b *testing.B, pid int) Used {
	const userField, tick = 13, 10 * time.Millisecond
	stat, statErr := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
	status, statusErr := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid))
	require.NoError(b, errors.Join(statErr, statusErr))
	_, peak, _ := strings.Cut(string(status), "VmHWM:")
	times := strings.Fields(string(stat))[userField:]
	var user, system, kibibytes int
	_, err := fmt.Sscan(times[0]+" "+times[1]+peak, &user, &system, &kibibytes)
	require.NoError(b, err)
	return Used{CPU: time.Duration(user+system) * tick, MiB: kibibytes / 1024}
}
