package benchmarks

import (
	"context"
	"maps"
	"slices"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/config"
	"ballast/planner"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

// BenchmarkClusterLoad measures what apply asks of a cluster of 300 brokers and 200,000
// partitions, in the second to fifth minute of a drain.
func BenchmarkClusterLoad(b *testing.B) {
	const warmUp, end = time.Minute, 5 * time.Minute
	const mostRequests, mostMB = 27, 1.5 // per second
	const mostProbes = 100               // requests for the write delay: one per broker in three seconds
	for b.Loop() {
		box, options := drainOneBroker(b, Cluster{Racks: []int{100, 100, 100}, Topics: 2000, Partitions: 100, RF: 3, Striped: true})
		ctx, kill := context.WithCancel(b.Context())
		began := options.Clock.Now()
		measuredFrom := began
		options.Events = func(e event.Event) {
			if e.At.Sub(began) <= warmUp {
				measuredFrom = e.At
				box.ForgetRequests()
			}
			if e.At.Sub(began) >= end {
				kill()
			}
		}
		if _, err := apply.Run(ctx, options); err != nil {
			b.Fatal(err)
		}
		seconds := options.Clock.Now().Sub(measuredFrom).Seconds()
		total := logLoad(b, box)
		probes := float64(box.Loads()[kmsg.ListOffsets.Int16()].Requests) / seconds
		requests := float64(total.Requests)/seconds - probes
		megabytes := float64(total.Bytes) / 1e6 / seconds
		b.ReportMetric(requests, "requests/s")
		b.ReportMetric(probes, "probes/s")
		b.ReportMetric(megabytes, "MB-read/s")
		if requests > mostRequests || probes > mostProbes || megabytes > mostMB {
			b.Errorf("%.1f requests, %.1f probes and %.2f MB per second; the limits are %d, %d and %g",
				requests, probes, megabytes, mostRequests, mostProbes, mostMB)
		}
	}
}

// BenchmarkRehearsal measures the CPU time of a whole rehearsal, the embedded cluster's
// included: 1 of 30 brokers is drained at 20,000 partitions.
func BenchmarkRehearsal(b *testing.B) {
	const most = time.Minute
	for b.Loop() {
		before := cpuTime()
		box, options := drainOneBroker(b, Cluster{Racks: []int{10, 10, 10}, Topics: 1000, Partitions: 20, RF: 3, Striped: true})
		options.Foresee = box.UntilNextEvent
		ctx, kill := context.WithCancel(b.Context())
		options.Events = func(event.Event) {
			if cpuTime()-before > most {
				kill()
			}
		}
		result, err := apply.Run(ctx, options)
		logLoad(b, box)
		if err != nil || result.Exit != apply.ExitDone {
			b.Fatalf("%d of %d moves are done after %s of CPU time: %v", result.Moves.Done, result.Moves.All, cpuTime()-before, err)
		}
		b.ReportMetric((cpuTime() - before).Seconds(), "CPU-s")
		b.ReportMetric(result.Elapsed/3600, "rehearsed-h")
		b.ReportMetric(float64(options.Plan.Estimate.Seconds)/3600, "estimated-h")
	}
}

// drainOneBroker starts an embedded cluster in virtual time, and plans a drain at 50 MB/s.
func drainOneBroker(b *testing.B, c Cluster) (*sandbox.Sandbox, apply.Options) {
	must := func(err error) {
		if err != nil {
			b.Fatal(err)
		}
	}
	snapshot, err := c.Snapshot()
	must(err)
	clock := sandbox.NewVirtual(snapshot.TakenAt)
	box, err := sandbox.Start(sandbox.Options{Snapshot: snapshot, Clock: clock})
	must(err)
	b.Cleanup(func() { box.Close() })
	client, err := kafka.Dial(b.Context(), kafka.Options{Bootstrap: box.Bootstrap()[:3]})
	must(err)
	b.Cleanup(func() { client.Close() })
	log, err := journal.OpenFile(b.TempDir(), box.ClusterID())
	must(err)
	b.Cleanup(func() { log.Close() })

	desired := &config.Desired{Apply: config.DefaultApply(), Journal: config.Journal{Backend: config.LocalJournal}}
	desired.Apply.Throttle = config.Throttle{BytesPerSecond: 50_000_000}
	desired.Brokers = []config.Broker{{ID: BrokerID(0, 0), Drain: true, Weight: 1}}
	desired.Unmanaged.Replicas = config.UnmanagedDrain
	return box, apply.Options{
		Plan: planner.Make(desired, box.Snapshot(), planner.Options{Tool: "benchmark"}),
		Env:  apply.Env{Cluster: client, Journal: journal.Open(log, box.ClusterID()), Clock: clock},
	}
}

// logLoad logs the load of each kind of request, and returns the sum.
func logLoad(b *testing.B, box *sandbox.Sandbox) (total sandbox.Load) {
	loads := box.Loads()
	for _, key := range slices.Sorted(maps.Keys(loads)) {
		b.Logf("%-28s %7d requests %8.1f MB", kmsg.NameForKey(key), loads[key].Requests, float64(loads[key].Bytes)/1e6)
		total.Requests += loads[key].Requests
		total.Bytes += loads[key].Bytes
	}
	return total
}

// cpuTime returns the user and system time that this process has used.
func cpuTime() time.Duration {
	var usage syscall.Rusage
	syscall.Getrusage(syscall.RUSAGE_SELF, &usage)
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}
