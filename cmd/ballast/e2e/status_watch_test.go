package e2e

import (
	"bufio"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"ballast/apply"
	"ballast/apply/event"
	"ballast/workflow/report/status"
)

// Events are lines of JSON, and the last one is the result.
func TestEventsAsLinesOfJSON(t *testing.T) {
	s := newQuickstart(t)
	cmd, out := s.command("apply", "-auto-approve", "-log-format", "json", "-throttle", "none")
	events := &strings.Builder{}
	cmd.Stderr = events
	require.NoError(t, cmd.Run(), "%s", out)
	seen := map[string]bool{}
	last := ""
	for line := range strings.SplitSeq(strings.TrimSpace(events.String()), "\n") {
		if !strings.HasPrefix(line, "{") {
			// The plan's warnings come before the first event, and are not JSON.
			continue
		}
		var e struct {
			At, Event string
			Result    *apply.Result
		}
		require.NoError(t, json.Unmarshal([]byte(line), &e), line)
		require.NotEmpty(t, e.At, line)
		require.NotEmpty(t, e.Event, line)
		seen[e.Event], last = true, e.Event
		if e.Event == "result" {
			require.NotNil(t, e.Result, line)
			assert.Equal(t, apply.ExitDone, e.Result.Exit, line)
			assert.NotZero(t, e.Result.Counts.ReplicasAdded, line)
		}
	}
	for _, kind := range []event.Kind{event.Started, event.Submitted, event.Progressed, event.Done} {
		assert.True(t, seen[string(kind)], "no event %s in\n%s", kind, events)
	}
	assert.Equal(t, "result", last)
	s.ballast(exitError, "apply", "-auto-approve", "-log-format", "xml")
}

// `status -watch` reports the moves in progress until it is interrupted. From the second report on, it can
// show their rate and the time left.
func TestStatusWatchesUntilAnInterrupt(t *testing.T) {
	s := newQuickstart(t)
	// The interrupted run leaves moves in progress.
	s.applyAndSignal(os.Interrupt)
	cmd := exec.Command(os.Args[0], "status", "-watch", "-every", "2s", "-json", "-bootstrap",
		strings.Join(s.box.Bootstrap(), ","), s.dir)
	pipe, err := cmd.StdoutPipe()
	if err == nil {
		err = cmd.Start()
	}
	require.NoError(t, err)
	lines := bufio.NewReaderSize(pipe, 1<<20)
	schema, rated := schemaOf(t, "status"), false
	for i := 0; i < 30 && !rated; i++ {
		line, err := lines.ReadString('\n')
		require.NoError(t, err)
		checkSchema(t, schema, "a report", line)
		var doc struct {
			Unfinished bool
			Holder     *status.Holder
			Moves      []status.Move
		}
		require.NoError(t, json.Unmarshal([]byte(line), &doc))
		require.NotEmpty(t, doc.Moves, "report %d", i)
		require.True(t, doc.Moves[0].Ours, "report %d", i)
		require.True(t, doc.Unfinished, "report %d", i)
		require.Nil(t, doc.Holder, "report %d", i)
		// A throttle lets data through in bursts, so not every report has a rate.
		for _, m := range doc.Moves {
			for _, c := range m.Copies {
				rated = rated || (i > 0 && c.Rate != nil && c.Left != nil)
			}
		}
	}
	assert.True(t, rated, "no report has a rate and the time left")
	cmd.Process.Signal(os.Interrupt)
	require.NoError(t, cmd.Wait())
	s.ballast(exitDone, "cancel", "-auto-approve")
}
