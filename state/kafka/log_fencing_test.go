package kafka

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"ballast/state/sandbox"
)

func lockedLog(t *testing.T, c *Client) *Log {
	t.Helper()
	l, err := c.OpenLog(t.Context(), LogOptions{Topic: "journal", Session: 6 * time.Second})
	if err == nil {
		err = l.Lock(t.Context(), nil)
	}
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { l.Close() })
	return l
}

func clientOfEmptyCluster(t *testing.T) *Client {
	t.Helper()
	box, err := sandbox.Start(sandbox.Options{Snapshot: sandbox.Empty(3, 3), Speed: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { box.Close() })
	c, err := Dial(t.Context(), Options{Bootstrap: box.Bootstrap()})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { c.Close() })
	return c
}

// The first holder has passed all its checks when it is paused. Its messages arrive after
// those of the second.
func TestLateWritesOfAnEarlierHolderChangeNothing(t *testing.T) {
	t.Parallel()
	ctx := t.Context()
	c := clientOfEmptyCluster(t)
	paused := lockedLog(t, c)
	if err := paused.Begin(ctx, []byte("a")); err != nil {
		t.Fatal(err)
	}
	nextRun := runID{number: paused.run.number + paused.lock.firstGeneration(), nonce: "late"}
	late := slices.Concat(splitRecord(paused.run, 2, []byte("late")), splitRecord(paused.run, 3, []byte("late")), splitRecord(nextRun, 1, []byte("late")))
	paused.Close()

	next := lockedLog(t, c)
	first := next.Append(ctx, []byte("b"))
	if paused.writeBatch(ctx, late) == nil {
		t.Error("the earlier holder does not notice the later one")
	}
	second := next.Append(ctx, []byte("c"))
	records, err := next.Records(ctx)
	if err := errors.Join(first, second, err); err != nil || fmt.Sprintf("%s", records) != "[a b c]" {
		t.Errorf("%s, %v", records, err)
	}
}

func TestTheTopicOfAnotherProgramIsNotAJournal(t *testing.T) {
	t.Parallel()
	l := lockedLog(t, clientOfEmptyCluster(t))
	if err := l.writeBatch(t.Context(), []message{{`{"keytype":"NOOP"}`, nil}}); err != nil {
		t.Fatal(err)
	}
	l.Close()
	if err := l.Lock(t.Context(), nil); err == nil || !strings.Contains(err.Error(), "not a journal") {
		t.Error(err)
	}
}
