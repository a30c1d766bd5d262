package journal_test

import (
	"errors"
	"strings"
	"testing"
	"time"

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
	c.must(err)
	t.Cleanup(func() { s.Close() })
	c.client, err = kafka.Dial(t.Context(), kafka.Options{Bootstrap: s.Bootstrap(), Timeout: 5 * time.Second})
	c.must(err)
	t.Cleanup(func() { c.client.Close() })
	return c
}

func (c *cluster) must(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}

func (c *cluster) log() *kafka.Log {
	c.Helper()
	log, err := c.client.OpenLog(c.Context(), kafka.LogOptions{Topic: "runs", Session: 6 * time.Second})
	c.must(err)
	c.Cleanup(func() { log.Close() })
	return log
}

func (c *cluster) open() *journal.Journal { return journal.Open(c.log(), c.client.ClusterID()) }

func checkpointOf(cluster string) journal.Record {
	return journal.Record{Kind: journal.KindCheckpoint, Checkpoint: &journal.Checkpoint{Version: journal.Version, Cluster: cluster}}
}

func TestTheNextRunFindsASharedJournal(t *testing.T) {
	c := newCluster(t)
	first, next := c.open(), c.open()
	if s, err := next.Read(t.Context()); err != nil || s.Begin != nil {
		t.Fatal("before the topic exists:", s, err)
	}
	c.must(first.Lock(t.Context(), journal.Holder{}))
	c.must(first.Append(t.Context(), journal.Record{Kind: journal.KindBegin, Begin: &journal.Begin{Plan: []byte("{}")}}))
	if s, err := next.Read(t.Context()); err != nil || !s.Unfinished() {
		t.Fatal("during the run:", s, err)
	}
	c.must(first.Append(t.Context(), journal.Record{Kind: journal.KindStop, Note: "interrupted"}))
	c.must(first.Close())
	c.must(next.Lock(t.Context(), journal.Holder{}))
	c.must(next.Append(t.Context(), journal.Record{Kind: journal.KindEnd}))
	if s, err := c.open().Read(t.Context()); err != nil || s.Note != "interrupted" || !s.Complete() {
		t.Errorf("%+v: got %v, want no error, Note = %q and Complete() = true", s, err, "interrupted")
	}
}

func TestAnUnreadableSharedJournalIsRefused(t *testing.T) {
	c := newCluster(t)
	log := c.log()
	c.must(log.Lock(t.Context(), nil))
	encoded := func(seq int64, r journal.Record) string {
		r.Seq = seq
		text, err := journal.Encode(r)
		c.must(err)
		return string(text)
	}
	for name, x := range map[string]struct{ record, why string }{
		"garbage":         {"hello", "not a record"},
		"another cluster": {encoded(1, checkpointOf("elsewhere")), "of cluster elsewhere"},
		"a number":        {encoded(7, checkpointOf(c.client.ClusterID())), "it is record 7, but 1 should follow"},
	} {
		c.must(log.Checkpoint(t.Context(), []byte(x.record)))
		_, err := c.open().Read(t.Context())
		if !errors.As(err, new(*journal.DamagedError)) || !strings.Contains(err.Error(), x.why) || !strings.Contains(err.Error(), `the topic "runs", record 1`) {
			t.Errorf("%s: got %v, want a *journal.DamagedError, %q in the error and %q in the error",
				name, err, x.why, `the topic "runs", record 1`)
		}
	}
}
