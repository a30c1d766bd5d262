package apply_test

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/apply/journal"
	"ballast/planner"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/test/given"
	"ballast/test/realkafka"
)

// BenchmarkKafkaPause measures how long a pause waits for the lock of a run that copies. It pauses three runs, at
// different times after their start, and fails above 15 seconds. Run it with `make bench-kafka`.
func BenchmarkKafkaPause(b *testing.B) {
	const limit = 15 * time.Second
	c := realkafka.Shared(b)
	client, err := kafka.Dial(b.Context(), kafka.Options{Bootstrap: c.Bootstrap(), Timeout: 30 * time.Second})
	require.NoError(b, err)
	defer client.Close()
	r := &toolComparison{B: b, cluster: c, client: client}
	r.create("paused", 60*mb, [][]state.BrokerID{given.On(1, 3)})
	var longest time.Duration
	for rounds := range 3 {
		longest = max(longest, r.timeOfPause(1+rounds))
	}
	env := r.envOf("cancel")
	defer env.Journal.Close()
	_, err = apply.Cancel(b.Context(), env, false)
	require.NoError(b, err)
	b.ReportMetric(longest.Seconds(), "s/lock")
	assert.LessOrEqual(b, longest, limit)
}

// timeOfPause starts a run, and pauses it after a number of progress events. It returns the time until the pause had
// the lock.
func (r *toolComparison) timeOfPause(events int) time.Duration {
	snap, err := r.client.Snapshot(r.Context())
	require.NoError(r, err)
	plan := planner.Make(desiredState(mb/5, pinnedTopic("paused", given.On(1, 5))), snap, planner.Options{})
	job, pause := r.envOf("apply"), r.envOf("pause")
	defer pause.Journal.Close()
	copies, ended := make(chan struct{}), make(chan error, 1)
	job.Events = func(e event.Event) {
		if e.Kind == event.Progressed && e.Progress.InFlight > 0 {
			if events--; events == 0 {
				close(copies)
			}
		}
	}
	go func() {
		_, err := apply.Run(r.Context(), apply.Options{Env: job, Plan: plan, IgnorePause: true})
		ended <- errors.Join(err, job.Journal.Close())
	}()
	select {
	case <-copies:
	case err := <-ended:
		r.Fatalf("the run has ended before the pause: %v", err)
	}
	asked := time.Now()
	res, err := apply.Pause(r.Context(), pause, time.Hour, "")
	require.NoError(r, err)
	require.Len(r, res.Slowed, 1, "want one slowed copy")
	fmt.Printf("The pause had the lock after %.1f s, and was done after %.1f s\n", res.Pause.Since.Sub(asked).Seconds(),
		time.Since(asked).Seconds())
	return res.Pause.Since.Sub(asked)
}

// envOf returns the environment of a command with the journal in the cluster.
func (r *toolComparison) envOf(command string) apply.Env {
	log, err := r.client.OpenLog(r.Context(), kafka.LogOptions{Topic: "pauses"})
	require.NoError(r, err)
	j := journal.Open(log, r.client.ClusterID())
	return apply.Env{Cluster: r.client, Journal: j, Holder: journal.Holder{Command: command}, LockTimeout: time.Minute}
}
