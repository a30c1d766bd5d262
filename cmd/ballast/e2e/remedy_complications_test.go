package e2e

import (
	"context"
	"errors"
	"slices"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"

	"ballast/apply/journal"
	"ballast/state"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

// complication is a situation that can keep the command of a remedy from working.
type complication struct {
	name string
	// wait is how a remedy says that the complication must end first.
	wait string
	// begin skips the test if its setup does not allow the complication.
	begin func(*remote) (end func())
}

var complications = []complication{
	{"paused", "Wait for the end of the pause", whilePaused},
	{"locked", "Wait for the run that holds the lock", whileLocked},
	{"journal down", "Wait for the journal", whileJournalIsDown},
}

func whilePaused(r *remote) func() {
	if r.run("pause").code == exitError {
		r.Skip("cannot pause")
	}
	return func() { r.succeed("unpause") }
}

// whileLocked holds the lock as a job does: it has an unfinished plan, and stops if another command asks for that.
func whileLocked(r *remote) func() {
	client, err := kafka.Dial(r.Context(), kafka.Options{Bootstrap: []string{forwardedPort}, Proxy: r.network.Dial})
	require.NoError(r, err)
	log, err := client.OpenLog(r.Context(), kafka.LogOptions{Topic: "ballast-journal"})
	require.NoError(r, err)
	j := journal.Open(log, r.ClusterID())
	if err := j.Lock(r.Context(), journal.Holder{Command: "apply"}); err != nil {
		require.NoError(r, errors.Join(j.Close(), client.Close()))
		r.Skip(err)
	}
	recorded, err := j.Read(r.Context())
	require.NoError(r, err)
	hasOwnPlan := !recorded.Unfinished()
	if hasOwnPlan {
		require.NoError(r,
			j.Append(r.Context(), journal.Record{Kind: journal.KindBegin, Begin: &journal.Begin{Plan: []byte("{}")}}))
	}
	ctx, stop := context.WithCancel(r.Context())
	j.OnPreempt(ctx, func(journal.Holder) { stop() })
	ended := make(chan error, 1)
	go func() {
		<-ctx.Done()
		var err error
		if hasOwnPlan {
			err = j.Append(r.Context(), journal.Record{Kind: journal.KindEnd})
		}
		ended <- errors.Join(err, j.Close(), client.Close())
	}()
	return func() {
		stop()
		require.NoError(r, <-ended)
	}
}

// whileJournalIsDown shows only the leader of the journal as in sync.
func whileJournalIsDown(r *remote) func() {
	whileLocked(r)() // This creates the topic.
	r.setConfig(state.TopicResource, "ballast-journal", state.MinISRConfig, "2")
	return r.InjectFault(sandbox.Fault{Key: kmsg.Metadata.Int16(), Rewrite: func(resp kmsg.Response) {
		m := resp.(*kmsg.MetadataResponse)
		m.Topics = slices.Clone(m.Topics)
		for i, t := range m.Topics {
			if *t.Topic == "ballast-journal" && len(t.Partitions) == 1 {
				p := t.Partitions[0]
				p.ISR = []int32{p.Leader}
				m.Topics[i].Partitions = []kmsg.MetadataResponseTopicPartition{p}
			}
		}
	}})
}
