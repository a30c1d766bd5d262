package journal_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply/journal"
	"ballast/state/kafka"
	"ballast/state/sandbox"
)

// cluster is an embedded cluster that holds journals.
type cluster struct {
	*testing.T
	client *kafka.Client
}

func newCluster(t *testing.T) *cluster {
	s, err := sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(3, 1)})
	c := &cluster{T: t}
	require.NoError(c, err)
	t.Cleanup(func() { s.Close() })
	c.client, err = kafka.Dial(t.Context(), kafka.Options{Bootstrap: s.Bootstrap(), Timeout: 5 * time.Second})
	require.NoError(c, err)
	t.Cleanup(func() { c.client.Close() })
	return c
}

func (c *cluster) log() *kafka.Log {
	c.Helper()
	log, err := c.client.OpenLog(c.Context(), kafka.LogOptions{Topic: "runs", Session: 6 * time.Second})
	require.NoError(c, err)
	c.Cleanup(func() { log.Close() })
	return log
}

func (c *cluster) open() *journal.Journal { return journal.Open(c.log(), c.client.ClusterID()) }

func checkpointOf(cluster string) journal.Record {
	return journal.Record{
		Kind: journal.KindCheckpoint, Checkpoint: &journal.Checkpoint{Version: journal.Version, Cluster: cluster},
	}
}

func TestTheNextRunFindsASharedJournal(t *testing.T) {
	c := newCluster(t)
	first, next := c.open(), c.open()
	s, err := next.Read(t.Context())
	require.NoError(t, err, "before the topic exists")
	require.Nil(t, s.Begin, "before the topic exists")
	require.NoError(c, first.Lock(t.Context(), journal.Holder{}))
	require.NoError(c,
		first.Append(t.Context(), journal.Record{Kind: journal.KindBegin, Begin: &journal.Begin{Plan: []byte("{}")}}))
	s, err = next.Read(t.Context())
	require.NoError(t, err, "during the run")
	require.True(t, s.Unfinished(), "during the run: %v", s)
	require.NoError(c, first.Append(t.Context(), journal.Record{Kind: journal.KindStop, Note: "interrupted"}))
	require.NoError(c, first.Close())
	require.NoError(c, next.Lock(t.Context(), journal.Holder{}))
	require.NoError(c, next.Append(t.Context(), journal.Record{Kind: journal.KindEnd}))
	s, err = c.open().Read(t.Context())
	require.NoError(t, err)
	assert.Equal(t, "interrupted", s.Note)
	assert.True(t, s.Complete())
}

func TestAnUnreadableSharedJournalIsRefused(t *testing.T) {
	c := newCluster(t)
	log := c.log()
	require.NoError(c, log.Lock(t.Context(), nil))
	encoded := func(seq int64, r journal.Record) string {
		r.Seq = seq
		text, err := journal.Encode(r)
		require.NoError(c, err)
		return string(text)
	}
	for name, x := range map[string]struct{ record, why string }{
		"garbage":         {"hello", "not a record"},
		"another cluster": {encoded(1, checkpointOf("elsewhere")), "of cluster elsewhere"},
		"a number":        {encoded(7, checkpointOf(c.client.ClusterID())), "it is record 7, but 1 should follow"},
	} {
		t.Run(name, func(t *testing.T) {
			require.NoError(t, log.Checkpoint(t.Context(), []byte(x.record)))
			_, err := c.open().Read(t.Context())
			require.ErrorAs(t, err, new(*journal.DamagedError))
			require.ErrorContains(t, err, x.why)
			require.ErrorContains(t, err, `the topic "runs", record 1`)
		})
	}
}
