package journal

import (
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestARequestToStopGetsTheLocalLockFirst(t *testing.T) {
	dir := t.TempDir()
	holder, pause, waiting := open(t, dir, "c1"), open(t, dir, "c1"), open(t, dir, "c1")
	requester := Holder{Command: "pause", PID: os.Getpid()}
	require.NoError(t, holder.Lock(t.Context(), Holder{Command: "apply"}))
	asked := make(chan Holder)
	holder.OnPreempt(t.Context(), func(by Holder) { asked <- by })
	err := pause.Preempt(t.Context(), requester)
	require.ErrorAs(t, err, new(*LockedError))
	assert.Equal(t, requester, <-asked)
	require.NoError(t, holder.Close())
	err = waiting.Lock(t.Context(), Holder{})
	require.ErrorAs(t, err, new(*LockedError))
	require.NoError(t, pause.Preempt(t.Context(), requester))
	require.NoError(t, pause.Close())
	require.NoError(t, waiting.Lock(t.Context(), Holder{}))
}

func TestAPauseOutlastsPlansAndCheckpoints(t *testing.T) {
	dir := t.TempDir()
	j := open(t, dir, "c1")
	until := time.Date(2026, 1, 1, 4, 0, 0, 0, time.UTC)
	require.NoError(t, j.Lock(t.Context(), Holder{}))
	require.NoError(t, j.Append(t.Context(), Record{Kind: KindPause, Pause: &Pause{Until: until}}))
	require.NoError(t, j.Append(t.Context(), Record{Kind: KindBegin, Begin: &Begin{}}))
	require.NoError(t, j.checkpoint(t.Context()))
	s, err := open(t, dir, "c1").Read(t.Context())
	require.NoError(t, err)
	before, at := s.PauseAt(until.Add(-time.Second)), s.PauseAt(until)
	assert.NotNil(t, before)
	assert.Nil(t, at)
}
